import type { PrivateFiles } from "../../lib/platform/index.ts";
import { messageOf } from "../../lib/util/errors.ts";
import { type ContainerSpec, expandPayload } from "../../model/index.ts";
import type { Expanded } from "./expanded.ts";
import { TaskFault } from "./fault.ts";
import type { Work } from "./ports.ts";

/** A secret or config that a task gets as a file. */
export interface Payload {
  readonly kind: "secret" | "config";
  readonly id: string;
  /** What users call it. */
  readonly name: string;
  /** Name of its file on the node, nobody else's of this task. */
  readonly file: string;
  /** As the user gave it: a secret's below `/run/secrets`, a config's below `/`, unless it is absolute. */
  readonly target: string;
  readonly uid: string;
  readonly gid: string;
  readonly mode: number;
}

export function payloadsOf({ Secrets: secrets = [], Configs: configs = [] }: ContainerSpec): readonly Payload[] {
  const all = [
    ...secrets.map(({ File, SecretID, SecretName }) => ({ kind: "secret" as const, id: SecretID, name: SecretName, File })),
    ...configs.map(({ File, ConfigID, ConfigName }) => ({ kind: "config" as const, id: ConfigID, name: ConfigName, File })),
  ];
  return all.flatMap(({ kind, id, name, File: file }, at) =>
    file === undefined ? [] : [{ kind, id, name, file: `${kind}-${at}`, target: file.Name, uid: file.UID, gid: file.GID, mode: file.Mode }],
  );
}

/** A payload that was written with the agent's user as its owner, instead of `uid` and `gid`. */
export interface UnownedPayload extends Pick<Payload, "kind" | "name" | "file" | "mode"> {
  readonly uid: number;
  readonly gid: number;
  readonly bytes: Buffer;
}

/** The secrets and configs of this node's tasks as files: a folder for each task, in memory where the machine can. */
export class TaskFiles {
  readonly #files: PrivateFiles;
  readonly #folder: Promise<string>;

  /** `onDisk`: where they are when nothing else is to be had. */
  constructor(files: PrivateFiles, { nodeId, onDisk }: { readonly nodeId: string; readonly onDisk: string }) {
    this.#files = files;
    this.#folder = files.memoryFolder(`kvorum-${nodeId}`).then((inMemory) => inMemory ?? onDisk);
  }

  /** The owner of all files if the agent cannot change owners; `undefined` for root. */
  get fixedOwner(): PrivateFiles["fixedOwner"] {
    return this.#files.fixedOwner;
  }

  async folderOf(taskId: string): Promise<string> {
    return `${await this.#folder}/${taskId}`;
  }

  /** Makes the task's folder, for a user of this node: nobody else may look into it. */
  async makeFolder(taskId: string, owner: { readonly uid: number; readonly gid: number }): Promise<void> {
    await this.#files.makeFolder(await this.folderOf(taskId), owner);
  }

  /**
   * Writes each file, with templates expanded. Returns the payloads whose owner the agent lacks the
   * privilege to set. Rejects with a `TaskFault` that matches Swarm's message.
   */
  async write(work: Work, { spec, context }: Expanded, nameOf: (payload: Payload) => string): Promise<readonly UnownedPayload[]> {
    const payloads = payloadsOf(spec).map((payload) => ({ ...payload, content: contentOf(work, payload) }));
    const quotable = (kind: Payload["kind"]): ReadonlyMap<string, string> =>
      new Map(payloads.filter((one) => one.kind === kind).map(({ target, content }) => [target, content.bytes.toString("utf8")]));
    const quoting = { ...context, env: spec.Env ?? [], secrets: quotable("secret"), configs: quotable("config") };
    const folder = await this.folderOf(work.task.id);
    const unowned: UnownedPayload[] = [];
    for (const payload of payloads) {
      const { kind, id, name, file, content } = payload;
      let { bytes } = content;
      if (content.isTemplate) {
        try {
          bytes = Buffer.from(expandPayload(bytes.toString("utf8"), quoting));
        } catch (error) {
          throw new TaskFault(`unable to get ${kind} from ${kind} store: failed to expand templated ${kind} ${id}: ${messageOf(error)}`, { cause: error });
        }
      }
      const wanted = { mode: payload.mode & 0o777, uid: numberOf(payload.uid), gid: numberOf(payload.gid) };
      await this.#files.write(`${folder}/${nameOf(payload)}`, bytes, { ...wanted, ...this.fixedOwner });
      if (this.fixedOwner !== undefined) unowned.push({ kind, name, file, bytes, ...wanted });
    }
    return unowned;
  }

  /** Makes an empty file, for what only wants to see that it is there. */
  async touch(taskId: string, name: string): Promise<void> {
    await this.#files.write(`${await this.folderOf(taskId)}/${name}`, new Uint8Array(), { mode: 0o600, uid: -1, gid: -1 });
  }

  async remove(taskId: string): Promise<void> {
    await this.#files.remove(await this.folderOf(taskId));
  }

  /** For a node that runs no tasks any more. */
  async removeAll(): Promise<void> {
    await this.#files.remove(await this.#folder);
  }
}

function contentOf({ assigned }: Work, { kind, id, name }: Payload): { readonly bytes: Buffer; readonly isTemplate: boolean } {
  const row = (kind === "secret" ? assigned.secrets : assigned.configs).find((one) => one.id === id);
  if (row === undefined) throw new TaskFault(`unable to get ${kind} from ${kind} store: ${kind} ${name} not found`);
  return { bytes: Buffer.from(row.spec.Data ?? "", "base64"), isTemplate: (row.spec.Templating?.Name ?? "") !== "" };
}

/** A user or group by its number. Names are those of the container, which nobody has looked into. */
function numberOf(text: string): number {
  if (!/^[+-]?\d+$/.test(text)) throw new TaskFault(`strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`);
  return Number(text);
}
