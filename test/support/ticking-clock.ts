import { realClock, type UnixMs } from "../../src/lib/platform/index.ts";
import { ManualClock } from "./manual-clock.ts";

const TICK_MS = 5;

/**
 * A clock that advances by a fixed step on each real timer tick, however late the tick is. A stall
 * of the process counts as one step, so it cannot expire the timeouts of the code under test.
 */
export class TickingClock extends ManualClock {
  /** Runs the clock at up to `speed` times real time, until the result is disposed. */
  start(speed = 1): Disposable {
    const ticker = setInterval(() => this.advanceTo(this.now() + speed * TICK_MS), TICK_MS);
    return { [Symbol.dispose]: () => clearInterval(ticker) };
  }

  override wall(): UnixMs {
    return realClock.wall();
  }

  override after(ms: number, run: () => void): Disposable {
    return ms > 0 ? super.after(ms, run) : realClock.after(0, run);
  }

  override soon(run: () => void): void {
    realClock.soon(run);
  }
}
