import type { Clock } from "../../../lib/platform/index.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import type { ClusterEvent } from "../../../model/index.ts";
import { MAX_EVENTS_KEPT } from "../limits.ts";

/** An event with its time, nanoseconds since 1970. */
export interface TimedEvent {
  readonly event: JsonObject;
  readonly at: bigint;
}

const NS_PER_MS = 1_000_000n;

/** The last events of the cluster, for those who ask what has happened, and for those who listen. */
export class EventLog {
  readonly #clock: Clock;
  readonly #kept: TimedEvent[] = [];
  readonly #listeners = new Set<(timed: TimedEvent) => void>();
  #last = 0n;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add({ type, action, id, attributes }: ClusterEvent): void {
    const now = BigInt(Math.floor(this.#clock.wall())) * NS_PER_MS;
    // several in one millisecond keep their order
    const at = now > this.#last ? now : this.#last + 1n;
    this.#last = at;
    const time = Number(at / 1_000_000_000n);
    const timed = { at, event: { Type: type, Action: action, Actor: { ID: id, Attributes: attributes }, scope: "swarm", time, timeNano: at } };
    this.#kept.push(timed);
    if (this.#kept.length > MAX_EVENTS_KEPT) this.#kept.shift();
    for (const listener of this.#listeners) listener(timed);
  }

  /** Those that are still kept, from a time on. */
  from(since: bigint): TimedEvent[] {
    return this.#kept.filter(({ at }) => at >= since);
  }

  onEvent(listener: (timed: TimedEvent) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }
}
