/**
 * The workload model, to which the Docker, Compose and Kubernetes front ends translate. It is a
 * superset of Swarm's model and keeps its field names, so that older rows need no migration. Stored
 * specs are validated and normalized. Durations are in nanoseconds, and sizes are in bytes.
 */

import type { LabelRequirement } from "../../lib/util/label-selector.ts";
import type { Labels, Resources } from "./common.ts";
import type { ContainerOptions, TaskOptions } from "./container.ts";
import type { OwnershipMetadata } from "./ownership.ts";

export type { GenericResource, Labels, Resources } from "./common.ts";

export interface Annotations extends OwnershipMetadata {
  readonly Name: string;
  readonly Labels: Labels;
}

export interface ServiceSpec extends Annotations {
  readonly TaskTemplate: TaskSpec;
  readonly Mode: ServiceMode;
  readonly UpdateConfig?: UpdateConfig;
  readonly RollbackConfig?: UpdateConfig;
  /** Legacy field used by older clients. Applies if the task template lists no networks. */
  readonly Networks?: readonly NetworkAttachmentConfig[];
  readonly EndpointSpec?: EndpointSpec;
  /**
   * The services that this service depends on. Tasks for the current spec start only after all
   * dependencies are satisfied.
   */
  readonly DependsOn?: readonly ServiceDependency[];
  /**
   * Gives replicas a stable identity, as in a StatefulSet. A slot never has two live tasks, and
   * scale-downs and updates begin with the highest slot. With `ordered`, a slot starts only after
   * all lower slots are ready, and stops only after all higher slots have stopped.
   */
  readonly Identity?: "ordered" | "parallel";
  /** Stops all tasks and creates none, but keeps the task history and a job's progress. */
  readonly Suspended?: boolean;
  /** Set if the service only holds a pod that this controller has released. It creates no tasks. */
  readonly ReleasedBy?: { readonly Kind: string; readonly Name: string; readonly Uid: string };
}

export interface ServiceDependency {
  readonly Service: string;
  /**
   * The state that the required service must reach. Only tasks that run the current version of that
   * service's spec are considered.
   */
  readonly Condition: "started" | "ready" | "completed";
  /** Ignores the dependency if the service does not exist or has failed. */
  readonly Optional?: boolean;
}

/** A conjunction of label requirements. An empty selector matches everything. */
export type LabelSelector = readonly LabelRequirement[];

/** Exactly one field is set. */
export interface ServiceMode {
  readonly Replicated?: { readonly Replicas?: number };
  readonly Global?: Readonly<Record<string, never>>;
  readonly ReplicatedJob?: {
    readonly MaxConcurrent?: number;
    readonly TotalCompletions?: number;
    /**
     * Maximum number of failures in a job run, counting both failed tasks and container restarts.
     * The run ends when it exceeds this limit.
     */
    readonly MaxFailures?: number;
    /** Delays new tasks after a failure: by 10 seconds, doubling until a task succeeds. */
    readonly BackOff?: boolean;
    /**
     * Runs `MaxConcurrent` tasks that share a work queue, whatever `TotalCompletions` is. No task
     * starts after one has succeeded.
     */
    readonly UntilSuccess?: boolean;
  };
  readonly GlobalJob?: Readonly<Record<string, never>>;
}

export interface TaskSpec extends TaskOptions<ContainerSpec> {
  /** The main container. */
  readonly ContainerSpec?: ContainerSpec;
  readonly NetworkAttachmentSpec?: { readonly ContainerID: string };
  readonly Resources?: {
    readonly Limits?: Resources & { readonly Pids?: number };
    readonly Reservations?: Resources;
    /**
     * Bytes of swap that the task may use in addition to its memory limit, or -1 for unlimited
     * swap.
     */
    readonly SwapBytes?: number;
    readonly MemorySwappiness?: number;
  };
  readonly RestartPolicy?: RestartPolicy;
  readonly Placement?: Placement;
  readonly Networks?: readonly NetworkAttachmentConfig[];
  readonly LogDriver?: { readonly Name?: string; readonly Options?: Labels };
  /** Incremented by each `--force`, which replaces tasks even if nothing else changed. */
  readonly ForceUpdate: number;
  readonly Runtime?: string;
  /** The JSON of the Kubernetes pod template, if admission webhooks have changed it. */
  readonly AdmittedTemplate?: string;
  /** The gates with which each task starts. */
  readonly Gates?: readonly TaskGate[];
  /** Set only by the leader, after it has checked the deployer's permissions. */
  readonly KeyAccess?: KeyAccess;
}

/** The prefixes of the keys that a task may use. Writing includes reading, and sessions. */
export interface KeyAccess {
  readonly Read: readonly string[];
  readonly Write: readonly string[];
}

/** Keeps a task unready (`readiness`) or unscheduled, until the controller of its pod removes it. */
export type TaskGate = "quota" | "scheduling" | "readiness";

export interface ContainerSpec extends ContainerOptions {
  /**
   * The container image. If the value is `process`, the node runs `Command` and `Args` as a host
   * process and does not create a container.
   */
  readonly Image?: string;
  readonly Labels?: Labels;
  readonly Command?: readonly string[];
  readonly Args?: readonly string[];
  readonly Hostname?: string;
  readonly Env?: readonly string[];
  readonly Dir?: string;
  readonly User?: string;
  readonly Groups?: readonly string[];
  readonly Privileges?: Privileges;
  readonly OomScoreAdj?: number;
  readonly Init?: boolean;
  readonly StopSignal?: string;
  readonly TTY?: boolean;
  readonly OpenStdin?: boolean;
  readonly ReadOnly?: boolean;
  readonly Mounts?: readonly Mount[];
  /** Defaults to 10 seconds. */
  readonly StopGracePeriod?: number;
  readonly Healthcheck?: Healthcheck;
  readonly Hosts?: readonly string[];
  readonly DNSConfig?: {
    readonly Nameservers?: readonly string[];
    readonly Search?: readonly string[];
    readonly Options?: readonly string[];
  };
  readonly Secrets?: readonly SecretReference[];
  readonly Configs?: readonly ConfigReference[];
  readonly Isolation?: string;
  readonly Sysctls?: Labels;
  readonly CapabilityAdd?: readonly string[];
  readonly CapabilityDrop?: readonly string[];
  readonly Ulimits?: readonly {
    readonly Name: string;
    readonly Hard: number;
    readonly Soft: number;
  }[];
  /** Registry credentials from `X-Registry-Auth`. The API never returns them. */
  readonly PullOptions?: { readonly RegistryAuth: string };
}

export interface Privileges {
  readonly CredentialSpec?: {
    readonly Config: string;
    readonly File: string;
    readonly Registry: string;
  } | null;
  readonly SELinuxContext?: {
    readonly Disable?: boolean;
    readonly User?: string;
    readonly Role?: string;
    readonly Type?: string;
    readonly Level?: string;
  } | null;
  /**
   * The seccomp settings. If `Mode` is `custom`, `Profile` holds the profile as base64-encoded
   * JSON.
   */
  readonly Seccomp?: {
    readonly Mode?: "default" | "unconfined" | "custom";
    readonly Profile?: string;
  };
  /** `Profile` names a profile that is loaded on the node, and replaces the engine's default. */
  readonly AppArmor?: { readonly Mode?: "default" | "disabled"; readonly Profile?: string };
  readonly NoNewPrivileges?: boolean;
}

export interface Healthcheck {
  readonly Test?: readonly string[];
  readonly Interval?: number;
  readonly Timeout?: number;
  readonly StartPeriod?: number;
  readonly StartInterval?: number;
  readonly Retries?: number;
}

export interface Mount {
  /**
   * The mount type: `bind`, `volume`, `tmpfs` or `task`. For the `task` type, `Source` is the name
   * of a `TaskVolume`.
   */
  readonly Type?: string;
  readonly Source?: string;
  readonly Target?: string;
  readonly ReadOnly?: boolean;
  readonly Consistency?: string;
  readonly BindOptions?: {
    readonly Propagation?: string;
    readonly NonRecursive?: boolean;
    /** Creates the source directory if it does not exist. */
    readonly CreateMountpoint?: boolean;
  };
  readonly VolumeOptions?: {
    readonly NoCopy?: boolean;
    /** Mounts only this path within the volume. Also applies to mounts of type `task`. */
    readonly Subpath?: string;
    readonly Labels?: Labels;
    readonly DriverConfig?: { readonly Name?: string; readonly Options?: Labels };
  };
  readonly TmpfsOptions?: { readonly SizeBytes?: number; readonly Mode?: number };
}

interface FileTarget {
  readonly Name: string;
  readonly UID: string;
  readonly GID: string;
  readonly Mode: number;
}
export interface SecretReference {
  readonly File?: FileTarget;
  readonly SecretID: string;
  readonly SecretName: string;
}
export interface ConfigReference {
  readonly File?: FileTarget;
  readonly Runtime?: Readonly<Record<string, never>>;
  readonly ConfigID: string;
  readonly ConfigName: string;
}

export interface RestartPolicy {
  /** Defaults to `any`. */
  readonly Condition?: "none" | "on-failure" | "any";
  readonly Delay?: number;
  readonly MaxAttempts?: number;
  readonly Window?: number;
}

export interface Placement {
  readonly Constraints?: readonly string[];
  readonly Preferences?: readonly { readonly Spread?: { readonly SpreadDescriptor: string } }[];
  readonly MaxReplicas?: number;
  readonly Platforms?: readonly Platform[];
  /** The node's labels, including the well-known ones, must match at least one selector. */
  readonly NodeSelectors?: readonly LabelSelector[];
  /** Rules that place the task near, or away from, matching tasks in the same namespace. */
  readonly Affinities?: readonly TaskAffinity[];
  /**
   * If true, tasks may also be scheduled on paused nodes. Daemons that must run on every node use
   * this option.
   */
  readonly AllowPaused?: boolean;
}
export interface TaskAffinity {
  readonly Selector: LabelSelector;
  /**
   * The node label that defines the topology domain. Nodes with the same value for this label are
   * in the same domain.
   */
  readonly TopologyKey: string;
  readonly Effect: "attract" | "repel";
  /** If false, the rule is only a preference. */
  readonly Required: boolean;
  /**
   * Excludes a domain that would have more than `MaxSkew` matching tasks above the emptiest domain.
   * With fewer than `MinDomains` domains, the emptiest counts as having none.
   */
  readonly Spread?: { readonly MaxSkew: number; readonly MinDomains: number };
}
export interface Platform {
  readonly Architecture?: string;
  readonly OS?: string;
}

export interface NetworkAttachmentConfig {
  /** A network ID or name in requests. Always an ID in the store. */
  readonly Target?: string;
  readonly Aliases?: readonly string[];
  readonly DriverOpts?: Labels;
}

export interface UpdateConfig {
  /** Number of tasks to update at a time, or 0 for all at once. */
  readonly Parallelism: number;
  readonly Delay?: number;
  readonly FailureAction?: "pause" | "continue" | "rollback";
  readonly Monitor?: number;
  readonly MaxFailureRatio: number;
  readonly Order: "stop-first" | "start-first";
  /**
   * If this field is set, the update replaces tasks as fast as `MaxSurge` and `MaxUnavailable`
   * allow, and ignores `Parallelism`, `Order` and `FailureAction`. Only ready tasks count as
   * available, and task failures never stop the update.
   */
  readonly Budget?: { readonly MaxSurge: number; readonly MaxUnavailable: number };
  /** Stops all old tasks before it creates any new one. */
  readonly Recreate?: boolean;
  /** How long a task must be ready before it counts as available. */
  readonly MinReady?: number;
  /**
   * Slots with an ordinal below this number stay on their current version, even when their task is
   * replaced.
   */
  readonly Partition?: number;
  /**
   * If true, the update does not stop any task. A slot gets the new version only when its task ends
   * or is evicted.
   */
  readonly Manual?: boolean;
  /** Holds an update that has a `Budget`, so that every revision keeps its size. */
  readonly Paused?: boolean;
}

export interface EndpointSpec {
  readonly Mode?: "vip" | "dnsrr";
  readonly Ports?: readonly PortConfig[];
}
export interface PortConfig {
  readonly Name?: string;
  readonly Protocol?: "tcp" | "udp" | "sctp";
  readonly TargetPort?: number;
  /** If 0 or absent, a port from 30000 to 32767 is allocated. */
  readonly PublishedPort?: number;
  readonly PublishMode?: "ingress" | "host";
  /** The node address to listen on, such as `127.0.0.1`. Defaults to all addresses. */
  readonly HostIp?: string;
}

export interface NodeSpec {
  readonly Name?: string;
  readonly Labels: Labels;
  readonly Role: "worker" | "manager";
  readonly Availability: "active" | "pause" | "drain";
}

export interface SecretSpec extends Annotations {
  /** Base64-encoded, as in the API. */
  readonly Data?: string;
  /**
   * Maps keys to base64-encoded values. Unlike `Data`, these entries can be updated, and the row's
   * `modifyIndex` serves as their version. A task that uses a `SecretOrConfigRef` receives the
   * latest version.
   */
  readonly Entries?: Labels;
  readonly Driver?: { readonly Name: string; readonly Options?: Labels };
  readonly Templating?: { readonly Name: string; readonly Options?: Labels };
}
export type ConfigSpec = Omit<SecretSpec, "Driver">;

export interface VolumeSpec extends Annotations {
  /** The volume's name in the node's Docker Engine. Defaults to `kvorum-ID`. */
  readonly LocalName?: string;
  /** For a bind mount, the directory on the node. Kvorum never deletes it. */
  readonly HostPath?: string;
  /** If true, only one task at a time may use the volume. */
  readonly Exclusive?: boolean;
  /** If true, the driver's directory holds only this volume, so `VolumeGroup` may change it. */
  readonly Dedicated?: boolean;
  readonly Driver?: { readonly Name?: string; readonly Options?: Labels };
}

/** The desired cluster configuration, which `docker swarm update` edits. */
export interface SwarmSpec extends Omit<Annotations, keyof OwnershipMetadata> {
  readonly Orchestration: { readonly TaskHistoryRetentionLimit?: number };
  readonly Raft: {
    readonly SnapshotInterval?: number;
    readonly KeepOldSnapshots?: number;
    readonly LogEntriesForSlowFollowers?: number;
    readonly ElectionTick: number;
    readonly HeartbeatTick: number;
  };
  readonly Dispatcher: { readonly HeartbeatPeriod?: number };
  readonly CAConfig: {
    readonly NodeCertExpiry?: number;
    readonly ExternalCAs?: readonly unknown[];
    readonly SigningCACert?: string;
    readonly SigningCAKey?: string;
    readonly ForceRotate?: number;
  };
  readonly TaskDefaults: {
    readonly LogDriver?: { readonly Name?: string; readonly Options?: Labels };
  };
  readonly EncryptionConfig: { readonly AutoLockManagers: boolean };
}
