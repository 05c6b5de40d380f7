// Decides whether the use of a resource has leveled off.

/** Caches and the history fill during the first third of a run, which takes at least this long. */
export const MIN_JUDGED_MINUTES = 45;
const TOLERANCE = 1.1;

export interface Growth {
  readonly middle: number;
  readonly last: number;
  readonly isLevel: boolean;
}

/**
 * Compares the medians of the middle and the last third of the samples. Medians ignore the peaks of
 * faults, snapshots and garbage. `slack` is an allowed increase, in the unit of the samples.
 */
export function measureGrowth(
  samples: readonly number[],
  slack: number,
  tolerance = TOLERANCE,
): Growth {
  const third = Math.ceil(samples.length / 3);
  const middle = getMedian(samples.slice(-2 * third, -third));
  const last = getMedian(samples.slice(-third));
  return { middle, last, isLevel: last <= middle * tolerance + slack };
}

function getMedian(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;
}
