// Tells a node to accept the disks that a directory has now. A volume's row needs none of this.
import type { Labels } from "./spec.ts";

/** Adoptions are labels of their node, which is the only row that such a directory has. */
const ADOPTION_LABEL_PREFIX = "mounts.kvorum.io/adopted-";

/** Returns the node label that stores an adoption. A node applies each time `at` once. */
export function formatMountAdoption(path: string, at: number): Labels {
  return { [getAdoptionLabel(path)]: String(at) };
}

/** Returns the Unix time in milliseconds of a path's last adoption, or 0. */
export function findMountAdoption(nodeLabels: Labels, path: string): number {
  // 0.8.0 may append a word.
  return Number(/^\d{1,15}/.exec(nodeLabels[getAdoptionLabel(path)] ?? "")?.[0] ?? 0);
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
