// An agent limits the connections of each address, so all programs on a machine share them.

import { Timer } from "../../lib/platform/dial/index.ts";
import { combineSignals } from "../../lib/util/async/abort.ts";
import { JsonSyntaxError, parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, asString } from "../../lib/util/json.ts";
import { Client } from "./client.ts";
import { type ChangeWaiter, RequestScheduler, type WatchedRead } from "./request-scheduler.ts";
import { sleepUnlessAborted } from "./sleep.ts";
import { StreamConnection } from "./stream-connection.ts";

const LIMITS = { ordinary: 4, blocking: 4 };
/** Collects the reads that begin together, because each new one needs a new stream. */
const OPEN_DELAY_MS = 50;
/** Without a working stream, this is the interval at which the reads are polled. */
const RETRY_DELAY_MS = 1_000;
/** Twice this exceeds the interval between the heartbeats of an idle stream. */
const PATIENCE_MS = 4_000;

/**
 * Limits a new client to nine connections for its reads, however many of them it watches. The
 * blocking queries that find no connection wait together on `/v1/watch`.
 */
export function limitConnections(client: Client): void {
  Client.setScheduler(client, new RequestScheduler(LIMITS, new SharedWatch(client)));
}

interface Subscription {
  /** The index that the last waiter had. */
  index: string;
  /** The index of an event that no waiter has received. */
  reportedIndex: string | undefined;
  readonly waiters: Set<AbortController>;
  /** Whether the read has had a waiter since the stream was opened. */
  isInUse: boolean;
}

/**
 * Only signals changes, and the caller then reads by itself. Events lack the headers that tell a
 * result from one that ACLs have filtered.
 */
class SharedWatch implements ChangeWaiter {
  readonly #client: Client;
  /** By the URL of the read. */
  readonly #subscriptions = new Map<string, Subscription>();
  #stream: AbortController | undefined;
  #opening: Timer | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  async waitForChange({ url, index, waitMs, signal }: WatchedRead): Promise<void> {
    const subscription = this.#subscriptions.get(url) ?? this.#subscribe(url, index);
    const { reportedIndex = index } = subscription;
    Object.assign(subscription, { index, reportedIndex: undefined, isInUse: true });
    if (reportedIndex !== index) return;
    const waiter = new AbortController();
    subscription.waiters.add(waiter);
    await sleepUnlessAborted(waitMs, combineSignals(signal, waiter.signal));
    subscription.waiters.delete(waiter);
  }

  [Symbol.dispose](): void {
    this.#opening?.[Symbol.dispose]();
    this.#opening = undefined;
    this.#close();
  }

  #subscribe(url: string, index: string): Subscription {
    const waiters = new Set<AbortController>();
    const subscription = { index, reportedIndex: undefined, waiters, isInUse: true };
    this.#subscriptions.set(url, subscription);
    this.#openAfter(OPEN_DELAY_MS);
    return subscription;
  }

  #openAfter(delayMs: number): void {
    this.#opening ??= new Timer(delayMs, () => {
      this.#opening = undefined;
      void this.#follow();
    });
  }

  /** Ends the stream and all waits. */
  #close(): void {
    this.#stream?.abort();
    for (const { waiters } of this.#subscriptions.values())
      for (const waiter of waiters) waiter.abort();
    this.#subscriptions.clear();
  }

  /** Replaces the stream by one that has all reads in use. Rejects only for a bug. */
  async #follow(): Promise<void> {
    this.#stream?.abort();
    this.#stream = new AbortController();
    const { signal } = this.#stream;
    const reads = this.#selectReads();
    if (reads.size === 0) return;
    const connection = new StreamConnection(this.#client, {
      path: "/v1/watch",
      query: { on: [...reads.keys()] },
      readsAhead: false,
      probe: () => Promise.resolve(true),
      getPatienceMs: () => PATIENCE_MS,
    });
    try {
      for await (const { event, data } of connection.read(signal)) {
        // Any other event is about a failure, whose cause the callers learn from their own reads.
        if (event !== "change" || signal.aborted) break;
        const { Watch: name, Index: index } = asJsonObject(parseSingleJsonValue(data));
        const subscription = reads.get(asString(name));
        if (subscription !== undefined) reportChange(subscription, String(index));
      }
    } catch (error) {
      if (!(error instanceof KvorumError || error instanceof JsonSyntaxError)) throw error;
    }
    if (signal.aborted) return;
    this.#close();
    this.#openAfter(RETRY_DELAY_MS);
  }

  /** Forgets the unused reads, and returns the others by their names in the next stream. */
  #selectReads(): ReadonlyMap<string, Subscription> {
    const reads = new Map<string, Subscription>();
    for (const [url, subscription] of this.#subscriptions) {
      if (subscription.isInUse)
        reads.set(
          `${url}${url.includes("?") ? "&" : "?"}index=${subscription.index}`,
          subscription,
        );
      else this.#subscriptions.delete(url);
      subscription.isInUse = subscription.waiters.size > 0;
    }
    return reads;
  }
}

function reportChange(subscription: Subscription, index: string): void {
  subscription.reportedIndex = index;
  if (index !== subscription.index) for (const waiter of subscription.waiters) waiter.abort();
}
