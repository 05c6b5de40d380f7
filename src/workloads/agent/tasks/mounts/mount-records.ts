// The file system that this node has first seen at each declared mount point.
import type { FileSystem, Logger } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { coalesceConcurrentCalls } from "../../../../lib/util/async/coalesce-runs.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { parseJson } from "../../../../lib/util/encoding/json-parse.ts";
import {
  finiteNumberSchema,
  list,
  optional,
  record,
  stringSchema,
} from "../../../../lib/util/schema.ts";
import type { FileSystemIdentity } from "./host-mounts.ts";

/** Far more than the disks and shares of one machine. Further mount points are not recorded. */
const MAX_RECORDS = 1_000;

export interface MountRecord {
  readonly point: string;
  /** Absent if an operator has accepted that nothing is mounted. */
  readonly identity?: FileSystemIdentity | undefined;
  /** The time of the last `MountAdoption` that was applied, or 0. */
  readonly adoptedAt: number;
}

const recordsSchema = list(
  record<MountRecord>({
    point: stringSchema,
    identity: optional(
      record({ origin: stringSchema, uuid: optional(stringSchema), fsid: optional(stringSchema) }),
    ),
    adoptedAt: finiteNumberSchema,
  }),
);

/** Keeps the records in a file, so that a check needs no server and outlives a restore. */
export class MountRecordStore {
  readonly #files: FileSystem;
  readonly #path: string;
  readonly #logger: Logger;
  readonly #records = new Map<string, MountRecord>();
  readonly #save = coalesceConcurrentCalls(() => this.#write());
  #loaded: Promise<void> | undefined;
  #isSaved = true;

  constructor(files: FileSystem, path: string, logger: Logger) {
    this.#files = files;
    this.#path = path;
    this.#logger = logger;
  }

  /** Returns the current records by mount point. Logs a failure to read them. */
  async load(): Promise<ReadonlyMap<string, MountRecord>> {
    this.#loaded ??= this.#read();
    await this.#loaded;
    return this.#records;
  }

  /** Stores a record. A failure to save it is logged, and the next call tries again. */
  async put(next: MountRecord): Promise<void> {
    const before = this.#records.get(next.point);
    if (before === undefined && this.#records.size >= MAX_RECORDS) return;
    if (this.#isSaved && deepEqual(before, next)) return;
    this.#records.set(next.point, next);
    await this.#save();
  }

  async #read(): Promise<void> {
    try {
      const bytes = await this.#files.read(this.#path);
      const stored = bytes === undefined ? [] : recordsSchema(parseJson(String(bytes)), "records");
      for (const one of stored) this.#records.set(one.point, one);
    } catch (error) {
      crashOnBug(error);
      this.#logger.warn("Cannot read the records of mount points", { path: this.#path, error });
    }
  }

  async #write(): Promise<void> {
    try {
      await this.#files.replace(
        this.#path,
        Buffer.from(JSON.stringify([...this.#records.values()])),
      );
      this.#isSaved = true;
    } catch (error) {
      crashOnBug(error);
      this.#isSaved = false;
      this.#logger.warn("Cannot save the records of mount points", { path: this.#path, error });
    }
  }
}
