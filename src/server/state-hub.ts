import type { Platform } from "../lib/platform/index.ts";
import { LockDelays } from "./lock-delays.ts";
import { type StateEvent, StateStore } from "./state/index.ts";

/** The state of this server and who hears of its commits. Made before raft, since raft replays its log into it at the start. */
export class StateHub {
  readonly state: StateStore;
  readonly lockDelays: LockDelays;
  readonly #listeners = new Set<(events: readonly StateEvent[]) => void>();

  constructor(platform: Pick<Platform, "clock">) {
    this.lockDelays = new LockDelays(platform.clock);
    this.state = new StateStore({
      onEvents: (events) => this.#tell(events),
      pause: () => new Promise((resolve) => platform.clock.soon(resolve)),
    });
    this.onReplaced(() => this.lockDelays.clear());
  }

  /** Called in the turn of the commit. */
  onEvents(listener: (events: readonly StateEvent[]) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /**
   * Calls `reset` whenever a restore or a snapshot from the leader replaces the state. In-memory
   * data that is derived from the state must either be reset here or be keyed by `state.generation`.
   */
  onReplaced(reset: () => void): Disposable {
    return this.onEvents((events) => {
      if (events.some(({ kind }) => kind === "restored")) reset();
    });
  }

  #tell(events: readonly StateEvent[]): void {
    for (const event of events) if (event.kind === "lock-freed") this.lockDelays.hold(event.key, event.delayNs);
    for (const listener of this.#listeners) listener(events);
  }
}
