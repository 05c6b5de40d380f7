import type { PrivateFileWriter } from "../../lib/platform/index.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import { type ContainerSpec, expandPayload, type TaskRow } from "../../model/workload/index.ts";
import { TaskError } from "./errors.ts";
import type { ExpandedSpec } from "./expand-spec.ts";
import type { TaskAssignment } from "./interfaces.ts";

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
  readonly #files: PrivateFileWriter;
  readonly #directory: Promise<string>;
  readonly #onDisk: string;

  constructor(files: PrivateFileWriter, { nodeId, onDisk, getIdOffset }: TaskFileStoreOptions) {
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
   * privilege to set. Rejects with a `TaskError` that matches Swarm's message.
   */
  async write(
    work: TaskAssignment,
    { spec, context }: ExpandedSpec,
    getFileName: (payload: SecretOrConfigFile) => string,
    directoryId = work.task.id,
  ): Promise<readonly FileNeedingChown[]> {
    const payloads = listSecretAndConfigFiles(spec).map((payload) => ({
      ...payload,
      content: getPayloadContent(work, payload),
    }));
    const quotable = (kind: SecretOrConfigFile["kind"]): ReadonlyMap<string, string> =>
      new Map(
        payloads
          .filter((one) => one.kind === kind)
          .map(({ target, content }) => [target, content.bytes.toString("utf8")]),
      );
    const quoting = {
      ...context,
      env: spec.Env ?? [],
      secrets: quotable("secret"),
      configs: quotable("config"),
    };
    const directory = await this.getDirectory(directoryId);
    const offset = await this.getIdOffset(work.task);
    const unowned: FileNeedingChown[] = [];
    for (const payload of payloads) {
      const { kind, id, name, file, content } = payload;
      let { bytes } = content;
      if (content.isTemplate) {
        try {
          bytes = Buffer.from(expandPayload(bytes.toString("utf8"), quoting));
        } catch (error) {
          throw new TaskError(
            `unable to get ${kind} from ${kind} store: failed to expand templated ${kind} ${id}: ${getErrorMessage(error)}`,
            { cause: error },
          );
        }
      }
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

function getPayloadContent(
  { assigned }: TaskAssignment,
  { kind, id, name }: SecretOrConfigFile,
): { readonly bytes: Buffer; readonly isTemplate: boolean } {
  const row = (kind === "secret" ? assigned.secrets : assigned.configs).find(
    (one) => one.id === id,
  );
  if (row === undefined)
    throw new TaskError(`unable to get ${kind} from ${kind} store: ${kind} ${name} not found`);
  return {
    bytes: Buffer.from(row.spec.Data ?? "", "base64"),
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
