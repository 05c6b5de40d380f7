import type { DockerClient } from "../../../../lib/docker-client/index.ts";
import type { FileSystem } from "../../../../lib/platform/index.ts";
import { isJsonArray, isJsonObject, type JsonObject } from "../../../../lib/util/json.ts";
import { wrapDockerErrors } from "./errors.ts";
import { isTaskSandbox } from "./ownership.ts";

/** A subpath that is bind-mounted from a volume's directory on the host. */
export interface SubpathBindMount {
  readonly volume: string;
  readonly hostPath: string;
}

export interface PausedContainersFile {
  readonly files: Pick<FileSystem, "read" | "replace" | "remove">;
  /** A file with the IDs of the paused containers, so that a crash does not leave them paused. */
  readonly path: string;
}

/**
 * Prevents volume subpaths from changing between their validation and the container's start. This
 * is needed on engines that cannot mount subpaths themselves. Another container could otherwise
 * replace a directory with a symbolic link, which the engine would follow on the host.
 */
export class SubpathGuard {
  readonly #engine: DockerClient;
  readonly #list: PausedContainersFile;
  readonly #unguardedStarts = new Set<Promise<unknown>>();
  #guardedStart: Promise<unknown> = Promise.resolve();
  /**
   * Whether containers may have been left paused. Initially true, because the previous agent
   * process may have crashed before resuming them.
   */
  #mayHavePaused = true;

  constructor(engine: DockerClient, list: PausedContainersFile) {
    this.#engine = engine;
    this.#list = list;
  }

  /**
   * Calls `start` to start a container. If the container mounts subpaths, the call runs
   * exclusively, and all containers that could modify those subpaths are paused until it finishes.
   */
  async run(subpaths: readonly SubpathBindMount[], start: () => Promise<unknown>): Promise<void> {
    if (subpaths.length > 0) return this.#runExclusively(() => this.#whilePaused(subpaths, start));
    const started = Promise.allSettled([this.#guardedStart]).then(start);
    this.#unguardedStarts.add(started);
    await started.finally(() => this.#unguardedStarts.delete(started));
  }

  /** Resumes the containers that a crash or an engine outage left paused. */
  async recover(): Promise<void> {
    if (!this.#mayHavePaused) return;
    const resumed = Promise.allSettled([this.#guardedStart]).then(() => this.#resume());
    this.#guardedStart = resumed;
    await resumed;
  }

  #runExclusively(operation: () => Promise<void>): Promise<void> {
    const done = Promise.allSettled([this.#guardedStart, ...this.#unguardedStarts]).then(operation);
    this.#guardedStart = done;
    return done;
  }

  async #whilePaused(
    subpaths: readonly SubpathBindMount[],
    start: () => Promise<unknown>,
  ): Promise<void> {
    await this.#resume();
    const running = await this.#engine.list("/containers/json");
    const writers = running
      .filter((container) => container["State"] === "running" && canModify(container, subpaths))
      .map(({ Id }) => String(Id));
    try {
      this.#mayHavePaused = writers.length > 0;
      if (this.#mayHavePaused)
        await this.#list.files.replace(this.#list.path, Buffer.from(writers.join(" ")));
      for (const id of writers) {
        const pause = () =>
          this.#engine.request({ method: "POST", path: `/containers/${id}/pause` });
        // The container has exited meanwhile.
        await wrapDockerErrors(pause, { ignoredStatuses: [404, 409] });
      }
      await start();
    } finally {
      await this.#resume();
    }
  }

  async #resume(): Promise<void> {
    if (!this.#mayHavePaused) return;
    const { files, path } = this.#list;
    for (const id of (await files.read(path))?.toString().split(" ") ?? [])
      await this.#engine.call({ method: "POST", path: `/containers/${id}/unpause` });
    await files.remove(path);
    this.#mayHavePaused = false;
  }
}

/** Reports whether a listed container can write to a directory above one of the subpaths. */
function canModify(container: JsonObject, subpaths: readonly SubpathBindMount[]): boolean {
  const { Mounts } = container;
  if (!isJsonArray(Mounts) || isTaskSandbox(container)) return false;
  return Mounts.filter(isJsonObject).some(({ RW, Name, Source }) =>
    subpaths.some(({ volume, hostPath }) => {
      // Ignore containers that mount a parent directory of the volume, because they already have
      // access to the host.
      const isInside = typeof Source === "string" && Source.includes(`/${volume}/`);
      return RW === true && (Name === volume || (isInside && hostPath.startsWith(`${Source}/`)));
    }),
  );
}
