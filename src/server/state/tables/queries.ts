import { goQuote } from "../../../lib/util/go-quote.ts";
import { record, text } from "../../../lib/util/shape.ts";
import { normalizeUuid } from "../../../lib/util/uuid.ts";
import { type PreparedQuery, queryGiven } from "../../../model/index.ts";
import { command, quiet } from "../command.ts";
import { type Indexed, indexed } from "../indexed.ts";
import { Refusal } from "../outcome.ts";
import { type Reading, TOPIC, watchTopics } from "../reading.ts";
import type { WriteTx } from "../tx.ts";
import type { WatchSet } from "../watch.ts";
import { isNamed } from "./definitions.ts";
import { fold } from "./keys.ts";
import { foldSessionId, uuidFault } from "./session-id.ts";
import type { Tables } from "./tables.ts";

export const QUERY_COMMANDS = {
  /** Makes or replaces the query of that id. */
  "query.set": command({
    number: 9,
    since: 0,
    neverHalfDone: true,
    body: record<{ readonly query: Omit<PreparedQuery, "createIndex" | "modifyIndex"> }>({ query: queryGiven }),
    apply: quiet((tx, { query }) => applyQuerySet(tx, query)),
  }),
  "query.delete": command({ number: 10, since: 0, body: record<{ readonly id: string }>({ id: text }), apply: quiet((tx, { id }) => deleteQuery(tx, id)) }),
};

/** Makes or replaces a query. Throws `Refusal` when its name is another's (name or id), or its session is not there. Consul api-docs, query. */
export function applyQuerySet(tx: WriteTx, given: Omit<PreparedQuery, "createIndex" | "modifyIndex">): void {
  const { tables } = tx;
  const old = tables.queries.rows.get(given.id);
  const fault = faultOf(tables, given);
  if (fault !== undefined) throw new Refusal(fault);
  tables.queries.put({ ...given, createIndex: old?.createIndex ?? tx.index, modifyIndex: tx.index });
  changed(tx);
}

type Given = Pick<PreparedQuery, "id" | "name" | "template" | "session">;

/** Why a query cannot be kept beside the others: its name is another's (name or id), or its session is not there. */
function faultOf(tables: Tables, given: Given): string | undefined {
  const { session } = given;
  const taken = takenName(tables, given);
  if (taken !== undefined || session === "") return taken;
  const fault = uuidFault(session);
  if (fault !== undefined) return `invalid session: index error: ${fault}`;
  return tables.sessions.rows.get(foldSessionId(session)) === undefined ? `invalid session ${goQuote(session)}` : undefined;
}

function takenName(tables: Tables, { id, name, template }: Given): string | undefined {
  if (!isNamed({ name, template })) return undefined;
  const named = tables.queries.by.name.get(fold(name))?.id;
  if (named !== undefined && named !== id) {
    return name === "" ? "a query template with an empty name already exists" : `name '${name}' aliases an existing query name`;
  }
  return name !== id && tables.queries.rows.get(name) !== undefined ? `name '${name}' aliases an existing query ID` : undefined;
}

export function deleteQuery(tx: WriteTx, id: string): void {
  if (tx.tables.queries.remove(id) !== undefined) changed(tx);
}

function changed(tx: WriteTx): void {
  tx.bump("prepared-queries");
  tx.changedTopic(TOPIC.queries);
}

/** Reads of prepared queries; their index is the table's. */
export class QueryReader {
  readonly #from: Reading;

  constructor(from: Reading) {
    this.#from = from;
  }

  get(id: string, watch?: WatchSet): Indexed<PreparedQuery | undefined> {
    return this.#indexed(watch, this.#from.tables.queries.rows.get(id));
  }

  /** By id, by name, or else the template whose name is the longest beginning of it. */
  find(idOrName: string, watch?: WatchSet): Indexed<PreparedQuery | undefined> {
    const { rows, by } = this.#from.tables.queries;
    const named = idOrName === "" ? undefined : (by.name.get(fold(idOrName)) ?? this.#template(idOrName));
    return this.#indexed(watch, rows.get(normalizeUuid(idOrName)) ?? named);
  }

  /** What stands against keeping this query; `undefined`: nothing. */
  faultOf(given: Given): string | undefined {
    return faultOf(this.#from.tables, given);
  }

  list(watch?: WatchSet): Indexed<readonly PreparedQuery[]> {
    return this.#indexed(watch, this.#from.tables.queries.rows.valuesUnder(""));
  }

  #template(name: string): PreparedQuery | undefined {
    for (let length = name.length; length >= 0; length--) {
      const query = this.#from.tables.queries.by.name.get(fold(name.slice(0, length)));
      if (query !== undefined && query.template.type !== "") return query;
    }
    return undefined;
  }

  #indexed<T>(watch: WatchSet | undefined, value: T): Indexed<T> {
    watchTopics(this.#from, watch, TOPIC.queries);
    return indexed(this.#from.tables.indexOf("prepared-queries"), value);
  }
}
