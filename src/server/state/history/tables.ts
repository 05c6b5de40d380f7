// Durable history is one undo log for each retention rule. The prefixes of rules never overlap.
import { decodeMsgpack } from "../../../lib/util/encoding/msgpack.ts";
import {
  byteStringSchema,
  integerSchema,
  list,
  oneOf,
  optional,
  record,
  stringSchema,
  uint64Schema,
} from "../../../lib/util/schema.ts";
import {
  historyShortageSchema,
  KEY_ACTIONS,
  type KeyEvent,
  type KvEntry,
  type RetentionRule,
} from "../../../model/index.ts";
import { measureKvEntry } from "../size.ts";
import type { Table, TableDefinition } from "../tables/table.ts";

/** A change with the entries that it replaced or deleted. It has none if it created its key. */
export interface UndoRecord extends KeyEvent {
  readonly before: Iterable<KvEntry>;
}

/** A large `delete-tree` takes several consecutive rows. */
export interface HistoryRow extends Omit<UndoRecord, "writerName"> {
  readonly id: string;
  readonly before: readonly KvEntry[];
}

const HISTORY_RECORD = 21;
/** Memory of a row object, its array, its tree entry and the headers of its strings. */
const ROW_OVERHEAD_BYTES = 288;
/** An accessor ID has 36 characters, and the label of a bulk write has up to 63. */
const MAX_WRITER_LENGTH = 99;
const MAX_ROWS_PER_COMMAND = 0xffff_ffff;

const historyRowSchema = record<HistoryRow>({
  id: stringSchema,
  index: integerSchema,
  timeMs: integerSchema,
  writer: stringSchema,
  message: optional(stringSchema),
  action: oneOf(...KEY_ACTIONS),
  key: byteStringSchema,
  before: list(
    record<KvEntry>({
      key: byteStringSchema,
      value: byteStringSchema,
      flags: uint64Schema,
      lockIndex: integerSchema,
      session: stringSchema,
      createIndex: integerSchema,
      modifyIndex: integerSchema,
      expiresAfterMs: optional(integerSchema),
    }),
  ),
});

export const RETENTION_RULES_TABLE: TableDefinition<RetentionRule> = {
  record: 20,
  stored: record<RetentionRule>({
    prefix: byteStringSchema,
    startIndex: integerSchema,
    startTimeMs: integerSchema,
    maxAgeMs: integerSchema,
    maxBytes: integerSchema,
    shortenedBy: optional(historyShortageSchema),
  }),
  key: ({ prefix }) => prefix,
};

export const HISTORY_TABLE: TableDefinition<HistoryRow> = {
  record: HISTORY_RECORD,
  stored: {
    // The schema orders the fields, so that a loaded row has the same encoding as a recorded one.
    write: (to, row) => to.add(HISTORY_RECORD, historyRowSchema(row, "history")),
    read: (body) => historyRowSchema(decodeMsgpack(body), "history"),
  },
  key: ({ id }) => id,
  measure: measureHistoryRow,
};

export function measureHistoryRow(id: string, row: HistoryRow): number {
  const { key, writer, message = "", before } = row;
  return before.reduce(
    (bytes, entry) => bytes + measureKvEntry(entry.key, entry),
    ROW_OVERHEAD_BYTES + id.length + key.length + writer.length + message.length,
  );
}

/** Returns the largest size of a row that records the creation of a key. */
export function measureCreationRow(id: string, key: string): number {
  return ROW_OVERHEAD_BYTES + id.length + key.length + MAX_WRITER_LENGTH;
}

/** Returns an ID that starts with the rule's prefix, and that sorts newer rows first. */
export function buildHistoryId(prefix: string, index: number, position: number): string {
  return [prefix, encodeIndex(index), (MAX_ROWS_PER_COMMAND - position).toString(16)].join("");
}

/** Returns the index and size of a rule's newest command, which are 0 if it has none. */
export function measureLatestChange(
  { rows }: Table<HistoryRow>,
  prefix: string,
): { readonly index: number; readonly bytes: number } {
  const [first] = rows.entries(prefix);
  if (!first?.[0].startsWith(prefix)) return { index: 0, bytes: 0 };
  const { index } = first[1];
  return { index, bytes: rows.bytesUnder(prefix + encodeIndex(index)) };
}

function encodeIndex(index: number): string {
  return (Number.MAX_SAFE_INTEGER - index).toString(16).padStart(14, "0");
}
