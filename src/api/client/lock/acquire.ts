// A session can end at any moment, but its lock then stays closed for the lock delay. A request that
// finds the lock held therefore proves that it cannot pass on within one lock delay of being sent.
// The holder divides that time into its lease, the time to stop its work, and a margin.

import { isTimeout } from "../../../lib/util/errors.ts";
import { isRateLimited } from "../errors.ts";
import { validateKey } from "../kv.ts";
import { type Claim, getRetryTimeMs, HeldLock, releaseClaim } from "./held-lock.ts";
import { LockApi, type LockEnvironment } from "./lock-api.ts";
import { Mutex } from "./mutex.ts";
import { RenewingSession, type SessionRequest } from "./renewing-session.ts";
import { Semaphore } from "./semaphore.ts";

/** The default lease. Adding the safety margin gives Consul's default lock delay. */
const DEFAULT_LEASE_MS = 14_000;
/** Allows for late timers and clock drift. */
const MARGIN_MS = 1_000;
/** The servers shorten a longer lock delay to this. */
const MAX_LOCK_DELAY_MS = 60_000;

export interface LockRequest {
  /** The key of a mutex, or the prefix of a semaphore. */
  readonly key: string;
  /** The session's name. */
  readonly name: string;
  /** Maximum number of holders. */
  readonly limit: number;
  /** Value of a mutex's key while it is held. */
  readonly value?: string;
  /** The time that the holder needs to stop its work after the lock is lost. */
  readonly stopMs?: number;
  /** Gives up the lock after this many retries, and extends the lease to fit them if possible. */
  readonly retries?: number | undefined;
  /** Cancels the wait. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Waits for a lock, replacing a session that ends meanwhile. Rejects with the reason of `signal`,
 * `LockConflictError`, or a client error other than a 429 or a timeout.
 */
export async function acquireLock(
  environment: LockEnvironment,
  request: LockRequest,
): Promise<HeldLock> {
  validateKey(request.key);
  const api = new LockApi(environment, request.signal);
  try {
    for (;;) {
      api.signal.throwIfAborted();
      const claim = await api.retry(() => createClaim(environment, request), isAgentBusy);
      const held = await waitForLock(api, claim);
      if (held !== undefined) return held;
    }
  } catch (error) {
    api.signal.throwIfAborted();
    throw error;
  }
}

async function createClaim(environment: LockEnvironment, request: LockRequest): Promise<Claim> {
  const { key, name, limit, value = "", stopMs = 0, retries, signal } = request;
  const wantedLeaseMs = Math.max(DEFAULT_LEASE_MS, getRetryTimeMs(retries ?? 0));
  const leaseMs = Math.min(wantedLeaseMs, MAX_LOCK_DELAY_MS - stopMs - MARGIN_MS);
  const lockDelay = `${leaseMs + stopMs + MARGIN_MS}ms`;
  // Consul's clients take a semaphore slot without a lock delay. Against them only the TTL protects
  // a holder, so a failed node check must not end its session.
  const definition: SessionRequest =
    limit === 1
      ? { name, lockDelay, behavior: "release" }
      : { name, lockDelay, behavior: "delete", checks: [] };
  const session = await RenewingSession.create(environment, definition, signal);
  const lock =
    limit === 1 ? new Mutex(key, session.id, value) : new Semaphore(key, session.id, limit);
  return { environment, key, lock, session, leaseMs, retries: retries ?? Number.POSITIVE_INFINITY };
}

/** Returns the held lock, or `undefined` if the claim's session ended first. */
async function waitForLock(api: LockApi, claim: Claim): Promise<HeldLock | undefined> {
  const { lock, session, leaseMs } = claim;
  try {
    for (;;) {
      const confirmedAt = await api.retry(() => lock.acquire(api), isAgentBusy);
      api.signal.throwIfAborted();
      // Confirm again if a slow response or a pause has used up much of the lease.
      if (api.clock.now() - confirmedAt < leaseMs / 2) return new HeldLock(claim, confirmedAt);
    }
  } catch (error) {
    const hasEnded = !api.signal.aborted && (await session.renew(api)) === "ended";
    if (lock.mayBeHeld) await releaseClaim(claim);
    else await session[Symbol.asyncDispose]();
    if (hasEnded) return undefined;
    throw error;
  }
}

function isAgentBusy(error: unknown): boolean {
  return isRateLimited(error) || isTimeout(error);
}
