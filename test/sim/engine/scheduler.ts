import { Heap } from "../../../src/lib/util/collections/heap.ts";
import { getErrorMessage } from "../../../src/lib/util/errors.ts";
import { type EventKind, type EventOwner, earlier, type SimEvent } from "./event.ts";
import { hashText } from "./random.ts";

/** Node drains promises between immediates, so a batch of them saves polling for I/O each time. */
const TURNS_PER_BATCH = 64;

/** Reports which invariant a simulation violated, and when. */
export class SimFailure extends Error {
  override readonly name = "SimFailure";
  readonly rule: string;

  constructor(rule: string, details: string) {
    super(`${rule}: ${details}`);
    this.rule = rule;
  }
}

/**
 * Runs events one at a time in virtual time, draining microtasks between them with a real
 * `setImmediate`. A run is deterministic as long as the code waits only on the simulated platform.
 */
export class Scheduler {
  /** The time that all wall clocks have skipped together. No timer notices it. */
  skippedMs = 0;
  readonly #queue = new Heap<SimEvent>(earlier);
  readonly #onLine: ((line: string) => void) | undefined;
  #now = 0;
  #order = 0;
  #stamp = 0;
  #hash = 0;
  #events = 0;
  #failure: SimFailure | undefined;

  constructor(onLine?: (line: string) => void) {
    this.#onLine = onLine;
  }

  /** Milliseconds since the run began. */
  get now(): number {
    return this.#now;
  }

  get events(): number {
    return this.#events;
  }

  /**
   * A 32-bit hash of the trace so far. Two runs with the same seed have the same hash after every
   * event.
   */
  get traceHash(): number {
    return this.#hash >>> 0;
  }

  get tracing(): boolean {
    return this.#onLine !== undefined;
  }

  /** Returns an increasing sequence number that orders events at the same virtual time. */
  stamp(): number {
    this.#stamp++;
    return this.#stamp;
  }

  schedule(
    delayMs: number,
    kind: EventKind,
    owner: EventOwner | undefined,
    run: () => void,
  ): SimEvent {
    const event: SimEvent = {
      at: this.#now + Math.max(0, delayMs),
      order: this.#order,
      kind,
      owner,
      run,
      heapAt: -1,
    };
    this.#order++;
    this.#queue.add(event);
    return event;
  }

  /** Schedules an event that belongs to no process. */
  scheduleGlobal(delayMs: number, run: () => void): SimEvent {
    return this.schedule(delayMs, "world", undefined, run);
  }

  /** Resolves after `ms` of virtual time. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.scheduleGlobal(ms, resolve));
  }

  /** Requeues a deferred event after all events scheduled for the current time. */
  reschedule(event: SimEvent): void {
    event.at = this.#now;
    event.order = this.#order;
    this.#order++;
    this.#queue.add(event);
  }

  /** Mixes a value into the trace hash, and prints the line if tracing is enabled. */
  note(value: number, line?: () => string): void {
    this.#hash =
      (Math.imul(this.#hash ^ value, 0x85ebca6b) + Math.imul(this.#hash, 5) + 0x7ed55d16) | 0;
    if (line !== undefined) this.#onLine?.(`${this.#now.toFixed(3).padStart(12)} ${line()}`);
  }

  /** Adds a human-readable line to the trace and its hash. */
  trace(line: string): void {
    this.note(hashText(line), () => line);
  }

  /** Fails the run with an invariant violation. Only the first failure is recorded. */
  fail(rule: string, what: string): void {
    if (this.#failure !== undefined) return;
    this.#failure = new SimFailure(rule, `${what} (at ${this.#now.toFixed(3)} ms)`);
    this.trace(`FAILED ${this.#failure.message}`);
  }

  /** Fails the run with an exception and its stack. */
  failWith(rule: string, error: unknown): void {
    this.fail(rule, (error instanceof Error && error.stack) || getErrorMessage(error));
  }

  get failure(): SimFailure | undefined {
    return this.#failure;
  }

  /**
   * Advances virtual time, stopping early if `done` returns true. Rejects if an invariant is
   * violated.
   */
  run(forMs: number, done?: () => boolean): Promise<void> {
    const until = this.#now + forMs;
    return new Promise((resolve, reject) => {
      let queuedTurns = 0;
      let isOver = false;
      const queueTurns = (): void => {
        for (; queuedTurns < TURNS_PER_BATCH; queuedTurns++) setImmediate(turn);
      };
      const turn = (): void => {
        if (isOver) return;
        isOver = true;
        if (this.#failure !== undefined) reject(this.#failure);
        else if (done?.() === true) resolve();
        else if (this.#runNext(until)) {
          isOver = false;
          if (--queuedTurns === 0) queueTurns();
        } else {
          this.#now = until;
          resolve();
        }
      };
      queueTurns();
    });
  }

  /** Runs the next runnable event. Returns false if none is due by `until`. */
  #runNext(until: number): boolean {
    for (;;) {
      const event = this.#queue.peek();
      if (event === undefined || event.at > until) return false;
      this.#queue.pop();
      if (event.run === undefined || (event.owner !== undefined && !event.owner.admits(event)))
        continue;
      this.#now = event.at;
      this.#events++;
      this.note(event.at * 1024 + event.kind.length + (event.owner?.number ?? 0) * 16);
      this.#runGuarded(event.run);
      return true;
    }
  }

  #runGuarded(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.failWith("uncaught error", error);
    }
  }
}
