/** Stands between the parts of a key of several parts: no name contains it, and it sorts before all others. */
const SEPARATOR = "\0";

export function compound(...parts: readonly string[]): string {
  return parts.join(SEPARATOR);
}

/** The prefix of all compound keys that begin with these parts. */
export function under(...parts: readonly string[]): string {
  return compound(...parts) + SEPARATOR;
}

/** Names of nodes, services and checks are the same in any case. */
export function fold(name: string): string {
  return name.toLowerCase();
}
