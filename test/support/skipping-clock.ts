import {
  type Clock,
  type MonotonicMs,
  realClock,
  type UnixMs,
} from "../../src/lib/platform/index.ts";
import { until } from "./until.ts";

interface Timer {
  readonly dueAt: number;
  readonly fire: () => void;
}

/**
 * The time to fast-forward on each poll. The step is small enough that in-process requests finish
 * well before they time out.
 */
const STEP_MS = 250;

/** A real clock that a test can fast-forward, for code that does real I/O and has long timers. */
export class SkippingClock implements Clock {
  /** Called with the delay of each new timer. */
  onTimer: (ms: number) => void = () => undefined;
  readonly #timers = new Set<Timer>();
  #skippedMs = 0;

  now(): MonotonicMs {
    return (realClock.now() + this.#skippedMs) as MonotonicMs;
  }

  wall(): UnixMs {
    return (realClock.wall() + this.#skippedMs) as UnixMs;
  }

  soon(run: () => void): void {
    realClock.soon(run);
  }

  after(ms: number, run: () => void): Disposable {
    this.onTimer(ms);
    const cancel = (): void => {
      this.#timers.delete(timer);
      real[Symbol.dispose]();
    };
    const fire = (): void => {
      cancel();
      run();
    };
    const timer = { dueAt: this.now() + ms, fire };
    const real = realClock.after(ms, fire);
    this.#timers.add(timer);
    return { [Symbol.dispose]: cancel };
  }

  /** Fast-forwards until the condition holds. */
  async skipUntil(what: string, condition: () => boolean): Promise<void> {
    const poll = (): boolean => {
      if (condition()) return true;
      this.#skippedMs += STEP_MS;
      for (const timer of this.#timers) if (timer.dueAt <= this.now()) timer.fire();
      return false;
    };
    await until(what, poll, undefined, 2);
  }

  skip(ms: number): Promise<void> {
    const end = this.now() + ms;
    return this.skipUntil(`${ms} ms have passed`, () => this.now() >= end);
  }
}
