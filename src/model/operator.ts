import type { ObjectRow } from "./changes.ts";
import type { ComparedSettings, DueTokenOnNode, RefusedAgent } from "./health/findings.ts";
import type { ClusterProblem } from "./health/overview.ts";
import type { DataCondition } from "./integrity/verification.ts";

/** Autopilot configuration, as in Consul's `operator/autopilot` API. */
export interface AutopilotConfig {
  readonly cleanupDeadServers: boolean;
  readonly lastContactThresholdMs: number;
  readonly maxTrailingLogs: number;
  readonly minQuorum: number;
  readonly serverStabilizationTimeMs: number;
  readonly redundancyZoneTag: string;
  readonly disableUpgradeMigration: boolean;
  readonly upgradeVersionTag: string;
  readonly createIndex: number;
  readonly modifyIndex: number;
}

interface RaftServerInfo {
  readonly id: string;
  readonly node: string;
  readonly address: string;
  readonly leader: boolean;
  readonly protocolVersion: string;
  readonly voter: boolean;
}

export interface RaftConfigurationInfo {
  readonly servers: readonly RaftServerInfo[];
  readonly index: number;
}

export interface ServerHealth {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly serfStatus: "alive" | "leaving" | "left" | "failed" | "none";
  readonly version: string;
  readonly leader: boolean;
  readonly lastContactMs: number;
  readonly lastTerm: number;
  readonly lastIndex: number;
  readonly healthy: boolean;
  readonly voter: boolean;
  /** When the server's health last changed, in RFC 3339 format. */
  readonly stableSince: string;
}

export interface OperatorHealth {
  readonly healthy: boolean;
  readonly failureTolerance: number;
  readonly servers: readonly ServerHealth[];
}

/**
 * A stored prepared query, with Consul's `Service`, `DNS` and `Template` fields. It is validated
 * before it is written.
 */
export interface PreparedQuery {
  readonly id: string;
  readonly name: string;
  readonly session: string;
  readonly token: string;
  readonly template: {
    readonly type: string;
    readonly regexp: string;
    readonly removeEmptyTags: boolean;
  };
  readonly service: {
    readonly service: string;
    readonly failover: {
      readonly nearestN: number;
      readonly datacenters: readonly string[] | undefined;
    };
    readonly onlyPassing: boolean;
    readonly ignoreCheckIds: readonly string[] | undefined;
    readonly near: string;
    readonly tags: readonly string[] | undefined;
    readonly nodeMeta: Readonly<Record<string, string>> | undefined;
    readonly serviceMeta: Readonly<Record<string, string>> | undefined;
    readonly connect: boolean;
  };
  readonly dns: { readonly ttl: string };
  readonly createIndex: number;
  readonly modifyIndex: number;
}

/** Whether each check of a probe has passed, by name. */
export type ReadinessChecks = Readonly<Record<string, boolean>>;

/** A readiness check that takes longer than this fails. */
export const READINESS_TIMEOUT_MS = 2_000;

/** A server's self-reported status. */
export interface ServerStats {
  readonly id: string;
  readonly name: string;
  readonly datacenter: string;
  readonly version: string;
  readonly lastTerm: number;
  readonly lastIndex: number;
  /** Milliseconds since the last contact with the leader, or `undefined` if there has been none. */
  readonly lastContactMs: number | undefined;
  /** The RPC address that the server advertises. */
  readonly address: string;
  /**
   * Whether the server's log is empty. A server with an unknown ID may join a cluster only with an
   * empty log.
   */
  readonly empty: boolean;
  /** IDs of the servers in this server's Raft configuration. */
  readonly servers: readonly string[];
  /** Highest log format version that the server can read. */
  readonly logVersion?: number;
  /** The server's version of Kvorum. */
  readonly release?: string;
  /** The server's Raft role and progress. */
  readonly raft?: RaftProgress;
  /** How much state the server can hold. */
  readonly capacity?: StoreCapacity;
  /** Set if the server has left the gossip pool and is about to stop. */
  readonly hasLeft?: true;
  /** The epoch of the server's log. Absent if the log is empty, or began before epochs. */
  readonly epoch?: string;
  /** The lineage of that epoch, which only Raft decodes. */
  readonly lineage?: unknown;
  /** The epochs that have run beside this one, which is therefore not a rebuild of them. */
  readonly rivalEpochs?: readonly string[];
  readonly condition?: DataCondition;
  /** The problems that the server has found in itself. */
  readonly problems?: readonly ClusterProblem[];
  /** Set while the server knows no leader. */
  readonly leaderless?: LeaderlessPeriod;
  /** Only a leader sets this. */
  readonly replication?: ReplicationHealth;
  /** The server's clock in Unix milliseconds. */
  readonly wallMs?: number;
  /** The leader with which the server is in contact. */
  readonly leaderId?: string | undefined;
  /** The number of recent starts that followed an unclean stop. */
  readonly uncleanRestarts?: number;
  /** The peers to which the last attempt to connect has failed. */
  readonly dialErrors?: readonly { readonly id: string; readonly error: string }[];
  /** The peers whose TCP connection is unusually slow, or loses packets. */
  readonly poorLinks?: readonly {
    readonly id: string;
    readonly roundTripMs: number;
    readonly lostPercent: number;
  }[];
  /** Identifies the key of its backups. Empty for plain text, and absent if it saves none. */
  readonly backupKeyFingerprint?: string | undefined;
  /** Whether `Internal.Warnings` has anything to return. */
  readonly hasWarnings?: boolean;
  readonly settings?: ComparedSettings;
  /** The agents that this server or one of its clients has recently refused. */
  readonly refusedAgents?: readonly RefusedAgent[];
  /** The due tokens that this server and its clients use. */
  readonly dueTokens?: readonly DueTokenOnNode[];
}

export interface LeaderlessPeriod {
  readonly durationMs: number;
  /** True if the server has not had a leader since it started. */
  readonly isSinceStart: boolean;
}

/**
 * `current`: the server stores the leader's writes. `unconfirmed`: the leader is too new to know.
 * `behind`: the server responds, but a write is overdue. `silent`: it does not respond.
 */
export type ReplicaState = "current" | "unconfirmed" | "behind" | "silent";

/** The outcome of a leader's recent writes. */
export interface ReplicationHealth {
  /** True if a write is overdue for being committed and applied. */
  readonly isStalled: boolean;
  /** During a stall, how long the leader has applied nothing. */
  readonly stalledForMs?: number;
  /** The state of each follower, by ID. */
  readonly followers: Readonly<Record<string, ReplicaState>>;
}

/** The failed voters that autopilot has removed. The row exists only while they are missed. */
export interface ServerLossRow extends ObjectRow {
  /** The number of voters before the losses. */
  readonly voters: number;
  readonly servers: readonly { readonly id: string; readonly name: string }[];
}

export const SERVER_LOSS_ROW_ID = "voters";

/** The limits that one server puts on the estimated size of the state. */
export interface StoreCapacity {
  /** The server's configured or default quota. */
  readonly quotaBytes: number;
  /** Maximum combined size of the current state and a state that is being restored. */
  readonly restoreBytes: number;
}

interface RaftProgress {
  readonly role: "leader" | "follower" | "candidate" | "pre-candidate";
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
}

/** A server in the cluster. `stats` is `undefined` if it did not respond. */
export interface RaftServerState {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly voter: boolean;
  readonly stats: ServerStats | undefined;
}

/**
 * The replication timeline of one log entry, as observed by the leader. Times are milliseconds
 * since the entry was appended.
 */
export interface EntryTrace {
  readonly leader: string;
  readonly index: number;
  readonly term: number;
  readonly bytes: number;
  /** Number of entries in the same batch. */
  readonly batch: number;
  /** When the entry was synced to the leader's disk. */
  readonly syncedMs: number | undefined;
  /** When each follower acknowledged that it had persisted the entry, fastest first. */
  readonly followers: readonly { readonly id: string; readonly ms: number }[];
  readonly committedMs: number;
  readonly appliedMs: number;
}

export const LOAD_GROUPS = ["Tokens", "Agents", "Prefixes", "Services"] as const;
export type LoadGroup = (typeof LOAD_GROUPS)[number];

/** The calls of one token or agent, or for one key prefix or service. */
export interface LoadRow {
  /** For a token, its accessor ID, or an empty string for all unknown tokens. */
  readonly Name: string;
  /** A token's description. */
  readonly Description?: string;
  /** Calls per second. */
  readonly Reads: number;
  readonly Writes: number;
  /** Blocking queries that are open now. */
  readonly Watches: number;
}

/** The JSON of `GET /v1/operator/kvorum/load`. Each list begins with its busiest row. */
export interface ClusterLoad extends Readonly<Record<LoadGroup, readonly LoadRow[]>> {
  /** The addresses of the servers that did not report, and whose calls are missing. */
  readonly Unreported: readonly string[];
  /** True if ACLs have hidden rows. */
  readonly Partial: boolean;
}

/** The gossip keys of each pool in Base64, primary first. Only managers receive those of the WAN. */
export interface GossipKeys {
  readonly lan: readonly string[];
  readonly wan: readonly string[];
}
