import type { DockerClient } from "../../../../lib/docker-client/index.ts";
import { assert } from "../../../../lib/util/assert.ts";
import { asJsonObjects, type JsonObject } from "../../../../lib/util/json.ts";
import {
  buildEngineVolumeLabels,
  buildNfsDriverOptions,
  getVolumeLocalName,
  isRemovedFromNode,
  type Labels,
  type TaskSpec,
  type TaskVolume,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import { TaskError } from "../errors.ts";
import { listMountedVolumes } from "../file-volumes.ts";
import type { TaskAssignment } from "../interfaces.ts";
import { LABEL_NODE_ID, LABEL_TASK_ID } from "../labels.ts";
import { getObjectField } from "./container-state.ts";
import type { VolumeDataGuard } from "./data/data-guard.ts";
import { wrapDockerErrors } from "./errors.ts";
import { getScratchVolumeName } from "./names.ts";
import { removeContainer } from "./operations.ts";
import { findTaskId } from "./ownership.ts";
import type { VolumeInventoryReporter } from "./volume-inventory.ts";
import type { VolumeKeeper } from "./volume-keeper.ts";
import { listContainerMounts } from "./volume-users.ts";
import type { ContainerWatcher } from "./watch.ts";

/** The body of `POST /volumes/create`. */
type VolumeSettings = JsonObject & { readonly Name: string };

/** Returns the mounted task volumes that the engine provides. */
export function listEngineVolumes(spec: TaskSpec): readonly TaskVolume[] {
  return listMountedVolumes(spec).filter(({ Files }) => Files === undefined);
}

/** Returns the driver options for a task volume that is an NFS export. */
export function findNfsOptions(
  { task }: TaskAssignment,
  { Name, Nfs }: TaskVolume,
): Labels | undefined {
  return Nfs
    ? buildNfsDriverOptions(Nfs)
    : task.volumes?.find(({ name }) => name === Name)?.options;
}

/**
 * Returns the engine's settings for a scratch or persistent task volume. Throws `TaskError` if the
 * volume object has not arrived yet.
 */
export function getVolumeSettings(work: TaskAssignment, volume: TaskVolume): VolumeSettings {
  const { task, assigned } = work;
  const { Name, Scratch, Persistent } = volume;
  // Each task mounts an export as a volume of its own, whose removal only unmounts it.
  const nfs = findNfsOptions(work, volume);
  if (Persistent === undefined || nfs !== undefined) {
    const size = Scratch?.SizeBytes ? `,size=${Scratch.SizeBytes}` : "";
    const tmpfs = { type: "tmpfs", device: "tmpfs", o: `mode=0777${size}` };
    return {
      Name: getScratchVolumeName(task, Name),
      Labels: { [LABEL_NODE_ID]: task.nodeId, [LABEL_TASK_ID]: task.id },
      DriverOpts: nfs ?? (Scratch?.InMemory === true ? tmpfs : {}),
    };
  }
  const volumeId = task.volumes?.find(({ name }) => name === Name)?.volumeId;
  const row = assigned.volumes?.find(({ id }) => id === volumeId);
  if (row === undefined)
    throw new TaskError(`volume ${JSON.stringify(Persistent.Name)} is not bound to this node`, {
      isWaitingForData: true,
    });
  const { Driver } = row.spec;
  return {
    Name: getVolumeLocalName(row),
    Labels: buildEngineVolumeLabels(row),
    Driver: Driver?.Name || "local",
    DriverOpts: Driver?.Options ?? {},
  };
}

interface DockerVolumeManagerOptions {
  readonly engine: DockerClient;
  readonly watch: ContainerWatcher;
  readonly guard: VolumeDataGuard;
  readonly inventory: Pick<VolumeInventoryReporter, "refresh" | "mustKeep">;
  readonly keeper: Pick<VolumeKeeper, "whileReleased">;
  readonly nodeId: string;
}

/** Manages the Docker volumes that back the scratch and persistent volumes of tasks. */
export class DockerVolumeManager {
  readonly #options: DockerVolumeManagerOptions;
  readonly #engine: DockerClient;

  constructor(options: DockerVolumeManagerOptions) {
    this.#options = options;
    this.#engine = options.engine;
  }

  /** Creates the task's volumes that do not exist, and returns the names of all of them. */
  async create(work: TaskAssignment, signal: AbortSignal): Promise<readonly string[]> {
    await this.#options.guard.checkVolumes(work, signal);
    const settings = listEngineVolumes(work.task.spec).map((volume) =>
      getVolumeSettings(work, volume),
    );
    for (const body of settings) {
      const call = { method: "POST", path: "/volumes/create", body };
      const create = () => wrapDockerErrors(() => this.#engine.request(call));
      await this.#options.guard.createTaskVolume(work, body.Name, create, signal);
    }
    return settings.map(({ Name }) => Name);
  }

  /** Returns the IDs of the tasks that have scratch volumes on this node. */
  async listTaskIds(): Promise<readonly string[]> {
    const volumes = await this.#listScratch(LABEL_TASK_ID);
    return volumes.map((volume) => String(getObjectField(volume, "Labels")[LABEL_TASK_ID]));
  }

  async removeScratch(taskId: string): Promise<void> {
    for (const { Name } of await this.#listScratch(`${LABEL_TASK_ID}=${taskId}`))
      await this.#remove(String(Name));
  }

  /**
   * Removes the exited task containers that refer to a persistent volume, then removes the volume.
   * Rejects if any other container uses the volume.
   */
  async removePersistent(volume: VolumeRow): Promise<void> {
    const name = getVolumeLocalName(volume);
    const { watch, inventory, keeper, nodeId } = this.#options;
    assert(
      isRemovedFromNode(volume, nodeId),
      "a node deletes only data that is marked for removal",
    );
    for (const container of await watch.all(LABEL_TASK_ID)) {
      const { Id, State } = container;
      const names = listContainerMounts(container).map(({ Name }) => String(Name));
      if (State === "running" || State === "paused" || !names.includes(name)) continue;
      if ((await findTaskId(this.#engine, container)) === undefined) continue;
      const keepsVolumes = names.some((one) => inventory.mustKeep(one));
      await removeContainer(this.#engine, String(Id), { keepsVolumes });
    }
    await keeper.whileReleased(name, () => this.#remove(name));
    // Once the row is gone, a new volume of this name would adopt the one in the old inventory.
    await inventory.refresh();
  }

  async #remove(name: string): Promise<void> {
    const call = { method: "DELETE", path: `/volumes/${encodeURIComponent(name)}` };
    await wrapDockerErrors(() => this.#engine.request(call), { ignoredStatuses: [404] });
  }

  async #listScratch(label: string): Promise<readonly JsonObject[]> {
    const filters = JSON.stringify({ label: [`${LABEL_NODE_ID}=${this.#options.nodeId}`, label] });
    const call = { method: "GET", path: `/volumes?filters=${encodeURIComponent(filters)}` };
    // A Docker socket proxy may forbid the volumes API. Treat a 403 response as an empty list.
    const listed = await wrapDockerErrors(() => this.#engine.object(call), {
      ignoredStatuses: [403],
    });
    const volumes = listed?.["Volumes"];
    return asJsonObjects(volumes);
  }
}
