import type { ChangeOf, ObjectRow, Written } from "../changes.ts";
import type { ConfigSpec, EndpointSpec, GenericResource, Labels, NodeSpec, PortConfig, SecretSpec, ServiceSpec, SwarmSpec, TaskSpec } from "./spec.ts";

/**
 * The orchestrator's objects as the replicated store holds them. Whatever it knows stands here and nowhere else, so a new leader continues where the old one
 * stopped. Ids are 25 characters of base 36; times are milliseconds since 1970.
 */
type Row = ObjectRow;

/** One row, with the id of the cluster. */
export interface ClusterRow extends Row {
  readonly spec: SwarmSpec;
  /** The secret parts of the join tokens. */
  readonly joinSecrets: { readonly worker: string; readonly manager: string };
  /** Certificate and key (PEM) of the authority that all nodes trust. */
  readonly authority: { readonly certificate: string; readonly key: string };
  /** Of clusters whose authority was last rotated when agents did not follow: the authority of the certificates that agents show each other. */
  readonly agentAuthority?: ClusterRow["authority"];
  /** While agents get certificates of another authority than before. */
  readonly rotation?: AuthorityRotation;
  readonly defaultAddressPools: readonly string[];
  readonly subnetSize: number;
  readonly dataPathPort: number;
  /** Base64 of the key that unlocks managers; empty while autolock is off. */
  readonly unlockKey: string;
  /** Agents whose nodes were removed, by their ids, with the time: they are no nodes again until they join with a token. */
  readonly removedAgents?: Readonly<Record<string, number>>;
  /** Where the volumes of removed services are, newest first. */
  readonly retainedBindings?: readonly RetainedBindings[];
  /** Only root and the agent's user on a manager, or an ACL token, may administer the cluster. */
  readonly restricted?: boolean;
}

export interface AuthorityRotation {
  /** Certificate of the authority before. It is believed until no node shows a certificate of it. */
  readonly former: string;
  /** The present authority, certified by the one before. */
  readonly crossSigned: string;
}

/** Certificates of all authorities that agents believe, the one that signs first. */
export function trustedAuthorities(cluster: ClusterRow): readonly string[] {
  return [agentAuthorityOf(cluster).certificate, ...(cluster.rotation === undefined ? [] : [cluster.rotation.former])];
}

/** The authority of the certificates that agents show each other. */
export function agentAuthorityOf({ authority, agentAuthority }: ClusterRow): ClusterRow["authority"] {
  return agentAuthority ?? authority;
}

export type NodeRole = "worker" | "manager";
export type NodeState = "unknown" | "down" | "ready" | "disconnected";
/**
 * `leaving`: the node is handing over its tasks. `left`: it is no member any more. `stopped`: its
 * agent was stopped in an orderly way and is expected back.
 */
export type NodeStatusCode = "leaving" | "left" | "stopped";

export interface NodeRow extends Row {
  readonly spec: NodeSpec;
  /** `modifyIndex` that the last change by a user was made on; see `ServiceRow`. */
  readonly changedOn?: number;
  /** The agent's name and id: how gossip and catalog know it. */
  readonly agentName: string;
  readonly agentId: string;
  /** What its agent is; `spec.Role` is what it shall be. */
  readonly observedRole?: NodeRole;
  /** Of a manager: `ip:port` at which it takes newcomers in. */
  readonly managerAddress?: string;
  /** Public key, in base 64, by which its end of encrypted networks is known; missing: it has none. */
  readonly tunnelKey?: string;
  /** Digest of the authority of the certificate that its agent shows others; missing: it has none of the cluster's. */
  readonly issuer?: string;
  /** What the agent says of itself; `undefined` until it has. */
  readonly description: NodeDescription | undefined;
  readonly status: { readonly state: NodeState; readonly message: string; readonly address: string; readonly code?: NodeStatusCode };
}

/** A feature of a node that tasks can depend on. */
export type Capability = "containers" | "processes" | "process-limits" | "process-user" | "overlay" | "encrypted-overlay";

export interface MissingCapability {
  /** The cause and, if known, the fix. Shown to users; keep it stable, as each change is stored. */
  readonly reason: string;
  /**
   * Values that work nevertheless: the accepted `--user` values for `process-user`, and any of
   * `cpu`, `memory` and `pids` for `process-limits`.
   */
  readonly except?: readonly string[];
}

/** A node reports only what it lacks, so an older agent that reports nothing gets every task. */
export type MissingCapabilities = { readonly [C in Capability]?: MissingCapability };

export interface NodeDescription {
  readonly Hostname: string;
  readonly Platform: { readonly Architecture: string; readonly OS: string };
  readonly Resources: { readonly NanoCPUs: number; readonly MemoryBytes: number; readonly GenericResources?: readonly GenericResource[] };
  readonly Engine: {
    readonly EngineVersion: string;
    readonly Labels?: Labels;
    readonly Plugins?: readonly { readonly Type: string; readonly Name: string }[];
  };
  readonly TLSInfo?: { readonly TrustRoot: string; readonly CertIssuerSubject: string; readonly CertIssuerPublicKey: string };
  /** Not part of Docker's API. Absent if the node lacks nothing, or its agent is older. */
  readonly MissingCapabilities?: MissingCapabilities;
  /**
   * Not part of Docker's API. Set while the node's engine is unusable: `recent` while it may be
   * restarting, then `lost`, which means that the state of its containers is unknown.
   */
  readonly EngineOutage?: "recent" | "lost";
}

export interface ServiceRow extends Row {
  readonly spec: ServiceSpec;
  /** Number of this version of `spec`, from 1, greater with each change: tasks carry that of the one they were made of. */
  readonly specIndex: number;
  /** `modifyIndex` that the last change by a user was made on: whoever read the service later has seen that change. */
  readonly changedOn?: number;
  readonly previousSpec: ServiceSpec | undefined;
  readonly previousSpecIndex: number | undefined;
  readonly endpoint: ServiceEndpoint;
  readonly updateStatus: UpdateStatus | undefined;
  /** Of jobs: the run that is asked for, and when it was. */
  readonly job: JobRun | undefined;
  /** Earlier specifications, newest first, each with the number it is returned to by. Scaling makes no version. */
  readonly versions: readonly ServiceVersion[];
  /** When a user asked for its tasks to be spread anew; missing: nobody has, or it is done. */
  readonly rebalanceAt?: number | undefined;
  /** `specIndex` of the version that may go on after its canaries. */
  readonly promotedIndex?: number;
  /** By slot number. Entries outlive their slots, so that scaling up returns to the data. */
  readonly volumeBindings?: Readonly<Record<string, VolumeBinding>>;
}

export interface ServiceVersion {
  readonly number: number;
  readonly spec: ServiceSpec;
  /** When it was replaced. */
  readonly at: number;
  /** Set if it was replaced before it had been rolled out and had proved to work. */
  readonly unhealthy?: boolean;
}

/** The node that holds the local volumes of a slot. */
export interface VolumeBinding {
  /** Empty after a release: the slot's next task may run anywhere. */
  readonly nodeId: string;
  /** Identifies the machine if it joins again under a new node ID. */
  readonly agentId: string;
  /** For messages, which must name the node even after its removal. */
  readonly hostname: string;
  /** The binding supersedes the placement of tasks created at or before this store index. */
  readonly index: number;
}

/** The bindings of a removed service, for a service that is created under the same name. */
export interface RetainedBindings {
  readonly serviceName: string;
  readonly volumes: readonly string[];
  readonly bindings: Readonly<Record<string, VolumeBinding>>;
}

export interface JobRun {
  /** From 0, greater with each run. */
  readonly iteration: number;
  readonly startedAt: number;
  /** Of a scheduled job: when the last run was due that was left out, as the one before it went on. */
  readonly skippedAt?: number;
  /** The number of completions of this run, if the spec was edited without starting a new run. */
  readonly completions?: number;
}

/** What the allocator gave. */
export interface ServiceEndpoint {
  readonly spec: EndpointSpec;
  readonly ports: readonly PortConfig[];
  /** `address` with its prefix length. */
  readonly virtualIps: readonly { readonly networkId: string; readonly address: string }[];
}

export interface UpdateStatus {
  readonly state: "updating" | "paused" | "completed" | "rollback_started" | "rollback_paused" | "rollback_completed";
  readonly startedAt: number;
  readonly completedAt: number | undefined;
  readonly message: string;
  /** Set while the update is paused after its canaries, as opposed to after a failure. */
  readonly awaitsPromotion?: boolean;
}

/** In the order in which a task passes through them; the observed state never goes back. */
export const TASK_STATES = [
  "new",
  "allocated",
  "pending",
  "assigned",
  "accepted",
  "preparing",
  "ready",
  "starting",
  "running",
  "complete",
  "shutdown",
  "failed",
  "rejected",
  "remove",
  "orphaned",
] as const;
export type TaskState = (typeof TASK_STATES)[number];

export interface TaskRow extends Row {
  readonly serviceId: string;
  /** Number of the replica, from 1; 0 for a task of a global service. */
  readonly slot: number;
  /** Empty until the scheduler has chosen. */
  readonly nodeId: string;
  readonly spec: TaskSpec;
  /** Name and labels of the service when the task was made. */
  readonly serviceName: string;
  readonly serviceLabels: Labels;
  /** `ServiceRow.specIndex` of the specification it was made of. */
  readonly specIndex: number;
  readonly desiredState: TaskState;
  readonly status: TaskStatus;
  readonly networks: readonly TaskNetwork[];
  /** As allocated to the service: the runner needs those of `PublishMode` `host`. */
  readonly ports: readonly PortConfig[];
  readonly genericResources: readonly GenericResource[];
  readonly jobIteration: number | undefined;
  /** Not to be started before this time: a restart that has to wait. */
  readonly notBefore: number | undefined;
  /** Why it is where it is: what `why` tells. */
  readonly reason: TaskReason | undefined;
  /** Of those before it in its slot that were made of the same specification; missing: there was none. */
  readonly restarts?: TaskRestarts;
}

export interface TaskRestarts {
  readonly count: number;
  /** When the last of them were, milliseconds since 1970, the newest first. */
  readonly times: readonly number[];
  /** When the last of them ended that did so sooner after its start than an update allows; missing: none did. */
  readonly earlyAt?: number;
  /** How many ended soon after their start, one after the other; missing: the last one did not. */
  readonly inRow?: number;
}

export interface TaskStatus {
  readonly state: TaskState;
  readonly at: number;
  readonly message: string;
  readonly error: string;
  readonly containerId: string;
  readonly pid: number;
  readonly exitCode: number | undefined;
  readonly ports: readonly PortConfig[];
  /** When it began to run; set by the leader. */
  readonly startedAt?: number;
}

export interface TaskNetwork {
  readonly networkId: string;
  readonly aliases: readonly string[];
  /** With their prefix length. */
  readonly addresses: readonly string[];
  readonly driverOptions?: Labels;
}

/** Who or what decided. `policy`: the restart policy allows no other task after this one. */
export type TaskReasonBy =
  | "user"
  | "update"
  | "rollback"
  | "restart"
  | "policy"
  | "node-down"
  | "drain"
  | "constraint"
  | "resources"
  | "scale"
  | "remove"
  | "rebalance"
  | "scheduler";

/** A decision about a task, in a form from which sentences are made. */
export interface TaskReason {
  readonly kind: "placed" | "pending" | "stopped";
  readonly at: number;
  readonly by: TaskReasonBy;
  readonly message: string;
  /** Of the store that it was decided on. */
  readonly index?: number;
  /** Nodes that it would have fitted on. */
  readonly candidates?: number;
  /** Nodes that each filter left out. */
  readonly excluded?: Readonly<Record<string, number>>;
}

export interface NetworkRow extends Row {
  readonly spec: NetworkSpec;
  /** What the allocator gave: a subnet and gateway for each configuration, and options of the driver. */
  readonly ipam: NetworkIpam;
  readonly driverOptions: Labels;
  /** Containers that users have attached by hand; missing: there are none. */
  readonly containers?: readonly AttachedContainer[];
}

/** `address` with its prefix length. */
export interface AttachedContainer {
  readonly nodeId: string;
  readonly address: string;
  /** By which others on the network find it, as soon as its node has told; the first is its own. */
  readonly names?: readonly string[];
}
export interface NetworkSpec {
  readonly Name: string;
  readonly Labels: Labels;
  readonly Driver: string;
  readonly Options: Labels;
  readonly Internal: boolean;
  readonly Attachable: boolean;
  readonly Ingress: boolean;
  readonly EnableIPv6: boolean;
  readonly IPAM?: NetworkIpam;
  readonly ConfigFrom?: string;
  readonly Scope?: string;
}
export interface NetworkIpam {
  readonly Driver: string;
  readonly Options?: Labels;
  readonly Config: readonly { readonly Subnet?: string; readonly IPRange?: string; readonly Gateway?: string; readonly AuxiliaryAddresses?: Labels }[];
}

export interface SecretRow extends Row {
  readonly spec: SecretSpec;
}
export interface ConfigRow extends Row {
  readonly spec: ConfigSpec;
}

/** Each table with its row. */
export interface SwarmRows {
  readonly clusters: ClusterRow;
  readonly nodes: NodeRow;
  readonly services: ServiceRow;
  readonly tasks: TaskRow;
  readonly networks: NetworkRow;
  readonly secrets: SecretRow;
  readonly configs: ConfigRow;
}
export type SwarmTable = keyof SwarmRows;
export const SWARM_TABLES = ["clusters", "nodes", "services", "tasks", "networks", "secrets", "configs"] as const satisfies readonly SwarmTable[];

/** A change of the orchestrator's objects, and what became of a batch of them. */
export type SwarmChange = ChangeOf<SwarmRows>;
export type SwarmWritten = Written;

/** What became of a task, as it is written. */
export interface TaskReport {
  readonly taskId: string;
  /** The task's `modifyIndex` when it was decided that this is news. */
  readonly seen: number;
  readonly status: TaskStatus;
}
