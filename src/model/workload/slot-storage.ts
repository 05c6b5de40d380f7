import { BadRequestError } from "../../lib/util/errors.ts";
import { getBindMountLabels } from "./backup/labels.ts";
import { findDeliveredFiles } from "./deliveries.ts";
import { expandContainerSpec } from "./expand.ts";
import type { EngineVolume, NodeRow, ServiceRow, TaskRow, VolumeRow } from "./rows.ts";
import { isOneOff } from "./run-state.ts";
import { getServiceOptions } from "./service-options.ts";
import type { Mount, ServiceSpec, TaskSpec, VolumeSpec } from "./spec.ts";
import { getServiceView } from "./view/service.ts";
import { getTaskView } from "./view/task.ts";
import { ENGINE_VOLUME_LABELS, getVolumeLocalName } from "./volumes.ts";

/**
 * Data that a task finds by its name on whichever node it runs. In contrast, a persistent task
 * volume refers to one volume object.
 */
export interface SlotStorage {
  readonly kind: "named" | "anonymous" | "bind";
  /** The volume's name in the engine, or the directory on the host. */
  readonly localName: string;
  /** Absent for a volume that the image declares. */
  readonly mount?: Mount;
  /** For a volume that the image declares, its path in the container. */
  readonly imagePath?: string;
  /** Set for an anonymous volume that was taken over. `name` is the one that it would have had. */
  readonly adopted?: { readonly name: string; readonly slot: number; readonly target: string };
}

export type StorageService = Pick<ServiceRow, "spec" | "imageVolumes" | "adoptedVolumes">;
type StorageTask = Pick<TaskRow, "slot" | "spec"> & Partial<Pick<TaskRow, "serviceId">>;

/** Container label whose value changes when a user asks for new anonymous volumes. */
export const ANONYMOUS_VOLUMES_LABEL = "io.kvorum.anonymous-volumes";

/** Label that holds the name of an object's stack or Compose project. */
export const STACK_NAMESPACE_LABEL = "com.docker.stack.namespace";

/** Label of a Compose service that holds the service's key in the file. */
export const STACK_SERVICE_LABEL = "com.docker.stack.service";

/** Host paths that every node has its own version of, and that hold no workload's data. */
const SYSTEM_PATH =
  /^\/((dev|proc|sys|run|boot|var\/run|var\/lib\/docker|(usr\/)?lib\/modules)(\/.*)?|tmp|tmp\/\.X11-unix|var\/log|etc|etc\/(localtime|timezone|hosts|hostname|passwd|group|resolv\.conf|machine-id)|usr\/bin\/docker)?$/;

const NO_STORAGE: readonly SlotStorage[] = [];

/** Reports whether a task can keep data in a bind mount, whether or not that pins the task. */
export function isDataDirectory(labels: ServiceRow["spec"]["Labels"], mount: Mount): boolean {
  if (mount.Type !== "bind" || mount.ReadOnly) return false;
  const isDisposable = getServiceOptions(labels).volumes === "cache";
  return !isDisposable && !SYSTEM_PATH.test(normalizeMountPath(mount.Source ?? ""));
}

/** Lists the bind mounts that any container of a task can write to. */
export function listWritableBinds(spec: TaskSpec): readonly Mount[] {
  const { storage } = getTaskView(spec);
  return storage.flatMap((one) => (one.kind === "writable-bind" ? [one.mount] : []));
}

/** Lists the read-only bind mounts in which another service may keep its data. */
export function listReadDirectories({
  spec,
  serviceLabels,
}: Pick<TaskRow, "spec" | "serviceLabels">): readonly string[] {
  const { main, storage } = getTaskView(spec);
  return storage.flatMap((one) => {
    if (one.kind !== "read-only-bind" || isMountExempt(serviceLabels, one.mount)) return [];
    const path = normalizeMountPath(one.hostPath);
    return SYSTEM_PATH.test(path) || findDeliveredFiles(main, one.mount) ? [] : path;
  });
}

/** Reports whether a task belongs to a Compose project. The tasks of a stack do not. */
export function isComposeTask({ serviceLabels }: Pick<TaskRow, "serviceLabels">): boolean {
  return serviceLabels[STACK_SERVICE_LABEL] !== undefined;
}

/** Reports whether a service keeps its bind mounts and anonymous volumes, as Compose does. */
export function hasComposeStorage({ spec }: Pick<ServiceRow, "spec">): boolean {
  const isCompose = spec.Owner?.FrontEnd === "compose";
  return isCompose && !getServiceView(spec).isGlobal && !optsOutOfVolumes(spec.Labels);
}

/**
 * Reports whether a slot's next task gets the anonymous volumes of its last one. A job must mount
 * one itself, because it often borrows the image of a database for the tools in it.
 */
export function hasLastingAnonymousVolumes({ spec }: Pick<ServiceRow, "spec">): boolean {
  if (!hasComposeStorage({ spec }) || isOneOff(spec)) return false;
  const { isJob, task } = getServiceView(spec);
  return (
    !isJob ||
    task.storage.some((one) => one.kind === "anonymous" && !isMountExempt(spec.Labels, one.mount))
  );
}

function optsOutOfVolumes(labels: ServiceRow["spec"]["Labels"]): boolean {
  return (getServiceOptions(labels).volumes ?? "data") !== "data";
}

/** Reports whether a service's labels declare that a mount needs no particular node. */
export function isMountExempt(
  labels: ServiceRow["spec"]["Labels"],
  { Source = "", Target = "" }: Mount,
): boolean {
  const { sharedMounts = [] } = getServiceOptions(labels);
  return optsOutOfVolumes(labels) || sharedMounts.includes(Source) || sharedMounts.includes(Target);
}

/**
 * Lists the data that ties a task's slot to a node. Without `node`, a name whose template refers to
 * the node matches no volume.
 */
export function listSlotStorage(
  service: StorageService,
  task: StorageTask,
  node?: NodeRow,
): readonly SlotStorage[] {
  return listSlotStorageTemplates(service, task).map((one) =>
    one.kind === "named" && one.localName.includes("{{")
      ? { ...one, localName: expandVolumeName(one.localName, service, task, node) }
      : one,
  );
}

/** Reports whether a task must run on the node that holds its slot's data. */
export function requiresLocalVolumeNode(
  service: StorageService,
  task: Pick<TaskRow, "slot" | "spec">,
): boolean {
  // Global tasks are already tied to their node.
  return task.slot !== 0 && listSlotStorageTemplates(service, task).length > 0;
}

/** Reports whether a scheduled task has data that binds its successors to its node. */
export function hasLocalData(service: StorageService, task: TaskRow): boolean {
  const hasLocalVolume = task.volumes?.some(({ options }) => options === undefined) === true;
  return hasLocalVolume || requiresLocalVolumeNode(service, task);
}

/** Like `listSlotStorage`, but does not expand the templates in names. */
export function listSlotStorageTemplates(
  service: StorageService,
  task: StorageTask,
): readonly SlotStorage[] {
  const { storage } = getTaskView(task.spec);
  const { Name, Labels } = service.spec;
  const hasMounts = storage.some((one) => "mount" in one);
  if (!hasMounts && service.imageVolumes === undefined) return NO_STORAGE;
  const isCompose = hasComposeStorage(service);
  const objectNames = storage.flatMap((one) => (one.kind === "persistent" ? [one.volumeName] : []));
  const toAnonymous = (target: string): SlotStorage => {
    const name = getAnonymousVolumeName({ ...task, serviceName: Name }, target);
    const localName = service.adoptedVolumes?.[name];
    if (localName === undefined) return { kind: "anonymous", localName: name };
    return { kind: "anonymous", localName, adopted: { name, slot: task.slot, target } };
  };
  const mounted = storage.flatMap((one): readonly SlotStorage[] => {
    if (!("mount" in one) || isMountExempt(Labels, one.mount)) return [];
    const { mount } = one;
    if (one.kind === "local" && !objectNames.includes(one.name))
      return [{ kind: "named", localName: one.name, mount }];
    if (!isCompose) return [];
    if (one.kind === "anonymous") return [{ ...toAnonymous(mount.Target ?? ""), mount }];
    if (one.kind !== "writable-bind") return [];
    const localName = normalizeMountPath(one.hostPath);
    return SYSTEM_PATH.test(localName) ? [] : [{ kind: "bind", localName, mount }];
  });
  const declared = listUncoveredTargets(task.spec, isCompose ? (service.imageVolumes ?? []) : [])
    .filter((Target) => !isMountExempt(Labels, { Target }))
    .map((imagePath) => ({ ...toAnonymous(imagePath), imagePath }));
  // The anonymous volumes of a one-off job are deleted with its container.
  const kept = [...mounted, ...declared].filter(
    ({ kind }) => kind !== "anonymous" || !isOneOff(service.spec),
  );
  return [...new Map(kept.map((one) => [one.localName, one])).values()];
}

/** Returns the spec of the row that records a slot's volume or directory. */
export function buildSlotVolumeSpec(
  id: string,
  { kind, localName, mount, imagePath, adopted }: SlotStorage,
  { Name = "", Namespace, Owner, TaskTemplate }: Partial<ServiceRow["spec"]> = {},
): VolumeSpec {
  const { Labels: own, DriverConfig } = mount?.VolumeOptions ?? {};
  const Labels =
    kind === "bind" ? getBindMountLabels(TaskTemplate?.ContainerSpec?.Labels, mount?.Target) : own;
  // A project does not own its external volumes, so `down --volumes` leaves them alone.
  const isOwned = kind !== "named" && Owner !== undefined && Namespace !== undefined;
  // A recreated service learns of its image's volumes from these labels, so every copy needs them.
  const { service, slot, target } = ENGINE_VOLUME_LABELS;
  const path = adopted?.target ?? imagePath;
  const origin = path && { [service]: Name, [target]: path };
  return {
    Name: `${localName}@${id}`,
    Labels: { ...Labels, ...origin, ...(adopted && { [slot]: String(adopted.slot) }) },
    ...(kind === "bind" ? { HostPath: localName } : { LocalName: localName }),
    ...(DriverConfig && { Driver: DriverConfig }),
    ...(isOwned && { Namespace, Owner }),
  };
}

/** Returns the paths among an image's volumes at which the main container mounts nothing. */
export function listUncoveredTargets(
  spec: TaskSpec,
  imageVolumes: readonly string[],
): readonly string[] {
  const covered = spec.ContainerSpec?.Mounts?.map(({ Target = "" }) => normalizeMountPath(Target));
  return imageVolumes.map(normalizeMountPath).filter((target) => !covered?.includes(target));
}

/** Returns the engine's name for the anonymous volume that a replica mounts at `target`. */
export function getAnonymousVolumeName(
  { serviceName, slot, spec }: Pick<TaskRow, "serviceName" | "slot" | "spec">,
  target: string,
): string {
  const renewal = spec.ContainerSpec?.Labels?.[ANONYMOUS_VOLUMES_LABEL];
  return formatAnonymousVolumeName(serviceName, slot, target, renewal);
}

/** `renewal` is the value of `ANONYMOUS_VOLUMES_LABEL`. */
function formatAnonymousVolumeName(
  serviceName: string,
  slot: number,
  target: string,
  renewal?: string,
): string {
  const suffix = `${renewal === undefined ? "" : `.${renewal}`}${normalizeMountPath(target)}`;
  const escaped = suffix.replace(/[^a-zA-Z0-9.]/g, (character) =>
    character === "/" ? "_" : `-${character.charCodeAt(0).toString(16)}-`,
  );
  return `${serviceName}.${slot}${escaped}`;
}

/** Returns the value of `ANONYMOUS_VOLUMES_LABEL` that is part of an anonymous volume's name. */
export function parseVolumeRenewal(serviceName: string, localName: string): string | undefined {
  if (!localName.startsWith(serviceName)) return undefined;
  return /^\.\d+\.([a-z0-9]+)_/.exec(localName.slice(serviceName.length))?.[1];
}

/** Reports whether a name has the form that Docker gives to an anonymous volume. */
export function isDockerAnonymousName(name: string): boolean {
  return /^[0-9a-f]{64}$/.test(name);
}

/** Derives the entries of a service's `adoptedVolumes` from volume rows. */
export function listAdoptedVolumes(
  serviceName: string,
  rows: readonly VolumeRow[],
): readonly (readonly [name: string, localName: string])[] {
  return rows.flatMap((row) => {
    const { [ENGINE_VOLUME_LABELS.slot]: slot, [ENGINE_VOLUME_LABELS.target]: target } =
      row.spec.Labels;
    const localName = getVolumeLocalName(row);
    const isOwn = row.service === serviceName && row.removing !== true;
    if (!isOwn || !isDockerAnonymousName(localName) || target === undefined) return [];
    return [[formatAnonymousVolumeName(serviceName, Number(slot), target), localName] as const];
  });
}

/** Returns a service's name, and `PROJECT_KEY` if that is not a valid name and so differs. */
export function listTakeoverNames({
  Name,
  Namespace,
  Labels,
}: ServiceRow["spec"]): readonly string[] {
  const key = Labels[STACK_SERVICE_LABEL];
  return key === undefined ? [Name] : [...new Set([Name, `${Namespace}_${key}`])];
}

/** Reports whether a service may adopt a volume in place of its anonymous volume `name`. */
export function mayReplaceVolume(
  { localName, service = "", slot = 0, target, taskId }: EngineVolume,
  spec: ServiceRow["spec"],
  name: string,
): boolean {
  // A task's volume is adopted only if that task is the latest of its slot.
  if (taskId !== undefined || target === undefined || !isDockerAnonymousName(localName))
    return false;
  const isOwn = listTakeoverNames(spec).includes(service);
  return isOwn && formatAnonymousVolumeName(spec.Name, slot, target) === name;
}

type DataWriter = Pick<ServiceRow, "id" | "spec" | "yieldsTo">;

/**
 * Returns a volume or directory that would get a second writer beside `orphan` if `spec` replaced
 * `stored`. Services that already share data continue to.
 */
export function findNewlySharedData(
  spec: ServiceSpec,
  stored: DataWriter | undefined,
  orphan: DataWriter,
): string | undefined {
  if (isOneOff(spec) || isOneOff(orphan.spec)) return undefined;
  if (stored !== undefined && orphan.yieldsTo?.includes(stored.id)) return undefined;
  const known = stored && !stored.yieldsTo?.includes(orphan.id) ? listWrittenData(stored.spec) : [];
  const taken = listWrittenData(orphan.spec);
  return listWrittenData(spec).find((name) => taken.includes(name) && !known.includes(name));
}

/** Lists the named volumes and the directories that a service mounts for writing. */
export function listWrittenData(spec: ServiceSpec): readonly string[] {
  return listTaskWrittenData({ spec: getServiceView(spec).taskSpec });
}

/** Like `listWrittenData`, for a task. Templates in the names are not expanded. */
export function listTaskWrittenData({ spec }: Pick<TaskRow, "spec">): readonly string[] {
  return getTaskView(spec).storage.flatMap((one) => {
    if (one.kind === "local" || one.kind === "non-local") return one.mount.ReadOnly ? [] : one.name;
    if (one.kind !== "writable-bind") return [];
    const path = normalizeMountPath(one.hostPath);
    return SYSTEM_PATH.test(path) ? [] : path;
  });
}

/** Removes repeated and trailing slashes and `.` segments from an absolute path. */
export function normalizeMountPath(path: string): string {
  const segments = path.split("/").filter((segment) => segment !== "" && segment !== ".");
  return `/${segments.join("/")}`;
}

/** Expands the templates in a volume's name. An invalid template stays as it is. */
export function expandVolumeName(
  name: string,
  { spec }: StorageService,
  { slot, serviceId = "" }: StorageTask,
  node: NodeRow | undefined,
): string {
  const { Hostname = "", Platform } = node?.description ?? {};
  const context = {
    service: { id: serviceId, name: spec.Name, labels: spec.Labels },
    node: {
      id: node?.id ?? "",
      hostname: Hostname,
      architecture: Platform?.Architecture ?? "",
      os: Platform?.OS ?? "",
    },
    task: { id: "", slot },
  };
  try {
    return expandContainerSpec({ Mounts: [{ Source: name }] }, context).Mounts?.[0]?.Source ?? name;
  } catch (error) {
    // The node rejects the task and reports the template's error.
    if (error instanceof BadRequestError) return name;
    throw error;
  }
}
