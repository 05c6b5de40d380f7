import { ignoreOperationalError, KvorumError } from "../../../lib/util/errors.ts";
import { isNotFound, isRateLimited } from "../errors.ts";
import { type Acquisition, type DistributedLock, LockConflictError } from "./distributed-lock.ts";
import { type Blocking, LockApi, type LockEnvironment, RETRY_DELAY_MS } from "./lock-api.ts";
import type { RenewingSession } from "./renewing-session.ts";

/** The default lease. Adding the safety margin gives Consul's default lock delay. */
export const DEFAULT_LEASE_MS = 14_000;
/** A blocking read confirms the lock only as of its start, so it must be short. */
const CONFIRM_EVERY_MS = 2_000;
/** Leaves time within the lease to repeat a read that gets no response. */
const CONFIRM_TIMEOUT_MS = 5_000;
/** How long to retry a release. After the lease and this timeout, an unrenewed session expires. */
const RELEASE_TIMEOUT_MS = 15_000;

/** One session's claim to a lock. */
export interface Claim {
  readonly environment: LockEnvironment;
  readonly key: string;
  readonly lock: DistributedLock;
  readonly session: RenewingSession;
  /** How long the holder may work after it sent a request that confirmed the lock. */
  readonly leaseMs: number;
  /** True if the session can expire without a lock delay, so each confirmation must renew it. */
  readonly needsRenewal: boolean;
  /** Maximum number of consecutive failed confirmations. A 429 does not count. */
  readonly retries: number;
}

export type ReleaseResult =
  | { readonly isDeleted: boolean }
  | { readonly failedStep: "release" | "cleanup"; readonly error: KvorumError };

/** Returns the lease that lets a holder retry a failed confirmation so many times. */
export function getRetryTimeMs(retries: number): number {
  const maxConfirmationAgeMs = 2 * CONFIRM_EVERY_MS;
  return maxConfirmationAgeMs + (retries + 1) * RETRY_DELAY_MS;
}

/** A lock that is confirmed continuously, until it is released or lost. */
export class HeldLock implements AsyncDisposable {
  readonly #claim: Claim;
  readonly #lost = new AbortController();
  readonly #monitoring = new AbortController();
  #expiresAt = 0;
  #expiry: Disposable | undefined;
  #onLease: ((remainingMs: number) => void) | undefined;
  #releasing: Promise<ReleaseResult> | undefined;
  readonly key: string;
  readonly fencingToken: number;

  constructor(claim: Claim, { confirmedAt, fencingToken }: Acquisition) {
    this.#claim = claim;
    this.key = claim.key;
    this.fencingToken = fencingToken;
    this.#extendLease(confirmedAt);
    void this.#monitor().then(() => this.#lose());
  }

  get session(): string {
    return this.#claim.session.id;
  }

  /** Aborted when the lock is known to be lost, or its lease ends. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** Reports the rest of the lease now, and whenever it is extended. */
  watchLease(listener: (remainingMs: number) => void): void {
    this.#onLease = listener;
    listener(this.#expiresAt - this.#claim.environment.clock.now());
  }

  /** Releases the lock, even if it was lost. The protected work must have stopped. */
  release(): Promise<ReleaseResult> {
    this.#stopMonitoring();
    this.#releasing ??= releaseClaim(this.#claim);
    return this.#releasing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  async #monitor(): Promise<void> {
    const { environment, lock, session, leaseMs, needsRenewal, retries } = this.#claim;
    // A short lease gets as many attempts as the default one.
    const scale = Math.min(1, leaseMs / DEFAULT_LEASE_MS);
    const api = new LockApi(environment, this.#monitoring.signal, CONFIRM_TIMEOUT_MS * scale);
    let blocking: Blocking | undefined;
    let failures = 0;
    while (!api.signal.aborted) {
      const sentAt = api.clock.now();
      try {
        if (needsRenewal) await session.renewOrThrow(api);
        const { value: isHeld, index } = await lock.isHeld(api, blocking);
        if (!isHeld || api.signal.aborted) return;
        this.#extendLease(sentAt);
        blocking = { index, waitMs: Math.ceil(CONFIRM_EVERY_MS * scale) };
        failures = 0;
      } catch (error) {
        if (!isRateLimited(error)) failures += 1;
        if (error instanceof LockConflictError || isNotFound(error) || failures > retries) return;
        blocking = undefined;
        await api.pause(RETRY_DELAY_MS * scale);
      }
    }
  }

  #extendLease(confirmedAt: number): void {
    const { environment, leaseMs } = this.#claim;
    this.#expiresAt = confirmedAt + leaseMs;
    const remainingMs = Math.max(0, this.#expiresAt - environment.clock.now());
    this.#expiry?.[Symbol.dispose]();
    this.#expiry = environment.clock.after(remainingMs, () => this.#lose());
    this.#onLease?.(remainingMs);
  }

  #lose(): void {
    if (this.#monitoring.signal.aborted) return;
    this.#stopMonitoring();
    this.#claim.session.stopRenewing();
    this.#lost.abort(new KvorumError("conflict", `The lock of ${this.key} was lost`));
  }

  #stopMonitoring(): void {
    this.#monitoring.abort();
    this.#expiry?.[Symbol.dispose]();
  }
}

/**
 * Releases a lock, deletes its unused key and destroys the session, retrying through an outage.
 * Destroying the session alone would start a lock delay.
 */
export async function releaseClaim({ environment, lock, session }: Claim): Promise<ReleaseResult> {
  const timeout = new AbortController();
  using _timer = environment.clock.after(RELEASE_TIMEOUT_MS, () => timeout.abort());
  const api = new LockApi(environment, timeout.signal);
  let step: "release" | "cleanup" = "release";
  try {
    await api.retry(() => lock.release(api));
    step = "cleanup";
    return { isDeleted: await api.retry(() => lock.cleanup(api)) };
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    return { failedStep: step, error };
  } finally {
    await api.retry(() => session.destroy(api)).catch(ignoreOperationalError);
  }
}
