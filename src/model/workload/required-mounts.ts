// The mount points that a service declares, and an operator's adoption of what is mounted there.
import { getServiceOptions } from "./service-options.ts";
import { normalizeMountPath } from "./slot-storage.ts";
import type { Labels } from "./spec.ts";

/** Adoptions are labels of their node, so that servers of earlier releases can store them. */
const ADOPTION_LABEL_PREFIX = "mounts.kvorum.io/adopted-";

/** Tells a node to forget the file system that it has seen at a mount point. */
export interface MountAdoption {
  /** Unix milliseconds. A node applies each adoption once. */
  readonly at: number;
  /** Whether tasks may also start if nothing is mounted. */
  readonly allowsUnmounted: boolean;
}

/** Returns the normalized mount points that a service's labels declare. */
export function listRequiredMounts(labels: Labels): readonly string[] {
  return getServiceOptions(labels).requiredMounts?.map(normalizeMountPath) ?? [];
}

/** Returns the node label that stores an adoption. */
export function formatMountAdoption(point: string, { at, allowsUnmounted }: MountAdoption): Labels {
  return { [getAdoptionLabel(point)]: allowsUnmounted ? `${at}-empty` : String(at) };
}

export function findMountAdoption(nodeLabels: Labels, point: string): MountAdoption | undefined {
  const [, at, empty] =
    /^(\d{1,15})(-empty)?$/.exec(nodeLabels[getAdoptionLabel(point)] ?? "") ?? [];
  return at === undefined ? undefined : { at: Number(at), allowsUnmounted: empty !== undefined };
}

/** Returns the labels of a node that store adoptions, or `undefined` if it has none. */
export function selectMountAdoptions(nodeLabels: Labels = {}): Labels | undefined {
  const entries = Object.entries(nodeLabels).filter(([key]) =>
    key.startsWith(ADOPTION_LABEL_PREFIX),
  );
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** Hashes the path with FNV-1a, because the labels of a node must also be valid in Kubernetes. */
function getAdoptionLabel(point: string): string {
  let hash = 0x811c9dc5;
  for (let at = 0; at < point.length; at++)
    hash = Math.imul(hash ^ point.charCodeAt(at), 0x01000193);
  return ADOPTION_LABEL_PREFIX + (hash >>> 0).toString(16);
}
