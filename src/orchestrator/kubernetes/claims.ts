import { deepEqual } from "../../lib/util/deep-equal.ts";
import { getOwnEntry } from "../../lib/util/objects.ts";
import { buildResourceId } from "../../model/index.ts";
import {
  DEFAULT_CLASS_ANNOTATION,
  type PersistentVolume,
  type PersistentVolumeClaim,
  parseQuantity,
} from "../../model/kubernetes/index.ts";
import {
  generateSwarmId,
  matchesNodeSelectors,
  type VolumeRow,
} from "../../model/workload/index.ts";
import { omitStoreMetadata } from "../plan/index.ts";
import { recordWarning } from "./events.ts";
import {
  isTerminating,
  qualifyName,
  toObjectOwner,
  withMetadata,
  withoutFinalizer,
} from "./objects.ts";
import { isPodFinished } from "./pod-status.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import type { Steps } from "./steps.ts";
import { INDEXES } from "./topics.ts";
import { translateNodeSelector } from "./translate/placement.ts";

const PROTECTION_FINALIZER = "kubernetes.io/pvc-protection";
/**
 * Label that marks a volume whose data is retained after its PersistentVolumeClaim is deleted. A
 * new claim with the same name reuses the volume.
 */
const RETAIN_LABEL = "io.kvorum.retain";

export function findDefaultStorageClassName(pass: ReconcileContext): string | undefined {
  return [...pass.list(INDEXES.kind("StorageClass", ""))].find(
    ({ metadata }) => getOwnEntry(metadata.annotations, DEFAULT_CLASS_ANNOTATION) === "true",
  )?.metadata.name;
}

/** Binds a PersistentVolumeClaim to a volume, and deletes the volume of a deleted claim. */
export function* reconcileClaim(pass: ReconcileContext): Steps {
  deleteIfScaledDown(pass);
  const [row] = pass.listOwned("volumes");
  const claim = pass.get("PersistentVolumeClaim", pass.name);
  const isOwner = claim !== undefined && row?.spec.Owner?.Uid === claim.metadata.uid;
  if (claim !== undefined && isTerminating(claim)) yield* releaseClaim(pass, claim);
  else if (claim !== undefined && (row === undefined || isOwner || isRetained(row)))
    yield* bindClaim(pass, claim, row);
  if (row === undefined || row.removing === true || isRetained(row) || isOwner) return;
  pass.write({
    table: "volumes",
    seen: row.modifyIndex,
    put: { ...omitStoreMetadata(row), removing: true },
  });
}

/** Applies the retention policy of a StatefulSet that no longer has the claim's ordinal. */
function deleteIfScaledDown(pass: ReconcileContext): void {
  const claim = pass.get("PersistentVolumeClaim", pass.name);
  const prefix = pass.name.slice(0, pass.name.lastIndexOf("-") + 1);
  const ordinal = pass.name.slice(prefix.length);
  if (claim === undefined || !/^\d+$/.test(ordinal)) return;
  const sets = [...pass.listSpecs(INDEXES.setsByClaimPrefix(pass.namespace, prefix))];
  if (sets.some(({ spec }) => Number(ordinal) >= spec.replicas)) pass.delete(claim);
}

function isRetained({ spec }: VolumeRow): boolean {
  return spec.Labels[RETAIN_LABEL] === "true";
}

/** Removes the protection finalizer from a deleted claim once no pod uses the claim. */
function* releaseClaim(pass: ReconcileContext, claim: PersistentVolumeClaim): Steps {
  for (const pod of pass.list(INDEXES.podsByClaim(pass.namespace, claim.metadata.name))) {
    if (!isPodFinished(pod) && pod.spec.nodeName !== undefined) return;
    yield;
  }
  const released = withoutFinalizer(claim, PROTECTION_FINALIZER);
  pass.put(released);
  pass.delete(released);
}

function* bindClaim(
  pass: ReconcileContext,
  claim: PersistentVolumeClaim,
  row: VolumeRow | undefined,
): Steps {
  const { name, uid, finalizers = [] } = claim.metadata;
  const volume = (yield* findVolume(pass, claim)) ?? provisionVolume(pass, claim);
  if (volume === undefined) {
    const message = `No volume matches, and the storage class "${claim.spec.storageClassName ?? ""}" does not exist`;
    recordWarning(pass, claim, "ProvisioningFailed", message);
    return;
  }
  const claimRef = { apiVersion: "v1", kind: claim.kind, namespace: pass.namespace, name, uid };
  pass.put({ ...volume, spec: { ...volume.spec, claimRef }, status: { phase: "Bound" } });
  const { accessModes = [], capacity = {} } = volume.spec;
  pass.put({
    ...withMetadata(claim, { finalizers: [...new Set([...finalizers, PROTECTION_FINALIZER])] }),
    spec: { ...claim.spec, volumeName: volume.metadata.name },
    status: { phase: "Bound", accessModes, capacity },
  });
  const desired = buildVolumeSpec(pass, claim, volume);
  if (row === undefined)
    pass.write({
      table: "volumes",
      seen: 0,
      put: {
        id: generateSwarmId(pass.random),
        spec: desired,
        ...(yield* chooseNode(pass, volume)),
      },
    });
  else if (!deepEqual(row.spec, desired))
    pass.write({
      table: "volumes",
      seen: row.modifyIndex,
      put: { ...omitStoreMetadata(row), spec: desired },
    });
}

/**
 * Returns the PersistentVolume that a PersistentVolumeClaim is bound to. If the claim is unbound,
 * returns an available volume that satisfies it.
 */
function* findVolume(
  pass: ReconcileContext,
  { metadata, spec }: PersistentVolumeClaim,
): Steps<PersistentVolume | undefined> {
  const [bound] = pass.list(INDEXES.volumesByClaim(metadata.uid));
  if (bound !== undefined) return bound;
  const getSize = (amounts: PersistentVolume["spec"]["capacity"]): number =>
    parseQuantity(amounts?.["storage"] ?? "0") ?? 0;
  const isAvailable = ({ spec: { claimRef } }: PersistentVolume): boolean =>
    claimRef === undefined ||
    (claimRef.uid === undefined &&
      claimRef.namespace === pass.namespace &&
      claimRef.name === metadata.name);
  const candidates =
    spec.volumeName === undefined
      ? pass.listSpecs(INDEXES.unboundVolumes(spec.storageClassName ?? ""))
      : [pass.getSpec("PersistentVolume", spec.volumeName)];
  for (const volume of candidates) {
    if (
      volume !== undefined &&
      isAvailable(volume) &&
      getHostPath(volume) !== undefined &&
      (volume.spec.storageClassName ?? "") === (spec.storageClassName ?? "") &&
      getSize(volume.spec.capacity) >= getSize(spec.resources?.requests)
    )
      return volume;
    yield;
  }
  return undefined;
}

function provisionVolume(
  pass: ReconcileContext,
  { metadata, spec }: PersistentVolumeClaim,
): PersistentVolume | undefined {
  const name = `pvc-${metadata.uid}`;
  const storageClass = pass.get(
    "StorageClass",
    spec.storageClassName ?? findDefaultStorageClassName(pass) ?? "",
  );
  if (storageClass === undefined || (spec.volumeName ?? name) !== name) return undefined;
  return {
    ...pass.getOrCreate("PersistentVolume", name),
    spec: {
      capacity: spec.resources?.requests ?? {},
      accessModes: spec.accessModes ?? [],
      persistentVolumeReclaimPolicy: storageClass.reclaimPolicy ?? "Delete",
      storageClassName: storageClass.metadata.name,
      volumeMode: "Filesystem",
    },
  };
}

function getHostPath({ spec }: PersistentVolume): string | undefined {
  return spec.hostPath?.path ?? spec.local?.path;
}

function buildVolumeSpec(
  pass: ReconcileContext,
  claim: PersistentVolumeClaim,
  volume: PersistentVolume,
): VolumeRow["spec"] {
  const device = getHostPath(volume);
  // A host path volume needs no retain label, because removing the volume does not delete the host
  // directory.
  const retains = device === undefined && volume.spec.persistentVolumeReclaimPolicy === "Retain";
  return {
    Name: qualifyName(pass.namespace, claim.metadata.name),
    Labels: retains ? { [RETAIN_LABEL]: "true" } : {},
    Namespace: pass.namespace,
    Owner: toObjectOwner(claim),
    ...(device !== undefined && {
      Driver: { Name: "local", Options: { type: "none", o: "bind", device } },
    }),
  };
}

/** Returns the binding of a volume to the first node that satisfies its node affinity. */
function* chooseNode(
  { view }: ReconcileContext,
  volume: PersistentVolume,
): Steps<Pick<VolumeRow, "binding">> {
  const required = volume.spec.nodeAffinity?.required;
  if (required === undefined) return {};
  const placement = { NodeSelectors: translateNodeSelector(required) };
  for (const [nodeId, node] of view.nodes.entries()) {
    const hostname = node.description?.Hostname ?? node.agentName;
    if (matchesNodeSelectors(placement, node))
      return { binding: { nodeId, agentId: node.agentId, hostname, index: view.index } };
    yield;
  }
  return {};
}

/** Marks a PersistentVolume without a claim as available, or applies its reclaim policy. */
export function reconcilePersistentVolume(pass: ReconcileContext): void {
  const volume = pass.get("PersistentVolume", pass.name);
  if (volume === undefined) return;
  const { claimRef, persistentVolumeReclaimPolicy: policy } = volume.spec;
  if (claimRef?.uid === undefined) {
    pass.put({ ...volume, status: { phase: "Available" } });
    return;
  }
  if (claimRef.namespace === undefined) return;
  const claimId = buildResourceId("PersistentVolumeClaim", claimRef.namespace, claimRef.name ?? "");
  pass.subscribe(claimId);
  if (pass.batch.get(claimId)?.metadata.uid === claimRef.uid) return;
  // A volume that was restored before its claim's namespace must not be reclaimed yet.
  if (pass.getSpec("Namespace", claimRef.namespace) === undefined && !wasBound(volume)) return;
  if (policy === "Delete") pass.delete(volume);
  else pass.put({ ...volume, status: { phase: "Released" } });
}

function wasBound({ status }: PersistentVolume): boolean {
  return status?.phase === "Bound";
}
