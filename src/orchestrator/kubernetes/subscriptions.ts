import { MultiMap } from "./multi-map.ts";
import type { Steps } from "./steps.ts";

/** Records the topics that the latest pass over each object has read. */
export class Subscriptions {
  readonly #subscribers = new MultiMap();
  readonly #topics = new Map<string, readonly string[]>();

  /** Replaces the topics to which an object is subscribed. */
  *replace(id: string, topics: ReadonlySet<string>): Steps {
    for (const topic of this.#topics.get(id) ?? []) {
      if (!topics.has(topic)) this.#subscribers.delete(topic, id);
      yield;
    }
    for (const topic of topics) {
      this.#subscribers.add(topic, id);
      yield;
    }
    if (topics.size === 0) this.#topics.delete(id);
    else this.#topics.set(id, [...topics]);
  }

  hasSubscribers(topic: string): boolean {
    return this.#subscribers.count(topic) > 0;
  }

  listSubscribers(topic: string): Iterable<string> {
    return this.#subscribers.get(topic);
  }
}
