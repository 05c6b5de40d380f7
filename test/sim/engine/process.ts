import type { Clock, MonotonicMs, UnixMs } from "../../../src/lib/platform/index.ts";
import type { EventOwner, SimEvent } from "./event.ts";
import type { Scheduler } from "./scheduler.ts";

/**
 * A small delay that is added to every timer. Without it, floating-point rounding could make a
 * timer appear to fire early.
 */
const TIMER_LATE_MS = 0.01;
export const WALL_START = Date.UTC(2030, 0, 1);
const KIND_ORDER = { world: 0, timer: 1, io: 2, soon: 3 } as const;

/**
 * One run of a server, from start to crash or stop. A restart creates a new process on the same
 * disk.
 */
export class SimProcess implements Clock, EventOwner {
  readonly name: string;
  /** Server number, starting at 1. Unchanged across restarts. */
  readonly number: number;
  /** The duration of an event-loop tick, in which other events can precede a `soon` callback. */
  tickMs = 0;
  readonly #scheduler: Scheduler;
  #alive = true;
  #isStalled = false;
  #held: SimEvent[] = [];
  /** The sum of the backward steps of the wall clock. */
  wallSetbackMs = 0;
  #wallOffsetMs = 0;
  #clock = { rate: 1, sinceMs: 0, readAs: 0 };
  readonly #onDeath: (() => void)[] = [];

  constructor(scheduler: Scheduler, name: string, number: number) {
    this.#scheduler = scheduler;
    this.name = name;
    this.number = number;
  }

  get alive(): boolean {
    return this.#alive;
  }

  get stalled(): boolean {
    return this.#isStalled;
  }

  now(): MonotonicMs {
    const { rate, sinceMs, readAs } = this.#clock;
    return (readAs + (this.#scheduler.now - sinceMs) * rate) as MonotonicMs;
  }

  /** Sets the speed of the monotonic clock relative to simulation time. */
  runClockAt(rate: number): void {
    if (rate !== this.#clock.rate)
      this.#clock = { rate, sinceMs: this.#scheduler.now, readAs: this.now() };
  }

  get clockRate(): number {
    return this.#clock.rate;
  }

  wall(): UnixMs {
    const { now, skippedMs } = this.#scheduler;
    return (WALL_START + skippedMs + Math.floor(now + this.#wallOffsetMs)) as UnixMs;
  }

  stepWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
    this.wallSetbackMs += Math.max(0, -byMs);
  }

  after(ms: number, run: () => void): Disposable {
    const event = this.schedule(ms / this.#clock.rate + TIMER_LATE_MS, "timer", run);
    return {
      [Symbol.dispose]: () => {
        event.run = undefined;
      },
    };
  }

  soon(run: () => void): void {
    this.schedule(this.tickMs, "soon", run);
  }

  schedule(delayMs: number, kind: SimEvent["kind"], run: () => void): SimEvent {
    return this.#scheduler.schedule(delayMs, kind, this, run);
  }

  /** Pauses the event loop. Events that become due meanwhile run in a burst afterwards. */
  stall(ms: number): void {
    if (this.stalled || !this.#alive) return;
    this.#isStalled = true;
    this.#scheduler.scheduleGlobal(ms, () => this.#wake());
  }

  /** Terminates the process and drops all its pending events. */
  kill(): void {
    if (!this.#alive) return;
    this.#alive = false;
    this.#held = [];
    for (const dies of this.#onDeath) dies();
  }

  /** Registers a callback that runs synchronously when the process is killed. */
  onKill(run: () => void): void {
    this.#onDeath.push(run);
  }

  admits(event: SimEvent): boolean {
    if (!this.#alive) return false;
    if (!this.#isStalled) return true;
    this.#held.push(event);
    return false;
  }

  #wake(): void {
    this.#isStalled = false;
    const held = this.#held;
    this.#held = [];
    held.sort(
      (a, b) => KIND_ORDER[a.kind] - KIND_ORDER[b.kind] || a.at - b.at || a.order - b.order,
    );
    for (const event of held) this.#scheduler.reschedule(event);
  }
}
