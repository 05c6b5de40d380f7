import { once } from "node:events";
import type { Writable } from "node:stream";
import { type Clock, runPageStep, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import {
  MAX_SMALL_WATCH_PAGE_BYTES,
  MAX_UNSENT_WATCH_BYTES,
  MAX_WATCH_BLOCKED_MS,
  WATCH_ROOM_POLL_MS,
} from "./limits.ts";

export interface WatchConnection {
  readonly res: Pick<Writable, "write" | "destroy" | "destroyed" | "writableNeedDrain"> &
    NodeJS.EventEmitter;
  readonly token: string;
  readonly clock: Clock;
  /** Aborts when the watch times out or its connection closes. */
  readonly signal: AbortSignal;
}

export interface WatchPage {
  /** Estimated size of the events. */
  readonly bytes: number;
  encode(): string;
}

/**
 * Writes the pages of all watches, with back pressure. Large pages share a memory budget, and each
 * token encodes one of them at a time, so that many watches cannot crowd out other work.
 */
export class WatchWriter {
  /** The last queued large page of each token. Each watch queues at most one page. */
  readonly #queues = new Map<string, Promise<unknown>>();
  /** The large pages that clients have not read yet, oldest first. */
  readonly #unsent = new Map<WatchConnection, { readonly bytes: number; readonly since: number }>();
  #unsentBytes = 0;

  /** Resolves when the client can accept another page. Rejects if the watch ends while it waits. */
  async write(watch: WatchConnection, page: WatchPage): Promise<void> {
    const { res, clock, signal } = watch;
    try {
      if (page.bytes > MAX_SMALL_WATCH_PAGE_BYTES)
        await this.#enqueue(watch.token, () => this.#writeLarge(watch, page));
      else {
        const text = await runPageStep(clock, page.encode);
        if (text !== "") res.write(text);
      }
      if (res.writableNeedDrain) await once(res, "drain", { signal });
    } finally {
      this.#release(watch);
    }
  }

  async #enqueue(token: string, run: () => Promise<void>): Promise<void> {
    const done = (this.#queues.get(token) ?? Promise.resolve()).then(run, run);
    this.#queues.set(token, done);
    try {
      await done;
    } finally {
      if (this.#queues.get(token) === done) this.#queues.delete(token);
    }
  }

  async #writeLarge(watch: WatchConnection, page: WatchPage): Promise<void> {
    const { res, clock, signal } = watch;
    while (!this.#makeRoom(clock.now())) {
      await sleepUnlessAborted(clock, WATCH_ROOM_POLL_MS, signal);
      signal.throwIfAborted();
    }
    if (res.destroyed) return;
    // A string would stay on the heap until the client has read it.
    const data = await runPageStep(clock, () => Buffer.from(page.encode()));
    res.write(data);
    this.#unsent.set(watch, { bytes: data.length, since: clock.now() });
    this.#unsentBytes += data.length;
  }

  /** Closes blocked watches while the budget is used up. Returns whether it has room again. */
  #makeRoom(now: number): boolean {
    for (const [watch, { since }] of this.#unsent) {
      if (this.#unsentBytes < MAX_UNSENT_WATCH_BYTES || now - since < MAX_WATCH_BLOCKED_MS) break;
      this.#release(watch);
      watch.res.destroy();
    }
    return this.#unsentBytes < MAX_UNSENT_WATCH_BYTES;
  }

  #release(watch: WatchConnection): void {
    this.#unsentBytes -= this.#unsent.get(watch)?.bytes ?? 0;
    this.#unsent.delete(watch);
  }
}
