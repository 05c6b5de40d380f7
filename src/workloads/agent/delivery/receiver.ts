import { randomBytes } from "node:crypto";
import {
  type Clock,
  type Logger,
  sleepUnlessAborted,
  waitAtMost,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { createChildAbortController, raceWithAbortSignal } from "../../../lib/util/async/abort.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import { type Explanation, explain } from "../../../model/index.ts";
import type { DeliverySearch } from "../../../model/workload/index.ts";
import { type ArchiveLink, acceptLink, type LinkEndpoint } from "../archive/index.ts";
import { DELIVERY_IDLE_TIMEOUT_MS, MAX_CONCURRENT_DELIVERIES } from "./limits.ts";
import type { DeliveryStore } from "./store.ts";

/** Interval at which a receiver repeats its request while the leader searches for a sender. */
const SEARCH_POLL_INTERVAL_MS = 250;
/** How long a receiver waits for the chosen sender to connect. */
const SENDER_CONNECT_TIMEOUT_MS = 15_000;
/** A failure is remembered for this long, so that waiting tasks do not keep the cluster searching. */
const FAILURE_MEMORY_MS = 10_000;
/** Progress is part of a task's status, so each report is a write to the Raft log. */
const PROGRESS_INTERVAL_MS = 3_000;

export interface DeliveryReceiverOptions {
  readonly stores: readonly DeliveryStore[];
  /** The address at which other nodes reach this one. */
  readonly address: string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Calls `Delivery.Request`. */
  request(
    name: string,
    listener: LinkEndpoint,
    avoided: readonly string[],
  ): Promise<DeliverySearch>;
}

/** One attempt to get a delivery, which all tasks that need it share. */
interface Download {
  readonly name: string;
  readonly store: DeliveryStore;
  /** Each waiting task's callback for progress messages. */
  readonly waiters: Set<(progress: Explanation) => void>;
  readonly abort: AbortController;
}

type Sender = Extract<DeliverySearch, { state: "found" }>;

/** Gets the deliveries that this node's tasks need from other nodes. */
export class DeliveryReceiver {
  readonly #options: DeliveryReceiverOptions;
  /** `result` resolves with the reason for a failure. */
  readonly #downloads = new Map<string, Download & { result: Promise<string | undefined> }>();
  readonly #failures = new Map<string, { readonly reason: string; readonly until: number }>();
  #running = 0;

  constructor(options: DeliveryReceiverOptions) {
    this.#options = options;
  }

  /**
   * Resolves with `undefined` once the node has a delivery, or with the reason why it cannot get it
   * now. A download ends when all of its callers have aborted.
   */
  async fetch(
    name: string,
    signal: AbortSignal,
    onProgress: (progress: Explanation) => void,
  ): Promise<string | undefined> {
    const { stores, clock } = this.#options;
    const store = stores.find((each) => each.describe(name) !== undefined);
    if (store === undefined || (await store.has(name))) return undefined;
    for (const [key, { until }] of this.#failures)
      if (until <= clock.now()) this.#failures.delete(key);
    const failure = this.#failures.get(name);
    if (failure !== undefined) return failure.reason;
    let download = this.#downloads.get(name);
    if (download === undefined) {
      const created: Download = { name, store, waiters: new Set(), abort: new AbortController() };
      download = { ...created, result: this.#run(created) };
      this.#downloads.set(name, download);
    }
    const waiter = (progress: Explanation): void => onProgress(progress);
    download.waiters.add(waiter);
    try {
      return await raceWithAbortSignal(download.result, signal);
    } finally {
      download.waiters.delete(waiter);
      if (download.waiters.size === 0) {
        download.abort.abort();
        this.#downloads.delete(name);
      }
    }
  }

  async #run(download: Download): Promise<string | undefined> {
    const { clock } = this.#options;
    const { name, store, abort } = download;
    while (this.#running >= MAX_CONCURRENT_DELIVERIES && !abort.signal.aborted)
      await sleepUnlessAborted(clock, SEARCH_POLL_INTERVAL_MS, abort.signal);
    this.#running++;
    try {
      await this.#tryEachSender(download);
      return undefined;
    } catch (error) {
      crashOnBug(error);
      const reason = `waits for ${store.describe(name)}: ${getErrorMessage(error)}`;
      if (!abort.signal.aborted)
        this.#failures.set(name, { reason, until: clock.now() + FAILURE_MEMORY_MS });
      return reason;
    } finally {
      this.#running--;
    }
  }

  async #tryEachSender(download: Download): Promise<void> {
    const { logger } = this.#options;
    const { name, abort } = download;
    const avoided: string[] = [];
    let reason =
      "no reachable node has it; start a node that does, or pull, load or build the image and run kvorum compose up";
    for (;;) {
      abort.signal.throwIfAborted();
      using attempt = createChildAbortController(abort.signal);
      const { listener, accepted } = await this.#listen(attempt.signal);
      const sender = await this.#findSender(name, listener, avoided, attempt.signal);
      if (sender === undefined) throw new KvorumError("not-found", reason);
      try {
        using link = await this.#awaitSender(accepted, listener);
        await this.#receive(download, link, sender, attempt.signal);
        return logger.info("Received from another node", { name, node: sender.senderName });
      } catch (error) {
        crashOnBug(error);
        abort.signal.throwIfAborted();
        reason = `the transfer from ${sender.senderName} failed: ${getErrorMessage(error)}`;
        logger.warn("Cannot receive from another node", { name, error: reason });
        avoided.push(sender.senderId);
      }
    }
  }

  /** Opens a port for one connection. The signal closes the port and the connection. */
  #listen(
    signal: AbortSignal,
  ): Promise<{ readonly listener: LinkEndpoint; readonly accepted: Promise<ArchiveLink> }> {
    const secret = { host: this.#options.address, key: randomBytes(32).toString("hex") };
    return new Promise((resolve, reject) => {
      const onListening = (listener: LinkEndpoint): void => resolve({ listener, accepted });
      const accepted = acceptLink(secret, onListening, signal);
      accepted.catch(reject);
    });
  }

  async #findSender(
    name: string,
    listener: LinkEndpoint,
    avoided: readonly string[],
    signal: AbortSignal,
  ): Promise<Sender | undefined> {
    const { request, clock } = this.#options;
    for (;;) {
      const search = await request(name, listener, avoided);
      if (search.state !== "searching") return search.state === "found" ? search : undefined;
      await sleepUnlessAborted(clock, SEARCH_POLL_INTERVAL_MS, signal);
      signal.throwIfAborted();
    }
  }

  async #awaitSender(accepted: Promise<ArchiveLink>, { port }: LinkEndpoint): Promise<ArchiveLink> {
    const message = `it did not connect to port ${port}; the firewall must allow TCP ports 32768-60999 between nodes`;
    const link = await waitAtMost(this.#options.clock, SENDER_CONNECT_TIMEOUT_MS, accepted);
    if (link === undefined) throw new KvorumError("timeout", message);
    return link;
  }

  async #receive(
    { name, store, waiters }: Download,
    link: ArchiveLink,
    { senderName }: Sender,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock } = this.#options;
    const subject = { text: store.describe(name) ?? name, node: senderName };
    let [bytes, totalBytes, lastDataAt] = [0, 0, clock.now()];
    const report = (): void => {
      // The total is approximate, because an archive may be compressed or have headers.
      const percent = Math.min(99, Math.floor((100 * bytes) / Math.max(totalBytes, 1)));
      const code = bytes === 0 ? "receiving" : "receiving-percent";
      for (const waiter of waiters) waiter(explain(code, { ...subject, n: percent }));
      if (clock.now() - lastDataAt > DELIVERY_IDLE_TIMEOUT_MS) link[Symbol.dispose]();
      timer = clock.after(PROGRESS_INTERVAL_MS, report);
    };
    let timer = clock.after(0, report);
    const count = async function* (): AsyncGenerator<Uint8Array> {
      for await (const chunk of link.receiveData()) {
        bytes += chunk.length;
        lastDataAt = clock.now();
        yield chunk;
      }
    };
    try {
      totalBytes = (await link.receiveMessage()).totalBytes ?? 0;
      await store.write(name, count(), signal);
      // The reply only lets the sender finish, so a failure to send it does not fail the delivery.
      await link.sendMessage({}).catch(crashOnBug);
    } finally {
      timer[Symbol.dispose]();
    }
  }
}
