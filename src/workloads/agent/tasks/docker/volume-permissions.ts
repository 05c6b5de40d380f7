import type { DockerClient } from "../../../../lib/docker-client/index.ts";
import type { Logger, PrivateFileWriter } from "../../../../lib/platform/index.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import {
  getVolumeLocalName,
  isEngineManagedVolume,
  listContainers,
  type TaskVolume,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import { TaskError } from "../errors.ts";
import type { TaskAssignment } from "../interfaces.ts";
import type { EngineMonitor } from "./monitor.ts";
import { getSandboxName } from "./names.ts";
import { VolumeFileAccessor } from "./volume-access.ts";
import { findNfsOptions, getVolumeSettings, listEngineVolumes } from "./volumes.ts";

export interface VolumePermissionOptions {
  readonly engine: DockerClient;
  readonly monitor: EngineMonitor;
  readonly logger: Logger;
  readonly privateFiles: Pick<PrivateFileWriter, "fixedOwner" | "shareWithGroup">;
}

/** Lets a task's containers write to its volumes. The task's sandbox must be running. */
export async function setVolumePermissions(
  options: VolumePermissionOptions,
  work: TaskAssignment,
  signal: AbortSignal,
): Promise<void> {
  const { VolumeGroup: group, VolumeGroupChange: policy } = work.task.spec;
  const access = new VolumeFileAccessor(options, getSandboxName(work.task));
  for (const volume of listEngineVolumes(work.task.spec)) {
    // The permissions of an export are the server's, which usually denies root any change.
    if (findNfsOptions(work, volume) !== undefined) continue;
    const { Name } = getVolumeSettings(work, volume);
    const row = findRowToShare(work, volume);
    // The root comes last, so that an interrupted change is repeated.
    if (group !== undefined && policy !== undefined && row !== undefined)
      if (policy === "always" || !(await access.isSharedWith(Name, group)))
        await shareFiles(options, row, group, signal);
    await access.setPermissions(Name, group);
  }
}

/** Returns the row of a persistent volume if the task writes to it and may change its files. */
function findRowToShare(
  { task, assigned }: TaskAssignment,
  { Name }: TaskVolume,
): VolumeRow | undefined {
  const volumeId = task.volumes?.find(({ name }) => name === Name)?.volumeId;
  const row = assigned.volumes?.find(({ id }) => id === volumeId);
  const isWritten = listContainers(task.spec).some(({ Mounts = [] }) =>
    Mounts.some(({ Type, Source, ReadOnly }) => Type === "task" && Source === Name && !ReadOnly),
  );
  const isAllowed =
    row !== undefined && (isEngineManagedVolume(row) || row.spec.Dedicated === true);
  return isWritten && isAllowed ? row : undefined;
}

/** Changes the files on the host, because the engine's API could only rewrite them. */
async function shareFiles(
  { engine, monitor, logger, privateFiles }: VolumePermissionOptions,
  row: VolumeRow,
  group: number,
  signal: AbortSignal,
): Promise<void> {
  const volume = row.spec.Name;
  const path = `/volumes/${encodeURIComponent(getVolumeLocalName(row))}`;
  const { Mountpoint } = await engine.inspect(path, signal);
  const directory = row.spec.Driver?.Options?.["device"] ?? String(Mountpoint);
  const gid = group + monitor.idOffset.gid;
  try {
    const isPossible =
      privateFiles.fixedOwner === undefined && monitor.localDirectory !== undefined;
    if (isPossible && (await privateFiles.shareWithGroup(directory, gid, signal))) return;
  } catch (error) {
    signal.throwIfAborted();
    const message = `cannot apply group ${group} to volume ${volume}: ${getErrorMessage(error)}`;
    throw new TaskError(message, { cause: error });
  }
  logger.warn("Existing files keep their group; run the agent as root on the engine's host", {
    volume,
  });
}
