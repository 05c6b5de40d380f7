/** Rows that are sorted or merged in one step, which takes about a millisecond. */
const ROWS_PER_STEP = 2048;

/** Returns a sorted copy of `rows`. The sort is stable, and yields after each bounded step. */
export function* sortInSteps<Row>(
  rows: readonly Row[],
  compare: (a: Row, b: Row) => number,
): Generator<undefined, Row[]> {
  if (rows.length <= ROWS_PER_STEP) {
    yield;
    return rows.toSorted(compare);
  }
  const middle = rows.length >> 1;
  const left = yield* sortInSteps(rows.slice(0, middle), compare);
  const right = yield* sortInSteps(rows.slice(middle), compare);
  const merged: Row[] = [];
  let leftAt = 0;
  let rightAt = 0;
  while (leftAt < left.length && rightAt < right.length) {
    if (merged.length % (4 * ROWS_PER_STEP) === 0) yield;
    const takesLeft = compare(left[leftAt] as Row, right[rightAt] as Row) <= 0;
    merged.push((takesLeft ? left[leftAt++] : right[rightAt++]) as Row);
  }
  return merged.concat(left.slice(leftAt), right.slice(rightAt));
}

/** Compares strings by code unit. */
export function compareStrings(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
