import type { FileSystem } from "../../../lib/platform/index.ts";
import type { PendingCopy } from "../../../model/workload/index.ts";

export interface CopyRecord extends PendingCopy {
  readonly localName: string;
  readonly isComplete: boolean;
}

/**
 * Records on disk the engine volumes that moves have created and no task has been given. Only these
 * are ever deleted without a user's request.
 */
export class PendingCopyStore {
  readonly #files: Pick<FileSystem, "replace">;
  readonly #path: string;
  readonly #records: Map<string, CopyRecord>;
  #saved: Promise<void> = Promise.resolve();

  private constructor(files: Pick<FileSystem, "replace">, path: string, saved: CopyRecord[]) {
    this.#files = files;
    this.#path = path;
    this.#records = new Map(saved.map((record) => [record.volumeId, record]));
  }

  static async open(
    files: Pick<FileSystem, "read" | "replace">,
    path: string,
  ): Promise<PendingCopyStore> {
    const text = (await files.read(path))?.toString() ?? "[]";
    return new PendingCopyStore(files, path, JSON.parse(text));
  }

  get(volumeId: string): CopyRecord | undefined {
    return this.#records.get(volumeId);
  }

  list(): readonly CopyRecord[] {
    return [...this.#records.values()];
  }

  put(record: CopyRecord): Promise<void> {
    this.#records.set(record.volumeId, record);
    return this.#save();
  }

  async delete(volumeId: string): Promise<void> {
    if (this.#records.delete(volumeId)) await this.#save();
  }

  #save(): Promise<void> {
    const write = (): Promise<void> =>
      this.#files.replace(this.#path, Buffer.from(JSON.stringify(this.list())));
    this.#saved = this.#saved.then(write, write);
    return this.#saved;
  }
}
