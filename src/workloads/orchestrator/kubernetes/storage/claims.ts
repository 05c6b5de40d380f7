import { getOwnEntry } from "../../../../lib/util/objects.ts";
import {
  CLAIM_FINALIZER,
  DEFAULT_CLASS_ANNOTATION,
  matchesSelector,
  type PersistentVolume,
  type PersistentVolumeClaim,
  parseQuantity,
  type ResourceList,
  type StorageClass,
} from "../../../../model/kubernetes/index.ts";
import {
  generateSwarmId,
  matchesNodeSelectors,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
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
  getVolumeDriver,
  isRetained,
  releaseRow,
  updateRow,
} from "./claim-data.ts";
import { assignProvisioner, isExternalClass } from "./external-provisioners.ts";
import { VOLUME_FINALIZER } from "./persistent-volumes.ts";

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

/**
 * Returns the PersistentVolume that a claim is bound to, or else the one that it should bind to:
 * the one that it names, one that is reserved for it, or the closest fit in its storage class.
 */
function* findVolume(
  pass: ReconcileContext,
  claim: PersistentVolumeClaim,
): Steps<PersistentVolume | undefined> {
  const { metadata, spec } = claim;
  const [bound] = pass.list(INDEXES.volumesByClaim(metadata.uid));
  if (bound !== undefined) return bound;
  if (spec.volumeName !== undefined) return findNamedVolume(pass, claim, spec.volumeName);
  for (const volume of pass.listSpecs(INDEXES.reservedVolumes(pass.namespace, metadata.name))) {
    if (satisfies(volume, claim) && isUsable(pass, volume)) return volume;
    yield;
  }
  const key = INDEXES.unboundVolumes(spec.storageClassName ?? "");
  pass.subscribe(TOPICS.spec(key));
  for (const name of yield* pass.index.summarize(key, () => sortByFit(pass, key))) {
    // An earlier pass of this batch may have taken the volume.
    const volume = pass.peek("PersistentVolume", name);
    if (
      volume !== undefined &&
      volume.spec.claimRef === undefined &&
      satisfies(volume, claim) &&
      (spec.selector === undefined || matchesSelector(spec.selector, volume.metadata.labels)) &&
      isUsable(pass, volume)
    )
      return volume;
    yield;
  }
  return undefined;
}

function findNamedVolume(
  pass: ReconcileContext,
  claim: PersistentVolumeClaim,
  name: string,
): PersistentVolume | undefined {
  const volume = pass.getSpec("PersistentVolume", name);
  if (volume === undefined) return undefined;
  const { claimRef, storageClassName = "" } = volume.spec;
  const isReserved =
    claimRef?.uid === undefined &&
    claimRef?.namespace === pass.namespace &&
    claimRef.name === claim.metadata.name;
  if (claimRef !== undefined && !isReserved) return undefined;
  // A user has cleared the reference of a volume that the claim still uses.
  if (claim.status?.phase === "Bound" && pass.listOwned("volumes").length > 0) return volume;
  const fits = storageClassName === (claim.spec.storageClassName ?? "") && satisfies(volume, claim);
  return (isReserved || fits) && isUsable(pass, volume) ? volume : undefined;
}

function satisfies({ spec }: PersistentVolume, { spec: wanted }: PersistentVolumeClaim): boolean {
  return (
    getSize(spec.capacity) >= getSize(wanted.resources?.requests) &&
    (spec.volumeMode ?? "Filesystem") === (wanted.volumeMode ?? "Filesystem") &&
    (wanted.accessModes ?? []).every((mode) => spec.accessModes?.includes(mode))
  );
}

/** Reports whether a volume has a source that nodes can mount, or the data of an earlier claim. */
function isUsable(pass: ReconcileContext, volume: PersistentVolume): boolean {
  return (
    !isTerminating(volume) &&
    (getVolumeDriver(volume) ?? findReleasedRow(pass, volume)) !== undefined
  );
}

/** Returns the names of an index's volumes: fewest access modes first, and then smallest first. */
function* sortByFit({ index, view }: ReconcileContext, key: string): Steps<readonly string[]> {
  const volumes: { name: string; modes: number; size: number }[] = [];
  for (const id of [...index.members.get(key)].sort()) {
    const object = view.resources.get(id)?.object;
    if (object?.kind !== "PersistentVolume") continue;
    const { accessModes = [], capacity } = object.spec;
    volumes.push({
      name: object.metadata.name,
      modes: accessModes.length,
      size: getSize(capacity),
    });
    yield;
  }
  return volumes.sort((a, b) => a.modes - b.modes || a.size - b.size).map(({ name }) => name);
}

function getSize(amounts: ResourceList | undefined): number {
  return parseQuantity(amounts?.["storage"] ?? "0") ?? 0;
}
