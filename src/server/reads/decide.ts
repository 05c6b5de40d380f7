import type { ReadOptions } from "../../model/index.ts";

/** How far a server's copy of the state can be trusted. */
export type ReplicaStatus =
  /** It has applied the log that it had at startup, or received when it joined. */
  | "complete"
  /** It has applied only a part of that log, so it may be older than before its restart. */
  | "partial"
  /** It has applied nothing. */
  | "empty"
  /** It has lost data, and has not been refilled yet. */
  | "damaged"
  /** It belongs to a replaced log, or waits for the cluster's initial snapshot. */
  | "withheld";

/** The facts about a server that decide a read. */
export interface ServerCondition {
  readonly replica: ReplicaStatus;
  readonly epoch: string;
  readonly earlierEpochs: readonly string[];
  readonly isLeader: boolean;
  readonly knowsLeader: boolean;
  readonly lastContactMs: number;
  readonly holdsLease: boolean;
  /**
   * Whether committed entries are about to be applied here. A follower may already have served
   * reads that include them.
   */
  readonly hasBacklog: boolean;
  hasApplied(index: number): boolean;
  /** Reports whether the token is unknown, but may be in the log that has yet to be replayed. */
  mayReplayToken(secret: string): boolean;
}

/**
 * The sender of a read: this process, another agent that can choose among the servers, or a server
 * of this cluster that takes this one for the leader.
 */
export type ReadOrigin = "local" | "agent" | "server";

/** The last thing that happened to a read on this server. */
export type ReadStage =
  | "arrived"
  /** It has waited for its floor, or for an election. */
  | "waited"
  /** A quorum has confirmed this leader, which has applied all that was committed before. */
  | "confirmed"
  /** It is a blocking query that this server accepted, and now has its result. */
  | "woken"
  /** The server lost the leadership, or the contact with a leader, that the read relied on. */
  | "interrupted";

/** The facts about a request that decide a read. */
export interface ReadDemand {
  readonly options: Pick<
    ReadOptions,
    "consistency" | "maxStaleMs" | "token" | "minAppliedIndex" | "floorEpoch"
  >;
  /** The highest index of such data that this server has relayed from its leader. */
  readonly relayedIndex: number;
  /** Whether the result from an empty store would mislead the caller. */
  readonly needsData: boolean;
  readonly origin: ReadOrigin;
  readonly stage: ReadStage;
}

export type ReadRefusal = "withheld" | "not-leader" | "no-leader" | "unknown-index";

export type ReadDecision =
  | "serve"
  /** Wait briefly for the floor. */
  | "wait"
  /** Run a read barrier. */
  | "confirm"
  /** Send the read to the leader, once there is one. */
  | "forward"
  | { readonly refuse: ReadRefusal };

/** Returns what a server does next with a read. Every read of the replicated state asks this. */
export function decideRead(server: ServerCondition, read: ReadDemand): ReadDecision {
  const { replica } = server;
  if (replica === "withheld") return { refuse: "withheld" };
  if (acceptsReplica(server, replica, read)) {
    if (reachesFloor(server, read)) return "serve";
    if (read.stage === "arrived") return "wait";
  }
  if (server.isLeader) return decideAsLeader(server, read);
  if (read.origin === "server") return { refuse: "not-leader" };
  // This server may be partitioned, so an agent that has already waited should try another.
  const shouldMove = read.origin === "agent" && read.stage !== "arrived" && !server.knowsLeader;
  return shouldMove ? { refuse: "no-leader" } : "forward";
}

function decideAsLeader(server: ServerCondition, read: ReadDemand): ReadDecision {
  const { stage, options } = read;
  if (stage === "confirmed") {
    // A confirmed leader has the newest state, so a floor from another epoch does not apply.
    const isKnown = isOtherEpoch(server, read) || server.hasApplied(options.minAppliedIndex ?? 0);
    return isKnown ? "serve" : { refuse: "unknown-index" };
  }
  if (options.consistency === "consistent" || !server.holdsLease) return "confirm";
  if (stage !== "woken" && server.hasBacklog) return "confirm";
  return reachesFloor(server, read) ? "serve" : "confirm";
}

/** Reports whether the read may use this server's state without a leader's guarantee. */
function acceptsReplica(
  server: ServerCondition,
  replica: ReplicaStatus,
  { options, needsData, stage }: ReadDemand,
): boolean {
  if (options.consistency !== "stale" || stage === "interrupted") return false;
  if (options.maxStaleMs !== undefined && server.lastContactMs > options.maxStaleMs) return false;
  if (replica === "complete") return true;
  if (replica === "damaged" || (replica === "empty" && needsData)) return false;
  // Without a leader the log cannot be replayed, and the last snapshot is the best there is.
  return !server.knowsLeader && !server.mayReplayToken(options.token);
}

function reachesFloor(server: ServerCondition, read: ReadDemand): boolean {
  // The floor was reached before the query blocked, and the state only moves forward.
  if (read.stage === "woken") return true;
  // The state after a restore is later than all of the epoch that it replaced.
  const isComparable =
    !isOtherEpoch(server, read) || server.earlierEpochs.includes(read.options.floorEpoch ?? "");
  return isComparable && server.hasApplied(getRequiredIndex(read));
}

function isOtherEpoch(server: ServerCondition, { options }: ReadDemand): boolean {
  return options.floorEpoch !== undefined && options.floorEpoch !== server.epoch;
}

/** Returns the highest index that the caller or this server has shown to a client. */
export function getRequiredIndex({ options, relayedIndex }: ReadDemand): number {
  return Math.max(options.minAppliedIndex ?? 0, relayedIndex);
}
