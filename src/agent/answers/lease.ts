import { type Clock, waitAtMost } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { getBackoffMs } from "../../lib/util/async/backoff.ts";
import {
  ANSWER_LEASE_MS,
  fetchWriteMark,
  type Invalidations,
  type RpcBackend,
  type StreamPosition,
  type TrackerFollower,
} from "../../model/index.ts";

/** A lookup renews a lease of this age in the background, so that the next need not wait. */
const RENEW_AFTER_MS = 700;
/** Heartbeats cost a server less than renewals if lookups follow each other within this time. */
const FREQUENT_LOOKUP_MS = 5_000;
/**
 * The agent counts a millisecond of the server's clock as this much of its own, in case that clock
 * is faster. The lease thus ages slowly in spite of heartbeats, and is renewed every minute or two.
 */
const MIN_CLOCK_RATE_RATIO = 0.998;
/** The longest pause between renewals that fail. */
const MAX_RETRY_DELAY_MS = 30_000;
/** An agent without lookups for this long gives up its tracker. */
const IDLE_MS = 5 * 60_000;

/** The newest state of the catalog that the agent has shown, or has written. */
export interface CatalogFloor {
  get(): StreamPosition;
  raise(fetchPosition: () => Promise<StreamPosition>): Promise<void>;
}

export interface AnswerLeaseOptions {
  readonly backend: Pick<RpcBackend, "call"> & Partial<TrackerFollower>;
  readonly clock: Clock;
  readonly floor: CatalogFloor;
}

interface LeaseListener {
  /** Called for each answer that has changed. */
  invalidate(id: number): void;
  /** Called when the server tracks none of the answers any more. */
  invalidateAll(): void;
}

/**
 * Receives a server's invalidations, and knows whether any may be missing. A long poll delivers them
 * at once. Only a renewal or a report in a heartbeat proves that none was lost. Only lookups cause
 * those, so an agent without lookups costs its server nothing.
 */
export class AnswerLease implements Disposable {
  readonly #options: AnswerLeaseOptions;
  readonly #listener: LeaseListener;
  #tracker = "";
  #sequence = 0;
  #position: StreamPosition = { index: 0 };
  /**
   * A time before the server last vouched for the answers, and how far it was behind the leader.
   */
  #confirmedAt = Number.NEGATIVE_INFINITY;
  #lastContactMs = 0;
  /** The server's own time of that confirmation, if its heartbeats can follow it up. */
  #confirmedServerTime: number | undefined;
  #isRevoked = true;
  /** The number of the agent's own changes, and of those that the floor covers. */
  #changes = 0;
  #coveredChanges = 0;
  #renewal: Promise<void> | undefined;
  #nextRenewalAt = 0;
  /** Whether the last renewal was late, has failed, or has found no usable server. */
  #isFailing = false;
  #errors = 0;
  #cancelWait: (() => void) | undefined;
  #usedAt = 0;
  #isClosed = false;

  constructor(options: AnswerLeaseOptions, listener: LeaseListener) {
    this.#options = options;
    this.#listener = listener;
  }

  /** The server's name for its record of this agent, or "" if there is none. */
  get tracker(): string {
    return this.#tracker;
  }

  get hasUncoveredChange(): boolean {
    return this.#changes !== this.#coveredChanges;
  }

  /** The time at which the leader was last known to have the tracked answers. */
  get currentAt(): number {
    return this.#confirmedAt - this.#lastContactMs;
  }

  /** Reports whether the tracked answers may be served, and renews the lease if that is due. */
  check(now: number): boolean {
    this.#usedAt = now;
    let isValid = this.#isValid(now);
    if (!isValid || now >= this.#nextRenewalAt) {
      this.#applyHeartbeat(now);
      isValid = this.#isValid(now);
    }
    if ((isValid || this.#isFailing) && now >= this.#nextRenewalAt) void this.#renew();
    return isValid;
  }

  /** Opens a tracker in the background, or finds the server to which reads now go. */
  renewIfDue(): void {
    if (this.#options.clock.now() >= this.#nextRenewalAt) void this.#renew();
  }

  /**
   * Resolves with true if the answers that are still tracked were current at some time during this
   * call. It takes about a second at most, and no time after a failure.
   */
  async confirm(): Promise<boolean> {
    if (this.#isFailing) return false;
    // A renewal that is already on its way may predate a change that the caller must see.
    await this.#renewal;
    if (this.#isValid(this.#options.clock.now())) return true;
    if (!this.#isFailing) await this.#renew();
    return !this.#isFailing && !this.#isRevoked;
  }

  /** Records that the servers have accepted a write of this agent that may change answers. */
  recordOwnChange(): void {
    this.#changes++;
    // The next lookup then seldom has to wait for the leader.
    if (this.#tracker !== "" && !this.#isFailing) void this.#renew();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#adopt("");
  }

  #isValid(now: number): boolean {
    if (this.#isRevoked || this.hasUncoveredChange) return false;
    return now - this.#confirmedAt < ANSWER_LEASE_MS && this.#reaches(this.#options.floor.get());
  }

  /** Extends the lease if the server has vouched for the answers in a heartbeat since. */
  #applyHeartbeat(now: number): void {
    const since = this.#confirmedServerTime;
    if (since === undefined || this.#isRevoked || this.#isFailing) return;
    if (now - this.#confirmedAt >= FREQUENT_LOOKUP_MS) return;
    const heartbeat = this.#options.backend.followTracker?.(this.#tracker);
    if (heartbeat === undefined || heartbeat.serverTime <= since) return;
    const [tracker, index, epoch, lastContactMs] = heartbeat.report;
    if (tracker !== this.#tracker) return;
    // The time of arrival alone would hide a delay.
    const sentAt = this.#confirmedAt + (heartbeat.serverTime - since) * MIN_CLOCK_RATE_RATIO;
    this.#confirmedAt = Math.min(sentAt, heartbeat.receivedAt);
    this.#confirmedServerTime = heartbeat.serverTime;
    this.#lastContactMs = lastContactMs;
    this.#nextRenewalAt = this.#confirmedAt + RENEW_AFTER_MS;
    this.#advanceTo({ index, epoch: epoch || undefined });
  }

  #advanceTo(position: StreamPosition): void {
    if (!this.#reaches(position)) this.#position = position;
  }

  #reaches({ index, epoch }: StreamPosition): boolean {
    const isComparable = epoch === undefined || epoch === this.#position.epoch;
    return isComparable && index <= this.#position.index;
  }

  /** Starts a renewal unless one is running. Resolves when that has ended, or is late. */
  #renew(): Promise<void> {
    if (this.#renewal !== undefined || this.#isClosed) return this.#renewal ?? Promise.resolve();
    const { clock } = this.#options;
    const attempt = this.#requestRenewal()
      .catch((error: unknown) => {
        crashOnBug(error);
        const delayMs = getBackoffMs(this.#errors++, RENEW_AFTER_MS, MAX_RETRY_DELAY_MS);
        this.#nextRenewalAt = clock.now() + delayMs;
        return false;
      })
      .then((isUsable) => {
        this.#renewal = undefined;
        this.#isFailing = !isUsable;
        return "ended";
      });
    this.#renewal = waitAtMost(clock, ANSWER_LEASE_MS, attempt).then((outcome) => {
      if (outcome === undefined) this.#isFailing = true;
    });
    return this.#renewal;
  }

  /** Resolves with whether the server is current, and has all that this agent had seen. */
  async #requestRenewal(): Promise<boolean> {
    const { backend, clock, floor } = this.#options;
    const changes = this.#changes;
    if (this.hasUncoveredChange) {
      await floor.raise(async () => {
        const { index, epoch } = await fetchWriteMark(backend, "");
        return { index, epoch: epoch || undefined };
      });
      this.#coveredChanges = changes;
    }
    const sentAt = clock.now();
    const request = { tracker: this.#tracker, acknowledged: this.#sequence, floor: floor.get() };
    const response = await backend.call("Answers.Renew", request);
    this.#errors = 0;
    this.#nextRenewalAt = sentAt + RENEW_AFTER_MS;
    // The tracker may have been given up in the meantime.
    const isObsolete = response.tracker === request.tracker && response.tracker !== this.#tracker;
    if (this.#isClosed || isObsolete) return false;
    if (response.tracker !== this.#tracker) this.#adopt(response.tracker);
    this.#apply(response);
    this.#isRevoked = !response.isCurrent;
    if (response.isCurrent) {
      this.#confirmedAt = sentAt;
      this.#confirmedServerTime = response.serverTime;
      this.#lastContactMs = response.lastContactMs;
    }
    if (this.#cancelWait === undefined) runInBackground(this.#receive(), crashOnBug);
    return response.isCurrent && this.#reaches(request.floor);
  }

  /** Applies invalidations as they come, until the tracker ends or the agent is idle. */
  async #receive(): Promise<void> {
    const { backend, clock } = this.#options;
    const tracker = this.#tracker;
    this.#usedAt = clock.now();
    this.#cancelWait = () => {};
    const onCancel = (cancel: () => void): void => {
      if (tracker === this.#tracker) this.#cancelWait = cancel;
      else cancel();
    };
    try {
      while (clock.now() - this.#usedAt < IDLE_MS) {
        const request = { tracker, acknowledged: this.#sequence };
        const response = await backend.call("Answers.Wait", request, onCancel);
        if (response === undefined || tracker !== this.#tracker) return;
        this.#apply(response);
        if (!response.isCurrent) this.#isRevoked = true;
      }
    } finally {
      if (tracker === this.#tracker) this.#adopt("");
    }
  }

  /** Applies a response of the current tracker. Responses can overtake each other. */
  #apply({ sequence, ids, position }: Invalidations): void {
    if (sequence < this.#sequence) return;
    if (sequence > this.#sequence) for (const id of ids) this.#listener.invalidate(id);
    this.#sequence = sequence;
    this.#advanceTo(position);
  }

  /** Replaces the tracker, which ends the tracking of all answers. */
  #adopt(tracker: string): void {
    const cancelWait = this.#cancelWait;
    this.#cancelWait = undefined;
    this.#tracker = tracker;
    this.#sequence = 0;
    this.#position = { index: 0 };
    this.#isRevoked = true;
    this.#listener.invalidateAll();
    cancelWait?.();
  }
}
