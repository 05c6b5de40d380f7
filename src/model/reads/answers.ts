// Agents keep the answers to stale reads of the catalog, until a server says that they have changed.
import type { MaybeAsync } from "../../lib/util/async/maybe-async.ts";
import { nonNegativeIntSchema, optional, record, stringSchema } from "../../lib/util/schema.ts";
import type { StreamPosition } from "../changes.ts";
import { defineMethod, RPC_TIMEOUT_MS, returns } from "../method.ts";
import { LOCAL_READ } from "../method-classes.ts";
import type { AnswerTracking, ReadMeta } from "../options.ts";

/** How long an agent trusts its answers, from the time at which it asked to renew its lease. */
export const ANSWER_LEASE_MS = 1_000;
/** How long a server holds `Answers.Wait` if nothing changes. */
export const INVALIDATION_WAIT_MS = 60_000;

/** What a server tells an agent about the answers that it tracks for it. */
export interface Invalidations {
  /** Names the server's record of this agent. Another name means that no answer is tracked. */
  readonly tracker: string;
  /** Counts the tracker's invalidations. The agent acknowledges them by sending it back. */
  readonly sequence: number;
  /** The answers that have changed since the acknowledged sequence. */
  readonly ids: readonly number[];
  /** The state in which all other tracked answers still hold. */
  readonly position: StreamPosition;
  /** Whether the server's replica is complete, and in contact with a leader. */
  readonly isCurrent: boolean;
  readonly lastContactMs: number;
  /** The server's monotonic time, if it can report on the tracker in its heartbeats. */
  readonly serverTime?: number;
}

/**
 * What a heartbeat says about a tracker. A server sends it only if a renewal would find the server
 * current, and no invalidation that the agent has not acknowledged.
 */
export type TrackerReport = readonly [
  tracker: string,
  index: number,
  epoch: string,
  lastContactMs: number,
];

export interface TrackerHeartbeat {
  readonly report: TrackerReport;
  /** When the heartbeat was sent, on the server's clock, and when it arrived, on the agent's. */
  readonly serverTime: number;
  readonly receivedAt: number;
}

/** A backend whose servers report on trackers in their heartbeats. */
export interface TrackerFollower {
  /**
   * Asks the server to which calls go to report on a tracker for the next seconds. Returns its last
   * report, which may be old or concern another tracker.
   */
  followTracker(tracker: string): TrackerHeartbeat | undefined;
}

const TRACKER_CALL = { ...LOCAL_READ, rateLimits: "none" } as const;
const trackerFields = { tracker: stringSchema, acknowledged: nonNegativeIntSchema };

export const ANSWER_METHODS = {
  /**
   * Returns the pending invalidations, after a short wait for the agent's read floor. Opens a new
   * tracker if this server does not have the named one.
   */
  "Answers.Renew": defineMethod(
    TRACKER_CALL,
    {
      ...trackerFields,
      floor: record<StreamPosition>({ index: nonNegativeIntSchema, epoch: optional(stringSchema) }),
    },
    returns<Invalidations>(),
  ),
  /**
   * Waits for invalidations. Returns `undefined` if this server does not have the tracker. A
   * cancellation closes the tracker. The renewals find a stalled server, so this needs no probes.
   */
  "Answers.Wait": defineMethod(
    { ...TRACKER_CALL, isProbed: false, timeoutMs: RPC_TIMEOUT_MS + INVALIDATION_WAIT_MS },
    trackerFields,
    returns<Invalidations | undefined>(),
  ),
} as const;

/** A response of the servers, in the form in which its asker wants to keep it. */
export interface FetchedAnswer<T> {
  readonly value: T;
  readonly rows: number;
  /** The estimated memory of the value, if the asker knows it. */
  readonly bytes?: number | undefined;
  /** Absent if the value stands for an error, such as an unknown datacenter. */
  readonly meta?: ReadMeta | undefined;
  /** Set if the value can be used only once, as a stream of pages can. */
  readonly isSingleUse?: boolean;
}

/** A stale read that may be repeated. */
export interface Question<T> {
  /** DNS lookups share their fetches, and their answers have their own space. */
  readonly asker: "dns" | "http";
  /** Identifies the question among those of the asker and the token. */
  readonly key: string;
  readonly token: string;
  /** The question's service, if the answers to related questions may correct each other. */
  readonly subject?: string | undefined;
  readonly maxStaleMs: number;
  /** How long an answer may be reused even if no server vouches for it. */
  readonly reuseMs: number;
  /** Reads from the servers, with `tracking` in the options of the read. */
  fetch(tracking: AnswerTracking | undefined): MaybeAsync<FetchedAnswer<T>>;
}

export interface Answer<T> extends FetchedAnswer<T> {
  /** How far the answer may be behind the leader. */
  readonly stalenessMs: number;
  /** Set while a server tracks the answer. Calls `changed` once, when that ends. */
  readonly watch: ((changed: () => void) => Disposable) | undefined;
}

/** Returns an answer straight from its fetch. Nothing may be built on it for later use. */
export function toFetchedAnswer<T>({ value, rows, meta }: FetchedAnswer<T>): Answer<T> {
  return { value, rows, meta, stalenessMs: meta?.lastContactMs ?? 0, watch: undefined };
}

/** An answer that may be outdated. */
export interface LastAnswer<T> extends FetchedAnswer<T> {
  readonly stalenessMs: number;
  /** The monotonic time at which the agent last asked the servers in vain, if it has. */
  readonly askedAt: number;
}

/** An agent's store of answers. */
export interface Answers {
  /** Reports whether all servers are known to be silent, or to have no leader. */
  readonly isOutage: () => boolean;
  /** Reports whether the tracked answers, and whatever was built from them, may be served now. */
  isTrusted(maxStaleMs: number): boolean;
  /** Returns a kept answer, if one is as right as a fetched one would be. */
  find<T>(question: Question<T>): Answer<T> | undefined;
  /**
   * Reports whether a question should pass through the store. A server reads its own state more cheaply
   * than it stores an answer, so it stores only those to questions that have just been asked before.
   */
  admits(question: Question<unknown>): boolean;
  /** Confirms the kept answer with a server, or fetches another. Rejects as `question.fetch` does. */
  refresh<T>(question: Question<T>): Promise<Answer<T>>;
  findLast<T>(question: Question<T>): LastAnswer<T> | undefined;
  /** Returns the last answers to all questions of the same token and subject, by their keys. */
  listRelated<T>(question: Question<T>): ReadonlyMap<string, LastAnswer<T>>;
}
