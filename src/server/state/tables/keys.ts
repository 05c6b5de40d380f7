/**
 * Separates the parts of a compound key. No name contains it, and it sorts before all other
 * characters.
 */
const SEPARATOR = "\0";

export function compoundKey(...parts: readonly string[]): string {
  return parts.join(SEPARATOR);
}

/** Returns the prefix of all compound keys that start with these parts. */
export function compoundKeyPrefix(...parts: readonly string[]): string {
  return compoundKey(...parts) + SEPARATOR;
}

/** Normalizes a node, service or check name for case-insensitive lookup. */
export function foldName(name: string): string {
  return name.toLowerCase();
}
