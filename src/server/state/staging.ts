import { KvorumError } from "../../lib/util/errors.ts";
import { CommandRejectedError } from "./outcome.ts";
import { SnapshotLoader } from "./snapshot.ts";
import { SnapshotRecordReader } from "./snapshot-format.ts";
import { StateTables } from "./tables/tables.ts";

/**
 * The state that an in-progress restore is building. It is assembled chunk by chunk, separately
 * from the live state, so that the final swap is instant.
 */
export class StagedRestore {
  readonly id: string;
  /** The raw chunks, which a snapshot taken during the restore must include. */
  readonly chunks: Uint8Array[] = [];
  /** The rows that have been loaded so far. */
  readonly tables = new StateTables();
  readonly #loader = new SnapshotLoader(this.tables);
  readonly #reader = new SnapshotRecordReader();

  constructor(id: string) {
    this.id = id;
  }

  /**
   * Loads the next chunk. Deterministically throws `CommandRejectedError` if it is invalid or out
   * of order.
   */
  add(number: number, bytes: Uint8Array): void {
    if (number !== this.chunks.length)
      throw new CommandRejectedError(`Cannot restore: chunk ${this.chunks.length} is missing`);
    rejectIfCorrupt(() => {
      for (const row of this.#reader.push(bytes)) this.#loader.add(row);
    });
    this.chunks.push(bytes);
  }

  /** Returns the restored tables and the index of their last command. */
  finish(chunks: number): { readonly tables: StateTables; readonly index: number } {
    if (chunks !== this.chunks.length)
      throw new CommandRejectedError(
        `Cannot restore: received ${this.chunks.length} chunks instead of ${chunks}`,
      );
    return rejectIfCorrupt(() => ({
      index: this.#loader.finish(this.#reader.pendingBytes).index,
      tables: this.tables,
    }));
  }
}

function rejectIfCorrupt<T>(run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (error instanceof KvorumError && error.code === "corrupt")
      throw new CommandRejectedError(error.message);
    throw error;
  }
}
