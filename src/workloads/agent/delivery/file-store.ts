import { randomBytes } from "node:crypto";
import { createReadStream } from "node:fs";
import { join } from "node:path";
import type { DockerClient } from "../../../lib/docker-client/index.ts";
import type { FileSystem } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { asJsonObjects, type JsonObject } from "../../../lib/util/json.ts";
import {
  type ContainerSpec,
  DELIVERED_FILES_PREFIX,
  findDeliveredFiles,
  type Mount,
} from "../../../model/workload/index.ts";
import { FILE_SET_ROOT, readFileSet } from "../archive/index.ts";
import type { DeliveryArchive, DeliveryStore } from "./store.ts";

const VOLUME_PREFIX = "kvorum-delivered-";
/** The label of a volume that holds the name of its delivery. */
const VOLUME_LABEL = "io.kvorum.delivery";
const MOUNT_POINT = "/.kvorum-files";

/** Reports whether an engine's volume holds delivered files, and therefore no user's data. */
export function isDeliveryVolume(name: string): boolean {
  return name.startsWith(VOLUME_PREFIX);
}

/**
 * Keeps each delivery of project files as an archive in the agent's private directory. For
 * containers, the engine extracts it into a volume, because the agent may not be able to set owners.
 */
export class DeliveredFileStore implements DeliveryStore {
  readonly #files: FileSystem;
  readonly #directory: string;
  readonly #engine: DockerClient | undefined;
  readonly #extractions = new Map<string, Promise<JsonObject>>();

  constructor(files: FileSystem, taskDirectory: string, engine?: DockerClient) {
    this.#files = files;
    this.#directory = join(taskDirectory, "delivered");
    this.#engine = engine;
  }

  describe(name: string): string | undefined {
    return name.startsWith(DELIVERED_FILES_PREFIX) ? "the project's files" : undefined;
  }

  async list(): Promise<readonly string[]> {
    const names = await this.#files.list(this.#directory);
    return names.flatMap((name) => /^(.+)\.tar$/.exec(name)?.[1] ?? []);
  }

  async has(name: string): Promise<boolean> {
    return (await this.#files.size(this.#getPath(name, "tar"))) !== undefined;
  }

  async read(name: string, signal: AbortSignal): Promise<DeliveryArchive> {
    const path = this.#getPath(name, "tar");
    const totalBytes = await this.#files.size(path);
    if (totalBytes === undefined) throw new KvorumError("not-found", "the files were removed");
    const read = async function* (): AsyncGenerator<Uint8Array> {
      yield* createReadStream(path, { signal });
    };
    return { chunks: read(), totalBytes };
  }

  async write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { archive, digest } = await readFileSet(chunks);
    if (name !== DELIVERED_FILES_PREFIX + digest)
      throw new KvorumError("bad-request", "the files do not match their digest");
    if (await this.has(name)) return;
    await this.#files.makeDirectory(this.#directory, { private: true });
    await this.#files.replace(this.#getPath(name, "tar"), archive);
  }

  /** Does nothing while a container has the files. */
  async remove(name: string): Promise<void> {
    const filters = JSON.stringify({ label: [`${VOLUME_LABEL}=${name}`] });
    const query = new URLSearchParams({ filters });
    const listed = await this.#engine?.inspect(`/volumes?${query}`);
    const volumes = listed?.["Volumes"];
    for (const { Name } of asJsonObjects(volumes)) {
      const response = await this.#engine?.call({ method: "DELETE", path: `/volumes/${Name}` });
      if (response?.status === 409) return;
    }
    await this.#files.remove(this.#getPath(name, "volume"));
    await this.#files.remove(this.#getPath(name, "tar"));
  }

  /** Returns a container's spec with its delivered mounts redirected to this node's copies. */
  async redirectMounts(spec: ContainerSpec): Promise<ContainerSpec> {
    const mounts: Mount[] = [];
    for (const mount of spec.Mounts ?? []) {
      const name = findDeliveredFiles(spec, mount);
      if (name === undefined || this.#engine === undefined) {
        mounts.push(mount);
        continue;
      }
      const extraction =
        this.#extractions.get(name) ??
        this.#findOrExtract(this.#engine, name, spec.Image ?? "").finally(() =>
          this.#extractions.delete(name),
        );
      this.#extractions.set(name, extraction);
      const { Name, Mountpoint } = await extraction;
      const Source = `${Mountpoint}/${FILE_SET_ROOT}`;
      // Older engines cannot mount one file of a volume, hence the bind mount. The second mount
      // marks the volume as used, so that `docker volume prune` spares it.
      mounts.push(
        { Type: "bind", Source, Target: mount.Target ?? "", ReadOnly: true },
        { ...mountVolume(`${Name}`, `/dev${MOUNT_POINT}-${mounts.length}`), ReadOnly: true },
      );
    }
    return mounts.length === 0 ? spec : { ...spec, Mounts: mounts };
  }

  /** Returns the engine's description of a volume with all files of a delivery. */
  async #findOrExtract(engine: DockerClient, name: string, image: string): Promise<JsonObject> {
    const record = this.#getPath(name, "volume");
    const known = await this.#files.read(record);
    const found = known && (await engine.call({ method: "GET", path: `/volumes/${known}` }));
    if (found?.status === 200) return JSON.parse(found.body.toString("utf8"));
    // The name is random, so that a service without host privileges cannot mount the volume.
    const Name = VOLUME_PREFIX + randomBytes(16).toString("hex");
    const body = { Name, Labels: { [VOLUME_LABEL]: name } };
    const volume = await engine.object({ method: "POST", path: "/volumes/create", body });
    // The engine writes to a volume only through a container, which never starts.
    const writer = `/containers/kvorum-${name}`;
    const removeWriter = () => engine.call({ method: "DELETE", path: `${writer}?force=1&v=1` });
    await removeWriter();
    try {
      const HostConfig = { NetworkMode: "none", Mounts: [mountVolume(Name, MOUNT_POINT)] };
      await engine.request({
        method: "POST",
        path: `/containers/create?name=kvorum-${name}`,
        body: { Image: image, Entrypoint: ["none"], Labels: body.Labels, HostConfig },
      });
      await engine.request({
        method: "PUT",
        path: `${writer}/archive?path=${MOUNT_POINT}`,
        headers: { "Content-Type": "application/x-tar" },
        body: createReadStream(this.#getPath(name, "tar")),
      });
    } finally {
      await removeWriter();
    }
    await this.#files.replace(record, Buffer.from(Name));
    return volume;
  }

  /** The `volume` file names the volume, and is written once the extraction is complete. */
  #getPath(name: string, kind: "tar" | "volume"): string {
    return join(this.#directory, `${name}.${kind}`);
  }
}

function mountVolume(Source: string, Target: string): Mount & JsonObject {
  return { Type: "volume", Source, Target, VolumeOptions: { NoCopy: true } };
}
