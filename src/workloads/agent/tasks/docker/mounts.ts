import { CURRENT_VERSION_LINK, type FileSystem } from "../../../../lib/platform/index.ts";
import type { JsonObject } from "../../../../lib/util/json.ts";
import {
  type ContainerSpec,
  getTmpfsOptions,
  type Mount,
  type TaskVolume,
} from "../../../../model/workload/index.ts";
import { TaskError } from "../errors.ts";
import { getFileVolumePath, normalizeSubpath } from "../file-volumes.ts";
import type { TaskAssignment } from "../interfaces.ts";
import {
  listSecretAndConfigFiles,
  type SecretOrConfigFile,
  type TaskFileStore,
} from "../task-files.ts";
import { getObjectField } from "./container-state.ts";
import { getSandboxName } from "./names.ts";
import { type PausedContainersFile, type SubpathBindMount, SubpathGuard } from "./subpath-guard.ts";
import { VolumeFileAccessor, type VolumeFileAccessorOptions } from "./volume-access.ts";
import { getVolumeSettings } from "./volumes.ts";

/** The Engine API versions that introduced mount options. Older engines ignore them. */
const SINCE = {
  createMountpoint: "1.42",
  subpath: "1.45",
} as const;

export interface ContainerMountBuilderOptions extends VolumeFileAccessorOptions {
  readonly files: TaskFileStore;
  readonly hostFiles: Pick<FileSystem, "size" | "readAt">;
  readonly pausedList: PausedContainersFile;
}

/** The mount-related fields of `HostConfig`. */
export interface HostConfigMounts {
  readonly Mounts: readonly JsonObject[];
  readonly Binds?: readonly string[];
  readonly Tmpfs?: Readonly<Record<string, string>>;
}

/** Translates a container's mounts, secrets and configs to mounts that the engine supports. */
export class ContainerMountBuilder {
  readonly guard: SubpathGuard;
  readonly #options: ContainerMountBuilderOptions;

  constructor(options: ContainerMountBuilderOptions) {
    this.#options = options;
    this.guard = new SubpathGuard(options.engine, options.pausedList);
  }

  /**
   * Returns the volume mounts that have a subpath, or an empty list if Docker Engine supports
   * subpaths natively. The agent must emulate these mounts.
   */
  async listEmulated({ Mounts = [] }: ContainerSpec): Promise<readonly Mount[]> {
    const mounts = Mounts.filter((mount) => mount.Type === "volume" && getSubpath(mount) !== "");
    return mounts.length === 0 || (await this.#options.engine.supports(SINCE.subpath))
      ? []
      : mounts;
  }

  /**
   * Creates any mount sources that must exist before the container is created, and returns the
   * mounts for `HostConfig`. Templates in `spec` must already be expanded.
   */
  async prepare(work: TaskAssignment, spec: ContainerSpec): Promise<HostConfigMounts> {
    const { engine } = this.#options;
    const mounts: Mount[] = [];
    const binds: string[] = [];
    const tmpfs: [target: string, options: string][] = [];
    for (const mount of spec.Mounts ?? []) {
      const tmpfsOptions = getTmpfsOptions(spec, mount);
      if (tmpfsOptions.length > 0)
        tmpfs.push([mount.Target ?? "", formatTmpfs(mount, tmpfsOptions)]);
      else if (
        mount.BindOptions?.CreateMountpoint &&
        !(await engine.supports(SINCE.createMountpoint))
      )
        binds.push(formatBind(mount));
      else mounts.push(await this.#translate(work, mount));
    }
    const all = [...mounts, ...(await this.#preparePayloads(work, spec))];
    return {
      Mounts: all.map(mountToJson),
      ...(binds.length > 0 && { Binds: binds }),
      ...(tmpfs.length > 0 && { Tmpfs: Object.fromEntries(tmpfs) }),
    };
  }

  /**
   * Starts a container. If the engine does not support volume subpaths, the agent validates the
   * subpaths first.
   */
  async start(
    work: TaskAssignment,
    spec: ContainerSpec,
    start: () => Promise<unknown>,
  ): Promise<void> {
    const { engine } = this.#options;
    const volumes = (spec.Mounts ?? []).flatMap((mount) => toVolumeMount(work, mount) ?? []);
    if (volumes.length === 0 || (await engine.supports(SINCE.subpath))) return void (await start());
    const emulated = volumes.filter((mount) => getSubpath(mount) !== "");
    const subpaths = await Promise.all(emulated.map((mount) => this.#locate(mount)));
    const access = new VolumeFileAccessor(this.#options, getSandboxName(work.task));
    await this.guard.run(subpaths, async () => {
      for (const mount of emulated)
        await access.checkSubpath(mount.Source ?? "", getSubpath(mount), false);
      await start();
    });
  }

  async #translate(work: TaskAssignment, mount: Mount): Promise<Mount> {
    const { engine } = this.#options;
    const volumeMount = toVolumeMount(work, mount);
    if (volumeMount === undefined)
      return mount.Type === "task" ? this.#bindFileVolume(work, mount) : mount;
    const subpath = getSubpath(mount);
    if (subpath === "") return volumeMount;
    const isNative = await engine.supports(SINCE.subpath);
    if (mount.Type === "task" || !isNative) {
      const access = new VolumeFileAccessor(this.#options, getSandboxName(work.task));
      await access.checkSubpath(volumeMount.Source ?? "", subpath, mount.Type === "task");
    }
    if (isNative) return volumeMount;
    const { hostPath, isAlwaysMounted } = await this.#locate(volumeMount);
    // A volume with a driver or options is mounted on the host only while a container uses it, so
    // its subpaths require a running sandbox.
    if (!isAlwaysMounted && work.run === undefined)
      throw new TaskError(
        `a subpath of volume ${mount.Source} needs Engine API ${SINCE.subpath} or later, because the volume has a driver or options`,
      );
    return bind(hostPath, mount.Target, mount.ReadOnly === true);
  }

  async #locate(mount: Mount): Promise<SubpathBindMount & { readonly isAlwaysMounted: boolean }> {
    const { Source: name = "" } = mount;
    const path = `/volumes/${encodeURIComponent(name)}`;
    const volume = await this.#options.engine.inspect(path);
    const { Mountpoint, Driver } = volume;
    if (typeof Mountpoint !== "string" || Mountpoint === "")
      throw new TaskError(`cannot mount a subpath of volume ${name}: it has no path on the host`);
    const hasOptions = Object.keys(getObjectField(volume, "Options")).length > 0;
    return {
      volume: name,
      hostPath: `${Mountpoint}/${getSubpath(mount)}`,
      isAlwaysMounted: Driver === "local" && !hasOptions,
    };
  }

  async #bindFileVolume({ task }: TaskAssignment, mount: Mount): Promise<Mount> {
    const { files, hostFiles } = this.#options;
    const directory = getFileVolumePath(await files.getDirectory(task.id), mount.Source ?? "");
    const subpath = getSubpath(mount);
    if (subpath === "") return bind(directory, mount.Target, true);
    const source = `${directory}/${CURRENT_VERSION_LINK}/${subpath}`;
    if ((await hostFiles.size(source)) !== undefined) return bind(source, mount.Target, true);
    // As in Kubernetes, a subpath that does not exist is an empty directory.
    return { Type: "tmpfs", Target: mount.Target ?? "", ReadOnly: true };
  }

  /**
   * Creates empty host files for the bind mounts of secrets and configs. Their contents are written
   * when the container starts.
   */
  async #preparePayloads({ task }: TaskAssignment, spec: ContainerSpec): Promise<readonly Mount[]> {
    const { files } = this.#options;
    const payloads = listSecretAndConfigFiles(spec);
    if (payloads.length > 0) await files.createDirectory(task.id, { uid: -1, gid: -1 });
    for (const { file } of payloads) await files.touch(task.id, file);
    const directory = await files.getDirectory(task.id);
    return payloads.map((payload) =>
      bind(`${directory}/${payload.file}`, resolveTargetPath(payload), true),
    );
  }
}

export function mountToJson(mount: Mount): JsonObject {
  return JSON.parse(JSON.stringify(mount)) as JsonObject;
}

/**
 * Converts a mount to a Docker volume mount. Returns `undefined` if the mount is not backed by a
 * Docker volume.
 */
function toVolumeMount(work: TaskAssignment, mount: Mount): Mount | undefined {
  if (mount.Type !== "task") return mount.Type === "volume" ? mount : undefined;
  const volume = findTaskVolume(work, mount);
  if (volume.Files !== undefined) return undefined;
  const subpath = getSubpath(mount);
  return {
    Type: "volume",
    Source: getVolumeSettings(work, volume).Name,
    Target: mount.Target ?? "",
    ReadOnly: mount.ReadOnly === true,
    VolumeOptions: { NoCopy: true, ...(subpath !== "" && { Subpath: subpath }) },
  };
}

function findTaskVolume({ task }: TaskAssignment, { Source }: Mount): TaskVolume {
  const volume = task.spec.Volumes?.find(({ Name }) => Name === Source);
  if (volume === undefined) throw new TaskError(`the task has no volume ${JSON.stringify(Source)}`);
  return volume;
}

function getSubpath({ VolumeOptions }: Mount): string {
  return normalizeSubpath(VolumeOptions?.Subpath ?? "");
}

function bind(Source: string, Target: string | undefined, ReadOnly: boolean): Mount {
  return { Type: "bind", Source, Target: Target ?? "", ReadOnly };
}

/**
 * Formats an entry of `HostConfig.Binds`. For such entries, the engine creates the source directory
 * if it is missing.
 */
function formatBind({ Source = "", Target = "", ReadOnly, BindOptions }: Mount): string {
  if (!Source.startsWith("/") || `${Source}${Target}`.includes(":") || BindOptions?.NonRecursive)
    throw new TaskError(`creating ${Source} needs Engine API ${SINCE.createMountpoint} or later`);
  const options = [ReadOnly === true ? "ro" : "rw", BindOptions?.Propagation || []].flat();
  return `${Source}:${Target}:${options.join(",")}`;
}

/** Formats a value of `HostConfig.Tmpfs`, whose options every version of the engine applies. */
function formatTmpfs({ ReadOnly, TmpfsOptions = {} }: Mount, options: readonly string[]): string {
  const { SizeBytes, Mode } = TmpfsOptions;
  const size = SizeBytes ? [`size=${SizeBytes}`] : [];
  const mode = Mode ? [`mode=${Mode.toString(8)}`] : [];
  return [ReadOnly === true ? "ro" : "rw", ...size, ...mode, ...options].join(",");
}

/**
 * Resolves a secret's or config's mount path. As in Docker, relative secret paths are under
 * `/run/secrets` and relative config paths under `/`.
 */
function resolveTargetPath({ kind, target }: SecretOrConfigFile): string {
  if (target.startsWith("/")) return target;
  return kind === "secret" ? `/run/secrets/${target}` : `/${target}`;
}
