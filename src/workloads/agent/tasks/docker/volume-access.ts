import { buffer } from "node:stream/consumers";
import { extract, pack } from "tar-stream";
import type { DockerClient } from "../../../../lib/docker-client/index.ts";
import { parseJson } from "../../../../lib/util/encoding/json-parse.ts";
import { isJsonObject } from "../../../../lib/util/json.ts";
import { TaskError } from "../errors.ts";
import type { IdOffset } from "../task-files.ts";

/** The directory under which a sandbox mounts the task's volumes, each by its name. */
export const VOLUMES_DIRECTORY = "/volumes";

/** `os.ModeSymlink` in Go. */
const SYMLINK_MODE = 2 ** 27;
const NEW_VOLUME_MODE = 0o755;
const WORLD_WRITABLE = 0o777;
/**
 * Mode bits that give the group full access to a directory. The setgid bit makes new files inherit
 * the group.
 */
const GROUP_SHARED = 0o2070;

export interface VolumeFileAccessorOptions {
  readonly engine: DockerClient;
  readonly monitor: { readonly idOffset: IdOffset };
}

interface Attributes {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

/**
 * Inspects and changes volumes through the engine's archive API and a sandbox that mounts them.
 * This needs no privileges on the host, and the engine confines all paths to the sandbox.
 */
export class VolumeFileAccessor {
  readonly #engine: DockerClient;
  readonly #idOffset: IdOffset;
  readonly #sandbox: string;

  constructor({ engine, monitor }: VolumeFileAccessorOptions, sandbox: string) {
    this.#idOffset = monitor.idOffset;
    this.#engine = engine;
    this.#sandbox = sandbox;
  }

  /** Makes a new volume writable for all users, and sets the group that owns its root directory. */
  async setPermissions(volume: string, group: number | undefined): Promise<void> {
    const current = await this.#readAttributes(volume);
    const isNew = current.uid === 0 && current.gid === 0 && current.mode === NEW_VOLUME_MODE;
    const mode = (isNew ? WORLD_WRITABLE : current.mode) | (group === undefined ? 0 : GROUP_SHARED);
    const gid = group ?? current.gid;
    if (mode !== current.mode || gid !== current.gid)
      await this.#writeDirectory(volume, { ...current, gid, mode });
  }

  /** Reports whether a group has full access to a volume's root directory. */
  async isSharedWith(volume: string, group: number): Promise<boolean> {
    const { gid, mode } = await this.#readAttributes(volume);
    return gid === group && (mode & GROUP_SHARED) === GROUP_SHARED;
  }

  /**
   * Checks that a subpath contains no symbolic link. If `create` is set, creates missing
   * directories with the owner and mode of the volume's root. Otherwise a missing directory is an
   * error. Rejects with `TaskError`.
   */
  async checkSubpath(volume: string, subpath: string, create: boolean): Promise<void> {
    let path = volume;
    for (const name of subpath.split("/")) {
      path += `/${name}`;
      const mode = await this.#stat(path);
      if (mode === undefined && create)
        await this.#writeDirectory(path, await this.#readAttributes(volume));
      else if (mode === undefined)
        throw new TaskError(`cannot access path ${subpath} in volume ${volume}`);
      else if ((mode & SYMLINK_MODE) !== 0)
        throw new TaskError(`the subpath ${subpath} of volume ${volume} contains a symbolic link`);
    }
  }

  /** Returns a file's mode in Go's format, or `undefined` if it does not exist. */
  async #stat(path: string): Promise<number | undefined> {
    const { status, headers } = await this.#engine.call({ method: "HEAD", path: this.#url(path) });
    if (status === 404) return undefined;
    const header = headers["x-docker-container-path-stat"];
    const stat = header && parseJson(Buffer.from(String(header), "base64").toString("utf8"));
    if (!isJsonObject(stat)) throw new TaskError(`cannot inspect ${path}: status ${status}`);
    return Number(stat["mode"]);
  }

  /** Reads only the first entry of the directory's archive, since `HEAD` omits the owner. */
  async #readAttributes(path: string): Promise<Attributes> {
    const response = await this.#engine.stream({ method: "GET", path: this.#url(path) });
    const archive = extract();
    response.on("error", (error) => archive.destroy(error)).pipe(archive);
    try {
      for await (const { header } of archive) {
        const { uid = 0, gid = 0, mode = 0 } = header;
        // With `userns-remap`, the engine writes the host's IDs to archives, but reads a container's.
        const offset = this.#idOffset;
        return {
          uid: toContainerId(uid, offset.uid),
          gid: toContainerId(gid, offset.gid),
          mode: mode & 0o7777,
        };
      }
      throw new TaskError(`cannot inspect ${path}: the engine returned an empty archive`);
    } finally {
      response.destroy();
    }
  }

  async #writeDirectory(path: string, attributes: Attributes): Promise<void> {
    const archive = pack();
    archive.entry({ name: path, type: "directory", ...attributes });
    archive.finalize();
    await this.#engine.request({
      method: "PUT",
      path: this.#url(""),
      headers: { "Content-Type": "application/x-tar" },
      body: await buffer(archive),
    });
  }

  #url(path: string): string {
    const query = new URLSearchParams({ path: `${VOLUMES_DIRECTORY}/${path}` });
    return `/containers/${this.#sandbox}/archive?${query}`;
  }
}

function toContainerId(id: number, offset: number): number {
  return id >= offset ? id - offset : id;
}
