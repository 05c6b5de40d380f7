import { posix } from "node:path";
import type { DirectoryContent, PrivateFileWriter } from "../../lib/platform/index.ts";
import {
  getTaskView,
  listContainers,
  listTokenFiles,
  type Mount,
  type TaskSpec,
  type TaskVolume,
  type VolumeStorage,
} from "../../model/workload/index.ts";
import { AccountTokenCache, type AccountTokenOptions } from "./account-tokens.ts";
import { TaskError } from "./errors.ts";
import { ExpansionBudget } from "./expansion-budget.ts";
import type { TaskAssignment } from "./interfaces.ts";
import { FILE_VOLUME_LIMITS } from "./limits.ts";
import { resolveValueSource, type TaskFields } from "./task-data.ts";
import type { IdOffset, TaskFileStore } from "./task-files.ts";

type FileVolume = Extract<VolumeStorage, { kind: "files" }>;

interface ContentOptions {
  readonly fields: TaskFields;
  readonly offset: IdOffset;
  readonly budget: ExpansionBudget;
}

const GROUP_READABLE = 0o440;
const WORLD_READABLE = 0o444;

/** Writes the `Files` volumes of tasks next to their secrets, on a tmpfs if possible. */
export class FileVolumeWriter implements Disposable {
  readonly #taskFiles: TaskFileStore;
  readonly #files: PrivateFileWriter;
  /** The latest write, by task ID. */
  readonly #writes = new Map<string, Promise<void>>();
  readonly #tokenOptions: AccountTokenOptions;
  /** The tasks that have service account tokens, by ID. `rewrite` repeats the task's last write. */
  readonly #tokens = new Map<
    string,
    { readonly cache: AccountTokenCache; rewrite: () => Promise<void> }
  >();

  constructor(taskFiles: TaskFileStore, files: PrivateFileWriter, tokens: AccountTokenOptions) {
    this.#tokenOptions = tokens;
    this.#taskFiles = taskFiles;
    this.#files = files;
  }

  /**
   * Updates all mounted volumes of a task. If required data is missing for a volume, or it exceeds
   * the task's limits, leaves that volume unchanged, writes the remaining volumes, and then rejects
   * with `TaskError`.
   */
  write(work: TaskAssignment, fields: TaskFields): Promise<void> {
    const { id } = work.task;
    const tokens = this.#followTokens(work, fields);
    const write: Promise<void> = this.#settled(id)
      .then(() => this.#writeAll(work, fields, tokens))
      .finally(() => {
        if (this.#writes.get(id) === write) this.#writes.delete(id);
      });
    this.#writes.set(id, write);
    return write;
  }

  /** Stops refreshing the task's tokens, and resolves when no write of the task is in progress. */
  async release(taskId: string): Promise<void> {
    this.#tokens.get(taskId)?.cache[Symbol.dispose]();
    this.#tokens.delete(taskId);
    await this.#settled(taskId);
  }

  [Symbol.dispose](): void {
    for (const { cache } of this.#tokens.values()) cache[Symbol.dispose]();
  }

  async #settled(taskId: string): Promise<void> {
    await Promise.allSettled([this.#writes.get(taskId)]);
  }

  /** Keeps the task's tokens fresh, and repeats this write after each refresh. */
  #followTokens(work: TaskAssignment, fields: TaskFields): AccountTokenCache | undefined {
    const { task } = work;
    if (listTokenFiles(task.spec).length === 0) return undefined;
    const onRefresh = (): Promise<void> | undefined => this.#tokens.get(task.id)?.rewrite();
    const cache =
      this.#tokens.get(task.id)?.cache ??
      new AccountTokenCache(task, this.#tokenOptions, onRefresh);
    this.#tokens.set(task.id, { cache, rewrite: () => this.write(work, fields) });
    return cache;
  }

  async #writeAll(
    work: TaskAssignment,
    fields: TaskFields,
    tokens: AccountTokenCache | undefined,
  ): Promise<void> {
    const { id, spec } = work.task;
    const volumes = getTaskView(spec).storage.flatMap((storage) =>
      storage.kind === "files" && storage.isMounted ? [storage] : [],
    );
    if (volumes.length === 0) return;
    await this.#taskFiles.createDirectory(id, { uid: -1, gid: -1 });
    const directory = await this.#taskFiles.getDirectory(id);
    const offset = await this.#taskFiles.getIdOffset(work.task);
    // Volumes with tokens have their own budget, so that a grown config cannot stop their refresh.
    const [dataBudget, tokenBudget] = [createBudget(), createBudget()];
    const results = await Promise.allSettled(
      volumes.map(async (volume) => {
        const complete = await withTokens(spec, volume, tokens);
        const budget = complete === volume ? dataBudget : tokenBudget;
        await this.#files.replaceDirectory(
          getFileVolumePath(directory, volume.name),
          this.#buildContent(work, complete, { fields, offset, budget }),
        );
      }),
    );
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  #buildContent(
    work: TaskAssignment,
    volume: FileVolume,
    { fields, offset, budget }: ContentOptions,
  ): DirectoryContent {
    const { spec } = work.task;
    const canSetGroup = this.#files.fixedOwner === undefined;
    // Granting read access is safe: every container of the task belongs to the volume's group, and
    // the parent directory blocks other users on the node.
    const groupMode = canSetGroup ? GROUP_READABLE : WORLD_READABLE;
    const hasGroup = spec.VolumeGroup !== undefined || offset.gid > 0;
    const addedMode = spec.VolumeGroup === undefined ? 0 : groupMode;
    budget.check();
    const sources = volume.files.map((source) => {
      const values = resolveValueSource(work, source, fields);
      budget.spendEntries(source.Path, values);
      return { source, values };
    });
    const files = sources.flatMap(({ source, values }) =>
      values.map(([key, base64]) => ({
        path: normalizeFilePath(posix.join(source.Path, key)),
        base64,
        mode: (source.Mode & 0o777) | addedMode,
      })),
    );
    const topNames = new Set(files.map(({ path }) => path.split("/")[0]));
    return {
      files: [...new Map(files.map((file) => [file.path, file])).values()],
      mountPoints: listMountPoints(spec, volume.name).filter(
        (path) => !topNames.has(path.split("/")[0]),
      ),
      gid: canSetGroup && hasGroup ? (spec.VolumeGroup ?? 0) + offset.gid : -1,
      ...(canSetGroup && offset.uid > 0 && { uid: offset.uid }),
    };
  }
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

const targetCache = new WeakMap<readonly Mount[], readonly string[]>();

/** Returns the normalized targets. They are cached, because each is compared with all others. */
function listTargets(mounts: readonly Mount[]): readonly string[] {
  const targets =
    targetCache.get(mounts) ?? mounts.map(({ Target = "/" }) => posix.resolve("/", Target));
  targetCache.set(mounts, targets);
  return targets;
}

function isMountOf({ Type, Source }: Mount, name: string): boolean {
  return Type === "task" && Source === name;
}
