import type { Platform } from "../lib/platform/index.ts";
import { Listeners } from "../lib/util/listeners.ts";
import { LockDelayTracker } from "./locks/lock-delays.ts";
import { type CommandObserver, type StateEvent, StateStore } from "./state/index.ts";

/**
 * Owns the state store and publishes its events. Must be created before Raft, which replays its log
 * into the store at startup.
 */
export class StateEventPublisher {
  readonly state: StateStore;
  readonly lockDelays: LockDelayTracker;
  /** The monotonic time at which the state was created or last replaced. */
  replacedAt: number;
  readonly #listeners = new Listeners<readonly StateEvent[]>();

  constructor(platform: Pick<Platform, "clock">, observer?: CommandObserver) {
    this.lockDelays = new LockDelayTracker(platform.clock);
    this.state = new StateStore({
      observer,
      wall: () => platform.clock.wall(),
      onEvents: (events) => this.#emit(events),
      listLockDelays: () => this.lockDelays.list(),
      pause: () => new Promise((resolve) => platform.clock.soon(resolve)),
    });
    this.replacedAt = platform.clock.now();
    this.onReplaced(() => {
      this.replacedAt = platform.clock.now();
    });
  }

  /** Registers a listener that is called synchronously on commit. */
  onEvents(listener: (events: readonly StateEvent[]) => void): Disposable {
    return this.#listeners.add(listener);
  }

  /**
   * Calls `reset` whenever a restore or a snapshot from the leader replaces the state. In-memory
   * data that is derived from the state must either be reset here or be keyed by
   * `state.generation`.
   */
  onReplaced(reset: () => void): Disposable {
    return this.onEvents((events) => {
      if (events.some(({ kind }) => kind === "restored")) reset();
    });
  }

  #emit(events: readonly StateEvent[]): void {
    for (const event of events)
      if (event.kind === "lock-freed") this.lockDelays.hold(event.key, event.delayNs);
    this.#listeners.emit(events);
  }
}
