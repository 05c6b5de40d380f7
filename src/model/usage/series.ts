import { HISTORY_RESOLUTIONS, SAMPLE_JITTER_MS } from "./limits.ts";

/**
 * A series of `count` timestamps that are `stepMs` apart. The first timestamp is `first * stepMs`.
 */
export interface TimeGrid {
  readonly stepMs: number;
  readonly first: number;
  readonly count: number;
}

/** Returns the finest grid that covers the `windowMs` before `now`. */
export function createTimeGrid(now: number, windowMs: number): TimeGrid {
  const [fine, coarse] = HISTORY_RESOLUTIONS;
  const { stepMs, retentionMs } = windowMs <= fine.retentionMs ? fine : coarse;
  const count = Math.ceil(Math.min(windowMs, retentionMs) / stepMs);
  return { stepMs, first: Math.floor(now / stepMs) - count + 1, count };
}

/** A ring buffer with one row of values for each multiple of `stepMs`. NaN marks a gap. */
class Ring {
  readonly stepMs: number;
  readonly rows: number;
  readonly #columns: number;
  readonly #values: Float32Array;
  #newest = Number.NEGATIVE_INFINITY;

  constructor(stepMs: number, rows: number, columns: number) {
    this.stepMs = stepMs;
    this.rows = rows;
    this.#columns = columns;
    this.#values = new Float32Array(rows * columns);
  }

  get(slot: number, column: number): number {
    return this.#holds(slot)
      ? (this.#values[this.#offset(slot) + column] ?? Number.NaN)
      : Number.NaN;
  }

  /**
   * Reads consecutive slots. Accesses the array directly for speed, because a large service's
   * history has millions of slots.
   */
  read(first: number, count: number, column: number): number[] {
    const values = new Array<number>(count).fill(Number.NaN);
    const start = Math.max(first, this.#newest - this.rows + 1);
    const end = Math.min(count, this.#newest - first + 1);
    const stored = this.#values;
    let offset = this.#offset(start) + column;
    for (let row = start - first; row < end; row++) {
      values[row] = stored[offset] ?? Number.NaN;
      offset += this.#columns;
      if (offset >= stored.length) offset = column;
    }
    return values;
  }

  /** Stores a value, unless the slot already has one or has expired. */
  fill(slot: number, column: number, value: number): void {
    if (Number.isNaN(value)) return;
    if (slot > this.#newest) this.#advance(slot);
    if (this.#holds(slot) && Number.isNaN(this.get(slot, column)))
      this.#values[this.#offset(slot) + column] = value;
  }

  #advance(newest: number): void {
    for (let slot = Math.max(this.#newest, newest - this.rows) + 1; slot <= newest; slot++)
      this.#values.fill(Number.NaN, this.#offset(slot), this.#offset(slot) + this.#columns);
    this.#newest = newest;
  }

  #holds(slot: number): boolean {
    return slot <= this.#newest && slot > this.#newest - this.rows;
  }

  #offset(slot: number): number {
    return (((slot % this.rows) + this.rows) % this.rows) * this.#columns;
  }
}

/**
 * Stores one hour of history for several metrics in a fixed amount of memory. Times are monotonic
 * milliseconds.
 */
export class UsageSeries {
  readonly #columns: number;
  readonly #rings: readonly Ring[];

  constructor(columns: number) {
    this.#columns = columns;
    this.#rings = HISTORY_RESOLUTIONS.map(
      ({ stepMs, retentionMs }) => new Ring(stepMs, retentionMs / stepMs, columns),
    );
  }

  /**
   * Records the values measured over the last `windowMs` milliseconds. NaN marks an unknown value.
   */
  record(now: number, windowMs: number, values: readonly number[]): void {
    for (const ring of this.#rings) {
      const last = Math.floor(now / ring.stepMs);
      const first = Math.ceil((now - windowMs - SAMPLE_JITTER_MS) / ring.stepMs);
      for (let slot = Math.max(first, last - ring.rows + 1); slot <= last; slot++)
        for (let column = 0; column < this.#columns; column++)
          ring.fill(slot, column, values[column] ?? Number.NaN);
    }
  }

  /** Returns one value for each timestamp in the grid. Missing values are NaN. */
  read({ stepMs, first, count }: TimeGrid, column: number): number[] {
    const ring = this.#rings.find((candidate) => candidate.stepMs === stepMs);
    return ring?.read(first, count, column) ?? new Array<number>(count).fill(Number.NaN);
  }

  /** Encodes the history relative to `now`, so that the receiver's clock does not matter. */
  encode(now: number): Uint8Array {
    const view = new DataView(new ArrayBuffer(this.#byteLength));
    this.#forEachCell(now, (ring, slot, column, offset) =>
      view.setFloat32(offset, ring.get(slot, column)),
    );
    return new Uint8Array(view.buffer);
  }

  /**
   * Fills gaps in this series from an encoded history. Does nothing if the encoded history has an
   * unexpected size.
   */
  merge(now: number, encoded: Uint8Array): void {
    if (encoded.byteLength !== this.#byteLength) return;
    const view = new DataView(encoded.buffer, encoded.byteOffset, encoded.byteLength);
    this.#forEachCell(now, (ring, slot, column, offset) =>
      ring.fill(slot, column, toMeasurement(view.getFloat32(offset))),
    );
  }

  get #byteLength(): number {
    const rows = this.#rings.reduce((sum, ring) => sum + ring.rows, 0);
    return rows * this.#columns * Float32Array.BYTES_PER_ELEMENT;
  }

  #forEachCell(
    now: number,
    visit: (ring: Ring, slot: number, column: number, byteOffset: number) => void,
  ): void {
    let cell = 0;
    for (const ring of this.#rings) {
      const last = Math.floor(now / ring.stepMs);
      for (let slot = last - ring.rows + 1; slot <= last; slot++)
        for (let column = 0; column < this.#columns; column++)
          visit(ring, slot, column, cell++ * Float32Array.BYTES_PER_ELEMENT);
    }
  }
}

function toMeasurement(value: number): number {
  return Number.isFinite(value) && value >= 0 ? value : Number.NaN;
}
