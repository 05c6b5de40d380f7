import { STABLE_SHAPE } from "../lib/util/stable-shape.ts";
import type { MethodName, ReadOptions } from "../model/index.ts";
import { maxSharedReads, maxSharedRows } from "./limits.ts";
import { type Indexed, type StateStore, WatchSet } from "./state/index.ts";

/** Reads of the catalog: many ask the same again and again, or wait for it at a time, and it changes far less often than keys do. */
const SHARED: ReadonlySet<MethodName> = new Set<MethodName>([
  "Catalog.Nodes",
  "Catalog.Services",
  "Catalog.ServiceNodes",
  "Health.Checks",
  "Health.State",
  "Health.ServiceNodes",
  "Health.Instances",
  "Internal.Nodes",
  "Internal.Services",
]);

/** Approximate memory of one cached row with its JSON text. */
const ROW_BYTES = 1024;

interface Asked {
  readonly method: MethodName;
  readonly request: object;
  readonly options: ReadOptions;
}

interface Reading {
  readonly found: Indexed<unknown>;
  readonly watch: WatchSet;
  /** How many rows it has, so that those held together stay within a bound. */
  readonly rows: number;
}

/**
 * One reading for all that ask the same: it is looked up once, and its answer is one value, of which the listeners need to make only one text. What was read
 * holds until the state has taken in another command that may change more than keys.
 */
export class SharedReads {
  readonly #state: StateStore;
  readonly #readings = new Map<string, Reading>();
  #rows = 0;
  #asOf = "";

  constructor(state: StateStore) {
    this.#state = state;
  }

  /** The same read, shared with whoever asks for it in the same words; as it is when it is none that is worth it. */
  share<T>({ method, request, options }: Asked, read: (watch?: WatchSet) => Indexed<T>): (watch?: WatchSet) => Indexed<T> {
    if (!SHARED.has(method)) return read;
    const key = `${method} ${JSON.stringify({ ...STABLE_SHAPE, ...request, options: { filter: options.filter } })}`;
    return (watch) => {
      const reading = this.#reading(key, read);
      watch?.join(reading.watch);
      // What is kept under a key was read by that method.
      return reading.found as Indexed<T>;
    };
  }

  #reading(key: string, read: (watch: WatchSet) => Indexed<unknown>): Reading {
    const asOf = `${this.#state.generation}.${this.#state.catalogIndex}`;
    if (asOf !== this.#asOf) {
      this.#readings.clear();
      this.#rows = 0;
      this.#asOf = asOf;
    }
    const known = this.#readings.get(key);
    if (known !== undefined) return known;
    const watch = new WatchSet();
    const found = read(watch);
    // The key contains the filter, which can be as large as many rows.
    const reading = { found, watch, rows: rowsOf(found.value) + Math.floor(key.length / ROW_BYTES) };
    this.#makeRoom(reading.rows);
    this.#readings.set(key, reading);
    this.#rows += reading.rows;
    return reading;
  }

  /** The oldest go first. One that is longer than all may be together is held alone: a thousand may wait for just that. */
  #makeRoom(rows: number): void {
    for (const [key, oldest] of this.#readings) {
      if (this.#readings.size < maxSharedReads && this.#rows + rows <= maxSharedRows) return;
      this.#readings.delete(key);
      this.#rows -= oldest.rows;
    }
  }
}

function rowsOf(value: unknown): number {
  if (Array.isArray(value)) return value.length;
  return typeof value === "object" && value !== null ? Object.keys(value).length : 1;
}
