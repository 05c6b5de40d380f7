/** Replaces rows of a list, from the position `at`, with the next of the added rows. */
export type ListEdit = readonly [at: number, removed: number, inserted: number];

export interface ListDifference<Row> {
  readonly edits: readonly ListEdit[];
  /** The rows that the edits insert, in order. */
  readonly added: readonly Row[];
}

/**
 * Returns the edits that turn the list with the hashes `base` into `rows`. They are minimal if the
 * common rows have the same order in both lists, and correct in any case.
 */
export function compareLists<Row extends { readonly hash: string }>(
  base: readonly string[],
  rows: readonly Row[],
): ListDifference<Row> {
  const shorter = Math.min(base.length, rows.length);
  let head = 0;
  while (head < shorter && base[head] === rows[head]?.hash) head++;
  let tail = 0;
  while (head + tail < shorter && base.at(-1 - tail) === rows.at(-1 - tail)?.hash) tail++;
  const positions = new Map(
    base.slice(head, base.length - tail).map((one, at) => [one, head + at]),
  );

  const edits: ListEdit[] = [];
  const added: Row[] = [];
  let cursor = head;
  let inserted = 0;
  const skipTo = (position: number): void => {
    if (position > cursor || inserted > 0) edits.push([cursor, position - cursor, inserted]);
    cursor = position + 1;
    inserted = 0;
  };
  for (const row of rows.slice(head, rows.length - tail)) {
    const position = positions.get(row.hash) ?? -1;
    if (position >= cursor) skipTo(position);
    else {
      added.push(row);
      inserted++;
    }
  }
  skipTo(base.length - tail);
  return { edits, added };
}
