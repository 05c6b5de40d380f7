import type { StateEvent } from "./events.ts";
import type { StateTables, TableName } from "./tables/tables.ts";
import type { WatchHub } from "./watch.ts";

/**
 * The write transaction of one command, through which all table changes go. It buffers watch
 * notifications and events, which are delivered on commit and discarded on rollback.
 */
export class WriteTx {
  readonly index: number;
  readonly tables: StateTables;
  /**
   * The cluster version recorded in the log, or 0 if there is none yet. Any change to an existing
   * command's behavior must be gated on this version, or servers running different releases would
   * diverge.
   */
  readonly recordedVersion: number;
  readonly events: StateEvent[] = [];
  readonly #keys: string[] = [];
  readonly #prefixes: string[] = [];
  readonly #topics = new Set<string>();

  constructor(tables: StateTables, index: number, recordedVersion: number) {
    this.recordedVersion = recordedVersion;
    this.tables = tables;
    this.index = index;
  }

  /** Sets the table's index to this command's index. */
  bump(table: TableName): void {
    this.tables.indexes.rows.set(table, this.index);
  }

  changedKey(key: string): void {
    this.#keys.push(key);
  }

  changedUnder(prefix: string): void {
    this.#prefixes.push(prefix);
  }

  /** Marks a topic as changed. Returns false if this command has already marked it. */
  changedTopic(topic: string): boolean {
    const { size } = this.#topics;
    return this.#topics.add(topic).size > size;
  }

  emit(event: StateEvent): void {
    this.events.push(event);
  }

  commit(hub: WatchHub): void {
    for (const key of this.#keys) hub.changedKey(key);
    for (const prefix of this.#prefixes) hub.changedUnder(prefix);
    for (const topic of this.#topics) hub.changedTopic(topic);
  }
}
