import { type Clock, sleepUnlessAborted, TimeSlicer } from "../../../lib/platform/index.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { ChangePage, StreamPosition } from "../../../model/index.ts";
import { createSharedChunk } from "../responses/event-stream.ts";
import type { SharedChunk } from "../responses/route-response.ts";
import { type EventFormat, formatPage } from "./events.ts";
import type { StreamRegistry } from "./registry.ts";
import type { ChangeSource } from "./source.ts";

/** A feed that fails for longer than a few elections ends, so that clients try another agent. */
const MAX_FAILING_MS = 20_000;
const RETRY_DELAY_MS = 250;
/** Subscribers that are served between two readings of the clock. */
const SUBSCRIBERS_PER_STEP = 32;

/** A page of changes, with its encoding for the clients that are at the index `after`. */
export interface ChangeBatch {
  readonly after: number;
  readonly page: ChangePage;
  /** Whether the page is the feed's first of its epoch. */
  readonly startsEpoch: boolean;
  readonly chunk: SharedChunk;
}

export interface FeedSubscriber {
  deliver(batch: ChangeBatch): void;
  fail(error: unknown): void;
}

export interface FeedOptions {
  readonly clock: Clock;
  readonly registry: StreamRegistry;
  readonly source: ChangeSource;
  readonly format: EventFormat;
  /** Equal for feeds that send the same bytes. */
  readonly id: string;
  /** The agent's running feeds, by ID. */
  readonly feeds: Map<string, ChangeFeed>;
  /** The servers' current position, at which a new feed starts. */
  readonly head: ChangePage;
}

/** Follows one source with one blocking query at a time, for as long as it has subscribers. */
export class ChangeFeed {
  readonly #options: FeedOptions;
  readonly #subscribers = new Set<FeedSubscriber>();
  readonly #stop = new AbortController();
  #last: ChangePage;
  #cancelRead: (() => void) | undefined;

  /** Adds a subscriber to the source's feed, which is started if necessary. */
  static subscribe(options: FeedOptions, subscriber: FeedSubscriber): ChangeFeed {
    const feed = options.feeds.get(options.id) ?? new ChangeFeed(options);
    feed.#subscribers.add(subscriber);
    return feed;
  }

  private constructor(options: FeedOptions) {
    this.#options = options;
    this.#last = options.head;
    options.feeds.set(options.id, this);
    const followed = this.#follow().catch((error: unknown) => {
      this.#close();
      if (!(error instanceof KvorumError)) throw error;
      return this.#notify((subscriber) => subscriber.fail(error));
    });
    runInBackground(followed, (error) => {
      for (const subscriber of this.#subscribers) subscriber.fail(error);
    });
  }

  /** The position at which the next batch starts. */
  get position(): StreamPosition {
    return this.#last;
  }

  unsubscribe(subscriber: FeedSubscriber): void {
    this.#subscribers.delete(subscriber);
    if (this.#subscribers.size === 0) this.#close();
  }

  #close(): void {
    if (this.#stop.signal.aborted) return;
    this.#options.feeds.delete(this.#options.id);
    this.#stop.abort();
    this.#cancelRead?.();
  }

  async #follow(): Promise<void> {
    while (!this.#stop.signal.aborted) {
      const { index: after, epoch } = this.#last;
      const page = await this.#readWithRetries();
      this.#last = page;
      const chunk = createSharedChunk(formatPage(page, after, this.#options.format));
      const batch = { after, page, chunk, startsEpoch: page.epoch !== epoch };
      await this.#notify((subscriber) => subscriber.deliver(batch));
    }
  }

  async #readWithRetries(): Promise<ChangePage> {
    const { clock, source } = this.#options;
    const { signal } = this.#stop;
    const deadline = clock.now() + MAX_FAILING_MS;
    for (let attempt = 1; ; attempt++) {
      try {
        return await source.readNext(this.#last, (cancel) => {
          this.#cancelRead = cancel;
          if (signal.aborted) cancel();
        });
      } catch (error) {
        const isFinal = !(error instanceof KvorumError) || error.code === "permission-denied";
        if (isFinal || (attempt > 1 && clock.now() >= deadline)) throw error;
        await sleepUnlessAborted(clock, RETRY_DELAY_MS, signal);
        if (signal.aborted) throw error;
      }
    }
  }

  /** Visits all subscribers in time slices. */
  async #notify(visit: (subscriber: FeedSubscriber) => void): Promise<void> {
    const slicer = new TimeSlicer(this.#options.clock, { kind: "job", name: "change streams" });
    let count = 0;
    for (const subscriber of this.#subscribers) {
      visit(subscriber);
      if (count++ % SUBSCRIBERS_PER_STEP === 0) await slicer.next("change streams");
    }
  }
}
