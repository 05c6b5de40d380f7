// The file systems that each volume and writable directory had when a task last started on it.
import type { FileSystem } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { coalesceConcurrentCalls } from "../../../../lib/util/async/coalesce-runs.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { parseJson } from "../../../../lib/util/encoding/json-parse.ts";
import { getErrorMessage, KvorumError } from "../../../../lib/util/errors.ts";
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

/** The records cannot be read or saved, so another disk would go unnoticed. */
export class DiskRecordError extends KvorumError {
  constructor(message: string, cause: unknown) {
    super("disk", message, { cause });
  }
}

/**
 * Keeps the records in a file, so that a check needs no server and outlives a restore. Each method
 * rejects with `DiskRecordError` if the file fails, and the next call tries again.
 */
export class DiskRecordStore {
  readonly #files: FileSystem;
  readonly #directory: string;
  readonly #save = coalesceConcurrentCalls(() => this.#write());
  /** The records that the file may lack, by key. */
  readonly #unsaved = new Map<string, DiskRecord>();
  #records: Promise<Map<string, DiskRecord>> | undefined;

  constructor(files: FileSystem, directory: string) {
    this.#files = files;
    this.#directory = directory;
  }

  /** Returns the current records by key. */
  load(): Promise<ReadonlyMap<string, DiskRecord>> {
    return this.#load();
  }

  /** Resolves once the file has a record. One that is unchanged needs no room on the disk. */
  async put(next: DiskRecord): Promise<void> {
    const records = await this.#load();
    if (!deepEqual(records.get(next.key), next)) this.#unsaved.set(next.key, next);
    records.delete(next.key);
    records.set(next.key, next);
    const [oldest = ""] = records.keys();
    if (records.size > MAX_RECORDS) {
      records.delete(oldest);
      this.#unsaved.delete(oldest);
    }
    if (this.#unsaved.has(next.key)) await this.#save();
  }

  /** Saves the records that an earlier `put` has failed to save. */
  async flush(): Promise<void> {
    if (this.#unsaved.size > 0) await this.#save();
  }

  listDeclaredMounts(): Promise<readonly DeclaredMount[]> {
    return this.#read("mounts.json", declaredSchema);
  }

  #load(): Promise<Map<string, DiskRecord>> {
    this.#records ??= this.#read("disks.json", recordSchema).then(
      (stored) => new Map(stored.map((one) => [one.key, one])),
      (error: unknown) => {
        this.#records = undefined;
        throw error;
      },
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
      throw new DiskRecordError(
        `cannot read the record of its disks in ${path} (${getErrorMessage(error)}). Repair that file, or check that all disks are mounted and delete it`,
        error,
      );
    }
  }

  async #write(): Promise<void> {
    const path = `${this.#directory}/disks.json`;
    const records = await this.#load();
    const written = [...this.#unsaved];
    try {
      await this.#files.replace(path, Buffer.from(JSON.stringify([...records.values()])));
    } catch (error) {
      crashOnBug(error);
      throw new DiskRecordError(
        `cannot save the record of its disks in ${path} (${getErrorMessage(error)}). Make room there, or repair that file system`,
        error,
      );
    }
    for (const [key, record] of written)
      if (this.#unsaved.get(key) === record) this.#unsaved.delete(key);
  }
}
