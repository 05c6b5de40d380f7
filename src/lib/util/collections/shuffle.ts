/** Shuffles uniformly (Fisher-Yates). `randomInt` returns an integer in `[0, below)`. */
export function shuffleInPlace(items: unknown[], randomInt: (below: number) => number): void {
  for (let at = items.length - 1; at > 0; at--) swapItems(items, at, randomInt(at + 1));
}

export function swapItems(items: unknown[], a: number, b: number): void {
  [items[a], items[b]] = [items[b], items[a]];
}
