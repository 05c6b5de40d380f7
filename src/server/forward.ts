import type { DeadlineScheduler } from "../cluster/rpc/index.ts";
import type { Clock, Counter, RandomSource } from "../lib/platform/index.ts";
import { crashOnBug } from "../lib/util/assert.ts";
import { runInBackground } from "../lib/util/async/background.ts";
import {
  KvorumError,
  LEADER_OVERLOADED_DETAIL,
  NoLeaderError,
  UPGRADE_REQUIRED_DETAIL,
} from "../lib/util/errors.ts";
import { shouldRetry } from "../lib/util/failures.ts";
import type { NodeId } from "../lib/util/ids.ts";
import { CallCancellation, createCancelledError } from "./cancel.ts";
import type { LeadershipTracker } from "./leadership.ts";

/** Maximum random delay before retrying a call that was interrupted by a leader change. */
const FORWARD_RETRY_DELAY_MS = 100;
/** How often a server with pending calls checks whether they need a relay. */
const RELAY_CHECK_INTERVAL_MS = 250;
/**
 * If a forwarding attempt fails after running for at least this long, the timeout for finding a
 * leader is reset.
 */
const HOLD_RESET_MS = 1_000;

export interface ForwardTarget {
  readonly id: NodeId;
  readonly address: string;
}

export interface ForwardedCall<T> {
  /** Runs the call on this server when it is the leader. */
  readonly runLocally: () => Promise<T>;
  /** Sends the call to a remote leader. `onCancel` cancels that RPC. */
  readonly runOnLeader: (leader: ForwardTarget, onCancel: (run: () => void) => void) => Promise<T>;
  /** True if the call is read-only, or as safe to repeat as a read. */
  readonly reads: boolean;
  /** True if the agent that received the write repeats it after an unknown outcome. */
  readonly hasWriteId?: boolean;
  /** If true, remote errors are passed through without a prefix, as Consul does for snapshots. */
  readonly plain?: boolean;
  readonly cancel: CallCancellation;
}

/** A call that is waiting for the response of another server. */
interface RemoteAttempt {
  readonly targetId: NodeId;
  readonly cancel: CallCancellation;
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
  readonly #findRelay: (() => Promise<ForwardTarget | undefined>) | undefined;
  readonly #describeFault: (() => string | undefined) | undefined;
  /** The follower that passes calls on while this server cannot reach the leader. */
  #relay: ForwardTarget | undefined;
  #isCheckingRelay = false;
  #lastAttemptAt = 0;
  #subscription: Disposable | undefined;
  #closed = false;

  constructor(options: {
    readonly leadership: LeadershipTracker;
    readonly deadlines: DeadlineScheduler;
    readonly clock: Clock;
    readonly random: RandomSource;
    readonly holdMs: number;
    readonly forwarded: Counter;
    readonly findRelay?: () => Promise<ForwardTarget | undefined>;
    /** Returns a fault of this server, which is added to the error `No cluster leader`. */
    readonly describeFault?: () => string | undefined;
  }) {
    this.#leadership = options.leadership;
    this.#deadlines = options.deadlines;
    this.#clock = options.clock;
    this.#random = options.random;
    this.#findRelay = options.findRelay;
    this.#describeFault = options.describeFault;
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
        if (call.cancel.fired || !shouldRetry(error, call.reads)) throw error;
        const now = this.#clock.now();
        // For a read, the retry timeout starts at the failure, because a blocking query may already
        // have waited for a long time. For a write, it starts at the first attempt, so that the
        // write is not applied after the client has given up.
        if (!call.reads) failingSince = start;
        else if (failingSince === undefined || now - attemptStart > HOLD_RESET_MS)
          failingSince = now;
        if (now - failingSince >= this.#holdMs)
          throw createHoldTimeoutError(error, this.#describeFault?.());
        await this.#pause(failingSince + this.#holdMs - now, call.cancel);
      }
    }
  }

  async #attempt<T>(call: ForwardedCall<T>): Promise<T> {
    if (this.#leadership.isLeader) return call.runLocally();
    this.#lastAttemptAt = this.#clock.now();
    this.#scheduleRelayCheck();
    // Streams are not relayed.
    const leader = (call.plain === true ? undefined : this.#relay) ?? this.#leadership.view.leader;
    if (leader === undefined) throw new NoLeaderError();
    this.#forwarded.add(1);
    const attempt: RemoteAttempt = {
      targetId: leader.id,
      cancel: new CallCancellation(),
      isAbandoned: false,
    };
    call.cancel.onCancel(attempt.cancel.fire);
    // A write without an identity cannot be repeated, so it waits for whatever its target replies.
    if (call.reads || call.hasWriteId === true) this.#attempts.add(attempt);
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
    }
  }

  /** Subscribes to the next leadership change, once for all calls. */
  #watchLeader(): void {
    this.#subscription ??= this.#leadership.onceChanged(() => {
      this.#subscription = undefined;
      const { leader } = this.#leadership.view;
      if (leader !== undefined) {
        this.#relay = undefined;
        this.#redirect(leader);
      }
      if (this.#attempts.size > 0) this.#watchLeader();
    });
  }

  /** Abandons the attempts on other servers, which may be unreachable, so that they are repeated. */
  #redirect(target: ForwardTarget): void {
    for (const attempt of this.#attempts) {
      if (attempt.targetId === target.id || attempt.isAbandoned) continue;
      attempt.isAbandoned = true;
      // The scheduler spreads thousands of cancellations over several ticks.
      this.#deadlines.add(0, attempt.cancel.fire);
    }
  }

  #scheduleRelayCheck(): void {
    if (this.#isCheckingRelay || this.#closed || this.#findRelay === undefined) return;
    this.#isCheckingRelay = true;
    this.#deadlines.add(RELAY_CHECK_INTERVAL_MS, () =>
      runInBackground(this.#checkRelay(), crashOnBug),
    );
  }

  async #checkRelay(): Promise<void> {
    const relay = await this.#findRelay?.();
    const target = relay ?? this.#leadership.view.leader;
    if (target !== undefined && relay?.id !== this.#relay?.id) this.#redirect(target);
    const isInUse =
      this.#attempts.size > 0 ||
      (relay !== undefined && this.#clock.now() - this.#lastAttemptAt < this.#holdMs);
    this.#relay = isInUse ? relay : undefined;
    this.#isCheckingRelay = false;
    if (isInUse) this.#scheduleRelayCheck();
  }

  /**
   * Waits before a retry, returning early if the leader changes. If a leader is known, waits only
   * briefly, because that leader may become reachable again.
   */
  #pause(remainingMs: number, cancel: CallCancellation): Promise<void> {
    const known = this.#leadership.view.leader !== undefined;
    const ms = known
      ? Math.min(remainingMs, 1 + this.#random.int(FORWARD_RETRY_DELAY_MS))
      : Math.min(remainingMs, RELAY_CHECK_INTERVAL_MS);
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
function createHoldTimeoutError(lastError: unknown, fault: string | undefined): NoLeaderError {
  if (lastError instanceof KvorumError && lastError.detail === UPGRADE_REQUIRED_DETAIL)
    return new NoLeaderError(lastError.message);
  return lastError instanceof KvorumError && lastError.detail === LEADER_OVERLOADED_DETAIL
    ? new NoLeaderError("The leader has too many pending writes. Retry later, or write less")
    : new NoLeaderError(fault && `No cluster leader. ${fault}`);
}
