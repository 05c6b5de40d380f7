import type { StateEvent } from "./events.ts";
import { MAX_NOTIFICATIONS_PER_COMMAND } from "./limits.ts";
import type { Steps } from "./steps.ts";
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
  #deferred: Steps[] | undefined;
  /** Identifies the scans of a node's services that this command need not repeat. */
  serviceScans: Set<string> | undefined;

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

  get hasDeferred(): boolean {
    return this.#deferred !== undefined;
  }

  /**
   * Queues work whose amount depends on the state, such as releasing a session's locks. It runs in
   * order after the command's `apply` function, as part of the same transaction, and may be spread
   * over several event-loop ticks. The rest of `apply` must not depend on it. If it throws
   * `CommandRejectedError`, the whole command is rolled back.
   */
  defer(steps: Steps): void {
    this.#deferred ??= [];
    this.#deferred.push(steps);
  }

  /** Drops the queued work. The caller must roll the command back. */
  discardDeferred(): void {
    this.#deferred = undefined;
  }

  /** Runs the deferred work, including any that it defers in turn. */
  *runDeferred(): Steps {
    for (let queue = this.#deferred; queue !== undefined; queue = this.#deferred) {
      this.#deferred = undefined;
      for (const steps of queue) {
        yield* steps;
        yield 1;
      }
    }
  }

  commit(hub: WatchHub): void {
    // A woken query that finds its index unchanged waits again, so waking all of them is safe.
    if (this.#keys.length + this.#topics.size > MAX_NOTIFICATIONS_PER_COMMAND)
      return hub.invalidateAll();
    for (const key of this.#keys) hub.changedKey(key);
    for (const prefix of this.#prefixes) hub.changedUnder(prefix);
    for (const topic of this.#topics) hub.changedTopic(topic);
  }
}
