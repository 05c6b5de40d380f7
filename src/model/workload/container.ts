import type { CodedMessage } from "../stored-explanations.ts";
import type { Labels, Resources } from "./common.ts";

/**
 * Container options that Docker's Swarm API has no field for. Durations are in nanoseconds, and
 * sizes are in bytes.
 */
export interface ContainerOptions {
  /** Identifies the container within its task. Required if the task has several containers. */
  readonly Name?: string;
  /** Limits for this container. If absent, the limits of the task apply. */
  readonly Limits?: Resources & { readonly Pids?: number };
  /**
   * Specifies when to pull the image. By default, the node pulls the image and falls back to a
   * local copy if the pull fails.
   */
  readonly PullPolicy?: "always" | "missing" | "never";
  /** The image platform to pull, such as `linux/arm64`. */
  readonly Platform?: string;
  /** Secrets that hold registry credentials in the format of Docker's `config.json`. */
  readonly PullSecrets?: readonly SecretOrConfigRef[];
  /**
   * Selects the expansion mode. The default mode, `templates`, expands `{{…}}` in the environment,
   * host name and mounts. The `variables` mode expands `$(NAME)` in `EnvSources` values, `Command`,
   * `Args`, probe commands, subpaths and the sources of bind mounts. The `none` mode disables
   * expansion.
   */
  readonly Expansion?: "templates" | "variables" | "none";
  /** Variables that the node resolves in order at each container start. They override `Env`. */
  readonly EnvSources?: readonly EnvSource[];
  /** Ports that probes and endpoints can refer to by name. */
  readonly Ports?: readonly ContainerPort[];
  readonly Probes?: {
    /**
     * The readiness and liveness probes do not run until this probe succeeds. If this probe fails,
     * the container is stopped.
     */
    readonly Startup?: Probe;
    /** Decides whether the task receives traffic and counts as available. */
    readonly Readiness?: Probe;
    /** If this probe fails, the container is stopped. */
    readonly Liveness?: Probe;
  };
  readonly Hooks?: {
    readonly PostStart?: readonly ContainerAction[];
    readonly PreStop?: readonly ContainerAction[];
  };
  /** Closes standard input after the first attached client disconnects. */
  readonly StdinOnce?: boolean;
  /** Refuses to start the container if it would run as root. */
  readonly RunAsNonRoot?: boolean;
  readonly Privileged?: boolean;
  readonly Devices?: readonly DeviceMapping[];
  readonly ShmSize?: number;
  /** Relative CPU weight under contention, where 1024 corresponds to one core. */
  readonly CpuShares?: number;
  /** The CPUs that the container may use, such as `0-3`. */
  readonly CpuSet?: string;
  /**
   * Where the node finds `ContainerExit.output`: in a file that it mounts at `Path`, or else, with
   * `FallBackToLogs`, at the end of the log of a container that failed.
   */
  readonly ExitOutput?: { readonly Path?: string; readonly FallBackToLogs?: boolean };
}

interface DeviceMapping {
  readonly Source: string;
  readonly Target: string;
  /** A combination of `r`, `w` and `m`. */
  readonly Permissions: string;
}

export interface ContainerPort {
  readonly Name?: string;
  readonly Port: number;
  readonly Protocol: "tcp" | "udp" | "sctp";
}

/** A port number, or the name of a `ContainerPort`. */
export type PortReference = number | string;

/** An action that a probe or lifecycle hook performs. Exactly one field is set. */
export interface ContainerAction {
  readonly Exec?: { readonly Command: readonly string[] };
  readonly Http?: {
    readonly Port: PortReference;
    readonly Path: string;
    readonly Tls?: boolean;
    readonly Headers?: readonly { readonly Name: string; readonly Value: string }[];
    /** Follows redirects to the same host. Otherwise a redirect counts as success. */
    readonly FollowRedirects?: boolean;
  };
  readonly Tcp?: { readonly Port: PortReference };
  readonly Grpc?: { readonly Port: PortReference; readonly Service?: string };
  /** Waits for this duration. Only valid in hooks. */
  readonly Sleep?: number;
}

export interface Probe extends ContainerAction {
  readonly InitialDelay: number;
  readonly Interval: number;
  readonly Timeout: number;
  readonly SuccessThreshold: number;
  readonly FailureThreshold: number;
}

/**
 * A reference by name to a secret or config that has `Entries`. It always resolves to the latest
 * version. Unless the reference is optional, the container does not start until the object and the
 * requested keys exist.
 */
export interface SecretOrConfigRef {
  readonly Kind: "secret" | "config";
  readonly Name: string;
  readonly Optional?: boolean;
}

/** A task property that is known only after scheduling, such as the task's address or node name. */
export type TaskField = "id" | "name" | "ordinal" | "address" | "node-name" | "node-address";

/**
 * Defines the environment variable `Name`. Its value comes from `Value`, from `Field`, or from the
 * entry `Key` in `Data`. If `Data` is set without `Key`, each entry becomes a variable, and `Name`
 * is the prefix of their names.
 */
export interface EnvSource {
  readonly Name: string;
  readonly Value?: string;
  /**
   * Replaces `Value` with the node's capacity, divided by `Divisor` and rounded up. It has no
   * effect if the node does not report its capacity.
   */
  readonly NodeResource?: { readonly Name: "NanoCPUs" | "MemoryBytes"; readonly Divisor: number };
  readonly Field?: TaskField;
  /** Replaces the value of `Field` with the UUID that `deriveUid` makes of it. */
  readonly AsUid?: boolean;
  readonly Data?: SecretOrConfigRef;
  readonly Key?: string;
}

/**
 * A volume that a task's containers use through mounts of type `task`. Exactly one of `Scratch`,
 * `Files`, `Persistent` and `Nfs` is set.
 */
export interface TaskVolume {
  readonly Name: string;
  /** An initially empty, world-writable directory that is deleted with the task. */
  readonly Scratch?: { readonly InMemory?: boolean; readonly SizeBytes?: number };
  /**
   * A read-only directory whose files are updated when their sources change. The files are not
   * updated if the volume is mounted with a subpath.
   */
  readonly Files?: readonly FileSource[];
  /** Further files of a `Files` volume. */
  readonly Tokens?: readonly TokenFile[];
  /**
   * Refers to a persistent volume by name. If `PerSlot` is set, each replica uses its own volume,
   * named `NAME-ORDINAL`.
   */
  readonly Persistent?: { readonly Name: string; readonly PerSlot?: boolean };
  /** An export that the node mounts for the task. Its files are never deleted. */
  readonly Nfs?: NfsExport;
}

/** A directory on an NFS server. */
export interface NfsExport {
  readonly Server: string;
  readonly Path: string;
  /** Mount options, as in nfs(5). */
  readonly Options?: readonly string[];
}

/**
 * Defines the file at `Path`. Its content comes from `Value`, from `Field`, or from the entry `Key`
 * in `Data`. If `Data` is set without `Key`, each entry becomes a file, and `Path` is empty.
 */
export interface FileSource {
  readonly Path: string;
  readonly Mode: number;
  readonly Value?: string;
  readonly Field?: TaskField;
  readonly AsUid?: boolean;
  /**
   * Once the task's row has this map, replaces `Value` with the entry `Key`, or with all entries.
   */
  readonly Metadata?: "labels" | "annotations";
  readonly Data?: SecretOrConfigRef;
  readonly Key?: string;
}

/** A file with a token of a Kubernetes service account, which the node fetches and refreshes. */
export interface TokenFile {
  readonly Path: string;
  readonly Mode: number;
  /** The name of an account in the task's namespace. */
  readonly Account: string;
  /** Absent for the Kubernetes API itself. */
  readonly Audience?: string;
  readonly LifetimeSeconds: number;
  /** Omits the file while the account has `automountServiceAccountToken: false`. */
  readonly UnlessDisabled?: boolean;
}

export interface ContainerStatus extends Partial<CodedMessage> {
  readonly name: string;
  readonly state: "waiting" | "running" | "exited";
  /**
   * The reason why the container is waiting. This field is absent if the container is only waiting
   * for an earlier container in the start order.
   */
  readonly reason?: ContainerWaitReason;
  readonly containerId: string;
  /** The engine's ID of the image of the latest run. */
  readonly imageId?: string;
  /** Whether the startup probe has succeeded. */
  readonly started: boolean;
  readonly ready: boolean;
  /** Number of times that the container has been restarted within the same task. */
  readonly restarts: number;
  readonly startedAt?: number;
  /**
   * The container's most recent exit. If `state` is not `exited`, this describes the previous run.
   */
  readonly lastExit?: ContainerExit;
}

export type ContainerWaitReason =
  | "creating"
  | "image-missing"
  | "image-pull-failed"
  | "invalid-config"
  | "start-failed"
  | "backoff";

export interface ContainerExit extends Partial<CodedMessage> {
  readonly code: number;
  readonly startedAt: number;
  readonly finishedAt: number;
  readonly outOfMemory?: boolean;
  /** Set if Kvorum stopped the container, for example after a failed liveness probe. */
  readonly message?: string;
  /** The container's own account of its exit. See `ContainerOptions.ExitOutput`. */
  readonly output?: string;
}

/** Task options that Docker's Swarm API has no field for. */
export interface TaskOptions<Container> {
  /** The task's namespace. An endpoint selects only tasks in its own namespace. */
  readonly Namespace?: string;
  /** The labels by which endpoints and affinity rules select the task. */
  readonly Labels?: Labels;
  /**
   * Containers that run to completion, one at a time, before the main container starts. If an init
   * container has `Background` set, the next container starts without waiting for it to exit. A
   * background container keeps running and is stopped last.
   */
  readonly InitContainers?: readonly (Container & { readonly Background?: boolean })[];
  /**
   * Containers that run beside the main container and share its network. The task completes when
   * the main container and all sidecars have exited and none will restart.
   */
  readonly Sidecars?: readonly Container[];
  readonly Volumes?: readonly TaskVolume[];
  /**
   * The policy for restarting exited containers within the same task, with backoff. The task keeps
   * its name, address and scratch volumes. If this field is set, errors such as a missing image are
   * retried and do not fail the task. If it is absent, the task ends when a container exits, and
   * `RestartPolicy` determines whether the task is replaced.
   */
  readonly ContainerRestart?: "always" | "on-failure" | "never";
  /**
   * The prefix and suffix from which the task's instance name (its pod name) is built. That name is
   * also the default host name, unless `HostnamePrefix` makes it `PREFIX-ORDINAL`.
   */
  readonly Instance?: {
    readonly Prefix: string;
    readonly Suffix: "id" | "ordinal" | "none";
    readonly HostnamePrefix?: string;
  };
  /** The task fails once it has been on its node for this long. Only for supervised tasks. */
  readonly ActiveDeadline?: number;
  /** The DNS domain that is appended to the host name, such as `db.shop.svc.cluster.local`. */
  readonly Domain?: string;
  /** The group that owns the task's volumes. It is added to the groups of every container. */
  readonly VolumeGroup?: number;
  /**
   * When `VolumeGroup` also gets the existing files of persistent volumes: at every start, or only
   * if it does not own the root directory yet. If absent, existing files keep their group.
   */
  readonly VolumeGroupChange?: "always" | "on-root-mismatch";
  readonly PidMode?: "host" | "task";
  readonly IpcMode?: "host";
  /** If this field is `none`, the task has only a loopback interface. */
  readonly NetworkMode?: "none";
  /**
   * Makes the task a sidecar, whose containers join the network namespace of a task of another
   * service. `Aliases` resolve to that service. Requires the network mode `none`.
   */
  readonly NetworkOwner?: { readonly Service: string; readonly Aliases: readonly string[] };
  /**
   * Marks a task that routes the traffic of its sidecars, such as a VPN client. They start once it
   * is ready and stop before it does, and their network ends with its container.
   */
  readonly IsGateway?: boolean;
}
