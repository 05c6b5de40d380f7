import type { SecretOrConfigRef, TokenFile } from "./container.ts";
import { listDeliveries } from "./deliveries.ts";
import { listContainers } from "./instances.ts";
import type { TaskRow } from "./rows.ts";
import { awaitsClient } from "./run-state.ts";
import type { ContainerSpec, Mount, TaskSpec } from "./spec.ts";
import { hasExtendedTmpfsOptions } from "./tmpfs-options.ts";

/** The `NodeDescription.FeatureLevel` of this version. Increase it with each new task option. */
export const TASK_FEATURE_LEVEL = 5;
/** The feature level at which an agent obeys the cluster's network isolation settings. */
export const ISOLATION_FEATURE_LEVEL = 2;
/** The feature level at which an agent serves an `EngineAction`. */
export const ENGINE_ACTION_FEATURE_LEVEL = 2;
/** The feature level at which an agent exchanges images and project files with other nodes. */
export const DELIVERY_FEATURE_LEVEL = 3;
/** The feature level at which an agent writes `TaskVolume.Tokens`. Tasks do not require it. */
export const TOKEN_FEATURE_LEVEL = 4;
/** The feature level at which an agent serves the stream action `prefetch`. */
export const PREFETCH_FEATURE_LEVEL = 5;
/** The feature level at which an agent serves `TaskSpec.KeyAccess`. */
const KEY_ACCESS_FEATURE_LEVEL = 5;

const LEVEL_1_TASK_FIELDS = [
  "Instance",
  "Domain",
  "VolumeGroup",
  "PidMode",
  "IpcMode",
  "NetworkMode",
] as const satisfies readonly (keyof TaskSpec)[];

const LEVEL_1_CONTAINER_FIELDS = [
  "Limits",
  "PullPolicy",
  "Platform",
  "Expansion",
  "Ports",
  "StdinOnce",
  "RunAsNonRoot",
  "Privileged",
  "Devices",
  "ShmSize",
  "CpuShares",
  "CpuSet",
  "OomScoreAdj",
] as const satisfies readonly (keyof ContainerSpec)[];

const LEVEL_1_PRIVILEGES = ["NoNewPrivileges", "Seccomp", "AppArmor"] as const;

/** Returns the lowest feature level at which an agent applies all options of a task. */
export function getRequiredFeatureLevel({ spec, ports }: Pick<TaskRow, "spec" | "ports">): number {
  if (spec.KeyAccess !== undefined) return KEY_ACCESS_FEATURE_LEVEL;
  if (listDeliveries(spec).length > 0) return DELIVERY_FEATURE_LEVEL;
  if (spec.Volumes?.some(({ Nfs }) => Nfs !== undefined)) return 2;
  if (spec.NetworkOwner !== undefined || spec.IsGateway === true) return 2;
  const container = spec.ContainerSpec ?? {};
  if (awaitsClient(container)) return ENGINE_ACTION_FEATURE_LEVEL;
  if (container.Mounts?.some((mount) => hasExtendedTmpfsOptions(container, mount))) return 2;
  const usesLevel1 =
    needsContainerSupervisor(spec) ||
    LEVEL_1_TASK_FIELDS.some((field) => spec[field] !== undefined) ||
    LEVEL_1_CONTAINER_FIELDS.some((field) => Boolean(container[field])) ||
    LEVEL_1_PRIVILEGES.some((field) => Boolean(container.Privileges?.[field])) ||
    Boolean(container.Healthcheck?.StartInterval) ||
    container.Mounts?.some(hasLevel1MountOptions) === true ||
    spec.Resources?.SwapBytes !== undefined ||
    spec.Resources?.MemorySwappiness !== undefined ||
    ports.some(({ HostIp, PublishMode }) => Boolean(HostIp) && PublishMode === "host");
  return usesLevel1 ? 1 : 0;
}

function hasLevel1MountOptions({ VolumeOptions, BindOptions }: Mount): boolean {
  return Boolean(VolumeOptions?.Subpath || BindOptions?.CreateMountpoint);
}

/**
 * Reports whether the agent supervises the task's containers individually and includes
 * `TaskStatus.containers` in its reports. An unsupervised task consists of a single container, as
 * in Swarm.
 */
export function needsContainerSupervisor(spec: TaskSpec): boolean {
  const { Probes, Hooks, EnvSources, PullSecrets, Mounts = [] } = spec.ContainerSpec ?? {};
  // A sandbox would keep a gateway's network up after its container has exited. Volumes that only
  // tie the task to a node need none.
  const avoidsSandbox = spec.IsGateway === true && Mounts.every(({ Type }) => Type !== "task");
  const volumes = avoidsSandbox ? [] : spec.Volumes;
  return (
    (spec.ContainerRestart ?? Probes ?? Hooks) !== undefined ||
    [spec.InitContainers, spec.Sidecars, volumes, EnvSources, PullSecrets].some(
      (list) => list !== undefined && list.length > 0,
    )
  );
}

/** Returns a container's name within its task. */
export function getContainerName({ Name }: ContainerSpec): string {
  return Name || "main";
}

/** Returns the secrets and configs that a task refers to by name, possibly with duplicates. */
export function listSecretAndConfigRefs(spec: TaskSpec): readonly SecretOrConfigRef[] {
  if (!needsContainerSupervisor(spec)) return [];
  return listKeyValueReferences(spec);
}

/**
 * Lists a task's references to key-value secrets and configs, which are those that have `Entries`.
 */
export function listKeyValueReferences(task: TaskSpec): readonly SecretOrConfigRef[] {
  const containers = listContainers(task);
  const sources = [
    ...containers.flatMap(({ EnvSources = [] }) => EnvSources),
    ...(task.Volumes ?? []).flatMap(({ Files = [] }) => Files),
  ];
  return [
    ...sources.flatMap(({ Data }) => Data ?? []),
    ...containers.flatMap(({ PullSecrets = [] }) => PullSecrets),
  ];
}

export function listTokenFiles({ Volumes = [] }: TaskSpec): readonly TokenFile[] {
  return Volumes.flatMap(({ Tokens = [] }) => Tokens);
}

/** Identifies a secret or config by kind and name. Names are case-insensitive. */
export function getSecretOrConfigKey({ Kind, Name }: SecretOrConfigRef): string {
  return `${Kind} ${Name.toLowerCase()}`;
}
