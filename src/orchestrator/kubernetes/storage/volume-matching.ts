import {
  matchesSelector,
  type PersistentVolume,
  type PersistentVolumeClaim,
  parseQuantity,
  type ResourceList,
} from "../../../model/kubernetes/index.ts";
import { isTerminating } from "../objects.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { INDEXES, TOPICS } from "../topics.ts";
import { findReleasedRow, getVolumeDriver } from "./claim-data.ts";

/**
 * Returns the PersistentVolume that a claim is bound to, or else the one that it should bind to:
 * the one that it names, one that is reserved for it, or the closest fit in its storage class.
 */
export function* findVolume(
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
