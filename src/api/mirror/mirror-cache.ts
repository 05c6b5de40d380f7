import { randomUUID } from "node:crypto";
import { dirname } from "node:path";
import { Timer } from "../../lib/platform/dial/index.ts";
import { LocalFileSystem } from "../../lib/platform/index.ts";
import { parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { getErrorMessage, ignoreOperationalError, KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, asString, type JsonValue, writeJson } from "../../lib/util/json.ts";
import { type ChangePosition, decodeKvPair, type KvPair, warnOnce } from "../client/index.ts";

const FORMAT = "kvorum-mirror-1";
/** The pause between saves, each of which writes the whole copy. */
const SAVE_INTERVAL_MS = 5_000;
const WRITE_CHARS = 256 * 1024;

export interface MirrorCopy extends ChangePosition {
  readonly entries: readonly KvPair[];
}

interface MirrorSubject {
  readonly prefix: string;
  readonly datacenter: string;
}

/**
 * Keeps a mirror's copy in a file: a header and then the entries, each as one line of JSON. Failures
 * are process warnings, because the mirror works without the file.
 */
export class MirrorCache implements AsyncDisposable {
  readonly #files = new LocalFileSystem();
  readonly #path: string;
  readonly #subject: MirrorSubject;
  /** Set while the file is out of date. */
  #getCopy: (() => MirrorCopy) | undefined;
  /** Set during a save, and during the pause after it. */
  #saving: Promise<Timer> | undefined;

  constructor(path: string, subject: MirrorSubject) {
    this.#path = path;
    this.#subject = subject;
  }

  /** Returns the saved copy, or `undefined` if there is no usable one. */
  async load(): Promise<MirrorCopy | undefined> {
    try {
      const bytes = await this.#files.read(this.#path);
      return bytes?.length ? this.#decode(bytes) : undefined;
    } catch (error) {
      warnOnce(`Ignoring the mirror's copy in ${this.#path}: ${getErrorMessage(error)}`);
      return undefined;
    }
  }

  saveSoon(getCopy: () => MirrorCopy): void {
    this.#getCopy = getCopy;
    const resume = (): void => {
      this.#saving = undefined;
      if (this.#getCopy !== undefined) this.saveSoon(this.#getCopy);
    };
    this.#saving ??= this.#save().then(() => new Timer(SAVE_INTERVAL_MS, resume).unref());
  }

  /** Saves a copy at once. The caller must wait for the result before it saves another. */
  saveNow(copy: MirrorCopy): Promise<void> {
    this.#getCopy = () => copy;
    return this.#save();
  }

  /** Saves the remaining changes. */
  async [Symbol.asyncDispose](): Promise<void> {
    (await this.#saving)?.[Symbol.dispose]();
    await this.#save();
  }

  #decode(bytes: Buffer): MirrorCopy {
    const lines = parseLines(bytes);
    const { format, prefix, datacenter, index, epoch, count } = asJsonObject(lines.next().value);
    if (format !== FORMAT) throw new KvorumError("corrupt", "its format is unknown");
    if (prefix !== this.#subject.prefix || datacenter !== this.#subject.datacenter)
      throw new KvorumError("conflict", "it is of another prefix or datacenter");
    const entries = Array.from(lines, decodeKvPair);
    if (entries.length !== count) throw new KvorumError("corrupt", "it is incomplete");
    return { index: asString(index), epoch: asString(epoch) || undefined, entries };
  }

  async #save(): Promise<void> {
    const getCopy = this.#getCopy;
    if (getCopy === undefined) return;
    this.#getCopy = undefined;
    // Several processes can share the file.
    const temporary = `${this.#path}.${randomUUID()}.tmp`;
    try {
      await this.#files.makeDirectory(dirname(this.#path));
      await this.#write(temporary, getCopy());
      await this.#files.rename(temporary, this.#path);
    } catch (error) {
      this.#getCopy = getCopy;
      const reason = getErrorMessage(error).replaceAll(temporary, this.#path);
      warnOnce(`Failed to save the mirror's copy: ${reason}`);
      await this.#files.remove(temporary).catch(ignoreOperationalError);
    }
  }

  async #write(path: string, { index, epoch, entries }: MirrorCopy): Promise<void> {
    const header = { format: FORMAT, ...this.#subject, index, epoch, count: entries.length };
    const file = await this.#files.create(path);
    try {
      let text = `${JSON.stringify(header)}\n`;
      for (const entry of entries) {
        text += `${encodeEntry(entry)}\n`;
        if (text.length < WRITE_CHARS) continue;
        await file.write(Buffer.from(text));
        text = "";
      }
      await file.write(Buffer.from(text));
      await file.sync();
    } finally {
      await file.close();
    }
  }
}

function* parseLines(bytes: Buffer): Generator<JsonValue, undefined> {
  let start = 0;
  for (let end = bytes.indexOf("\n"); end >= 0; end = bytes.indexOf("\n", start)) {
    yield parseSingleJsonValue(bytes.toString("utf8", start, end));
    start = end + 1;
  }
}

function encodeEntry(entry: KvPair): string {
  return writeJson({
    Key: entry.key,
    Value: entry.value.toString("base64"),
    Flags: entry.flags,
    Session: entry.session,
    LockIndex: entry.lockIndex,
    CreateIndex: entry.createIndex,
    ModifyIndex: entry.modifyIndex,
    ExpiresAfter: entry.expiresAfter,
  });
}
