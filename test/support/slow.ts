/** Returns the suffix of a title that moves the seeds after `lastQuickSeed` to the longer suite. */
export function markSlowAfter(lastQuickSeed: number, seed: number): string {
  return seed > lastQuickSeed ? " [slow]" : "";
}
