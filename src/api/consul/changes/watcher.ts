import { runPageStep, waitForTimeSlice } from "../../../lib/platform/index.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import type { ChangePage, ResetReason, StreamPosition } from "../../../model/index.ts";
import type { EventStreamWriter } from "../responses/route-response.ts";
import {
  formatEndEvent,
  formatListEvent,
  formatPage,
  formatResetEvent,
  formatSyncedEvent,
} from "./events.ts";
import { type ChangeBatch, ChangeFeed, type FeedOptions, type FeedSubscriber } from "./feed.ts";

/** Bounds the batches that wait for a client. It gets older changes from the servers' log. */
const MAX_PENDING_BYTES = 2 * 1024 * 1024;
const MAX_PENDING_BATCHES = 1_024;

/**
 * One client's stream. While the client keeps up, it gets the feed's batches as they are. While it
 * lists, resumes or reads slowly, it is served at its own pace until it reaches the feed.
 */
export class ChangeWatcher implements FeedSubscriber, Disposable {
  readonly #options: FeedOptions;
  readonly #sink: EventStreamWriter;
  readonly #feed: ChangeFeed;
  #state: "behind" | "live" | "closed" = "behind";
  /** The client has been sent every change up to this position. */
  #index: number;
  #epoch: string | undefined;
  /** Set if the client needs a listing, which must be at least as new as `page`. */
  #reset: { readonly reason: ResetReason; readonly page: ChangePage } | undefined;
  #pending: ChangeBatch[] = [];
  #pendingBytes = 0;
  #cancelListing: (() => void) | undefined;

  /** Starts the stream after a position, or with a listing if its index is 0. */
  constructor(options: FeedOptions, sink: EventStreamWriter, { index, epoch }: StreamPosition) {
    this.#options = options;
    this.#sink = sink;
    this.#index = index;
    this.#epoch = epoch;
    options.registry.recordOpened(this);
    this.#feed = ChangeFeed.subscribe(options, this);
    runInBackground(this.#start(), (error) => this.fail(error));
  }

  deliver(batch: ChangeBatch): void {
    const { after, page, chunk } = batch;
    const isNext = after === this.#index && page.epoch === this.#epoch && page.reset === undefined;
    if (this.#state === "live" && isNext && this.#sink.writeShared(chunk)) {
      this.#index = page.index;
      return;
    }
    if (page.reset === undefined) {
      this.#pending.push(batch);
      this.#pendingBytes += chunk.framed.length;
      while (this.#pendingBytes > MAX_PENDING_BYTES || this.#pending.length > MAX_PENDING_BATCHES)
        this.#takePending();
    } else {
      // A client that connected after the restore has learned of it before the feed.
      const isKnown =
        page.reset === "restored" && batch.startsEpoch && page.epoch === (this.#epoch ?? "");
      if (!isKnown) this.#reset = { reason: page.reset, page };
      this.#pending = [];
      this.#pendingBytes = 0;
    }
    if (this.#state !== "live") return;
    this.#state = "behind";
    runInBackground(this.#catchUp(), (error) => this.fail(error));
  }

  fail(error: unknown): void {
    if (this.#state !== "closed") this.#options.registry.failures.add(1);
    this.#sink.end(formatEndEvent(error));
  }

  [Symbol.dispose](): void {
    this.#state = "closed";
    this.#options.registry.recordClosed(this);
    this.#feed.unsubscribe(this);
    this.#cancelListing?.();
  }

  /** Whether the listing or page that is being sent has become useless. */
  get #isInterrupted(): boolean {
    return this.#state === "closed" || this.#reset !== undefined;
  }

  get #position(): StreamPosition {
    return { index: this.#index, epoch: this.#epoch };
  }

  async #start(): Promise<void> {
    const { head, source, format } = this.#options;
    // The position may be another token's, as it is when a proxy starts to drop the token.
    if (this.#index !== 0 && head.missingPermission !== undefined)
      this.#reset = { reason: "permissions", page: head };
    // The servers also validate an index that is not behind, because it may be another cluster's.
    do await this.#sendPage(this.#index === 0 ? head : await source.read(this.#position));
    while (!this.#isInterrupted && this.#index < head.index);
    await this.#send(() => formatSyncedEvent(this.#position, format));
    await this.#catchUp();
  }

  async #catchUp(): Promise<void> {
    const { source } = this.#options;
    while (this.#state === "behind") {
      const next = this.#pending[0];
      const feed = next ? { index: next.after, epoch: next.page.epoch } : this.#feed.position;
      const isSameEpoch = feed.epoch === this.#epoch;
      if (this.#reset !== undefined) {
        await this.#sendListing(this.#reset.reason, this.#reset.page);
      } else if (isSameEpoch && this.#index < feed.index) {
        await this.#sendPage(await source.read(this.#position));
      } else if (next !== undefined) {
        this.#takePending();
        // Only the servers know which of two epochs is current.
        await this.#sendPage(isSameEpoch ? next.page : await source.read(this.#position));
      } else {
        this.#state = "live";
      }
    }
  }

  #takePending(): void {
    this.#pendingBytes -= this.#pending.shift()?.chunk.framed.length ?? 0;
  }

  async #sendListing(reason: ResetReason, page: ChangePage): Promise<void> {
    const { clock, source, format } = this.#options;
    this.#reset = undefined;
    this.#options.registry.resets.add(1);
    // This event does not wait for a time slice. If the first event is late, the client assumes
    // that a proxy buffers the stream, and falls back to blocking queries.
    await this.#write(Buffer.from(formatResetEvent(reason)));
    await waitForTimeSlice(clock);
    if (this.#isInterrupted) return;
    const listing = await source.list(page.index, (cancel) => {
      this.#cancelListing = cancel;
    });
    this.#cancelListing = undefined;
    using pages = listing.pages;
    let isEmpty = true;
    while (!this.#isInterrupted) {
      const rows = await pages.next();
      if (rows === undefined) break;
      if (rows.length > 0) isEmpty = false;
      await this.#send(() => formatListEvent(rows, format));
    }
    this.#index = listing.index;
    this.#epoch = page.epoch;
    let missingPermission = isEmpty ? page.missingPermission : undefined;
    // The token may have lost its permission between `page` and the listing.
    const mayBeHidden = isEmpty && missingPermission === undefined && page.permissions !== "";
    // Rows that are newer than `page` can be from a later restore.
    if ((mayBeHidden || listing.dataIndex > page.index) && !this.#isInterrupted) {
      const next = await source.read(page, Math.max(page.index, listing.dataIndex));
      if (next.reset === "restored") return this.#sendPage(next);
      if (mayBeHidden) missingPermission = next.missingPermission;
    }
    await this.#send(() => formatSyncedEvent(this.#position, format, missingPermission));
  }

  async #sendPage(page: ChangePage): Promise<void> {
    if (page.reset !== undefined) this.#reset ??= { reason: page.reset, page };
    await this.#send(() => formatPage(page, this.#index, this.#options.format));
    this.#index = Math.max(this.#index, page.index);
    this.#epoch = page.epoch;
  }

  /** Encodes events in the shared time slice, and waits until the client has accepted them. */
  async #send(format: () => string): Promise<void> {
    if (this.#isInterrupted) return;
    await this.#write(await runPageStep(this.#options.clock, () => Buffer.from(format())));
  }

  async #write(bytes: Buffer): Promise<void> {
    if (this.#isInterrupted) return;
    await this.#sink.writeAndWait(bytes, this.#options.clock).catch(() => this.#sink.abort());
  }
}
