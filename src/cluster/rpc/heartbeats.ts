// A server's heartbeats to the agents that wait for it. See "Liveness" in the README.
import type { Clock } from "../../lib/platform/index.ts";
import { encodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  ANSWER_LEASE_MS,
  type TrackerFollower,
  type TrackerHeartbeat,
  type TrackerReport,
} from "../../model/index.ts";
import type { DeadlineScheduler } from "./deadlines.ts";
import { EMPTY_BODY, FRAME_KIND } from "./frames.ts";
import {
  HEARTBEAT_TICK_MS,
  MAX_HEARTBEATS_PER_TICK,
  UNUSED_HEARTBEAT_TIMEOUT_MS,
} from "./limits.ts";
import type { RpcSendQueue } from "./send-queue.ts";

/** The heartbeats that are sent before yielding to the event loop. They take about 5 ms. */
const HEARTBEATS_PER_SLICE = 125;
/** A heartbeat is overdue once it is late by this share of the interval. */
const MAX_LATENESS_RATIO = 0.2;
/** A delay that grows more slowly than this share of the time is taken for the drift of a clock. */
const MAX_CLOCK_DRIFT_RATIO = 0.01;

type Outbox = Pick<RpcSendQueue, "urgent">;

/** What a server says in its heartbeats. */
export interface HeartbeatSource {
  /** Reports whether the server is in contact with its leader. */
  isInContact(): boolean;
  reportOnTracker(tracker: string): TrackerReport | undefined;
}

interface Subscription {
  readonly outbox: Outbox;
  tracker: string;
  wasInContact: boolean;
}

/**
 * Sends a server's heartbeats in rounds. A round takes as many ticks as its subscribers need, so
 * the cost is bounded however many there are.
 */
export class HeartbeatSender {
  /** Set by a server, which sends no heartbeats until then. */
  source: HeartbeatSource | undefined;
  readonly #clock: Pick<Clock, "now">;
  readonly #deadlines: DeadlineScheduler;
  /** In a stable order, so that no subscriber's turn comes later in the next round. */
  readonly #subscriptions = new Map<Outbox, Subscription>();
  /** The subscribers that have not had their turn in this round. */
  #waiting: Subscription[] = [];
  #roundMs = HEARTBEAT_TICK_MS;
  #isScheduled = false;

  constructor(clock: Pick<Clock, "now">, deadlines: DeadlineScheduler) {
    this.#clock = clock;
    this.#deadlines = deadlines;
  }

  /** Handles a `startHeartbeats` frame, which may also replace the tracker of a subscription. */
  start(outbox: Outbox, [, name]: readonly unknown[]): void {
    const tracker = typeof name === "string" ? name : "";
    const known = this.#subscriptions.get(outbox);
    if (known !== undefined) {
      known.tracker = tracker;
      return;
    }
    const subscription = { outbox, tracker, wasInContact: false };
    this.#subscriptions.set(outbox, subscription);
    // Its next turn is at the end of the next round.
    const waitMs = getRoundMs(this.#waiting.length) + getRoundMs(this.#subscriptions.size);
    this.#send(subscription, waitMs);
    this.#scheduleTick();
  }

  stop(outbox: Outbox): void {
    this.#subscriptions.delete(outbox);
  }

  #scheduleTick(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#deadlines.addAtNextPeriod(HEARTBEAT_TICK_MS, () => {
      this.#isScheduled = false;
      if (this.#waiting.length === 0) {
        this.#waiting = [...this.#subscriptions.values()];
        this.#roundMs = getRoundMs(this.#waiting.length);
      }
      if (this.#waiting.length === 0) return;
      this.#scheduleTick();
      this.#sendInSlices(this.#waiting.splice(0, MAX_HEARTBEATS_PER_TICK));
    });
  }

  #sendInSlices(due: Subscription[]): void {
    for (const subscription of due.splice(0, HEARTBEATS_PER_SLICE))
      if (this.#subscriptions.has(subscription.outbox)) this.#send(subscription, this.#roundMs);
    if (due.length > 0) this.#deadlines.add(0, () => this.#sendInSlices(due));
  }

  #send(subscription: Subscription, intervalMs: number): void {
    const { outbox, tracker, wasInContact } = subscription;
    subscription.wasInContact = this.source?.isInContact() === true;
    if (subscription.wasInContact) {
      const fields = [Math.floor(this.#clock.now()), intervalMs];
      const report = tracker === "" ? undefined : this.source?.reportOnTracker(tracker);
      outbox.urgent(FRAME_KIND.heartbeat, encodeMsgpack(report ? [...fields, report] : fields));
    } else if (wasInContact) outbox.urgent(FRAME_KIND.contactLost, EMPTY_BODY);
  }
}

function getRoundMs(subscribers: number): number {
  return Math.ceil(subscribers / MAX_HEARTBEATS_PER_TICK) * HEARTBEAT_TICK_MS;
}

/** Subscribes to a server's heartbeats for as long as a caller asks about them regularly. */
export class HeartbeatReceiver implements TrackerFollower {
  readonly #clock: Pick<Clock, "now">;
  readonly #outbox: Outbox;
  /** The server's time in the last heartbeat, and when that would have arrived without a delay. */
  #last: { readonly serverTime: number; readonly dueAt: number } | undefined;
  #intervalMs = HEARTBEAT_TICK_MS;
  #lastReport: TrackerHeartbeat | undefined;
  /** The tracker that the subscription names, which may be empty, or `undefined` without one. */
  #tracker: string | undefined;
  #askedAt = 0;
  #onContactLost: (() => void) | undefined;

  constructor(clock: Pick<Clock, "now">, outbox: Outbox) {
    this.#clock = clock;
    this.#outbox = outbox;
  }

  /** The time between heartbeats that the server has announced last. */
  get intervalMs(): number {
    return this.#intervalMs;
  }

  /**
   * The time until the next heartbeat is overdue, which is negative if it is. A delay of the last
   * heartbeat, beyond that of its predecessors, counts against it.
   */
  get remainingMs(): number {
    const lastAt = this.#last?.dueAt ?? Number.NEGATIVE_INFINITY;
    return lastAt + this.#intervalMs * (1 + MAX_LATENESS_RATIO) - this.#clock.now();
  }

  /**
   * Starts or extends the subscription. The latest `onContactLost` is called if the server reports
   * that it has lost contact with its leader.
   */
  follow(onContactLost: () => void): void {
    this.#subscribe(this.#tracker ?? "");
    this.#onContactLost = onContactLost;
  }

  followTracker(tracker: string): TrackerHeartbeat | undefined {
    // Rarer heartbeats could not keep a lease alive.
    if (this.#intervalMs < ANSWER_LEASE_MS) this.#subscribe(tracker);
    return this.#lastReport;
  }

  handleContactLost(): void {
    this.#onContactLost?.();
  }

  /** Handles a `heartbeat` frame. Throws an error with code `corrupt` if it is malformed. */
  receive([serverTime, intervalMs, report]: readonly unknown[]): void {
    if (!isDuration(serverTime) || !isDuration(intervalMs))
      throw new KvorumError("corrupt", "Cannot read heartbeat: it lacks its time or its interval");
    const now = this.#clock.now();
    const last = this.#last ?? { serverTime, dueAt: now };
    const expectedAt = last.dueAt + (serverTime - last.serverTime) * (1 + MAX_CLOCK_DRIFT_RATIO);
    this.#last = { serverTime, dueAt: Math.min(now, expectedAt) };
    this.#intervalMs = intervalMs;
    // The report's fields are not validated, because responses from servers are trusted.
    if (Array.isArray(report))
      this.#lastReport = {
        report: report as unknown as TrackerReport,
        serverTime,
        receivedAt: now,
      };
    // A caller may wait for a whole interval before it asks again.
    const isUnused = now - this.#askedAt >= intervalMs + UNUSED_HEARTBEAT_TIMEOUT_MS;
    if (this.#tracker === undefined || !isUnused) return;
    this.#tracker = undefined;
    this.#outbox.urgent(FRAME_KIND.stopHeartbeats, EMPTY_BODY);
  }

  #subscribe(tracker: string): void {
    // The leading 0 lets an older peer ignore this frame. It would otherwise close the connection.
    if (tracker !== this.#tracker)
      this.#outbox.urgent(FRAME_KIND.startHeartbeats, encodeMsgpack([0, tracker]));
    this.#tracker = tracker;
    this.#askedAt = this.#clock.now();
  }
}

function isDuration(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
