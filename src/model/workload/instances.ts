import type { TaskRow } from "./rows.ts";
import type { ContainerSpec, Labels, TaskGate, TaskSpec } from "./spec.ts";

/** Number of task ID characters in an instance name. */
const INSTANCE_SUFFIX_LENGTH = 7;

/** The name of the catalog check that reflects a task's health. */
export const TASK_CHECK_NAME = "Health check of the task";

/** The label of a config that lists, with commas, the entries that are not imported as variables. */
export const BINARY_KEYS_LABEL = "kvorum.io/binary-keys";

/** Returns a task's zero-based position among the replicas of its service. */
export function getReplicaOrdinal({ slot }: Pick<TaskRow, "slot">): number {
  return Math.max(0, slot - 1);
}

/**
 * Returns a task's instance name, built from the prefix and suffix in `TaskSpec.Instance`. Returns
 * `undefined` if that field is not set.
 */
export function getInstanceName(task: Pick<TaskRow, "id" | "slot" | "spec">): string | undefined {
  const instance = task.spec.Instance;
  if (instance === undefined || instance.Suffix === "none") return instance?.Prefix;
  const suffix =
    instance.Suffix === "ordinal"
      ? getReplicaOrdinal(task)
      : task.id.slice(-INSTANCE_SUFFIX_LENGTH);
  return `${instance.Prefix}-${suffix}`;
}

/** Returns `NAMESPACE/NAME` for a StatefulSet's pod, whose replacements take the same name. */
export function getStableInstanceName(task: TaskRow): string | undefined {
  const { Instance, Namespace } = task.spec;
  return Instance?.Suffix === "ordinal" ? `${Namespace}/${getInstanceName(task)}` : undefined;
}

/** Returns the host name that a task has because of its position among the replicas, if any. */
export function getOrdinalHostname(task: Pick<TaskRow, "slot" | "spec">): string | undefined {
  const prefix = task.spec.Instance?.HostnamePrefix;
  return prefix && `${prefix}-${getReplicaOrdinal(task)}`;
}

/** Formats labels or annotations as sorted lines of `key="value"`. */
export function formatMetadataFile(entries: Labels): string {
  return Object.keys(entries)
    .sort()
    .map((key) => `${key}=${JSON.stringify(entries[key])}`)
    .join("\n");
}

/** Returns all containers of a task in start order: init containers, main container, sidecars. */
export function listContainers(spec: TaskSpec): readonly ContainerSpec[] {
  const main = spec.ContainerSpec === undefined ? [] : [spec.ContainerSpec];
  return [...(spec.InitContainers ?? []), ...main, ...(spec.Sidecars ?? [])];
}

type GatedTask = Partial<Pick<TaskRow, "gates" | "spec">>;

/** Returns the gates that still hold a task back. */
export function listTaskGates({ gates, spec }: GatedTask): readonly TaskGate[] {
  return gates ?? spec?.Gates ?? [];
}

/** Reports whether a task is running and passes its readiness probes and gates, if it has any. */
export function isTaskReady(task: Pick<TaskRow, "status"> & GatedTask): boolean {
  const { state, ready } = task.status;
  return state === "running" && ready !== false && !listTaskGates(task).includes("readiness");
}

/** Exit code of a run whose program could not be started. Matches the container runtimes. */
export const START_FAILED_EXIT_CODE = 128;

/** Reports whether a task has started, but has not passed its health check yet. */
export function isTaskAwaitingHealth({ status }: Pick<TaskRow, "status">): boolean {
  return status.state === "starting" && status.pid > 0;
}

/**
 * Clamps a timestamp from a node's clock to the task's creation and update times. The leader sets
 * those two times, so this limits the effect of clock skew.
 */
export function clampToLeaderTime({ createdAt, updatedAt }: TaskRow, time: number): number {
  return Math.min(Math.max(time, createdAt), updatedAt);
}

/**
 * Returns the Unix time in milliseconds at which a task became ready, or `undefined` if it is not
 * ready.
 */
export function getTaskReadyTime(task: TaskRow): number | undefined {
  const { readyChangedAt, startedAt, at } = task.status;
  if (!isTaskReady(task)) return undefined;
  return readyChangedAt ?? clampToLeaderTime(task, startedAt ?? at);
}

/**
 * Returns a task's persistent volumes. `name` is the volume's name within the task, and
 * `volumeName` is the name of the volume object in the store.
 */
export function listPersistentVolumes(
  task: Pick<TaskRow, "slot" | "spec">,
): readonly { readonly name: string; readonly volumeName: string }[] {
  return (task.spec.Volumes ?? []).flatMap(({ Name, Persistent }) => {
    if (Persistent === undefined) return [];
    const suffix = Persistent.PerSlot === true ? `-${getReplicaOrdinal(task)}` : "";
    return [{ name: Name, volumeName: `${Persistent.Name}${suffix}` }];
  });
}

/** Returns the labels by which endpoints select a task. */
export function getTaskLabels({ labels, spec }: Pick<TaskRow, "labels" | "spec">): Labels {
  return labels ?? spec.Labels ?? {};
}

/** Returns the task spec with `change` applied to each of its containers. */
export function mapTaskContainers(
  spec: TaskSpec,
  change: (container: ContainerSpec) => ContainerSpec,
): TaskSpec {
  const { ContainerSpec: main, InitContainers: init, Sidecars: sidecars } = spec;
  return {
    ...spec,
    ...(main && { ContainerSpec: change(main) }),
    ...(init && { InitContainers: init.map(change) }),
    ...(sidecars && { Sidecars: sidecars.map(change) }),
  };
}

/** Returns the task spec without registry credentials. */
export function omitCredentials(task: TaskSpec): TaskSpec {
  return mapTaskContainers(task, ({ PullOptions: _credentials, ...container }) => container);
}

/** Name prefix of a container that an agent creates, without starting it, to read log defaults. */
export const LOG_PROBE_NAME_PREFIX = "kvorum-log-defaults-";

/**
 * Returns a task spec without the details that affect no container: the order of its networks, the
 * tag `latest`, which Docker's client adds on every update, and the labels of named volumes, which
 * an engine ignores once the volume exists.
 */
export function omitInertFields(spec: TaskSpec): TaskSpec {
  const Networks = (spec.Networks ?? []).toSorted(({ Target: a = "" }, { Target: b = "" }) =>
    a < b ? -1 : 1,
  );
  return mapTaskContainers({ ...spec, Networks }, ({ Mounts = [], ...container }) => ({
    ...container,
    ...(container.Image && { Image: container.Image.replace(/:latest$/, "") }),
    Mounts: Mounts.map((mount) =>
      mount.Type === "volume" && mount.Source
        ? { ...mount, VolumeOptions: { ...mount.VolumeOptions, Labels: {} } }
        : mount,
    ),
  }));
}
