import { quoteGoString } from "../../../lib/util/encoding/go-quote.ts";
import { record, stringSchema } from "../../../lib/util/schema.ts";
import { normalizeUuid } from "../../../lib/util/uuid.ts";
import { type PreparedQuery, queryInputSchema } from "../../../model/index.ts";
import { defineCommand, wrapVoidCommand } from "../command.ts";
import { createIndexedResult, type IndexedResult } from "../indexed.ts";
import { CommandRejectedError } from "../outcome.ts";
import { collectRows, type PageScan } from "../page-scan.ts";
import { type TableReadContext, WATCH_TOPICS, watchTopics } from "../read-context.ts";
import type { WriteTx } from "../tx.ts";
import type { WatchSet } from "../watch.ts";
import { isNamedQuery } from "./definitions.ts";
import { normalizeNameCase } from "./keys.ts";
import { normalizeSessionId, validateUuidFormat } from "./session-id.ts";
import type { StateTables } from "./tables.ts";

export const QUERY_COMMANDS = {
  /** Creates or replaces the query with this ID. */
  "query.set": defineCommand({
    number: 9,
    since: 0,
    neverHalfDone: true,
    body: record<{ readonly query: Omit<PreparedQuery, "createIndex" | "modifyIndex"> }>({
      query: queryInputSchema,
    }),
    apply: wrapVoidCommand((tx, { query }) => applyQuerySet(tx, query)),
  }),
  "query.delete": defineCommand({
    number: 10,
    since: 0,
    body: record<{ readonly id: string }>({ id: stringSchema }),
    apply: wrapVoidCommand((tx, { id }) => deleteQuery(tx, id)),
  }),
};

/**
 * Creates or replaces a prepared query. Throws `CommandRejectedError` if its name matches another
 * query's name or ID, or if its session does not exist.
 */
function applyQuerySet(
  tx: WriteTx,
  input: Omit<PreparedQuery, "createIndex" | "modifyIndex">,
): void {
  const { tables } = tx;
  const old = tables.queries.rows.get(input.id);
  const problem = findQueryConflict(tables, input);
  if (problem !== undefined) throw new CommandRejectedError(problem);
  tables.queries.put({
    ...input,
    createIndex: old?.createIndex ?? tx.index,
    modifyIndex: tx.index,
  });
  recordChange(tx);
}

type QueryIdentity = Pick<PreparedQuery, "id" | "name" | "template" | "session">;

/**
 * Returns an error message if the query's name matches another query's name or ID, or if its
 * session does not exist.
 */
function findQueryConflict(tables: StateTables, input: QueryIdentity): string | undefined {
  const { session } = input;
  const taken = findNameConflict(tables, input);
  if (taken !== undefined || session === "") return taken;
  const problem = validateUuidFormat(session);
  if (problem !== undefined) return `invalid session: index error: ${problem}`;
  return tables.sessions.rows.get(normalizeSessionId(session)) === undefined
    ? `invalid session ${quoteGoString(session)}`
    : undefined;
}

function findNameConflict(
  tables: StateTables,
  { id, name, template }: QueryIdentity,
): string | undefined {
  if (!isNamedQuery({ name, template })) return undefined;
  const named = tables.queries.by.name.get(normalizeNameCase(name))?.id;
  if (named !== undefined && named !== id) {
    return name === ""
      ? "a query template with an empty name already exists"
      : `name '${name}' aliases an existing query name`;
  }
  return name !== id && tables.queries.rows.get(name) !== undefined
    ? `name '${name}' aliases an existing query ID`
    : undefined;
}

export function deleteQuery(tx: WriteTx, id: string): void {
  if (tx.tables.queries.remove(id) !== undefined) recordChange(tx);
}

function recordChange(tx: WriteTx): void {
  tx.bump("prepared-queries");
  tx.changedTopic(WATCH_TOPICS.queries);
}

/** Reads prepared queries. All reads use the table's index. */
export class QueryReader {
  readonly #source: TableReadContext;

  constructor(source: TableReadContext) {
    this.#source = source;
  }

  get(id: string, watch?: WatchSet): IndexedResult<PreparedQuery | undefined> {
    return this.#indexed(watch, this.#source.tables.queries.rows.get(id));
  }

  /**
   * Looks up a query by ID, then by name, then by the template with the longest matching prefix.
   */
  find(idOrName: string, watch?: WatchSet): IndexedResult<PreparedQuery | undefined> {
    const { rows, by } = this.#source.tables.queries;
    const named =
      idOrName === ""
        ? undefined
        : (by.name.get(normalizeNameCase(idOrName)) ?? this.#findTemplate(idOrName));
    return this.#indexed(watch, rows.get(normalizeUuid(idOrName)) ?? named);
  }

  /** Returns the reason that the query cannot be stored, or `undefined` if it can. */
  getValidationError(input: QueryIdentity): string | undefined {
    return findQueryConflict(this.#source.tables, input);
  }

  list(watch?: WatchSet, scan?: PageScan): IndexedResult<readonly PreparedQuery[]> {
    return this.#indexed(watch, collectRows(this.#source.tables.queries.rows, "", scan));
  }

  #findTemplate(name: string): PreparedQuery | undefined {
    for (let length = name.length; length >= 0; length--) {
      const query = this.#source.tables.queries.by.name.get(
        normalizeNameCase(name.slice(0, length)),
      );
      if (query !== undefined && query.template.type !== "") return query;
    }
    return undefined;
  }

  #indexed<T>(watch: WatchSet | undefined, value: T): IndexedResult<T> {
    watchTopics(this.#source, watch, WATCH_TOPICS.queries);
    return createIndexedResult(this.#source.tables.indexOf("prepared-queries"), value);
  }
}
