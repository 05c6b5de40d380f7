/**
 * The fewest indexes that a new epoch skips: three hours of writes at the highest rate. A larger
 * step would soon take indexes beyond V8's small integers, which costs memory for every key.
 */
const MIN_INDEX_STEP = 100_000_000;

/** Returns an epoch's ID, which is 12 hex digits, for a text that is unique to that epoch. */
export function deriveEpochId(unique: string): string {
  let hash = 0xcbf2_9ce4_8422_2325n; // 64-bit FNV-1a
  for (let at = 0; at < unique.length; at++)
    hash = BigInt.asUintN(64, (hash ^ BigInt(unique.charCodeAt(at))) * 0x100_0000_01b3n);
  return BigInt.asUintN(48, hash).toString(16).padStart(12, "0");
}

/** Returns the number of indexes that an epoch skips when it replaces another. */
export function getEpochIndexStep(id: string): number {
  return MIN_INDEX_STEP + (Number.parseInt(id, 16) % MIN_INDEX_STEP);
}
