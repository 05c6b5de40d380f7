// How the two ends of a connection know that the other is alive. See "Liveness" in the README.
import type { Clock } from "../../lib/platform/index.ts";
import { encodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { TrackerFollower, TrackerHeartbeat, TrackerReport } from "../../model/index.ts";
import type { Deadline, DeadlineScheduler } from "./deadlines.ts";
import { FRAME_KIND } from "./frames.ts";
import {
  IDLE_PING_INTERVAL_MS,
  PEER_IDLE_TIMEOUT_MS,
  SERVER_HEARTBEAT_INTERVAL_MS,
  UNUSED_HEARTBEAT_TIMEOUT_MS,
  UNUSED_PING_INTERVAL_MS,
} from "./limits.ts";
import type { RpcSendQueue } from "./send-queue.ts";

/** The first ping follows one interval of silence. */
const MAX_UNANSWERED_PINGS = PEER_IDLE_TIMEOUT_MS / IDLE_PING_INTERVAL_MS - 1;
/** A delay that grows more slowly than this share of the time is taken for the drift of a clock. */
const MAX_CLOCK_DRIFT_RATIO = 0.01;
const NO_FIELDS = encodeMsgpack([]);

interface LivenessOptions {
  readonly clock: Pick<Clock, "now">;
  readonly deadlines: DeadlineScheduler;
  readonly outbox: Pick<RpcSendQueue, "urgent">;
}

interface SilenceMonitorOptions extends LivenessOptions {
  /** Reports whether something waits for the peer, so that its death must be noticed soon. */
  readonly isInUse: () => boolean;
  /** Called at each check that does not end the connection. */
  readonly onCheck: () => void;
  readonly onDead: (silentMs: number) => void;
}

/** Detects a dead peer by pinging a silent connection. */
export class SilenceMonitor implements Disposable {
  readonly #options: SilenceMonitorOptions;
  #receivedAt: number;
  #unansweredPings = 0;
  #nextCheck: Deadline;

  constructor(options: SilenceMonitorOptions) {
    this.#options = options;
    this.#receivedAt = options.clock.now();
    this.#nextCheck = options.deadlines.addAtNextPeriod(IDLE_PING_INTERVAL_MS, this.#check);
  }

  recordData(): void {
    this.#receivedAt = this.#options.clock.now();
    this.#unansweredPings = 0;
  }

  [Symbol.dispose](): void {
    this.#options.deadlines.cancel(this.#nextCheck);
  }

  readonly #check = (): void => {
    const { clock, deadlines, outbox, isInUse, onCheck, onDead } = this.#options;
    const silentMs = clock.now() - this.#receivedAt;
    if (this.#unansweredPings >= MAX_UNANSWERED_PINGS) return onDead(silentMs);
    this.#nextCheck = deadlines.addAtNextPeriod(IDLE_PING_INTERVAL_MS, this.#check);
    onCheck();
    if (silentMs < (isInUse() ? IDLE_PING_INTERVAL_MS : UNUSED_PING_INTERVAL_MS)) return;
    this.#unansweredPings += 1;
    outbox.urgent(FRAME_KIND.ping, NO_FIELDS);
  };
}

/** What a server says in its heartbeats. */
export interface HeartbeatSource {
  /** Reports whether the server is in contact with its leader. */
  isInContact(): boolean;
  reportOnTracker(tracker: string): TrackerReport | undefined;
}

/** Sends a server's heartbeats on one connection, while the peer wants them. */
export class HeartbeatSender {
  readonly #options: LivenessOptions;
  readonly #getSource: () => HeartbeatSource | undefined;
  #next: Deadline | undefined;
  #tracker = "";
  #wasInContact = false;

  constructor(options: LivenessOptions, getSource: () => HeartbeatSource | undefined) {
    this.#options = options;
    this.#getSource = getSource;
  }

  /** Handles a `startHeartbeats` frame, which may also replace the tracker of a subscription. */
  start([tracker]: readonly unknown[]): void {
    this.#tracker = typeof tracker === "string" ? tracker : "";
    if (this.#next === undefined) this.#send();
  }

  stop(): void {
    if (this.#next !== undefined) this.#options.deadlines.cancel(this.#next);
    this.#next = undefined;
  }

  readonly #send = (): void => {
    const { clock, deadlines, outbox } = this.#options;
    this.#next = deadlines.addAtNextPeriod(SERVER_HEARTBEAT_INTERVAL_MS, this.#send);
    const source = this.#getSource();
    const isInContact = source?.isInContact() === true;
    if (isInContact) {
      const time = Math.floor(clock.now());
      const report = this.#tracker === "" ? undefined : source.reportOnTracker(this.#tracker);
      outbox.urgent(FRAME_KIND.heartbeat, encodeMsgpack(report ? [time, report] : [time]));
    } else if (this.#wasInContact) outbox.urgent(FRAME_KIND.contactLost, NO_FIELDS);
    this.#wasInContact = isInContact;
  };
}

/** Subscribes to a server's heartbeats for as long as a caller asks about them every few seconds. */
export class HeartbeatReceiver implements TrackerFollower {
  readonly #options: LivenessOptions;
  /** The server's time in the last heartbeat, and when that would have arrived without a delay. */
  #last: { readonly serverTime: number; readonly dueAt: number } | undefined;
  #lastReport: TrackerHeartbeat | undefined;
  /** The tracker that the subscription names, which may be empty, or `undefined` without one. */
  #tracker: string | undefined;
  #askedAt = 0;
  #onContactLost: (() => void) | undefined;

  constructor(options: LivenessOptions) {
    this.#options = options;
  }

  /**
   * Returns the time of the last heartbeat. One that took longer than its predecessors counts as
   * that much older. The latest `onContactLost` is called if the server reports that it has lost
   * contact with its leader.
   */
  follow(onContactLost: () => void): number | undefined {
    this.#subscribe(this.#tracker ?? "");
    this.#onContactLost = onContactLost;
    return this.#last?.dueAt;
  }

  followTracker(tracker: string): TrackerHeartbeat | undefined {
    this.#subscribe(tracker);
    return this.#lastReport;
  }

  handleContactLost(): void {
    this.#onContactLost?.();
  }

  /** Handles a `heartbeat` frame. Throws an error with code `corrupt` if it has no time. */
  receive([serverTime, report]: readonly unknown[]): void {
    if (typeof serverTime !== "number" || !Number.isFinite(serverTime))
      throw new KvorumError("corrupt", "Cannot read heartbeat: it has no time");
    const { clock, outbox } = this.#options;
    const now = clock.now();
    const last = this.#last ?? { serverTime, dueAt: now };
    const expectedAt = last.dueAt + (serverTime - last.serverTime) * (1 + MAX_CLOCK_DRIFT_RATIO);
    this.#last = { serverTime, dueAt: Math.min(now, expectedAt) };
    // The report's fields are not validated, because responses from servers are trusted.
    if (Array.isArray(report))
      this.#lastReport = {
        report: report as unknown as TrackerReport,
        serverTime,
        receivedAt: now,
      };
    if (this.#tracker === undefined || now - this.#askedAt < UNUSED_HEARTBEAT_TIMEOUT_MS) return;
    this.#tracker = undefined;
    outbox.urgent(FRAME_KIND.stopHeartbeats, NO_FIELDS);
  }

  #subscribe(tracker: string): void {
    const { clock, outbox } = this.#options;
    if (tracker !== this.#tracker)
      outbox.urgent(FRAME_KIND.startHeartbeats, encodeMsgpack([tracker]));
    this.#tracker = tracker;
    this.#askedAt = clock.now();
  }
}
