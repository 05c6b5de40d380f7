import { buffer } from "node:stream/consumers";
import { pack } from "tar-stream";
import { DockerApiError, type DockerClient } from "../../../../lib/docker-client/index.ts";
import type { FileNeedingChown } from "../task-files.ts";

const MOUNT_POINT = "/.kvorum-files";

interface PayloadWrite {
  /** The name of the container that mounts the files. */
  readonly container: string;
  /** The task's private directory on the host. */
  readonly directory: string;
  readonly payloads: readonly FileNeedingChown[];
}

/**
 * Rewrites a task's secret and config files through Docker Engine to set their owners, which a
 * non-root agent cannot do. The engine extracts an archive into the task's directory through a
 * temporary container that is never started. The task's own mounts stay read-only.
 */
export async function writeTaskFilesViaDocker(
  engine: DockerClient,
  { container, directory, payloads }: PayloadWrite,
): Promise<void> {
  const name = writerName(container);
  const { Image: image = "" } = await engine.inspect(`/containers/${container}/json`);
  const mounts = [{ Type: "bind", Source: directory, Target: MOUNT_POINT }];
  const body = {
    Image: image,
    Entrypoint: ["none"],
    HostConfig: { NetworkMode: "none", Mounts: mounts },
  };
  const archive = pack();
  for (const { file, mode, uid, gid, bytes } of payloads)
    archive.entry({ name: file, mode, uid, gid }, bytes);
  archive.finalize();
  await removeFileWriterContainer(engine, container);
  await engine.request({ method: "POST", path: `/containers/create?name=${name}`, body });
  try {
    const headers = { "Content-Type": "application/x-tar" };
    await engine.request({
      method: "PUT",
      path: `/containers/${name}/archive?path=${MOUNT_POINT}`,
      headers,
      body: await buffer(archive),
    });
  } finally {
    await removeFileWriterContainer(engine, container);
  }
}

/** Removes the temporary container that `writeTaskFilesViaDocker` creates, if it exists. */
export async function removeFileWriterContainer(
  engine: DockerClient,
  container: string,
): Promise<void> {
  try {
    await engine.request({
      method: "DELETE",
      path: `/containers/${writerName(container)}?force=1&v=1`,
    });
  } catch (error) {
    if (!(error instanceof DockerApiError && error.status === 404)) throw error;
  }
}

function writerName(container: string): string {
  return `kvorum-files-${container}`;
}
