/**
 * A network coordinate for estimating round-trip times. Uses Vivaldi (SIGCOMM 2004) with height and
 * adjustment terms, as in Serf.
 */
export interface Coordinate {
  readonly vec: readonly number[];
  readonly error: number;
  /** Distance correction in seconds. */
  readonly adjustment: number;
  /** The Vivaldi height in seconds, which models the latency of the node's own network link. */
  readonly height: number;
}

/** Length of every coordinate's vector. */
export const COORDINATE_DIMENSIONS = 8;
const NANOS = 1e9;

/** Returns the estimated round-trip time in seconds, truncated to whole nanoseconds as in Serf. */
export function estimateRttSeconds(a: Coordinate, b: Coordinate): number {
  const raw = computeRawDistanceSeconds(a, b);
  const adjusted = raw + a.adjustment + b.adjustment;
  return Math.trunc((adjusted > 0 ? adjusted : raw) * NANOS) / NANOS;
}

/** Returns the distance in seconds without adjustments or rounding. */
export function computeRawDistanceSeconds(a: Coordinate, b: Coordinate): number {
  return (
    Math.sqrt(a.vec.reduce((sum, each, at) => sum + (each - (b.vec[at] ?? 0)) ** 2, 0)) +
    a.height +
    b.height
  );
}

/** Reports whether a coordinate has the right number of dimensions and only finite components. */
export function isUsableCoordinate({ vec, error, adjustment, height }: Coordinate): boolean {
  return (
    vec.length === COORDINATE_DIMENSIONS &&
    [...vec, error, adjustment, height].every(Number.isFinite)
  );
}
