import { getOwnEntry } from "../../../lib/util/objects.ts";
import {
  CLAIM_FINALIZER,
  DEFAULT_CLASS_ANNOTATION,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
} from "../../../model/kubernetes/index.ts";
import {
  generateSwarmId,
  matchesNodeSelectors,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import { recordEvent, recordWarning } from "../events.ts";
import { findCondition, isTerminating, withFinalizer, withoutFinalizer } from "../objects.ts";
import { isPodFinished } from "../pod-status.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { INDEXES, TOPICS } from "../topics.ts";
import { translateNodeSelector } from "../translate/placement.ts";
import {
  buildClaimedSpec,
  findReleasedRow,
  getProvisionedVolumeName,
  isRetained,
  releaseRow,
  updateRow,
} from "./claim-data.ts";
import { assignProvisioner, isExternalClass } from "./external-provisioners.ts";
import { VOLUME_FINALIZER } from "./persistent-volumes.ts";
import { findVolume } from "./volume-matching.ts";

export function findDefaultStorageClassName(pass: ReconcileContext): string | undefined {
  return [...pass.list(INDEXES.kind("StorageClass", ""))].find(
    ({ metadata }) => getOwnEntry(metadata.annotations, DEFAULT_CLASS_ANNOTATION) === "true",
  )?.metadata.name;
}

/** Binds a PersistentVolumeClaim to a volume, and releases the data of a deleted claim. */
export function* reconcileClaim(pass: ReconcileContext): Steps {
  const [row] = pass.listOwned("volumes");
  const claim = pass.get("PersistentVolumeClaim", pass.name);
  const isLive = claim !== undefined && !isTerminating(claim);
  if (isLive && (row === undefined || row.spec.Owner?.Uid === claim.metadata.uid))
    yield* bindClaim(pass, claim, row);
  else if (row !== undefined && row.removing !== true) releaseRow(pass, row);
  else if (claim !== undefined && !isLive) yield* finalizeClaim(pass, claim);
}

/** Removes the protection finalizer from a deleted claim once no pod uses the claim. */
function* finalizeClaim(pass: ReconcileContext, claim: PersistentVolumeClaim): Steps {
  for (const pod of pass.list(INDEXES.podsByClaim(pass.namespace, claim.metadata.name))) {
    // A DaemonSet's pod has a node name even while it waits for this claim.
    const isScheduled = findCondition(pod.status?.conditions, "PodScheduled")?.status === "True";
    if (isScheduled && !isPodFinished(pod)) return;
    yield;
  }
  const finalized = withoutFinalizer(claim, CLAIM_FINALIZER);
  pass.put(finalized);
  pass.delete(finalized);
}

function* bindClaim(
  pass: ReconcileContext,
  claim: PersistentVolumeClaim,
  row: VolumeRow | undefined,
): Steps {
  const { name, uid } = claim.metadata;
  const found = yield* findVolume(pass, claim);
  const volume = found ?? provisionVolume(pass, claim, row);
  if (volume === undefined) return reportUnbound(pass, claim);
  const claimRef = { apiVersion: "v1", kind: claim.kind, namespace: pass.namespace, name, uid };
  pass.put({
    ...withFinalizer(volume, VOLUME_FINALIZER),
    spec: { ...volume.spec, claimRef },
    status: { phase: "Bound" },
  });
  // The store can skip that change, and another claim could then take the volume.
  const stored = pass.view.resources.get(pass.getId(volume.kind, volume.metadata.name))?.object;
  if (stored?.kind === "PersistentVolume" && stored.spec.claimRef?.uid !== uid) return;
  const { accessModes = [], capacity = {} } = volume.spec;
  pass.put({
    ...withFinalizer(claim, CLAIM_FINALIZER),
    spec: { ...claim.spec, volumeName: volume.metadata.name },
    status: { phase: "Bound", accessModes, capacity },
  });
  const data = row ?? (found && findReleasedRow(pass, found));
  const spec = buildClaimedSpec(pass, claim, volume, data?.spec);
  if (data !== undefined) return updateRow(pass, data, { spec });
  const placement = yield* chooseNode(pass, volume);
  if (placement === undefined) {
    const message = `No node matches the node affinity of the volume "${volume.metadata.name}"`;
    return recordWarning(pass, claim, "FailedBinding", message);
  }
  const put = { id: generateSwarmId(pass.random), spec, ...placement };
  pass.write({ table: "volumes", seen: 0, put });
}

function reportUnbound(pass: ReconcileContext, claim: PersistentVolumeClaim): void {
  const { volumeName, storageClassName = "", selector } = claim.spec;
  if (claim.status?.phase === "Bound") pass.put({ ...claim, status: { phase: "Lost" } });
  if (volumeName !== undefined) {
    const message = `The volume "${volumeName}" does not exist, belongs to another claim, holds no data, or does not fit the claim's class, size and access modes`;
    return recordWarning(pass, claim, "FailedBinding", message);
  }
  const storageClass = findStorageClass(pass, claim);
  if (storageClass !== undefined && isExternalClass(storageClass)) {
    const spec = { ...claim.spec, storageClassName: storageClass.metadata.name };
    pass.put(assignProvisioner({ ...claim, spec }, storageClass));
    const message = `Waiting for the provisioner "${storageClass.provisioner}" to create a volume`;
    return recordEvent(pass, claim, { type: "Normal", reason: "ExternalProvisioning", message });
  }
  const message =
    storageClassName === "" || selector !== undefined
      ? "No volume matches, and none is provisioned for a claim with a selector or without a storage class. Create a matching PersistentVolume"
      : `No volume matches, and the storage class "${storageClassName}" does not exist. Create a StorageClass with that name and any provisioner, or a matching PersistentVolume`;
  recordWarning(pass, claim, "ProvisioningFailed", message);
}

function findStorageClass(
  pass: ReconcileContext,
  { spec }: PersistentVolumeClaim,
): StorageClass | undefined {
  return pass.get("StorageClass", spec.storageClassName ?? findDefaultStorageClassName(pass) ?? "");
}

/** Returns a new volume for a claim. `row` exists if the claim's volume was deleted by force. */
function provisionVolume(
  pass: ReconcileContext,
  claim: PersistentVolumeClaim,
  row: VolumeRow | undefined,
): PersistentVolume | undefined {
  const { metadata, spec } = claim;
  const name = getProvisionedVolumeName(metadata.uid);
  const storageClass = findStorageClass(pass, claim);
  // A selector asks for existing data, so an empty volume would not do.
  const canProvision =
    spec.volumeName === undefined ? spec.selector === undefined : spec.volumeName === name;
  if (storageClass === undefined || !canProvision) return undefined;
  if (isExternalClass(storageClass)) return undefined;
  if (pass.getSpec("PersistentVolume", name) !== undefined) return undefined;
  const policy = row !== undefined && isRetained(row) ? "Retain" : storageClass.reclaimPolicy;
  return {
    ...pass.buildHeader("PersistentVolume", name),
    spec: {
      capacity: spec.resources?.requests ?? {},
      accessModes: spec.accessModes ?? [],
      persistentVolumeReclaimPolicy: policy ?? "Delete",
      storageClassName: storageClass.metadata.name,
      volumeMode: "Filesystem",
    },
  };
}

/**
 * Returns the binding of a volume to the first node that satisfies its node affinity, or
 * `undefined` if no node does.
 */
function* chooseNode(
  pass: ReconcileContext,
  volume: PersistentVolume,
): Steps<Pick<VolumeRow, "binding"> | undefined> {
  const required = volume.spec.nodeAffinity?.required;
  if (required === undefined || volume.spec.nfs !== undefined) return {};
  const placement = { NodeSelectors: translateNodeSelector(required) };
  for (const [nodeId, node] of pass.view.nodes.entries()) {
    const hostname = node.description?.Hostname ?? node.agentName;
    if (matchesNodeSelectors(placement, node))
      return { binding: { nodeId, agentId: node.agentId, hostname, index: pass.view.index } };
    yield;
  }
  pass.subscribe(TOPICS.nodeStates);
  pass.subscribe(TOPICS.nodeLabels);
  return undefined;
}
