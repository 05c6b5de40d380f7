import type { Clock } from "../../../../lib/platform/index.ts";
import type { JsonObject } from "../../../../lib/util/json.ts";
import { Listeners } from "../../../../lib/util/listeners.ts";
import type { ClusterEvent } from "../../../../model/workload/index.ts";

/** Number of cluster events retained for `since` queries, the same as in Docker Engine. */
const MAX_RETAINED_EVENTS = 256;

/** An event with its Unix time in nanoseconds. */
export interface TimestampedEvent {
  readonly event: JsonObject;
  readonly at: bigint;
}

const NS_PER_MS = 1_000_000n;

/** Retains recent cluster events and publishes new ones to subscribers. */
export class EventLog {
  readonly #clock: Clock;
  readonly #events: TimestampedEvent[] = [];
  readonly #listeners = new Listeners<TimestampedEvent>();
  #last = 0n;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add({ type, action, id, attributes }: ClusterEvent): void {
    const now = BigInt(Math.floor(this.#clock.wall())) * NS_PER_MS;
    // Keep timestamps strictly increasing, so that events within one millisecond stay ordered.
    const at = now > this.#last ? now : this.#last + 1n;
    this.#last = at;
    const time = Number(at / 1_000_000_000n);
    const timed = {
      at,
      event: {
        Type: type,
        Action: action,
        Actor: { ID: id, Attributes: attributes },
        scope: "swarm",
        time,
        timeNano: at,
      },
    };
    this.#events.push(timed);
    if (this.#events.length > MAX_RETAINED_EVENTS) this.#events.shift();
    this.#listeners.emit(timed);
  }

  /** Returns the retained events at or after `since`. */
  from(since: bigint): TimestampedEvent[] {
    return this.#events.filter(({ at }) => at >= since);
  }

  onEvent(listener: (timed: TimestampedEvent) => void): Disposable {
    return this.#listeners.add(listener);
  }
}
