import type { Deadline, DeadlineScheduler } from "../cluster/rpc/index.ts";
import type { Clock, Counter, RandomSource } from "../lib/platform/index.ts";
import {
  type ErrorCode,
  KvorumError,
  LEADER_OVERLOADED_DETAIL,
  NoLeaderError,
  UPGRADE_REQUIRED_DETAIL,
} from "../lib/util/errors.ts";
import type { NodeId } from "../lib/util/ids.ts";
import { CallCancellation, createCancelledError } from "./cancel.ts";
import type { LeadershipTracker } from "./leadership.ts";

/** Maximum random delay before retrying a call that was interrupted by a leader change. */
const FORWARD_RETRY_DELAY_MS = 100;
/**
 * After a new leader is elected, a forwarded write waits this long for the old leader's response,
 * which may still be in flight.
 */
const LEADER_CHANGE_GRACE_MS = 500;
/** Errors that guarantee that the call had no effect, so any call may be retried. */
const RETRYABLE_CODES = new Set<ErrorCode>(["no-leader", "not-leader", "unavailable"]);
/** Errors after which a write may have been applied, so only reads are retried. */
const UNKNOWN_OUTCOME_CODES = new Set<ErrorCode>(["leadership-lost"]);
/**
 * If a forwarding attempt fails after running for at least this long, the timeout for finding a
 * leader is reset.
 */
const HOLD_RESET_MS = 1_000;

export interface ForwardedCall<T> {
  /** Runs the call on this server when it is the leader. */
  readonly runLocally: () => Promise<T>;
  /** Sends the call to a remote leader. `onCancel` cancels that RPC. */
  readonly runOnLeader: (
    leader: { readonly id: NodeId; readonly address: string },
    onCancel: (run: () => void) => void,
  ) => Promise<T>;
  /** True if the call is read-only, or as safe to repeat as a read. */
  readonly reads: boolean;
  /** If true, remote errors are passed through without a prefix, as Consul does for snapshots. */
  readonly plain?: boolean;
  readonly cancel: CallCancellation;
}

/** A call that is waiting for the response of a remote leader. */
interface RemoteAttempt {
  readonly leaderId: NodeId;
  readonly graceMs: number;
  readonly cancel: CallCancellation;
  /** Set once another server is the leader. */
  grace: Deadline | undefined;
  isAbandoned: boolean;
}

/**
 * Routes calls to the leader. Waits for a leader for up to the hold timeout (Consul's
 * `rpc_hold_timeout`), then fails with code `no-leader`. Retries calls interrupted by a leader
 * change when that is safe. As in Consul, remote errors are prefixed with `rpc error making call: `
 * unless `plain` is set.
 */
export class LeaderForwarder {
  readonly #leadership: LeadershipTracker;
  readonly #deadlines: DeadlineScheduler;
  readonly #clock: Clock;
  readonly #random: RandomSource;
  readonly #holdMs: number;
  readonly #forwarded: Counter;
  readonly #attempts = new Set<RemoteAttempt>();
  #subscription: Disposable | undefined;
  #closed = false;

  constructor(options: {
    readonly leadership: LeadershipTracker;
    readonly deadlines: DeadlineScheduler;
    readonly clock: Clock;
    readonly random: RandomSource;
    readonly holdMs: number;
    readonly forwarded: Counter;
  }) {
    this.#leadership = options.leadership;
    this.#deadlines = options.deadlines;
    this.#clock = options.clock;
    this.#random = options.random;
    this.#holdMs = options.holdMs;
    this.#forwarded = options.forwarded;
  }

  close(): void {
    this.#closed = true;
  }

  async run<T>(call: ForwardedCall<T>): Promise<T> {
    const start = this.#clock.now();
    let failingSince: number | undefined;
    for (;;) {
      if (call.cancel.fired) throw createCancelledError();
      if (this.#closed) throw new KvorumError("unavailable", "Server is closing");
      const attemptStart = this.#clock.now();
      try {
        return await this.#attempt(call);
      } catch (error) {
        if (!this.#mayRetry(error, call)) throw error;
        const now = this.#clock.now();
        // For a read, the retry timeout starts at the failure, because a blocking query may already
        // have waited for a long time. For a write, it starts at the first attempt, so that the
        // write is not applied after the client has given up.
        if (!call.reads) failingSince = start;
        else if (failingSince === undefined || now - attemptStart > HOLD_RESET_MS)
          failingSince = now;
        if (now - failingSince >= this.#holdMs) throw createHoldTimeoutError(error);
        await this.#pause(failingSince + this.#holdMs - now, call.cancel);
      }
    }
  }

  async #attempt<T>(call: ForwardedCall<T>): Promise<T> {
    if (this.#leadership.isLeader) return call.runLocally();
    const { leader } = this.#leadership.view;
    if (leader === undefined) throw new NoLeaderError();
    this.#forwarded.add(1);
    const attempt: RemoteAttempt = {
      leaderId: leader.id,
      graceMs: call.reads ? 0 : LEADER_CHANGE_GRACE_MS,
      cancel: new CallCancellation(),
      grace: undefined,
      isAbandoned: false,
    };
    call.cancel.onCancel(attempt.cancel.fire);
    this.#attempts.add(attempt);
    this.#watchLeader();
    try {
      return await call.runOnLeader(leader, attempt.cancel.onCancel);
    } catch (error) {
      if (!(error instanceof KvorumError) || call.plain === true) throw error;
      if (attempt.isAbandoned && !call.reads)
        throw new KvorumError(
          "leadership-lost",
          "rpc error making call: leadership lost during the call",
          { cause: error, detail: error.detail },
        );
      throw new KvorumError(error.code, `rpc error making call: ${error.message}`, {
        cause: error,
        detail: error.detail,
      });
    } finally {
      this.#attempts.delete(attempt);
      if (attempt.grace !== undefined) this.#deadlines.cancel(attempt.grace);
    }
  }

  /**
   * Abandons a forwarded call when its target loses leadership, because the old leader may be
   * unreachable. A read is abandoned immediately and retried on the new leader. A write cannot be
   * retried safely, so it first waits `graceMs` for a response. All calls share one subscription.
   */
  #watchLeader(): void {
    this.#subscription ??= this.#leadership.onceChanged(this.#onLeadershipChange);
  }

  readonly #onLeadershipChange = (): void => {
    this.#subscription = undefined;
    const { leader } = this.#leadership.view;
    for (const attempt of this.#attempts) {
      if (leader === undefined || leader.id === attempt.leaderId) continue;
      attempt.grace ??= this.#deadlines.add(attempt.graceMs, () => {
        attempt.isAbandoned = true;
        attempt.cancel.fire();
      });
    }
    if (this.#attempts.size > 0) this.#watchLeader();
  };

  #mayRetry(
    error: unknown,
    call: { readonly reads: boolean; readonly cancel: CallCancellation },
  ): boolean {
    if (!(error instanceof KvorumError) || call.cancel.fired) return false;
    return RETRYABLE_CODES.has(error.code) || (call.reads && UNKNOWN_OUTCOME_CODES.has(error.code));
  }

  /**
   * Waits before a retry, returning early if the leader changes. If a leader is known, waits only
   * briefly, because that leader may become reachable again.
   */
  #pause(remainingMs: number, cancel: CallCancellation): Promise<void> {
    const known = this.#leadership.view.leader !== undefined;
    const ms = known
      ? Math.min(remainingMs, 1 + this.#random.int(FORWARD_RETRY_DELAY_MS))
      : remainingMs;
    return new Promise((resolve) => {
      const done = (): void => {
        changed[Symbol.dispose]();
        this.#deadlines.cancel(deadline);
        resolve();
      };
      const changed = this.#leadership.onceChanged(done);
      const deadline = this.#deadlines.add(ms, done);
      cancel.onCancel(done);
    });
  }
}

/**
 * Returns the error for a call that has run out of retries. An overload has the same code as a
 * missing leader, which tells callers that nothing was applied and that they may try again later.
 */
function createHoldTimeoutError(lastError: unknown): NoLeaderError {
  if (lastError instanceof KvorumError && lastError.detail === UPGRADE_REQUIRED_DETAIL)
    return new NoLeaderError(lastError.message);
  return lastError instanceof KvorumError && lastError.detail === LEADER_OVERLOADED_DETAIL
    ? new NoLeaderError("The leader has too many pending writes. Retry later, or write less")
    : new NoLeaderError();
}
