import { deepEqual } from "../../lib/util/deep-equal.ts";
import { generateSwarmId, matchesNodeSelectors, type VolumeRow } from "../../model/index.ts";
import {
  DEFAULT_CLASS_ANNOTATION,
  getOwnEntry,
  type PersistentVolume,
  type PersistentVolumeClaim,
  parseQuantity,
} from "../../model/kubernetes/index.ts";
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
import { translateNodeSelector } from "./translate/placement.ts";

const PROTECTION_FINALIZER = "kubernetes.io/pvc-protection";
/**
 * Label that marks a volume whose data is retained after its PersistentVolumeClaim is deleted. A
 * new claim with the same name reuses the volume.
 */
const RETAIN_LABEL = "io.kvorum.retain";

export function findDefaultStorageClassName(pass: ReconcileContext): string | undefined {
  return pass
    .list("StorageClass")
    .find(({ metadata }) => getOwnEntry(metadata.annotations, DEFAULT_CLASS_ANNOTATION) === "true")
    ?.metadata.name;
}

/** Binds PersistentVolumeClaims to volumes, and deletes the volumes of deleted claims. */
export function reconcileClaims(pass: ReconcileContext): void {
  const rows = new Map(pass.listOwned("volumes").map((row) => [row.spec.Name, row]));
  for (const claim of pass.list("PersistentVolumeClaim")) {
    const row = rows.get(qualifyName(pass.namespace, claim.metadata.name));
    if (isTerminating(claim)) releaseClaim(pass, claim);
    else if (row === undefined || row.spec.Owner?.Uid === claim.metadata.uid || isRetained(row))
      bindClaim(pass, claim, row);
  }
  for (const row of rows.values()) {
    const { Name = "", Uid } = row.spec.Owner ?? {};
    if (
      row.removing === true ||
      isRetained(row) ||
      pass.get("PersistentVolumeClaim", Name)?.metadata.uid === Uid
    )
      continue;
    pass.write({
      table: "volumes",
      seen: row.modifyIndex,
      put: { ...omitStoreMetadata(row), removing: true },
    });
  }
  for (const volume of pass.list("PersistentVolume")) updateUnclaimedVolume(pass, volume);
}

function isRetained({ spec }: VolumeRow): boolean {
  return spec.Labels[RETAIN_LABEL] === "true";
}

/** Removes the protection finalizer from a deleted claim once no pod uses the claim. */
function releaseClaim(pass: ReconcileContext, claim: PersistentVolumeClaim): void {
  const isUsed = pass
    .list("Pod")
    .some(
      (pod) =>
        !isPodFinished(pod) &&
        pod.spec.nodeName !== undefined &&
        pod.spec.volumes?.some(
          (volume) => volume.persistentVolumeClaim?.claimName === claim.metadata.name,
        ),
    );
  if (isUsed) return;
  const released = withoutFinalizer(claim, PROTECTION_FINALIZER);
  pass.put(released);
  pass.delete(released);
}

function bindClaim(
  pass: ReconcileContext,
  claim: PersistentVolumeClaim,
  row: VolumeRow | undefined,
): void {
  const { name, uid, finalizers = [] } = claim.metadata;
  const volume = findVolume(pass, claim) ?? provisionVolume(pass, claim);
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
  const desired = buildVolumeRow(pass, claim, volume);
  if (row === undefined)
    pass.write({
      table: "volumes",
      seen: 0,
      put: { id: generateSwarmId(pass.random), ...desired },
    });
  else if (!deepEqual(row.spec, desired.spec))
    pass.write({
      table: "volumes",
      seen: row.modifyIndex,
      put: { ...omitStoreMetadata(row), spec: desired.spec },
    });
}

/**
 * Returns the PersistentVolume that a PersistentVolumeClaim is bound to. If the claim is unbound,
 * returns an available volume that satisfies it.
 */
function findVolume(
  pass: ReconcileContext,
  { metadata, spec }: PersistentVolumeClaim,
): PersistentVolume | undefined {
  const volumes = pass.list("PersistentVolume");
  const getSize = (amounts: PersistentVolume["spec"]["capacity"]): number =>
    parseQuantity(amounts?.["storage"] ?? "0") ?? 0;
  const isAvailable = ({ spec: { claimRef } }: PersistentVolume): boolean =>
    claimRef === undefined ||
    (claimRef.uid === undefined &&
      claimRef.namespace === pass.namespace &&
      claimRef.name === metadata.name);
  return (
    volumes.find((volume) => volume.spec.claimRef?.uid === metadata.uid) ??
    volumes.find(
      (volume) =>
        isAvailable(volume) &&
        getHostPath(volume) !== undefined &&
        (spec.volumeName ?? volume.metadata.name) === volume.metadata.name &&
        (volume.spec.storageClassName ?? "") === (spec.storageClassName ?? "") &&
        getSize(volume.spec.capacity) >= getSize(spec.resources?.requests),
    )
  );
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

function buildVolumeRow(
  pass: ReconcileContext,
  claim: PersistentVolumeClaim,
  volume: PersistentVolume,
): Pick<VolumeRow, "spec" | "binding"> {
  const device = getHostPath(volume);
  // A host path volume needs no retain label, because removing the volume does not delete the host
  // directory.
  const retains = device === undefined && volume.spec.persistentVolumeReclaimPolicy === "Retain";
  const spec = {
    Name: qualifyName(pass.namespace, claim.metadata.name),
    Labels: retains ? { [RETAIN_LABEL]: "true" } : {},
    Namespace: pass.namespace,
    Owner: toObjectOwner(claim),
    ...(device !== undefined && {
      Driver: { Name: "local", Options: { type: "none", o: "bind", device } },
    }),
  };
  const required = volume.spec.nodeAffinity?.required;
  if (required === undefined) return { spec };
  const placement = { NodeSelectors: translateNodeSelector(required) };
  const [, node] =
    [...pass.view.nodes.entries()].find(([, each]) => matchesNodeSelectors(placement, each)) ?? [];
  if (node === undefined) return { spec };
  const hostname = node.description?.Hostname ?? node.agentName;
  return {
    spec,
    binding: { nodeId: node.id, agentId: node.agentId, hostname, index: pass.view.index },
  };
}

function updateUnclaimedVolume(pass: ReconcileContext, volume: PersistentVolume): void {
  const { claimRef, persistentVolumeReclaimPolicy: policy } = volume.spec;
  if (claimRef?.uid === undefined) pass.put({ ...volume, status: { phase: "Available" } });
  else if (
    claimRef.namespace !== pass.namespace ||
    pass.get("PersistentVolumeClaim", claimRef.name ?? "")?.metadata.uid === claimRef.uid
  )
    return;
  else if (policy === "Delete") pass.delete(volume);
  else pass.put({ ...volume, status: { phase: "Released" } });
}
