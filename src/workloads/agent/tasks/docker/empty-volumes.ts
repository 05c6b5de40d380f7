// Finds the anonymous volumes that a job has left empty. It reads them through the Docker API,
// because an agent without root cannot read the engine's volume directories.

import { extract } from "tar-stream";
import type { DockerClient } from "../../../../lib/docker-client/index.ts";
import { getAnonymousVolumeName, type TaskRow } from "../../../../model/workload/index.ts";
import { listContainerMounts } from "./volume-users.ts";

/** Returns the names of the slot's anonymous volumes that an exited container sees empty. */
export async function listEmptyAnonymousVolumes(
  engine: DockerClient,
  task: TaskRow,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const container = `/containers/${task.status.containerId}`;
  const mounts = listContainerMounts(await engine.inspect(`${container}/json`, signal));
  const empty: string[] = [];
  for (const { Name, Destination } of mounts) {
    const path = String(Destination);
    const ownName = getAnonymousVolumeName(task, path);
    const name = task.adoptedVolumes?.[ownName] ?? ownName;
    const archivePath = `${container}/archive?${new URLSearchParams({ path })}`;
    if (Name === name && (await isEmptyDirectory(engine, archivePath, signal))) empty.push(name);
  }
  return empty;
}

/** Reads at most two entries of an archive. The first is the directory itself. */
async function isEmptyDirectory(
  engine: DockerClient,
  path: string,
  signal: AbortSignal,
): Promise<boolean> {
  const response = await engine.stream({ method: "GET", path, signal });
  const archive = extract();
  response.on("error", (error) => archive.destroy(error)).pipe(archive);
  try {
    let entries = 0;
    for await (const entry of archive) {
      if (++entries > 1 || entry.header.type !== "directory") return false;
      entry.resume();
    }
    return entries === 1;
  } finally {
    response.destroy();
  }
}
