// A session can end at any moment, but its lock then stays closed for the lock delay. A request that
// finds the lock held therefore proves that it cannot pass on within one lock delay of being sent.
// The holder divides that time into its lease, the time to stop its work, and a margin.
// With `ttlMs`, the lock also passes on one lock delay after the last renewal. The proof then takes
// a renewal as well.

import { isTimeout } from "../../../lib/util/errors.ts";
import { isRateLimited } from "../errors.ts";
import { validateKey } from "../kv.ts";
import {
  type Claim,
  DEFAULT_LEASE_MS,
  getRetryTimeMs,
  HeldLock,
  releaseClaim,
} from "./held-lock.ts";
import { LockApi, type LockEnvironment } from "./lock-api.ts";
import { Mutex } from "./mutex.ts";
import { RenewingSession, type SessionRequest } from "./renewing-session.ts";
import { Semaphore } from "./semaphore.ts";

/** Allows for late timers and clock drift. */
const MARGIN_MS = 1_000;
/** The servers shorten a longer lock delay to this. */
const MAX_LOCK_DELAY_MS = 60_000;
/** The part of a TTL in which the servers end the session and a contender takes the lock. */
const HANDOVER_MS = 250;
/** Covers a clock drift of 5% and the handover, where `MARGIN_MS` does not. */
const MARGIN_SHARE = 1 / 15;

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
  /** The time within which a crashed holder is replaced. Excludes `stopMs` and `retries`. */
  readonly ttlMs?: number | undefined;
  /** If false, a taken lock is a `LockBusyError`, and failed requests are not retried. */
  readonly waits?: boolean;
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
  const { waits = true } = request;
  try {
    for (;;) {
      api.signal.throwIfAborted();
      const claim = await api.retry(() => createClaim(environment, request), getRetryRule(waits));
      const held = await waitForLock(api, claim, waits);
      if (held !== undefined) return held;
    }
  } catch (error) {
    api.signal.throwIfAborted();
    throw error;
  }
}

async function createClaim(environment: LockEnvironment, request: LockRequest): Promise<Claim> {
  const { key, name, limit, value = "", retries = Number.POSITIVE_INFINITY, signal } = request;
  const { leaseMs, lockDelayMs } = planLease(request);
  const needsRenewal = request.ttlMs !== undefined;
  const definition: SessionRequest = {
    name,
    lockDelay: `${lockDelayMs}ms`,
    // Consul's clients take a semaphore slot without a lock delay. Against them only the TTL
    // protects a holder, so a failed node check must not end its session.
    ...(limit === 1 ? { behavior: "release" } : { behavior: "delete", checks: [] }),
    // After a crash of the host, a failed node check would restart the lock delay.
    ...(needsRenewal && { isLease: true, checks: [], renewEveryMs: leaseMs / 4 }),
  };
  const session = await RenewingSession.create(environment, definition, signal);
  const lock =
    limit === 1 ? new Mutex(key, session.id, value) : new Semaphore(key, session.id, limit);
  return { environment, key, lock, session, leaseMs, needsRenewal, retries };
}

function planLease(request: LockRequest): Readonly<Record<"leaseMs" | "lockDelayMs", number>> {
  const { ttlMs, stopMs = 0, retries = 0 } = request;
  if (ttlMs !== undefined) {
    const marginMs = Math.max(MARGIN_MS, ttlMs * MARGIN_SHARE);
    return { leaseMs: ttlMs - marginMs, lockDelayMs: ttlMs - HANDOVER_MS };
  }
  const wantedLeaseMs = Math.max(DEFAULT_LEASE_MS, getRetryTimeMs(retries));
  const leaseMs = Math.min(wantedLeaseMs, MAX_LOCK_DELAY_MS - stopMs - MARGIN_MS);
  return { leaseMs, lockDelayMs: leaseMs + stopMs + MARGIN_MS };
}

/** Returns the held lock, or `undefined` if the claim's session ended first. */
async function waitForLock(
  api: LockApi,
  claim: Claim,
  waits: boolean,
): Promise<HeldLock | undefined> {
  const { lock, session, leaseMs } = claim;
  const isRetryable = getRetryRule(waits);
  try {
    for (;;) {
      const acquired = await api.retry(() => lock.acquire(api, waits), isRetryable);
      if (claim.needsRenewal) await api.retry(() => session.renewOrThrow(api), isRetryable);
      api.signal.throwIfAborted();
      // Confirm again if a slow response or a pause has used up much of the lease.
      if (api.clock.now() - acquired.confirmedAt < leaseMs / 2)
        return new HeldLock(claim, acquired);
    }
  } catch (error) {
    const hasEnded = !api.signal.aborted && (await session.renew(api)) === "ended";
    if (lock.mayBeHeld) await releaseClaim(claim);
    else await session[Symbol.asyncDispose]();
    if (hasEnded) return undefined;
    throw error;
  }
}

/** Returns the test for errors to retry. A caller that waits also waits for a busy agent. */
function getRetryRule(waits: boolean): (error: unknown) => boolean {
  return (error) => waits && (isRateLimited(error) || isTimeout(error));
}
