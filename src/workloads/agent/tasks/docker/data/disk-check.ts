import { RecurringTask } from "../../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../../lib/util/assert.ts";
import type { Scope } from "../../../../../lib/util/scope.ts";
import { quoteShellWord } from "../../../../../lib/util/shell.ts";
import { explain, joinExplanations } from "../../../../../model/index.ts";
import {
  explainDiskChange,
  formatDiskRecord,
  formatVolumeReference,
  getHostDirectory,
  getVolumeDisplayName,
  getVolumeLocalName,
  isEngineManagedVolume,
  isVolumeBackedUp,
  isVolumeHeld,
  parseDiskRecord,
  type VolumeRow,
} from "../../../../../model/workload/index.ts";
import { StartDeferredError, type TaskError } from "../../errors.ts";
import {
  type HostMountReader,
  type HostPath,
  isWithinDirectory,
} from "../../mounts/host-mounts.ts";
import { isDockerErrorWithStatus } from "../errors.ts";
import type { EngineMonitor } from "../monitor.ts";
import type { VolumeInventoryOptions } from "../volume-inventory.ts";
import { createMissingDataError } from "./volume-grants.ts";

/** The pause between checks of the volumes without a record doubles within these limits. */
const MIN_PAUSE_MS = 1_000;
const MAX_PAUSE_MS = 300_000;

/** What the caller of a check knows about the container that mounts the volume. */
interface VolumeMountFacts {
  /** Whether the container's own mounts appear on the host, as with `rshared`. */
  readonly propagatesMounts?: boolean;
  /** Whether the engine has created the container, and so has found its directories. */
  readonly isCreated?: boolean;
}

interface DiskCheckOptions
  extends Pick<VolumeInventoryOptions, "engine" | "nodeId" | "port" | "clock" | "logger"> {
  readonly host: HostMountReader;
  readonly monitor: Pick<EngineMonitor, "localDirectory" | "addJob">;
}

/** Has the leader record the mount of each volume, and compares volumes with their records. */
export class VolumeDiskChecker {
  readonly #options: DiskCheckOptions;
  readonly #task: RecurringTask;
  #unrecorded: ReadonlyMap<string, VolumeRow> = new Map();
  #pauseMs = MAX_PAUSE_MS;

  constructor(scope: Scope, options: DiskCheckOptions) {
    const job = options.monitor.addJob("volume identification");
    this.#options = options;
    const run = async (): Promise<void> => {
      this.#pauseMs = Math.min(this.#pauseMs * 2, MAX_PAUSE_MS);
      for (const row of this.#unrecorded.values()) await this.findMissingData(row, scope.signal);
    };
    const failed = () => undefined; // The job reports failures that last.
    this.#task = scope.use(
      new RecurringTask({ clock: options.clock, job, run, failed, pauseMs: () => this.#pauseMs }),
    );
  }

  /** Keeps checking the assigned volumes until their mount points are recorded. */
  follow(volumes: readonly VolumeRow[]): void {
    const rows = volumes.filter((row) => this.#mayRecord(row) && !parseDiskRecord(row));
    const hasNewRow = rows.some(({ id }) => !this.#unrecorded.has(id));
    this.#unrecorded = new Map(rows.map((row) => [row.id, row]));
    if (!hasNewRow) return;
    this.#pauseMs = MIN_PAUSE_MS;
    this.#task.next(MIN_PAUSE_MS);
  }

  /** Returns an error with a remedy if a volume's tasks must wait. This needs no server. */
  async findMissingData(
    row: VolumeRow,
    signal: AbortSignal,
    { propagatesMounts = false, isCreated = false }: VolumeMountFacts = {},
  ): Promise<TaskError | undefined> {
    const { engine, host, monitor, nodeId } = this.#options;
    const isUnused = row.data !== "required" && row.directoryId === undefined;
    if (row.binding?.nodeId !== nodeId || isUnused) return undefined;
    // Volumes on devices, exports and plugins have no path to check. Their mounts fail instead.
    let path = getHostDirectory(row);
    try {
      const url = `/volumes/${encodeURIComponent(getVolumeLocalName(row))}`;
      if (isEngineManagedVolume(row))
        path = String((await engine.inspect(url, signal))["Mountpoint"]);
    } catch (error) {
      // A socket proxy may forbid the volumes API.
      if (isDockerErrorWithStatus(error, 403)) return undefined;
      if (!isDockerErrorWithStatus(error, 404)) throw error;
      // The planner sees a deleted volume in the inventory, and holds back the task's replacement.
      if (row.data === "required")
        return createMissingDataError(getVolumeDisplayName(row), formatVolumeReference(row));
      path = `${monitor.localDirectory}/volumes`;
    }
    if (path === undefined || engine.address.socketPath === undefined) return undefined;
    const found = (await host.seesEngine()) ? await host.locate(path) : undefined;
    if (found === undefined) return undefined;
    // The task may be the one that mounts a file system on its own directory.
    const recorded = parseDiskRecord(row);
    if (propagatesMounts && recorded === found.realPath) return undefined;
    const error = findReasonToWait(row, found);
    // The record of an earlier node must stay until the directory is known to exist on this one.
    const isOfOtherNode = recorded === undefined && row.directoryId?.includes(":") === true;
    const mayBeAbsent = isOfOtherNode && found.directory?.contents === "unknown" && !isCreated;
    if (error === undefined && this.#mayRecord(row) && !mayBeAbsent) this.#record(row, found);
    return error;
  }

  /** A restore or an import may be replacing the files of a held volume. */
  #mayRecord(row: VolumeRow): boolean {
    return row.data === "required" && !isVolumeHeld(row, this.#options.clock.wall());
  }

  #record(row: VolumeRow, { mount, directory }: HostPath): void {
    const { logger, nodeId, port } = this.#options;
    const recorded = parseDiskRecord(row);
    const mountPoint = mount.type === "tmpfs" || mount.type === "ramfs" ? "/" : mount.point;
    const isPresent = directory !== undefined && directory.contents !== "absent";
    if (recorded === mountPoint || (recorded !== undefined && !isPresent)) return;
    const directoryId = formatDiskRecord(row, mountPoint);
    const change = explainDiskChange(row, { ...row, directoryId });
    if (change !== undefined)
      logger.warn("The data of a volume has changed", { reason: change.Text });
    const report = { nodeId, statuses: [], volumeDirectory: { volumeId: row.id, directoryId } };
    // If the report fails, the next check repeats it.
    port.report(report).catch(crashOnBug);
  }
}

function findReasonToWait(row: VolumeRow, found: HostPath): TaskError | undefined {
  const mountPoint = parseDiskRecord(row);
  const isUnmounted = mountPoint !== undefined && isDiskGone(mountPoint, found);
  // Docker would create an absent directory, although a backup or another node may have its data.
  const isSupplied = row.data === "required" && (mountPoint === undefined || isVolumeBackedUp(row));
  if (!isUnmounted && !(isSupplied && found.directory?.contents === "absent")) return undefined;
  const text = getHostDirectory(row) ?? getVolumeLocalName(row);
  const node = row.binding?.hostname ?? "";
  const command = `kvorum volume adopt --empty ${quoteShellWord(formatVolumeReference(row))}`;
  const isEmpty = found.directory?.contents === "empty";
  const cause = explain(isEmpty ? "directory-replaced" : "directory-missing", { text, node });
  const remedy = isUnmounted
    ? explain("fix-unmounted", { text: mountPoint, command })
    : explain("fix-mount", { command });
  const message = joinExplanations([cause, remedy]);
  return new StartDeferredError(message, { reason: "creating", isWaitingForData: true });
}

/** A disk is no longer needed once a deeper mount or a symbolic link leads to another one. */
function isDiskGone(recorded: string, { mount, mounts, directory }: HostPath): boolean {
  const isMounted = mounts.some(({ point }) => point === recorded);
  if (isMounted || isWithinDirectory(mount.point, recorded)) return false;
  if (directory === undefined || directory.contents === "absent") return true;
  return isWithinDirectory(directory.realPath, recorded);
}
