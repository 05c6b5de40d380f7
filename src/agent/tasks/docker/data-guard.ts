import type { DockerClient } from "../../../lib/docker-client/index.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { explain, joinExplanations } from "../../../model/index.ts";
import {
  buildEngineVolumeLabels,
  type ContainerSpec,
  ENGINE_VOLUME_LABELS,
  formatVolumeReference,
  getAnonymousVolumeName,
  getContainerName,
  getTaskView,
  getVolumeDisplayName,
  getVolumeLocalName,
  isEngineManagedVolume,
  isMountExempt,
  type Labels,
  listUncoveredTargets,
  type Mount,
  normalizeMountPath,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import { TaskError } from "../errors.ts";
import type { TaskAssignment } from "../interfaces.ts";
import { getObjectField } from "./container-state.ts";
import { isDockerErrorWithStatus, wrapDockerErrors } from "./errors.ts";
import type { VolumeInventoryReporter } from "./volume-inventory.ts";

/**
 * Makes sure that a container starts with its data. The engine creates a missing volume or
 * directory without a word, so the guard decides first whether that is allowed.
 */
export class VolumeDataGuard {
  readonly #engine: DockerClient;
  readonly #inventory: Pick<VolumeInventoryReporter, "refresh">;

  constructor(engine: DockerClient, inventory: Pick<VolumeInventoryReporter, "refresh">) {
    this.#engine = engine;
    this.#inventory = inventory;
  }

  /** Rejects with `TaskError` if one of a task's volume objects is stale or missing on this node. */
  async checkVolumes(work: TaskAssignment): Promise<void> {
    for (const { volumeId } of work.task.volumes ?? []) {
      const row = work.assigned.volumes?.find(({ id }) => id === volumeId);
      if (row !== undefined) await this.#check(work, row);
    }
  }

  /**
   * Checks a container's mounts, and creates its new volumes with labels. Returns the spec to
   * create the container with. Templates in `spec` must already be expanded.
   */
  async prepare(work: TaskAssignment, spec: ContainerSpec): Promise<ContainerSpec> {
    const { task } = work;
    const mounts: Mount[] = [];
    let hasCreated = false;
    const imageMounts = await this.#listImageVolumes(work, spec);
    for (const mount of [...(spec.Mounts ?? []), ...imageMounts]) {
      const isKept =
        task.keepsAnonymousVolumes === true &&
        mount.Type === "volume" &&
        !mount.Source &&
        !isMountExempt(task.serviceLabels, mount);
      const ownName = getAnonymousVolumeName(task, mount.Target ?? "");
      const Source = isKept ? (task.adoptedVolumes?.[ownName] ?? ownName) : mount.Source;
      const row = findRow(work, mount.Type === "bind" ? normalizeMountPath(Source ?? "") : Source);
      const isData = mount.Type === "volume" || (mount.Type === "bind" && !mount.ReadOnly);
      if (row !== undefined && isData) await this.#check(work, row);
      if (mount.Type === "volume" && Source) {
        const labels = imageMounts.includes(mount)
          ? { [ENGINE_VOLUME_LABELS.target]: mount.Target ?? "" }
          : {};
        if (await this.#create(work, { ...mount, Source }, row, labels)) hasCreated = true;
      }
      if (isKept) mounts.push({ ...mount, Source: Source ?? "" });
      else if (mount.BindOptions?.CreateMountpoint && row?.data === "required")
        mounts.push({ ...mount, BindOptions: { ...mount.BindOptions, CreateMountpoint: false } });
      else mounts.push(mount);
    }
    // The planner must know of an image's volume before the task can end and be replaced.
    if (hasCreated) await this.#inventory.refresh();
    return mounts.length === 0 ? spec : { ...spec, Mounts: mounts };
  }

  /** Throws an error that makes the task wait if `error` is about a directory that had its data. */
  checkMissingDirectory(work: TaskAssignment, error: unknown): void {
    if (!isDockerErrorWithStatus(error, 400)) return;
    // The agent may not see the engine's file system, and the engine has no code for this error.
    const [, path] = /bind source path does not exist: (.+)$/.exec(getErrorMessage(error)) ?? [];
    const row = path === undefined ? undefined : findRow(work, normalizeMountPath(path));
    if (path === undefined || row?.data !== "required") return;
    throw new TaskError(
      joinExplanations([
        explain("directory-missing", { text: path, node: row.binding?.hostname ?? "" }),
        explain("fix-directory"),
      ]),
      { cause: error, reason: "creating", isWaitingForData: true },
    );
  }

  async #check({ task }: TaskAssignment, row: VolumeRow): Promise<void> {
    const name = getVolumeDisplayName(row);
    if (row.staleCopies?.some(({ nodeId }) => nodeId === task.nodeId))
      throw new TaskError(
        explain("data-stale-here", { volume: name, to: row.binding?.hostname ?? "" }),
      );
    if (row.data !== "required" || !isEngineManagedVolume(row)) return;
    if (await this.#isMissing(getVolumeLocalName(row)))
      throw new TaskError(
        joinExplanations([
          explain("data-missing-here", { volume: name }),
          explain("fix-missing-data", {
            command: `kvorum volume adopt --empty ${formatVolumeReference(row)}`,
          }),
        ]),
      );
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
    { Source: Name = "", VolumeOptions = {} }: Mount,
    row: VolumeRow | undefined,
    extraLabels: Labels,
  ): Promise<boolean> {
    const { Name: Driver, Options: DriverOpts = {} } = VolumeOptions.DriverConfig ?? {};
    if ((Driver || "local") !== "local" || !(await this.#isMissing(Name))) return false;
    const Labels = {
      ...VolumeOptions.Labels,
      [ENGINE_VOLUME_LABELS.owner]: `service ${task.serviceName}`,
      ...(row && buildEngineVolumeLabels(row)),
      [ENGINE_VOLUME_LABELS.service]: task.serviceName,
      [ENGINE_VOLUME_LABELS.slot]: String(task.slot),
      ...extraLabels,
    };
    const body = { Name, Labels, Driver: "local", DriverOpts };
    const create = { method: "POST", path: "/volumes/create", body };
    // If the engine refuses the volume, creating the container reports it in Swarm's words.
    const ignoredStatuses = [400, 403, 404, 409, 500];
    const created = await wrapDockerErrors(() => this.#engine.request(create), { ignoredStatuses });
    return created !== undefined;
  }

  async #isMissing(name: string): Promise<boolean> {
    const path = `/volumes/${encodeURIComponent(name)}`;
    return (await this.#engine.call({ method: "GET", path })).status === 404;
  }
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
