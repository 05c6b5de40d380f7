import { type DockerClient, isVolumeMissing } from "../../../../../lib/docker-client/index.ts";
import { explain } from "../../../../../model/index.ts";
import {
  buildEngineVolumeLabels,
  type ContainerSpec,
  ENGINE_VOLUME_LABELS,
  getAnonymousVolumeName,
  getContainerName,
  getTaskView,
  getVolumeDisplayName,
  getVolumeLocalName,
  getVolumeSlot,
  isBackupLabel,
  isComposeTask,
  isEngineManagedVolume,
  isMountExempt,
  isRequiredAfterUse,
  isVolumeBackedUp,
  listUncoveredTargets,
  type Mount,
  normalizeMountPath,
  type VolumeRow,
} from "../../../../../model/workload/index.ts";
import { TaskError } from "../../errors.ts";
import type { TaskAssignment } from "../../interfaces.ts";
import { getObjectField } from "../container-state.ts";
import { wrapDockerErrors } from "../errors.ts";
import type { VolumeInventoryReporter } from "../volume-inventory.ts";
import type { DiskChecker } from "./disk-check.ts";
import { VolumeGrants, type VolumeRequestSender } from "./volume-grants.ts";

interface ResolvedMount {
  /** The mount, with the slot's own volume in place of an anonymous one. */
  readonly mount: Mount;
  readonly localName: string;
  readonly row: VolumeRow | undefined;
  /** Whether later tasks need the data, so that it must have a record. */
  readonly isPinned: boolean;
  readonly imagePath?: string | undefined;
}

/**
 * Makes sure that a container starts with its data. The engine creates a missing volume or
 * directory silently, so the guard decides first whether that is allowed.
 */
export class VolumeDataGuard {
  readonly #engine: DockerClient;
  readonly #inventory: Pick<VolumeInventoryReporter, "refresh">;
  readonly #diskCheck: Pick<DiskChecker, "findMissingData" | "findMissingDirectory">;
  readonly #grants: VolumeGrants;

  constructor(
    engine: DockerClient,
    inventory: Pick<VolumeInventoryReporter, "refresh">,
    diskCheck: Pick<DiskChecker, "findMissingData" | "findMissingDirectory">,
    send: VolumeRequestSender,
  ) {
    this.#engine = engine;
    this.#inventory = inventory;
    this.#diskCheck = diskCheck;
    this.#grants = new VolumeGrants(send);
  }

  /** Rejects with `TaskError` if one of a task's volume objects is stale or missing on this node. */
  async checkVolumes(work: TaskAssignment, signal: AbortSignal): Promise<void> {
    for (const { volumeId } of work.task.volumes ?? []) {
      const row = work.assigned.volumes?.find(({ id }) => id === volumeId);
      if (row !== undefined) await this.#check(work, row, signal);
    }
  }

  /** Runs `create` for a task volume. One that has a record must be missing, and needs a grant. */
  async createTaskVolume(
    work: TaskAssignment,
    localName: string,
    create: () => Promise<unknown>,
    signal: AbortSignal,
  ): Promise<void> {
    const row = findRow(work, localName);
    if (row === undefined || !isEngineManagedVolume(row)) await create();
    else if (await isVolumeMissing(this.#engine, localName)) {
      await this.#grants.create({ taskId: work.task.id, localName }, signal, create);
      await this.#inventory.refresh();
    }
  }

  /**
   * Checks a container's mounts, and creates its new volumes with labels. Returns the spec to
   * create the container with. Templates in `spec` must already be expanded.
   */
  async prepare(
    work: TaskAssignment,
    spec: ContainerSpec,
    signal: AbortSignal,
  ): Promise<ContainerSpec> {
    const mounts: Mount[] = [];
    let hasCreated = false;
    for (const resolved of await this.#resolveMounts(work, spec)) {
      const { mount, row } = resolved;
      // Check before creating the container, because the engine then fills an empty volume from the
      // image.
      await this.#checkMount(work, resolved, signal);
      if (mount.Type === "volume" && mount.Source && (await this.#create(work, resolved, signal)))
        hasCreated = true;
      if (mount.BindOptions?.CreateMountpoint && row?.data === "required" && isVolumeBackedUp(row))
        mounts.push({ ...mount, BindOptions: { ...mount.BindOptions, CreateMountpoint: false } });
      else mounts.push(mount);
    }
    // The planner must know of an image's volume before the task can end and be replaced.
    if (hasCreated) await this.#inventory.refresh();
    return mounts.length === 0 ? spec : { ...spec, Mounts: mounts };
  }

  /**
   * Checks a container's volumes again, because the node may have rebooted since it was created,
   * and resolves once their records list the task's slot. Only a first use needs the servers.
   */
  async admitStart(work: TaskAssignment, spec: ContainerSpec, signal: AbortSignal): Promise<void> {
    for (const resolved of await this.#resolveMounts(work, spec)) {
      const { row, localName, imagePath, isPinned } = resolved;
      await this.#checkMount(work, resolved, signal);
      if (isPinned && !(row && isUseRecorded(work, row)))
        await this.#grants.use({ taskId: work.task.id, localName, imagePath }, signal);
    }
  }

  async #checkMount(
    work: TaskAssignment,
    { mount, row }: ResolvedMount,
    signal: AbortSignal,
  ): Promise<void> {
    if (row !== undefined && isDataMount(work, mount)) return this.#check(work, row, signal);
    const error = await this.#diskCheck.findMissingDirectory(work.task, mount);
    if (error !== undefined) throw error;
  }

  async #check({ task }: TaskAssignment, row: VolumeRow, signal: AbortSignal): Promise<void> {
    const name = getVolumeDisplayName(row);
    if (row.staleCopies?.some(({ nodeId }) => nodeId === task.nodeId))
      throw new TaskError(
        explain("data-stale-here", { volume: name, to: row.binding?.hostname ?? "" }),
      );
    const error = await this.#diskCheck.findMissingData(row, signal, task);
    if (error !== undefined) throw error;
  }

  async #resolveMounts(
    work: TaskAssignment,
    spec: ContainerSpec,
  ): Promise<readonly ResolvedMount[]> {
    const imageMounts = await this.#listImageVolumes(work, spec);
    return [
      ...(spec.Mounts ?? []).map((mount) => resolveMount(work, mount)),
      ...imageMounts.map((mount) => ({ ...resolveMount(work, mount), imagePath: mount.Target })),
    ];
  }

  /** Returns anonymous mounts for the volumes that the main container's image declares. */
  async #listImageVolumes(
    { task }: TaskAssignment,
    spec: ContainerSpec,
  ): Promise<readonly Mount[]> {
    const isMain = getContainerName(spec) === getContainerName(getTaskView(task.spec).main);
    if (task.keepsAnonymousVolumes !== true || !isMain) return [];
    const path = `/images/${encodeURIComponent(spec.Image ?? "")}/json`;
    const image = await wrapDockerErrors(() => this.#engine.inspect(path));
    const declared = Object.keys(getObjectField(image, "Config", "Volumes"));
    return listUncoveredTargets(task.spec, declared)
      .map((Target) => ({ Type: "volume", Target }))
      .filter((mount) => !isMountExempt(task.serviceLabels, mount));
  }

  /** Creates a volume of the `local` driver unless it exists. Returns whether it did. */
  async #create(
    { task }: TaskAssignment,
    { mount, localName, row, imagePath, isPinned }: ResolvedMount,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { VolumeOptions = {} } = mount;
    const { Name: Driver, Options: DriverOpts = {} } = VolumeOptions.DriverConfig ?? {};
    if ((Driver || "local") !== "local" || !(await isVolumeMissing(this.#engine, localName)))
      return false;
    const Labels = {
      ...VolumeOptions.Labels,
      [ENGINE_VOLUME_LABELS.owner]: `service ${task.serviceName}`,
      ...(row && buildEngineVolumeLabels(row)),
      [ENGINE_VOLUME_LABELS.service]: task.serviceName,
      [ENGINE_VOLUME_LABELS.slot]: String(task.slot),
      ...(imagePath && { [ENGINE_VOLUME_LABELS.target]: imagePath }),
    };
    const body = { Name: localName, Labels, Driver: "local", DriverOpts };
    const call = { method: "POST", path: "/volumes/create", body };
    // If the engine refuses the volume, creating the container reports it in Swarm's words.
    const ignoredStatuses = [400, 403, 404, 409, 500];
    const create = () => wrapDockerErrors(() => this.#engine.request(call), { ignoredStatuses });
    // The data of a volume with a device outlives the volume.
    const needsGrant = isPinned && DriverOpts["device"] === undefined;
    const subject = { taskId: task.id, localName, imagePath };
    const created = await (needsGrant ? this.#grants.create(subject, signal, create) : create());
    return created !== undefined;
  }
}

function resolveMount(work: TaskAssignment, given: Mount): ResolvedMount {
  const { task } = work;
  const isExempt = isMountExempt(task.serviceLabels, given);
  const isKept =
    task.keepsAnonymousVolumes === true && given.Type === "volume" && !given.Source && !isExempt;
  const ownName = getAnonymousVolumeName(task, given.Target ?? "");
  const mount = isKept ? { ...given, Source: task.adoptedVolumes?.[ownName] ?? ownName } : given;
  const localName = getLocalName(work, mount);
  const row = findRow(work, localName);
  const isAttached = task.volumes?.some(({ volumeId }) => volumeId === row?.id) === true;
  const isNamed = getTaskView(task.spec).storage.some(
    (one) =>
      one.kind === "local" &&
      one.mount.Target === mount.Target &&
      !isMountExempt(task.serviceLabels, one.mount),
  );
  const isBackedUp = Object.keys(mount.VolumeOptions?.Labels ?? {}).some(isBackupLabel);
  const isRequired = row ? isRequiredAfterUse(row, task) : task.slot !== 0 || isBackedUp;
  return { mount, localName, row, isPinned: isRequired && (isKept || isAttached || isNamed) };
}

/**
 * An exempt bind mount needs no data, even if another service keeps data there. A read-only one needs
 * it only in a Compose project.
 */
function isDataMount({ task }: TaskAssignment, mount: Mount): boolean {
  if (mount.Type !== "bind") return true;
  return !isMountExempt(task.serviceLabels, mount) && (!mount.ReadOnly || isComposeTask(task));
}

function getLocalName({ task, assigned }: TaskAssignment, { Type, Source = "" }: Mount): string {
  if (Type === "bind") return normalizeMountPath(Source);
  if (Type !== "task") return Source;
  const { volumeId } = task.volumes?.find(({ name }) => name === Source) ?? {};
  const row = assigned.volumes?.find(({ id }) => id === volumeId);
  return row === undefined ? "" : getVolumeLocalName(row);
}

function isUseRecorded({ task }: TaskAssignment, row: VolumeRow): boolean {
  if (row.data !== "required" || row.binding?.nodeId !== task.nodeId) return false;
  const isDeclared = task.volumes?.some(({ name, volumeId }) => name && volumeId === row.id);
  const slot = isDeclared ? undefined : getVolumeSlot(task);
  // A record from before 0.5.0 lists no slots until the planner adds them.
  return slot === undefined || (row.slots?.includes(slot) ?? true);
}

/** Returns the volume object whose data, or stale copy, has this name on the task's node. */
function findRow(
  { task, assigned }: TaskAssignment,
  name: string | undefined,
): VolumeRow | undefined {
  return assigned.volumes?.find(
    (row) =>
      getVolumeLocalName(row) === name &&
      [row.binding, ...(row.staleCopies ?? [])].some((place) => place?.nodeId === task.nodeId),
  );
}
