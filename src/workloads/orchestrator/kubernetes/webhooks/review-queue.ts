import { runInBackground } from "../../../../lib/util/async/background.ts";
import { getBackoffMs } from "../../../../lib/util/async/backoff.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import { MAX_RETRY_DELAY_MS, MIN_RETRY_DELAY_MS } from "../limits.ts";
import type { WebhookContext } from "./client.ts";
import { MAX_RUNNING_REVIEWS } from "./limits.ts";

export const CONTROLLER_USER = {
  username: "system:kube-controller-manager",
  groups: ["system:authenticated"],
};

/** `retryAt` is Unix time in milliseconds. `refusal` is the error of the last attempt. */
export type Review<T> =
  | { readonly kind: "admitted"; readonly result?: T }
  | { readonly kind: "waiting"; readonly retryAt: number; readonly refusal: string | undefined };

interface Entry<T> {
  readonly key: string;
  readonly failures: number;
  readonly run: () => Promise<T>;
  /** The other objects whose passes have asked for the outcome. */
  readonly waiters: Set<string>;
  review: Review<T>;
}

/**
 * Calls admission webhooks for the controllers. A pass performs no I/O, so a review runs in the
 * background, and its object is queued again when it ends. Each object has at most one entry.
 */
export class ReviewQueue<T> implements Disposable {
  readonly context: WebhookContext;
  readonly #enqueue: (id: string) => void;
  readonly #entries = new Map<string, Entry<T>>();
  /** The entries that have not started, oldest first. */
  readonly #pending = new Map<string, Entry<T>>();
  #running = 0;

  constructor(context: WebhookContext, enqueue: (id: string) => void) {
    this.context = context;
    this.#enqueue = enqueue;
  }

  /**
   * Returns the outcome of an object's review, and queues `run` if necessary. A different `key`
   * discards the earlier outcome. `run` rejects to refuse.
   */
  review(id: string, key: string, now: number, run: () => Promise<T>): Review<T> {
    const stored = this.#entries.get(id);
    const entry = stored?.key === key ? stored : undefined;
    if (entry?.review.kind === "waiting" && entry.review.retryAt > now) return entry.review;
    this.forget(id);
    if (entry?.review.kind === "admitted") return entry.review;
    const refusal = entry?.review.refusal;
    const review = { kind: "waiting", retryAt: Number.POSITIVE_INFINITY, refusal } as const;
    const waiters = stored?.waiters ?? new Set<string>();
    const queued = { key, failures: (entry?.failures ?? -1) + 1, run, review, waiters };
    this.#entries.set(id, queued);
    this.#pending.set(id, queued);
    this.#startPending();
    return review;
  }

  /** Also queues `waiter` when the current review of the object `id` ends. */
  addWaiter(id: string, waiter: string): void {
    if (waiter !== id) this.#entries.get(id)?.waiters.add(waiter);
  }

  findRefusal(id: string): string | undefined {
    const review = this.#entries.get(id)?.review;
    return review?.kind === "waiting" ? review.refusal : undefined;
  }

  forget(id: string): void {
    this.#entries.delete(id);
    this.#pending.delete(id);
  }

  [Symbol.dispose](): void {
    this.#entries.clear();
    this.#pending.clear();
  }

  #startPending(): void {
    for (const [id, entry] of this.#pending) {
      if (this.#running >= MAX_RUNNING_REVIEWS) return;
      this.#pending.delete(id);
      this.#start(id, entry);
    }
  }

  #start(id: string, entry: Entry<T>): void {
    const finish = (outcome: Review<T>): void => {
      entry.review = outcome;
      this.#running -= 1;
      for (const waiter of [id, ...entry.waiters]) this.#enqueue(waiter);
      this.#startPending();
    };
    this.#running += 1;
    const admitted = entry.run().then((result) => finish({ kind: "admitted", result }));
    runInBackground(admitted, (error) => {
      const delayMs = getBackoffMs(entry.failures, MIN_RETRY_DELAY_MS, MAX_RETRY_DELAY_MS);
      const retryAt = this.context.platform.clock.wall() + delayMs;
      finish({ kind: "waiting", retryAt, refusal: getErrorMessage(error) });
    });
  }
}
