/** Returns the word that `input` is most likely a typo of, or undefined if none is close. */
export function findClosestWord(input: string, words: readonly string[]): string | undefined {
  const normalize = (word: string): string => word.toLowerCase().replaceAll("-", "_");
  const [best] = words
    .map((word) => ({ word, distance: editDistance(normalize(input), normalize(word)) }))
    .sort((a, b) => a.distance - b.distance);
  return best !== undefined && best.distance <= Math.max(1, Math.floor(input.length / 4))
    ? best.word
    : undefined;
}

/**
 * Counts insertions, deletions, substitutions and swaps of adjacent characters. `fastest-levenshtein`
 * counts a swap as two edits, with which `lgos` would be too far from `logs`.
 */
function editDistance(a: string, b: string): number {
  let previousRow: number[] = [];
  let row = Array.from({ length: b.length + 1 }, (_, at) => at);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      const substitution = (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      const swap = isSwap ? (previousRow[j - 2] ?? 0) + 1 : substitution;
      next.push(Math.min((row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1, substitution, swap));
    }
    [previousRow, row] = [row, next];
  }
  return row[b.length] ?? 0;
}
