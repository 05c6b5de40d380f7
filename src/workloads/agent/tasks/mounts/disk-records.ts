// The file systems that each volume and writable directory had when a task last started on it.
import type { FileSystem, Logger } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { coalesceConcurrentCalls } from "../../../../lib/util/async/coalesce-runs.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { parseJson } from "../../../../lib/util/encoding/json-parse.ts";
import {
  booleanSchema,
  finiteNumberSchema,
  list,
  optional,
  record,
  type Schema,
  stringSchema,
} from "../../../../lib/util/schema.ts";
import type { Disk, DiskLayout, FileSystemIdentity } from "./host-mounts.ts";

/** Beyond this number, the record that was used least recently is dropped. */
const MAX_RECORDS = 5_000;

export interface DiskRecord extends DiskLayout {
  /** The ID of a volume, or the path of a directory that is not one. */
  readonly key: string;
  /** Whether a task has mounted the directory with propagation, so that mounts come and go in it. */
  readonly propagates: boolean;
  /** The time of the last adoption that was applied, or 0. */
  readonly adoptedAt: number;
}

/** What 0.8.0 has recorded of a mount point that a service's label declared. */
export interface DeclaredMount {
  readonly point: string;
  /** Absent if an operator has accepted that nothing is mounted. */
  readonly identity?: FileSystemIdentity | undefined;
  readonly adoptedAt: number;
}

const identitySchema = record<FileSystemIdentity>({
  origin: stringSchema,
  uuid: optional(stringSchema),
  fsid: optional(stringSchema),
});
const diskSchema = record<Disk>({ point: stringSchema, identity: identitySchema });
const recordSchema = record<DiskRecord>({
  key: stringSchema,
  holder: optional(diskSchema),
  nested: list(diskSchema),
  propagates: booleanSchema,
  adoptedAt: finiteNumberSchema,
});
const declaredSchema = record<DeclaredMount>({
  point: stringSchema,
  identity: optional(identitySchema),
  adoptedAt: finiteNumberSchema,
});

/** Keeps the records in a file, so that a check needs no server and outlives a restore. */
export class DiskRecordStore {
  readonly #files: FileSystem;
  readonly #directory: string;
  readonly #logger: Logger;
  readonly #save = coalesceConcurrentCalls(() => this.#write());
  #records: Promise<Map<string, DiskRecord>> | undefined;
  #isSaved = true;

  constructor(files: FileSystem, directory: string, logger: Logger) {
    this.#files = files;
    this.#directory = directory;
    this.#logger = logger;
  }

  /** Returns the current records by key. Logs a failure to read them. */
  load(): Promise<ReadonlyMap<string, DiskRecord>> {
    return this.#load();
  }

  /** Stores a record. A failure to save it is logged, and the next call tries again. */
  async put(next: DiskRecord): Promise<void> {
    const records = await this.#load();
    const isUnchanged = this.#isSaved && deepEqual(records.get(next.key), next);
    records.delete(next.key);
    records.set(next.key, next);
    const [oldest = ""] = records.keys();
    if (records.size > MAX_RECORDS) records.delete(oldest);
    if (!isUnchanged) await this.#save();
  }

  listDeclaredMounts(): Promise<readonly DeclaredMount[]> {
    return this.#read("mounts.json", declaredSchema);
  }

  #load(): Promise<Map<string, DiskRecord>> {
    this.#records ??= this.#read("disks.json", recordSchema).then(
      (stored) => new Map(stored.map((one) => [one.key, one])),
    );
    return this.#records;
  }

  async #read<T>(name: string, schema: Schema<T>): Promise<readonly T[]> {
    const path = `${this.#directory}/${name}`;
    try {
      const bytes = await this.#files.read(path);
      return bytes === undefined ? [] : list(schema)(parseJson(String(bytes)), "records");
    } catch (error) {
      crashOnBug(error);
      this.#logger.warn("Cannot read the records of disks", { path, error });
      return [];
    }
  }

  async #write(): Promise<void> {
    const path = `${this.#directory}/disks.json`;
    try {
      const records = await this.#load();
      await this.#files.replace(path, Buffer.from(JSON.stringify([...records.values()])));
      this.#isSaved = true;
    } catch (error) {
      crashOnBug(error);
      this.#isSaved = false;
      this.#logger.warn("Cannot save the records of disks", { path, error });
    }
  }
}
