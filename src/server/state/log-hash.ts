const MULTIPLIER = 0x9e37_79b1;

/**
 * Returns the running hash of a log after a command has been appended. It is a signed 32-bit
 * integer, and not cryptographic. Snapshots and backups store it, so the function must not change.
 */
export function extendLogHash(previous: number, command: Uint8Array): number {
  let hash = mix(previous, command.length);
  let at = 0;
  for (; at + 4 <= command.length; at += 4) {
    const low = (command[at] as number) | ((command[at + 1] as number) << 8);
    const high = (command[at + 2] as number) | ((command[at + 3] as number) << 8);
    hash = mix(hash, low | (high << 16));
  }
  for (; at < command.length; at++) hash = mix(hash, command[at] as number);
  return hash;
}

/** Each step is a bijection, so equal commands never make two different hashes equal. */
function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, MULTIPLIER);
  return product ^ (product >>> 15);
}
