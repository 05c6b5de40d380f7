import { posix } from "node:path";
import {
  CURRENT_VERSION_LINK,
  type DirectoryContent,
  type PrivateFileWriter,
  TimeSlicer,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { coalesceConcurrentCalls } from "../../../lib/util/async/coalesce-runs.ts";
import { memoizeByObject } from "../../../lib/util/memoize.ts";
import {
  getTaskView,
  listContainers,
  listTokenFiles,
  type Mount,
  type TaskSpec,
  type TaskVolume,
  type VolumeStorage,
} from "../../../model/workload/index.ts";
import { AccountTokenCache, type AccountTokenOptions } from "./account-tokens.ts";
import { NodeFullError, TaskError } from "./errors.ts";
import { ExpansionBudget } from "./expansion-budget.ts";
import type { TaskAssignment } from "./interfaces.ts";
import { FILE_UPDATE_RETRY_MS, FILE_VOLUME_LIMITS } from "./limits.ts";
import { FileDemand } from "./node-room.ts";
import { resolveValueSource, type TaskFields } from "./task-data.ts";
import type { IdOffset, TaskFileStore } from "./task-files.ts";

type FileVolume = Extract<VolumeStorage, { kind: "files" }>;

/** A volume whose sources have been looked up. */
interface ResolvedVolume {
  readonly name: string;
  readonly demand: FileDemand;
  readonly sources: readonly {
    readonly source: FileVolume["files"][number];
    readonly values: ReturnType<typeof resolveValueSource>;
  }[];
}

/** The latest inputs of a task's volumes, and the state of their writes. */
interface TaskVolumes {
  work: TaskAssignment;
  fields: TaskFields;
  readonly tokens: AccountTokenCache | undefined;
  readonly write: () => Promise<void>;
  lastWrite?: Promise<void>;
  retryTimer?: Disposable;
  isReleased: boolean;
}

const GROUP_READABLE = 0o440;
const WORLD_READABLE = 0o444;

/** Writes the `Files` volumes of tasks next to their secrets, on a tmpfs if possible. */
export class FileVolumeWriter implements Disposable {
  readonly #taskFiles: TaskFileStore;
  readonly #files: PrivateFileWriter;
  readonly #options: AccountTokenOptions;
  readonly #tasks = new Map<string, TaskVolumes>();

  constructor(taskFiles: TaskFileStore, files: PrivateFileWriter, options: AccountTokenOptions) {
    this.#options = options;
    this.#taskFiles = taskFiles;
    this.#files = files;
  }

  /**
   * Updates all mounted volumes of a task. If required data is missing for a volume, or it exceeds
   * the task's limits, leaves that volume unchanged, writes the remaining volumes, and then rejects
   * with `TaskError`. If the node has no room, new volumes are rejected with `NodeFullError`, and
   * existing ones are updated later.
   */
  write(work: TaskAssignment, fields: TaskFields): Promise<void> {
    const state = this.#tasks.get(work.task.id) ?? this.#track(work, fields);
    state.work = work;
    state.fields = fields;
    return state.write();
  }

  /** Stops updating the task's volumes, and resolves when no write of the task is in progress. */
  async release(taskId: string): Promise<void> {
    const state = this.#tasks.get(taskId);
    if (state === undefined) return;
    stopUpdates(state);
    await Promise.allSettled([state.lastWrite]);
    this.#tasks.delete(taskId);
  }

  [Symbol.dispose](): void {
    for (const state of this.#tasks.values()) stopUpdates(state);
  }

  #track(work: TaskAssignment, fields: TaskFields): TaskVolumes {
    const { task } = work;
    const write = coalesceConcurrentCalls((): Promise<void> => {
      state.lastWrite = this.#writeAll(state);
      return state.lastWrite;
    });
    const hasTokens = listTokenFiles(task.spec).length > 0;
    const tokens = hasTokens ? new AccountTokenCache(task, this.#options, write) : undefined;
    const state: TaskVolumes = { work, fields, tokens, write, isReleased: false };
    this.#tasks.set(task.id, state);
    return state;
  }

  async #writeAll(state: TaskVolumes): Promise<void> {
    const { id, spec } = state.work.task;
    const volumes = getTaskView(spec).storage.flatMap((storage) =>
      storage.kind === "files" && storage.isMounted ? [storage] : [],
    );
    if (volumes.length === 0 || state.isReleased) return;
    await this.#taskFiles.createDirectory(id, { uid: -1, gid: -1 });
    // Volumes with tokens are a group of their own, so that a grown config cannot stop their refresh.
    const tokenVolumes = new Set(spec.Volumes?.flatMap(({ Name, Tokens }) => (Tokens ? Name : [])));
    const results = await Promise.allSettled([
      this.#writeGroup(
        state,
        volumes.filter(({ name }) => !tokenVolumes.has(name)),
      ),
      this.#writeGroup(
        state,
        volumes.filter(({ name }) => tokenVolumes.has(name)),
      ),
    ]);
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  /**
   * Writes volumes that share a size limit. Free space is checked for all new volumes at once, so a
   * task that does not fit writes none of them.
   */
  async #writeGroup(state: TaskVolumes, volumes: readonly FileVolume[]): Promise<void> {
    if (volumes.length === 0) return;
    const { work, fields, tokens } = state;
    const { room, hostFiles } = this.#taskFiles;
    const directory = await this.#taskFiles.getDirectory(work.task.id);
    const offset = await this.#taskFiles.getIdOffset(work.task);
    const getPath = ({ name }: ResolvedVolume): string => getFileVolumePath(directory, name);
    const slicer = new TimeSlicer(this.#options.clock);
    const budget = createBudget();
    const errors: unknown[] = [];
    const recordError = (error: unknown): undefined => void errors.push(error);
    const [created, existing]: [ResolvedVolume[], ResolvedVolume[]] = [[], []];
    for (const volume of volumes) {
      const complete = await withTokens(work.task.spec, volume, tokens);
      const resolved = await slicer
        .drive(resolveVolume(complete, { work, fields }, budget))
        .catch(recordError);
      if (resolved === undefined) continue;
      const size = await hostFiles.size(`${getPath(resolved)}/${CURRENT_VERSION_LINK}`);
      (size === undefined ? created : existing).push(resolved);
    }
    const writeVolume = async (volume: ResolvedVolume, isUpdate: boolean): Promise<void> => {
      if (state.isReleased) return;
      const content = await slicer.drive(this.#buildContent(work.task.spec, volume, offset));
      const isChanged = isUpdate && !(await this.#files.hasContent(getPath(volume), content));
      if (isChanged && !(await this.#admitUpdate(state, volume))) return;
      await this.#files.replaceDirectory(getPath(volume), content);
    };
    await room.enqueueWrite(sumDemands([...created, ...existing]), async () => {
      for (const volume of existing) await writeVolume(volume, true).catch(recordError);
      if (created.length > 0) await room.checkFiles(sumDemands(created));
      for (const volume of created) await writeVolume(volume, false).catch(recordError);
    });
    if (errors.length > 0) throw errors[0];
  }

  /** Reports whether a volume's new version fits beside the old one. If not, schedules a retry. */
  async #admitUpdate(state: TaskVolumes, { demand }: ResolvedVolume): Promise<boolean> {
    const { clock, logger } = this.#options;
    try {
      await this.#taskFiles.room.checkFiles(demand);
      return true;
    } catch (error) {
      if (!(error instanceof NodeFullError)) throw error;
      logger.warn("Cannot update the files of a task yet", {
        task: state.work.task.id,
        error: error.message,
      });
      state.retryTimer?.[Symbol.dispose]();
      if (!state.isReleased)
        state.retryTimer = clock.after(
          FILE_UPDATE_RETRY_MS,
          () => void state.write().catch(crashOnBug),
        );
      return false;
    }
  }

  *#buildContent(
    spec: TaskSpec,
    volume: ResolvedVolume,
    offset: IdOffset,
  ): Generator<void, DirectoryContent> {
    const canSetGroup = this.#files.fixedOwner === undefined;
    // Granting read access is safe: every container of the task belongs to the volume's group, and
    // the parent directory blocks other users on the node.
    const groupMode = canSetGroup ? GROUP_READABLE : WORLD_READABLE;
    const hasGroup = spec.VolumeGroup !== undefined || offset.gid > 0;
    const addedMode = spec.VolumeGroup === undefined ? 0 : groupMode;
    const files = new Map<string, DirectoryContent["files"][number]>();
    const topNames = new Set<string | undefined>();
    for (const { source, values } of volume.sources) {
      for (const [key, base64] of values) {
        const path = normalizeFilePath(posix.join(source.Path, key));
        files.set(path, { path, base64, mode: (source.Mode & 0o777) | addedMode });
        topNames.add(path.split("/")[0]);
        yield;
      }
    }
    return {
      files: [...files.values()],
      mountPoints: listMountPoints(spec, volume.name).filter(
        (path) => !topNames.has(path.split("/")[0]),
      ),
      gid: canSetGroup && hasGroup ? (spec.VolumeGroup ?? 0) + offset.gid : -1,
      ...(canSetGroup && offset.uid > 0 && { uid: offset.uid }),
    };
  }
}

function stopUpdates(state: TaskVolumes): void {
  state.isReleased = true;
  state.tokens?.[Symbol.dispose]();
  state.retryTimer?.[Symbol.dispose]();
}

/** Looks up and measures a volume's data. Throws `TaskError` if it is missing or too large. */
function* resolveVolume(
  { name, files }: FileVolume,
  { work, fields }: Pick<TaskVolumes, "work" | "fields">,
  budget: ExpansionBudget,
): Generator<void, ResolvedVolume> {
  budget.check();
  const demand = new FileDemand();
  const sources: ResolvedVolume["sources"][number][] = [];
  for (const source of files) {
    yield;
    const values = resolveValueSource(work, source, fields);
    budget.spendEntries(source.Path, values);
    // Each file also needs its parent directories and a link.
    const inodes = source.Path.split("/").length + 1;
    for (const [, base64] of values) demand.add(Buffer.byteLength(base64, "base64"), inodes);
    sources.push({ source, values });
  }
  return { name, demand, sources };
}

function sumDemands(volumes: readonly ResolvedVolume[]): FileDemand {
  const sum = new FileDemand();
  for (const { demand } of volumes) sum.add(demand.space, demand.inodes);
  return sum;
}

function createBudget(): ExpansionBudget {
  return new ExpansionBudget("files in secret, config and metadata volumes", FILE_VOLUME_LIMITS);
}

/** Adds a volume's tokens to its files. A token that the leader withholds gets no file. */
async function withTokens(
  spec: TaskSpec,
  volume: FileVolume,
  cache: AccountTokenCache | undefined,
): Promise<FileVolume> {
  const own = cache && spec.Volumes?.find(({ Name }) => Name === volume.name)?.Tokens;
  if (cache === undefined || own === undefined) return volume;
  const [tokens, all] = [await cache.get(), listTokenFiles(spec)];
  const files = own.flatMap((file) => {
    const Value = tokens[all.indexOf(file)];
    return Value ? { Path: file.Path, Mode: file.Mode, Value } : [];
  });
  return { ...volume, files: [...volume.files, ...files] };
}

/** Returns the location of a `Files` volume within the task's private directory. */
export function getFileVolumePath(taskDirectory: string, name: string): string {
  return `${taskDirectory}/volume-${encodeURIComponent(name)}`;
}

/** Returns the task volumes that at least one container mounts. */
export function listMountedVolumes(spec: TaskSpec): readonly TaskVolume[] {
  const mounts = listContainers(spec).flatMap(({ Mounts = [] }) => Mounts);
  return (spec.Volumes ?? []).filter(({ Name }) => mounts.some((mount) => isMountOf(mount, Name)));
}

/**
 * Returns a path within a volume in its normal form, or an empty string for the volume's root.
 * Throws `TaskError` if the path leaves the volume.
 */
export function normalizeSubpath(path: string): string {
  const names = path.split("/").filter((name) => name !== "" && name !== ".");
  if (path.startsWith("/") || names.includes("..") || path.includes("\0"))
    throw new TaskError(`the path ${JSON.stringify(path)} must be relative and stay in its volume`);
  return names.join("/");
}

function normalizeFilePath(path: string): string {
  const normal = normalizeSubpath(path);
  // Names that start with `..` are reserved for the internal directories that hold each version of
  // the files.
  if (normal === "" || normal.startsWith(".."))
    throw new TaskError(`${JSON.stringify(path)} is not a valid file name in a volume`);
  return normal;
}

/**
 * Lists the mount points of other mounts that are nested in a volume. The engine cannot create
 * these directories, because the volume is read-only.
 */
function listMountPoints(spec: TaskSpec, name: string): readonly string[] {
  return listContainers(spec).flatMap(({ Mounts = [] }) => {
    const whole = Mounts.filter(({ VolumeOptions }) => !VolumeOptions?.Subpath);
    return whole
      .filter((mount) => isMountOf(mount, name))
      .flatMap(({ Target = "/" }) => {
        const prefix = posix.join("/", Target, "/");
        return listTargets(Mounts)
          .filter((target) => target.startsWith(prefix))
          .map((target) => target.slice(prefix.length));
      })
      .filter((path) => path !== "" && !path.startsWith(".."));
  });
}

/** Returns the normalized targets. They are cached, because each is compared with all others. */
const listTargets = memoizeByObject((mounts: readonly Mount[]): readonly string[] =>
  mounts.map(({ Target = "/" }) => posix.resolve("/", Target)),
);

function isMountOf({ Type, Source }: Mount, name: string): boolean {
  return Type === "task" && Source === name;
}
