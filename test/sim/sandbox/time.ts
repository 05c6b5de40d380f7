import type { SimEvent } from "../engine/event.ts";
import { WALL_START } from "../engine/process.ts";
import type { Scheduler } from "../engine/scheduler.ts";

class VirtualTimer {
  readonly #event: SimEvent;

  constructor(event: SimEvent) {
    this.#event = event;
  }

  cancel(): void {
    this.#event.run = undefined;
  }

  unref(): this {
    return this;
  }

  hasRef(): boolean {
    return false;
  }
}

export type TimeGlobals = ReturnType<typeof createTimeGlobals>;

/** Creates the globals for code that has no platform clock, such as the client library. */
export function createTimeGlobals(current: { readonly scheduler: Scheduler }) {
  const now = (): number =>
    WALL_START + current.scheduler.skippedMs + Math.floor(current.scheduler.now);
  const cancel = (timer: VirtualTimer | undefined): void => timer?.cancel();
  return {
    setTimeout: (run: () => void, ms = 1) =>
      new VirtualTimer(current.scheduler.scheduleGlobal(Math.max(1, ms), run)),
    setImmediate: (run: () => void) => new VirtualTimer(current.scheduler.scheduleGlobal(0, run)),
    createTimeoutSignal(ms: number): AbortSignal {
      const controller = new AbortController();
      const reason = new DOMException("The operation timed out", "TimeoutError");
      current.scheduler.scheduleGlobal(ms, () => controller.abort(reason));
      return controller.signal;
    },
    clearTimeout: cancel,
    clearImmediate: cancel,
    performance: { now: () => current.scheduler.now },
    Date: new Proxy(Date, {
      construct: (target, args) => Reflect.construct(target, args.length === 0 ? [now()] : args),
      get: (target, name) => (name === "now" ? now : Reflect.get(target, name)),
    }),
  };
}
