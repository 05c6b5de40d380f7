import type { Clock } from "../../../lib/platform/index.ts";
import { createChildAbortController } from "../../../lib/util/async/abort.ts";
import { CancelledError, KvorumError } from "../../../lib/util/errors.ts";
import { HOLD_GRACE_MS, MAX_HELD_REQUESTS } from "./limits.ts";
import type { StoreName } from "./store.ts";

const STARTING = { reason: "the agent is starting", holdMs: 0 };

export interface GatedRequest<T> {
  /**
   * A `write` runs once, and a hold waits for it to finish. A `read` is interrupted by a hold and
   * repeated after it. A `lookup` may return stale data, so it waits only at startup.
   */
  readonly kind: "write" | "read" | "lookup";
  /** Set for RPCs, which may be part of an HTTP write that has already been admitted. */
  readonly isNested?: boolean;
  /** Aborts when the caller leaves. */
  readonly signal: AbortSignal;
  readonly send: (store: StoreName, signal: AbortSignal) => Promise<T>;
}

/** Sends an agent's requests to the active store, or holds them. It starts closed. */
export class RequestGate {
  readonly #clock: Clock;
  readonly #held = new Set<() => void>();
  readonly #reads = new Set<AbortController>();
  #store: StoreName;
  #closure = STARTING;
  #openUntil = -Infinity;
  #outerWrites = 0;
  #writes = 0;

  constructor(clock: Clock, store: StoreName) {
    this.#clock = clock;
    this.#store = store;
  }

  get isOpen(): boolean {
    return this.#clock.now() < this.#openUntil;
  }

  get hasPendingWrites(): boolean {
    return this.#writes > 0;
  }

  /** Admits requests until a time of the clock, so that a frozen agent wakes up closed. */
  open(store: StoreName, until: number): void {
    this.#select(store);
    this.#openUntil = until;
    this.#closure = { reason: "the servers have not responded", holdMs: 0 };
    if (this.isOpen) this.#wakeHeldRequests();
  }

  /** Holds new requests. Each fails with `reason` after `holdMs` and a grace period. */
  close(store: StoreName, reason: string, holdMs: number): void {
    this.#select(store);
    if (this.#closure === STARTING) this.#wakeHeldRequests();
    if (this.#openUntil > -Infinity) this.#interruptReads();
    this.#openUntil = -Infinity;
    this.#closure = { reason, holdMs };
  }

  async run<T>({ kind, isNested = false, signal, send }: GatedRequest<T>): Promise<T> {
    const mayPass = (): boolean =>
      (kind === "lookup" && this.#closure !== STARTING) || (isNested && this.#outerWrites > 0);
    for (;;) {
      while (!this.isOpen && !mayPass()) await this.#wait(signal);
      if (signal.aborted) throw new CancelledError();
      if (kind === "write") return this.#write(send, isNested);
      // The controller outlives a successful call, because its response may be a stream.
      const attempt = createChildAbortController(signal);
      this.#reads.add(attempt);
      try {
        return await send(this.#store, attempt.signal);
      } catch (error) {
        if (!attempt.signal.aborted) throw error;
      } finally {
        this.#reads.delete(attempt);
      }
    }
  }

  async #write<T>(send: GatedRequest<T>["send"], isNested: boolean): Promise<T> {
    this.#writes++;
    if (!isNested) this.#outerWrites++;
    try {
      // A canceled write could still be applied, so it is awaited even if its caller leaves.
      return await send(this.#store, new AbortController().signal);
    } finally {
      this.#writes--;
      if (!isNested) this.#outerWrites--;
    }
  }

  #select(store: StoreName): void {
    if (store !== this.#store) this.#interruptReads();
    this.#store = store;
  }

  #wakeHeldRequests(): void {
    for (const release of [...this.#held]) release();
  }

  #interruptReads(): void {
    for (const read of [...this.#reads]) read.abort();
  }

  #wait(signal: AbortSignal): Promise<void> {
    if (signal.aborted) throw new CancelledError();
    if (this.#held.size >= MAX_HELD_REQUESTS)
      throw new KvorumError("too-many-requests", "Too many requests are waiting for the store");
    return new Promise((resolve, reject) => {
      const release = (): void => {
        this.#held.delete(release);
        signal.removeEventListener("abort", release);
        timer[Symbol.dispose]();
        resolve();
      };
      const timer = this.#clock.after(this.#closure.holdMs + HOLD_GRACE_MS, () => {
        reject(new KvorumError("unavailable", `No active store: ${this.#closure.reason}`));
        release();
      });
      this.#held.add(release);
      signal.addEventListener("abort", release);
    });
  }
}
