// Groups the history of keys into changes, each of which is a bulk write or one transaction.
import type { ByteString } from "../../lib/util/byte-string.ts";
import { CowTree } from "../../lib/util/collections/cow-tree.ts";
import { hasLockFlags } from "../../lib/util/net/lock-flags.ts";
import {
  type ChangeSummary,
  type KeyEvent,
  type KeySelection,
  type KvEntry,
  selectsKey,
} from "../../model/index.ts";
import {
  findRule,
  openUndoLog,
  type StateStore,
  type UndoLog,
  type UndoRecord,
} from "../state/index.ts";
import { parseWriter } from "./change-label.ts";
import { createHiddenValuesError } from "./errors.ts";

/** The operation of an undo names the change that it reverts. */
const UNDO_OPERATION = /^undo-(.+)/;

type PartialSummary = { -readonly [Field in keyof ChangeSummary]: ChangeSummary[Field] };

/** The effect of an event on one key. */
export interface KeyWrite {
  readonly event: KeyEvent;
  /** Identifies the transaction, or the run of a bulk write, that the event is a part of. */
  readonly run: string;
  /** The same object for all writes of a change. It describes those that the scan has passed. */
  readonly change: ChangeSummary;
  readonly key: ByteString;
  readonly before: KvEntry | undefined;
  readonly after: KvEntry | undefined;
}

/** Makes one pass over the history. Writes that follow its construction do not affect it. */
export class ChangeScan {
  /** The purges that the scan has passed. It omits the earlier writes of their keys. */
  readonly purges: (KeySelection & { readonly index: number })[] = [];
  /** Where the history starts, once the scan has got there. */
  start: KeyEvent | undefined;
  readonly attribute: UndoLog["attribute"];
  readonly #selection: KeySelection;
  readonly #records: Iterable<UndoRecord>;
  /** The keys as they were at the position of the scan. */
  readonly #keys: CowTree<KvEntry>;
  /** The length of the prefix that the history covers, which is 0 unless it is durable. */
  readonly #historyPrefixLength: number;
  readonly #finishedRuns = new Set<string>();
  readonly #changesByRun = new Map<string, PartialSummary>();
  readonly #changesByOperation = new Map<string, PartialSummary>();
  #nextBulkWrite: PartialSummary | undefined;

  constructor(state: StateStore, selection: KeySelection, showsRecentValues: boolean) {
    const { records, isDurable, attribute } = openUndoLog(state, selection, !showsRecentValues);
    if (!isDurable && !showsRecentValues) throw createHiddenValuesError();
    const rule = isDurable ? findRule(state.tables, selection.key) : undefined;
    this.#historyPrefixLength = rule?.prefix.length ?? 0;
    this.#selection = selection;
    this.#records = records;
    this.attribute = attribute;
    this.#keys = CowTree.from(state.tables.kv.rows.freeze());
  }

  /** Yields the selected keys' writes, newest first, and `undefined` for each other step. */
  *readWrites(): Generator<KeyWrite | undefined> {
    for (const event of this.#records) {
      const { action, index } = event;
      const recurse = action === "purge-tree";
      if (action === "start" || (recurse && this.#selection.key.startsWith(event.key))) {
        this.start = event;
        return;
      }
      if (action !== "purge" && !recurse) yield* this.#rewind(event);
      else if (this.#isKnown(event.key, recurse))
        this.purges.push({ key: event.key, recurse, index });
      yield;
    }
  }

  /** Lists up to `limit` changes, newest first, except those that are only upkeep. */
  *listChanges(limit: number): Generator<void, readonly ChangeSummary[]> {
    const changes = new Set<ChangeSummary>();
    for (const write of this.readWrites()) {
      if (write && changes.size < limit && !isUpkeep(write)) changes.add(write.change);
      yield;
    }
    return [...changes];
  }

  *#rewind(event: UndoRecord): Generator<KeyWrite | undefined> {
    const { accessorId, changeId, firstIndex, pendingPrefixLength } = parseWriter(event);
    const run = changeId === undefined ? String(event.index) : `${accessorId}/${changeId}`;
    if (changeId !== undefined && pendingPrefixLength === undefined) this.#finishedRuns.add(run);
    for (const [key, before] of listReplacedEntries(event)) {
      if (!this.#isKnown(key)) {
        yield;
        continue;
      }
      const after = this.#keys.get(key);
      if (before === undefined) this.#keys.delete(key);
      else this.#keys.set(key, before);
      const change = this.#changesByRun.get(run) ?? this.#addRun(run, event);
      change.index = Math.min(change.index, firstIndex);
      addWrite(change, event);
      yield { event, run, change, key, before, after };
    }
  }

  /** Returns the change of a run. An interrupted run belongs to the change of its repeat. */
  #addRun(run: string, event: KeyEvent): PartialSummary {
    const { changeId, firstIndex, operation, pendingPrefixLength = 0 } = parseWriter(event);
    // A bulk write to a parent folder may have ended with keys that the durable history omits.
    const wouldShowEnd = pendingPrefixLength >= this.#historyPrefixLength;
    const isUnfinished = changeId !== undefined && wouldShowEnd && !this.#finishedRuns.has(run);
    const repeat = isUnfinished ? this.#changesByOperation.get(operation) : undefined;
    // A repeat has its own first index if the leader had restarted.
    const isContinued = repeat && (repeat.index === firstIndex || repeat === this.#nextBulkWrite);
    const change = isContinued
      ? repeat
      : { ...createSummary(event, isUnfinished), ...this.attribute(event) };
    this.#changesByRun.set(run, change);
    if (operation !== "") this.#changesByOperation.set(operation, change);
    if (changeId !== undefined) this.#nextBulkWrite = change;
    return change;
  }

  #isKnown(key: string, isPrefix = false): boolean {
    if (!selectsKey(this.#selection, key)) return false;
    return !this.purges.some((purge) => selectsKey(purge, key, isPrefix));
  }
}

/** Reports whether a write comes from a lock, a session or an expiry, and not from an edit. */
export function isUpkeep({ event: { action }, change, before, after }: KeyWrite): boolean {
  if (change.kind === "bulk" || action === "delete-tree") return false;
  if (action !== "set" && action !== "delete") return true;
  const entry = after ?? before;
  return entry !== undefined && hasLockFlags(entry);
}

/** Describes a change by its last event. */
function createSummary(event: KeyEvent, isUnfinished: boolean): PartialSummary {
  const { index, timeMs, action, key } = event;
  const { accessorId: writer, changeId, operation } = parseWriter(event);
  const common = { index, timeMs, writer, key, count: 0, isUnfinished };
  if (changeId === undefined)
    return { ...common, id: String(index), kind: action === "delete" ? "delete" : "set" };
  return { ...common, id: changeId, kind: "bulk", reverts: UNDO_OPERATION.exec(operation)?.[1] };
}

function addWrite(change: PartialSummary, { action, key }: KeyEvent): void {
  change.count += 1;
  if (change.kind === "delete-tree") return;
  if (action === "delete-tree") change.kind = "delete-tree";
  else if (change.kind !== "bulk" && key !== change.key) change.kind = "transaction";
  change.key = key;
}

/** Yields each key that an event changed, with its entry before the event. */
function* listReplacedEntries(
  record: UndoRecord,
): Generator<readonly [ByteString, KvEntry | undefined]> {
  if (record.action === "delete-tree") {
    for (const entry of record.before) yield [entry.key, entry];
  } else {
    const [before] = record.before;
    yield [record.key, before];
  }
}
