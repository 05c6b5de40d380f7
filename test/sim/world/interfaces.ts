import type { IncomingHttpHeaders } from "node:http";
import type { DecodedPacket, RecordType } from "dns-packet";
import type { AgentProcessOptions } from "../../../src/daemon/lifecycle/start.ts";
import type { RunningClient, RunningServer } from "../../../src/daemon/roles/index.ts";
import type { JsonValue } from "../../../src/lib/util/json.ts";
import type { StateStore } from "../../../src/server/state/index.ts";
import type { Restore } from "../../guarantees/history.ts";
import type { ChangeMirror } from "../../support/change-mirror.ts";
import type { SimDisk } from "../disk/disk.ts";
import type { MountTable } from "../disk/mounts.ts";
import type { SimProcess } from "../engine/process.ts";
import type { SimRandom } from "../engine/random.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import type { FaultProfile } from "../fault-profile.ts";
import type { FaultAttempt } from "../faults.ts";
import type { SimInternet } from "../platform/network.ts";

/** The cluster that a seed chose. */
export interface WorldPlan {
  readonly seed: number;
  readonly servers: number;
  readonly clients: number;
  /** Whether Raft, sessions and autopilot keep the product's default settings. */
  readonly usesDefaults: boolean;
  /** Whether agents form the cluster with init and join, rather than from their configuration. */
  readonly swarm: boolean;
  /** Whether agents have an engine and run tasks. Implied by `swarm`. */
  readonly workloads: boolean;
  /** Whether ACLs are enabled, with a default policy of deny. */
  readonly acls: boolean;
  /** The store's quota, if it is small enough to fill. */
  readonly quotaBytes: number | undefined;
  /** The log version of some servers until they are upgraded, if any run an older one. */
  readonly oldLogVersion: number | undefined;
  /** Whether snapshots are restored during the faults. */
  readonly restores: boolean;
  /** Whether agents leave, are forced to leave, are replaced or change their role. */
  readonly membershipChanges: boolean;
  readonly faults: FaultProfile;
  /** How long faults are injected at random. Those that have not happened by then follow. */
  readonly stormMs: number;
  readonly convergesWithinMs: number;
  /** The events to walk through, in a run of the table of promises. */
  readonly chain: Chain | undefined;
}

/** A kind of cluster, and the events that happen to it in this order. */
export interface Chain {
  readonly kind: string;
  readonly events: readonly string[];
  /** Only the promises whose names match this regular expression are made. */
  readonly promises?: string | undefined;
}

/** Operations and invariants that plug into the world. `features.ts` lists them. */
export interface Feature {
  /** The name for `--with` and `--without`. */
  readonly name: string;
  /** The fraction of eligible seeds that run the feature. */
  readonly share: number;
  /** Choices or earlier features that must be on. Forcing this feature on forces them too. */
  readonly requires?: readonly string[];
  /** Choices that must be off. Forcing this feature on forces them off. */
  readonly excludes?: readonly string[];
  /** Smaller clusters do not get the feature. Forcing it on enlarges the cluster. */
  readonly minServers?: number;
  /** Called before any agent starts. `random` belongs to the feature. */
  create(world: World, random: SimRandom): FeatureRun;
}

export type AgentPlatform = AgentProcessOptions["platform"];
export type OperatorPlatform = Pick<AgentPlatform, "clock" | "files" | "log" | "random">;

/** Settings in the format of a JSON configuration file. */
export type Settings = { readonly [name: string]: JsonValue };

/**
 * A feature's hooks, in the order of their calls. The world advances time while a hook's promise is
 * pending, so hooks never call `scheduler.run`. An exception fails the seed.
 */
export interface FeatureRun {
  /** Writes the files that the agents need for their first start. */
  prepare?(world: World): Promise<void>;
  /** Returns an additional configuration file for an agent. */
  settings?(agent: WorldAgent): Settings;
  /** Called at each start of a process. Returns the parts of the platform to replace. */
  extendPlatform?(run: AgentRun, platform: AgentPlatform): Partial<AgentPlatform>;
  /** Called when a process has ended. On power loss, the machine is off until the next start. */
  onExit?(run: AgentRun, powerLoss: boolean): void;
  /** Called after a server has applied a batch of log entries. */
  onApplied?(agent: WorldAgent, state: StateStore): void;
  /** Runs on the formed cluster before any fault, one feature at a time. */
  setUp?(): Promise<void>;
  /** Runs during the faults. `signal` aborts shortly after they end, and the world then waits. */
  run?(signal: AbortSignal): Promise<void>;
  /** Causes and resolves an incident while the clients work. The random faults rest meanwhile. */
  causeIncident?(): Promise<void>;
  /** Describes what has not converged yet. Polled each virtual second, for a limited time. */
  findDivergence?(): string | undefined | Promise<string | undefined>;
  /** Runs the final checks on the converged cluster, one feature at a time. */
  check?(): void | Promise<void>;
  /** The virtual time that `check` may take, if that is more than 20 minutes. */
  readonly checksWithinMs?: number;
  /** Causes a disaster and recovers from it, after all final checks. */
  strike?(): Promise<void>;
}

/** One process of an agent, from its start to its exit. */
export interface AgentRun {
  readonly agent: WorldAgent;
  /** Counts the agent's runs from 1. */
  readonly number: number;
  readonly process: SimProcess;
  readonly startedMs: number;
  readonly endedMs: number | undefined;
}

export interface HttpRequestOptions {
  /** Strings and bytes are sent as they are, and other values as JSON. */
  readonly body?: unknown;
  /** Defaults to the management token. An empty string sends none. */
  readonly token?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Defaults to 15 seconds. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

export interface HttpResult {
  /** `refused`: the request was never sent. `unknown`: it timed out or its connection broke. */
  readonly outcome: "answered" | "refused" | "unknown";
  /** 0 unless the agent answered. */
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  readonly text: string;
  /** Parses the body, without validating it. */
  json<T>(): T;
}

/** A machine with one agent. Its callers run on the machine, so partitions do not affect them. */
export interface WorldAgent {
  /** The name and the address may be changed while the agent is stopped. */
  name: string;
  host: string;
  /** The node ID, which changes if the machine is replaced. */
  readonly id: string;
  /** The log version of the installed build, if it is an older one. Applies from the next start. */
  logVersion: number | undefined;
  /** The address for the real client library, which runs on virtual sockets and time. */
  readonly httpAddress: string;
  readonly disk: SimDisk;
  /** The current process, if any. */
  readonly run: AgentRun | undefined;
  readonly runs: readonly AgentRun[];
  /** The agent once it has started, for typed calls and inspection. A role change replaces it. */
  readonly running: RunningServer | RunningClient | undefined;
  /** The same as `running`, if the agent is a server. */
  readonly server: RunningServer | undefined;
  /** Calls the HTTP API. Never rejects. */
  http(method: string, path: string, options?: HttpRequestOptions): Promise<HttpResult>;
  /** Connects a mirror to its change stream. Resolves when the connection has ended. */
  follow(mirror: ChangeMirror, token: string): Promise<void>;
  /** Calls a server's Kubernetes API with a bearer token. Never rejects. */
  kubernetes(method: string, path: string, options?: HttpRequestOptions): Promise<HttpResult>;
  /** Sends a DNS query, with EDNS if `maxBytes` is set. Resolves with `undefined` on a timeout. */
  dns(name: string, type: RecordType, maxBytes?: number): Promise<DecodedPacket | undefined>;
  /** Starts the agent unless it runs. The world starts all agents when the faults end. */
  start(): void;
  crash(powerLoss: boolean): void;
  /** Stops the agent gracefully and starts it again. */
  restart(): void;
  /** Stops the agent gracefully, with or without leaving the cluster. */
  stop(leaves: boolean): void;
  /** Powers the machine off, empties the data directory and gives the agent a new ID. */
  wipe(): void;
}

/** A fault or an operator's action. Times are those of `scheduler.now`. */
export interface FaultRecord {
  readonly kind:
    | "crash"
    | "power-loss"
    | "restart"
    | "pause"
    | "partition"
    | "reset"
    | "clock-jump"
    | "slow-disk"
    | "full-disk"
    | "hung-disk"
    | "degradation"
    | "transfer"
    | "leave"
    | "force-leave"
    | "promote"
    | "demote"
    | "replace"
    | "upgrade";
  /** The names of the affected agents. For a partition, those on one side. */
  readonly agents: readonly string[];
  readonly fromMs: number;
  /** Infinite while the fault lasts. */
  toMs: number;
}

export interface SavedSnapshot {
  readonly archive: Buffer;
  readonly index: number;
  /** The interval of the request that saved it. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** A restore, recorded before its request is sent. */
export interface RestoreRecord {
  readonly snapshot: SavedSnapshot;
  readonly fromMs: number;
  /** Infinite while the request is pending. An `unknown` restore can take effect later. */
  toMs: number;
  outcome: "ok" | "refused" | "unknown";
}

export interface World {
  readonly plan: WorldPlan;
  /** Provides `now`, `sleep`, `stamp`, `trace` and `fail`. */
  readonly scheduler: Scheduler;
  /** The initial servers, then the initial clients. */
  readonly agents: readonly WorldAgent[];
  readonly internet: SimInternet;
  /** Empty without ACLs. A feature that rotates the token replaces it. */
  managementToken: string;
  readonly faults: readonly FaultRecord[];
  readonly restores: readonly RestoreRecord[];
  /** The recoveries that an operator has run, or is running, while the clients worked. */
  readonly recoveries: Restore[];
  readonly mounts: MountTable;
  /** Whether a feature's incident is in progress, during which others must inject no fault. */
  readonly isInIncident: boolean;
  /** When the faults ended, or `undefined` until then. */
  readonly calmSinceMs: number | undefined;
  /** Returns whether a choice or a feature is on. */
  has(name: string): boolean;
  /** Reads a file below `test/fixtures`. */
  readFixture(path: string): Buffer;
  /** Returns the running leader with the highest term. */
  leader(): WorldAgent | undefined;
  /** Polls `condition` every 100 ms. Resolves with false after `withinMs`. */
  until(condition: () => boolean | Promise<boolean>, withinMs: number): Promise<boolean>;
  /** Cuts the links between two groups, until the result is disposed or the faults end. */
  partition(side: readonly WorldAgent[], others: readonly WorldAgent[]): Disposable;
  /** Attempts a fault at random intervals. The faults last until it has happened. Call in `run`. */
  repeatFault(name: string, meanMs: number, attempt: FaultAttempt): void;
  /** Adds a stopped machine that has no route to the cluster. Only `hooks` apply to it. */
  addOutsider(name: string, hooks: FeatureRun): WorldAgent;
  /** Declares that an operator intervenes, after which Raft's invariants hold within each epoch. */
  allowNewEpochs(): void;
  /** Returns a platform for offline commands on the disks of stopped agents. */
  createOperatorPlatform(machines: readonly WorldAgent[]): OperatorPlatform;
  pause(agent: WorldAgent, ms: number): void;
  /** Resolves with `undefined` if the request fails. */
  saveSnapshot(via: WorldAgent): Promise<SavedSnapshot | undefined>;
  /** Restores a snapshot. Allowed only if `plan.restores` is set. */
  restoreSnapshot(via: WorldAgent, snapshot: SavedSnapshot): Promise<RestoreRecord>;
}
