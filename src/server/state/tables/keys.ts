/**
 * Separates the parts of a compound key. No name contains it, and it sorts before all other
 * characters.
 */
const SEPARATOR = "\0";

export function buildCompoundKey(...parts: readonly string[]): string {
  return parts.join(SEPARATOR);
}

/** Returns the prefix of all compound keys that start with these parts. */
export function buildCompoundKeyPrefix(...parts: readonly string[]): string {
  return buildCompoundKey(...parts) + SEPARATOR;
}

/** Normalizes a node, service or check name for case-insensitive lookup. */
export function normalizeNameCase(name: string): string {
  return name.toLowerCase();
}
