import { estimateSize } from "../../lib/util/estimate-size.ts";
import type { JournalEvent, JournalPayload } from "../../model/index.ts";
import { EVENT_DEDUP_WINDOW_MS } from "./limits.ts";

/**
 * An event queue that is bounded in length and bytes, and evicts its oldest events first. A
 * repeated event replaces its earlier occurrence and moves to the end, so that clients tailing the
 * journal receive it.
 */
export class JournalEventBuffer {
  readonly #maxLength: number;
  readonly #maxBytes: number;
  /** Ordered from oldest to newest. */
  readonly #events = new Set<JournalEvent>();
  readonly #latestByRepeatKey = new Map<string, JournalEvent>();
  #bytes = 0;
  /** ID of the last evicted event, or 0 if none was evicted. */
  dropped = 0;

  constructor(maxLength: number, maxBytes: number) {
    this.#maxLength = maxLength;
    this.#maxBytes = maxBytes;
  }

  push(event: JournalEvent): void {
    const key = getEventDedupKey(event.what);
    const earlier = key === undefined ? undefined : this.#latestByRepeatKey.get(key);
    const isRepeat = earlier !== undefined && event.at - earlier.at < EVENT_DEDUP_WINDOW_MS;
    if (isRepeat) this.#remove(earlier);
    const stored = isRepeat ? mergeRepeat(earlier, event) : event;
    this.#events.add(stored);
    this.#bytes += estimateSize(stored);
    if (key !== undefined) this.#latestByRepeatKey.set(key, stored);
    for (const oldest of this.#events) {
      if (this.#events.size <= this.#maxLength && this.#bytes <= this.#maxBytes) return;
      this.#remove(oldest);
      this.dropped = oldest.id;
    }
  }

  /** Iterates from newest to oldest. */
  [Symbol.iterator](): Iterator<JournalEvent> {
    return [...this.#events].reverse().values();
  }

  #remove(event: JournalEvent): void {
    this.#events.delete(event);
    this.#bytes -= estimateSize(event);
    const key = getEventDedupKey(event.what);
    if (key !== undefined && this.#latestByRepeatKey.get(key) === event)
      this.#latestByRepeatKey.delete(key);
  }
}

function mergeRepeat(earlier: JournalEvent, repeat: JournalEvent): JournalEvent {
  const { count = 1, firstId = earlier.id, firstAt = earlier.at } = earlier.merged ?? {};
  return { ...repeat, merged: { count: count + 1, firstId, firstAt } };
}

/**
 * Returns the deduplication key of an event, or `undefined` if events of its kind, such as
 * deployments, are never merged. The key excludes details that vary between repeats, such as a
 * task's ID, its node and the message.
 */
function getEventDedupKey(what: JournalPayload): string | undefined {
  return listIdentifyingFields(what)?.join("\0");
}

function listIdentifyingFields(what: JournalPayload): readonly unknown[] | undefined {
  switch (what.kind) {
    case "task":
      return [what.kind, what.service, what.specIndex, what.change, what.container, what.exitCode];
    case "check":
      return [what.kind, what.node, what.check, what.service, what.before, what.status];
    case "suspicion":
      return [what.kind, what.node];
    default:
      return undefined;
  }
}
