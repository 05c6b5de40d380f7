import { posix } from "node:path";
import {
  type Clock,
  type FileSystem,
  type PrivateFileWriter,
  TimeSlicer,
} from "../../../lib/platform/index.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { type ContainerSpec, expandPayload, type TaskRow } from "../../../model/workload/index.ts";
import { TaskError } from "./errors.ts";
import type { ExpandedSpec } from "./expand-spec.ts";
import type { TaskAssignment } from "./interfaces.ts";
import { FileDemand, NodeRoomGuard } from "./node-room.ts";

/** A secret or config that is mounted into a task as a file. */
export interface SecretOrConfigFile {
  readonly kind: "secret" | "config";
  readonly id: string;
  /** The user-visible name. */
  readonly name: string;
  /** The file name on the node, unique within the task. */
  readonly file: string;
  /**
   * The target path from the spec. A relative path is under `/run/secrets` for secrets and under
   * `/` for configs.
   */
  readonly target: string;
  readonly uid: string;
  readonly gid: string;
  readonly mode: number;
}

export function listSecretAndConfigFiles({
  Name: container,
  Secrets: secrets = [],
  Configs: configs = [],
}: ContainerSpec): readonly SecretOrConfigFile[] {
  const all = [
    ...secrets.map(({ File, SecretID, SecretName }) => ({
      kind: "secret" as const,
      id: SecretID,
      name: SecretName,
      File,
    })),
    ...configs.map(({ File, ConfigID, ConfigName }) => ({
      kind: "config" as const,
      id: ConfigID,
      name: ConfigName,
      File,
    })),
  ];
  return all.flatMap(({ kind, id, name, File: file }, at) =>
    file === undefined
      ? []
      : [
          {
            kind,
            id,
            name,
            file: `${kind}-${at}${container ? `-${encodeURIComponent(container)}` : ""}`,
            target: file.Name,
            uid: file.UID,
            gid: file.GID,
            mode: file.Mode,
          },
        ],
  );
}

/**
 * A secret or config file that the agent lacked the privilege to chown to `uid` and `gid`. The
 * agent's user still owns the file.
 */
export interface FileNeedingChown
  extends Pick<SecretOrConfigFile, "kind" | "name" | "file" | "mode"> {
  readonly uid: number;
  readonly gid: number;
  readonly bytes: Buffer;
}

/** The host's IDs for user 0 and group 0 of a task. */
export interface IdOffset {
  readonly uid: number;
  readonly gid: number;
}

export interface TaskFileStoreOptions {
  readonly nodeId: string;
  readonly clock: Clock;
  readonly hostFiles: Pick<FileSystem, "size">;
  /** The fallback directory if no tmpfs is available. */
  readonly onDisk: string;
  getIdOffset(task: TaskRow): Promise<IdOffset>;
}

/**
 * Stores the secrets and configs of this node's tasks in one directory per task, on a tmpfs if
 * possible.
 */
export class TaskFileStore {
  readonly getIdOffset: TaskFileStoreOptions["getIdOffset"];
  readonly room: NodeRoomGuard;
  readonly hostFiles: TaskFileStoreOptions["hostFiles"];
  readonly #clock: Clock;
  readonly #files: PrivateFileWriter;
  readonly #directory: Promise<string>;
  readonly #onDisk: string;

  constructor(
    files: PrivateFileWriter,
    { nodeId, onDisk, getIdOffset, clock, hostFiles }: TaskFileStoreOptions,
  ) {
    this.room = new NodeRoomGuard(async () =>
      files.measureRoom(posix.dirname(await this.#directory)),
    );
    this.hostFiles = hostFiles;
    this.#clock = clock;
    this.getIdOffset = getIdOffset;
    this.#files = files;
    this.#onDisk = onDisk;
    this.#directory = files
      .createMemoryDirectory(`kvorum-${nodeId}`)
      .then((inMemory) => inMemory ?? onDisk);
  }

  /**
   * The user and group that own all files when the agent runs unprivileged. `undefined` when the
   * agent runs as root.
   */
  get fixedOwner(): PrivateFileWriter["fixedOwner"] {
    return this.#files.fixedOwner;
  }

  async getDirectory(taskId: string): Promise<string> {
    return `${await this.#directory}/${taskId}`;
  }

  /** Creates the task's directory, accessible only to `owner`. */
  async createDirectory(
    taskId: string,
    owner: { readonly uid: number; readonly gid: number },
  ): Promise<void> {
    await this.#files.makeDirectory(await this.getDirectory(taskId), owner);
  }

  /**
   * Writes each file, with templates expanded. Returns the payloads whose owner the agent lacks the
   * privilege to set. Rejects with a `TaskError` that matches Swarm's message, or with
   * `NodeFullError` before it writes anything.
   */
  async write(
    work: TaskAssignment,
    expansion: ExpandedSpec,
    getFileName: (payload: SecretOrConfigFile) => string,
    directoryId = work.task.id,
  ): Promise<readonly FileNeedingChown[]> {
    const payloads = listSecretAndConfigFiles(expansion.spec);
    if (payloads.length === 0) return [];
    const render = createPayloadRenderer(work, expansion);
    const directory = await this.getDirectory(directoryId);
    const offset = await this.getIdOffset(work.task);
    const slicer = new TimeSlicer(this.#clock);
    const [total, added] = [new FileDemand(), new FileDemand()];
    for (const payload of payloads) {
      // A container that restarts in place overwrites its files.
      const oldBytes = await this.hostFiles.size(`${directory}/${getFileName(payload)}`);
      const { base64, isTemplate } = getPayloadContent(work, payload);
      await slicer.next();
      const bytes = isTemplate ? render(payload).length : Buffer.byteLength(base64, "base64");
      total.add(bytes, 1);
      added.add(Math.max(0, bytes - (oldBytes ?? 0)), oldBytes === undefined ? 1 : 0);
    }
    return this.room.enqueueWrite(total, async () => {
      await this.room.checkFiles(added);
      const unowned: FileNeedingChown[] = [];
      for (const payload of payloads) {
        const { kind, name, file } = payload;
        const bytes = render(payload);
        const attributes = {
          mode: payload.mode & 0o777,
          uid: parseNumericId(payload.uid),
          gid: parseNumericId(payload.gid),
        };
        await this.#files.write(`${directory}/${getFileName(payload)}`, bytes, {
          mode: attributes.mode,
          uid: attributes.uid + offset.uid,
          gid: attributes.gid + offset.gid,
          ...this.fixedOwner,
        });
        if (this.fixedOwner !== undefined) unowned.push({ kind, name, file, bytes, ...attributes });
      }
      return unowned;
    });
  }

  /** Creates an empty placeholder file. */
  async touch(taskId: string, name: string): Promise<void> {
    await this.#files.write(`${await this.getDirectory(taskId)}/${name}`, new Uint8Array(), {
      mode: 0o600,
      uid: -1,
      gid: -1,
    });
  }

  /**
   * Writes a container's `/etc/hosts` and returns its path. The file is on disk, because the
   * container can write to it and must not fill the memory that holds the secrets.
   */
  async writeHosts(task: TaskRow, container: string, text: string): Promise<string> {
    const path = `${this.#onDisk}/hosts/${task.id}/${container}`;
    const owner = this.fixedOwner ?? (await this.getIdOffset(task));
    await this.#files.write(path, Buffer.from(text), { mode: 0o644, ...owner });
    return path;
  }

  /** Creates the empty file in which a container explains its exit, and returns its path. */
  async createExitOutput(taskId: string, container: string): Promise<string> {
    const path = this.getExitOutputPath(taskId, container);
    await this.#files.write(path, new Uint8Array(), { mode: 0o666, uid: -1, gid: -1 });
    return path;
  }

  getExitOutputPath(taskId: string, container: string): string {
    return `${this.#onDisk}/exits/${taskId}/${container}`;
  }

  /** Removes the writable files of one container, or by default of all containers of a task. */
  async removeContainerFiles(taskId: string, container = ""): Promise<void> {
    await this.#files.remove(`${this.#onDisk}/hosts/${taskId}/${container}`);
    await this.#files.remove(this.getExitOutputPath(taskId, container));
  }

  async remove(taskId: string): Promise<void> {
    await this.#files.remove(await this.getDirectory(taskId));
  }

  /** Removes the files of all tasks. Called when the node stops running tasks. */
  async removeAll(): Promise<void> {
    await this.#files.remove(await this.#directory);
    await this.#files.remove(`${this.#onDisk}/hosts`);
    await this.#files.remove(`${this.#onDisk}/exits`);
  }
}

/**
 * Returns a function that decodes a file and expands its template. Files are decoded on demand,
 * because a spec can mount the same large config many times.
 */
function createPayloadRenderer(
  work: TaskAssignment,
  { spec, context }: ExpandedSpec,
): (payload: SecretOrConfigFile) => Buffer {
  const payloads = listSecretAndConfigFiles(spec);
  const decode = (payload: SecretOrConfigFile): Buffer =>
    Buffer.from(getPayloadContent(work, payload).base64, "base64");
  const createLookup = (kind: SecretOrConfigFile["kind"]) => {
    const byTarget = new Map(
      payloads.filter((one) => one.kind === kind).map((one) => [one.target, one]),
    );
    const textsById = new Map<string, string>();
    const get = (target: string): string | undefined => {
      const payload = byTarget.get(target);
      if (payload === undefined) return undefined;
      if (!textsById.has(payload.id)) textsById.set(payload.id, decode(payload).toString("utf8"));
      return textsById.get(payload.id);
    };
    return { get };
  };
  return (payload) => {
    if (!getPayloadContent(work, payload).isTemplate) return decode(payload);
    const lookups = { secrets: createLookup("secret"), configs: createLookup("config") };
    const template = decode(payload).toString("utf8");
    try {
      return Buffer.from(expandPayload(template, { ...context, ...lookups, env: spec.Env ?? [] }));
    } catch (error) {
      const { kind, id } = payload;
      throw new TaskError(
        `unable to get ${kind} from ${kind} store: failed to expand templated ${kind} ${id}: ${getErrorMessage(error)}`,
        { cause: error },
      );
    }
  };
}

function getPayloadContent(
  { assigned }: TaskAssignment,
  { kind, id, name }: SecretOrConfigFile,
): { readonly base64: string; readonly isTemplate: boolean } {
  const row = (kind === "secret" ? assigned.secrets : assigned.configs).find(
    (one) => one.id === id,
  );
  if (row === undefined)
    throw new TaskError(`unable to get ${kind} from ${kind} store: ${kind} ${name} not found`);
  return {
    base64: row.spec.Data ?? "",
    isTemplate: (row.spec.Templating?.Name ?? "") !== "",
  };
}

/**
 * Parses a numeric user or group ID. Names cannot be resolved, since they are defined inside the
 * container.
 */
function parseNumericId(text: string): number {
  if (!/^[+-]?\d+$/.test(text))
    throw new TaskError(`strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`);
  return Number(text);
}
