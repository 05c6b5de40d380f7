import {
  type Coordinate,
  COORDINATE_DIMENSIONS as DIMENSIONS,
  estimateRttSeconds,
  isUsableCoordinate as isUsable,
  computeRawDistanceSeconds as rawDistance,
} from "../../../lib/util/net/network-coordinate.ts";

export { estimateRttSeconds };

const ERROR_MAX = 1.5;
const ERROR_GAIN = 0.25;
const FORCE_GAIN = 0.25;
const ADJUSTMENT_WINDOW = 20;
const HEIGHT_MIN = 1e-5;
const LATENCY_FILTER = 3;
const GRAVITY_RHO = 150;
const ZERO = 1e-6;
const RTT_MAX_SECONDS = 10;

/** The initial coordinate: the origin, with maximum error. */
export const ORIGIN_COORDINATE: Coordinate = {
  adjustment: 0,
  error: ERROR_MAX,
  height: HEIGHT_MIN,
  vec: new Array<number>(DIMENSIONS).fill(0),
};

/**
 * Maintains this node's network coordinate from round-trip samples, using Vivaldi (SIGCOMM 2004)
 * with height, adjustment and gravity.
 */
export class CoordinateClient {
  readonly #random: () => number;
  readonly #latencies = new Map<string, number[]>();
  #coordinate: Coordinate;
  #adjustments: number[] = new Array<number>(ADJUSTMENT_WINDOW).fill(0);
  #adjustmentAt = 0;
  #resets = 0;

  /**
   * `random` returns numbers in [0, 1). `start` is the coordinate saved by a previous run, if any.
   */
  constructor(random: () => number, start: Coordinate = ORIGIN_COORDINATE) {
    this.#random = random;
    this.#coordinate = start;
  }

  get coordinate(): Coordinate {
    return this.#coordinate;
  }

  /** Number of times the coordinate was reset because it became invalid. */
  get resets(): number {
    return this.#resets;
  }

  /**
   * Updates the local coordinate from a round-trip sample. Returns false if the peer's coordinate
   * is not finite or has the wrong dimensions, or if the RTT is outside 0 to 10 s.
   */
  update(node: string, other: Coordinate, rttSeconds: number): boolean {
    if (!isUsable(other) || !(rttSeconds >= 0 && rttSeconds <= RTT_MAX_SECONDS)) return false;
    const rtt = Math.max(this.#medianLatency(node, rttSeconds), ZERO);
    this.#coordinate = this.#applyVivaldi(other, rtt);
    this.#adjust(other, rtt);
    this.#coordinate = applyForce(
      this.#coordinate,
      ORIGIN_COORDINATE,
      gravity(this.#coordinate),
      this.#random,
    );
    if (!isUsable(this.#coordinate)) this.#reset();
    return true;
  }

  /** Returns the shortest recent round trip to a member in seconds, if one was measured. */
  getMinLatency(node: string): number | undefined {
    const samples = this.#latencies.get(node);
    return samples && Math.min(...samples);
  }

  /** Discards the latency samples of a removed member. */
  forget(node: string): void {
    this.#latencies.delete(node);
  }

  #medianLatency(node: string, rtt: number): number {
    const samples = this.#latencies.get(node) ?? [];
    samples.push(rtt);
    if (samples.length > LATENCY_FILTER) samples.shift();
    this.#latencies.set(node, samples);
    return samples.toSorted((a, b) => a - b)[Math.floor(samples.length / 2)] ?? rtt;
  }

  #applyVivaldi(other: Coordinate, rtt: number): Coordinate {
    const own = this.#coordinate;
    const distance = estimateRttSeconds(own, other);
    const relativeError = Math.abs(distance - rtt) / rtt;
    const weight = own.error / Math.max(own.error + other.error, ZERO);
    const error = Math.min(
      ERROR_MAX,
      ERROR_GAIN * weight * relativeError + own.error * (1 - ERROR_GAIN * weight),
    );
    return applyForce(
      { ...own, error },
      other,
      FORCE_GAIN * weight * (rtt - distance),
      this.#random,
    );
  }

  #adjust(other: Coordinate, rtt: number): void {
    this.#adjustments[this.#adjustmentAt] = rtt - rawDistance(this.#coordinate, other);
    this.#adjustmentAt = (this.#adjustmentAt + 1) % ADJUSTMENT_WINDOW;
    const adjustment =
      this.#adjustments.reduce((sum, each) => sum + each, 0) / (2 * ADJUSTMENT_WINDOW);
    this.#coordinate = { ...this.#coordinate, adjustment };
  }

  #reset(): void {
    this.#resets++;
    this.#coordinate = ORIGIN_COORDINATE;
    this.#adjustments = new Array<number>(ADJUSTMENT_WINDOW).fill(0);
    this.#adjustmentAt = 0;
  }
}

function gravity(own: Coordinate): number {
  return -1 * (estimateRttSeconds(ORIGIN_COORDINATE, own) / GRAVITY_RHO) ** 2;
}

function applyForce(
  own: Coordinate,
  other: Coordinate,
  force: number,
  random: () => number,
): Coordinate {
  const { unit, length } = direction(own.vec, other.vec, random);
  const vec = own.vec.map((each, at) => each + (unit[at] ?? 0) * force);
  const height =
    length > ZERO
      ? Math.max(HEIGHT_MIN, ((own.height + other.height) * force) / length + own.height)
      : own.height;
  return { ...own, vec, height };
}

/**
 * Returns the unit vector from `to` toward `from`, or a random one if the points nearly coincide.
 */
function direction(
  from: readonly number[],
  to: readonly number[],
  random: () => number,
): { unit: readonly number[]; length: number } {
  const apart = difference(from, to);
  const length = magnitude(apart);
  if (length > ZERO) return { unit: apart.map((each) => each / length), length };
  const randomVec = from.map(() => random() - 0.5);
  const randomLength = magnitude(randomVec);
  if (randomLength > ZERO) return { unit: randomVec.map((each) => each / randomLength), length: 0 };
  return { unit: from.map((_, at) => (at === 0 ? 1 : 0)), length: 0 };
}

function difference(a: readonly number[], b: readonly number[]): number[] {
  return a.map((each, at) => each - (b[at] ?? 0));
}

function magnitude(vec: readonly number[]): number {
  return Math.sqrt(vec.reduce((sum, each) => sum + each * each, 0));
}
