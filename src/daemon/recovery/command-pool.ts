import type { EntryRecord } from "../../cluster/storage/index.ts";
import type { Source } from "./sources/source.ts";

/** Keeps each command in memory once, however many logs have it. */
export class CommandPool {
  /** Maps each log index to the command that was last read there. */
  readonly #commands = new Map<number, Uint8Array>();

  /** Reads a source's log. A command that is already in the pool reuses the pool's buffer. */
  async readLog(source: Source): Promise<readonly EntryRecord[]> {
    const records: EntryRecord[] = [];
    for await (const batch of source.readRecords?.() ?? [])
      for (const record of batch) records.push(this.#share(record));
    return records;
  }

  #share(record: EntryRecord): EntryRecord {
    const { entry } = record;
    if (entry.kind !== "command") return record;
    const known = this.#commands.get(entry.index);
    if (known !== undefined && Buffer.compare(known, entry.data) === 0)
      return { ...record, entry: { ...entry, data: known } };
    this.#commands.set(entry.index, entry.data);
    return record;
  }
}
