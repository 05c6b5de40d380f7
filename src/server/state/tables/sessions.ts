import { KvorumError } from "../../../lib/util/errors.ts";
import { record, text } from "../../../lib/util/shape.ts";
import { STABLE_SHAPE } from "../../../lib/util/stable-shape.ts";
import { type Session, sessionGiven } from "../../../model/index.ts";
import { command, quiet } from "../command.ts";
import { type Indexed, indexed } from "../indexed.ts";
import { type Outcome, Refusal } from "../outcome.ts";
import { type Reading, TOPIC, watchTopics } from "../reading.ts";
import type { WriteTx } from "../tx.ts";
import type { WatchSet } from "../watch.ts";
import { checksOf } from "./definitions.ts";
import { compound, fold, under } from "./keys.ts";
import { deleteKey, keysHeldBy, releaseKey } from "./kv.ts";
import { deleteQuery } from "./queries.ts";
import { foldSessionId, sessionIdFault } from "./session-id.ts";

/** Consul's bound on the lock-delay, whatever the session says. Consul api-docs, session: LockDelay. */
const MAX_LOCK_DELAY_NS = 60_000_000_000;

export const SESSION_COMMANDS = {
  /** Gives the session's id. */
  "session.create": command({
    number: 3,
    since: 0,
    neverHalfDone: true,
    body: record<{ readonly session: Omit<Session, "createIndex" | "modifyIndex"> }>({ session: sessionGiven }),
    apply: (tx, { session }): Outcome<string> => ({ kind: "done", value: applySessionCreate(tx, session) }),
  }),
  "session.destroy": command({
    number: 4,
    since: 0,
    neverHalfDone: true,
    body: record<{ readonly id: string }>({ id: text }),
    apply: quiet((tx, { id }) => applySessionDestroy(tx, id)),
  }),
};

/** Makes a session when its node is there and none of its checks is missing or critical. Throws `Refusal`. */
export function applySessionCreate(tx: WriteTx, given: Omit<Session, "createIndex" | "modifyIndex">): string {
  const fault = sessionIdFault(given.id);
  if (fault !== undefined) throw new Refusal(fault);
  const { tables } = tx;
  // Ids are random: the same one again is the same command again, sent twice because its answer was lost.
  if (tables.sessions.rows.get(foldSessionId(given.id)) !== undefined) return given.id;
  if (tables.nodes.rows.get(fold(given.node)) === undefined) throw new Refusal("Missing node registration");
  for (const checkId of checksOf(given)) {
    const check = tables.checks.rows.get(compound(fold(given.node), fold(checkId)));
    if (check === undefined) throw new Refusal(`Missing check '${checkId}' registration`);
    if (check.status === "critical") throw new Refusal(`Check '${checkId}' is in critical state`);
  }
  const session: Session = { ...STABLE_SHAPE, ...given, createIndex: tx.index, modifyIndex: tx.index };
  tables.sessions.put(session);
  changed(tx, session);
  tx.tell({ kind: "session-created", session });
  return session.id;
}

/** Ends a session; nothing happens when there is none. Throws `Refusal` for an id that is not a UUID. */
export function applySessionDestroy(tx: WriteTx, id: string): void {
  const fault = sessionIdFault(id);
  if (fault !== undefined) throw new Refusal(fault);
  endSession(tx, id);
}

/** Ends a session and frees or deletes what it held. Lock-delays are told, not kept: the state knows no time. */
export function endSession(tx: WriteTx, id: string): void {
  const { tables } = tx;
  const session = tables.sessions.remove(foldSessionId(id));
  if (session === undefined) return;
  changed(tx, session);
  tx.tell({ kind: "session-ended", id: session.id });

  const delayNs = Math.min(session.lockDelayNs, MAX_LOCK_DELAY_NS);
  for (const key of keysHeldBy(tx, session.id)) {
    if (session.behavior === "delete") deleteKey(tx, key);
    else releaseKey(tx, key);
    if (delayNs > 0) tx.tell({ kind: "lock-freed", key, delayNs });
  }
  for (const query of tables.queries.by.session.valuesUnder(under(session.id))) {
    // Before log version 2, servers keep a query that spells its session in another case.
    if (tx.recordedVersion >= 2 || query.session === session.id) deleteQuery(tx, query.id);
  }
}

/** Ends all sessions that are bound to a check. */
export function endSessionsOfCheck(tx: WriteTx, node: string, checkId: string): void {
  for (const { id } of tx.tables.sessions.by.check.valuesUnder(under(fold(node), fold(checkId)))) endSession(tx, id);
}

export function endSessionsOfNode(tx: WriteTx, node: string): void {
  for (const { id } of tx.tables.sessions.by.node.valuesUnder(under(fold(node)))) endSession(tx, id);
}

function changed(tx: WriteTx, session: Session): void {
  tx.bump("sessions");
  tx.changedTopic(TOPIC.sessions);
  tx.changedTopic(TOPIC.session(foldSessionId(session.id)));
  tx.changedTopic(TOPIC.sessionsOfNode(fold(session.node)));
}

/** Reads of sessions; their index is the table's. */
export class SessionReader {
  readonly #from: Reading;

  constructor(from: Reading) {
    this.#from = from;
  }

  /** Throws `KvorumError` with code `internal` and Consul's text for an id that is not a UUID. */
  get(id: string, watch?: WatchSet): Indexed<Session | undefined> {
    const fault = sessionIdFault(id);
    if (fault !== undefined) throw new KvorumError("internal", fault);
    watchTopics(this.#from, watch, TOPIC.session(foldSessionId(id)));
    return this.#indexed(this.#from.tables.sessions.rows.get(foldSessionId(id)));
  }

  list(watch?: WatchSet): Indexed<readonly Session[]> {
    watchTopics(this.#from, watch, TOPIC.sessions);
    return this.#indexed(this.#from.tables.sessions.rows.valuesUnder(""));
  }

  node(node: string, watch?: WatchSet): Indexed<readonly Session[]> {
    watchTopics(this.#from, watch, TOPIC.sessionsOfNode(fold(node)));
    return this.#indexed(this.#from.tables.sessions.by.node.valuesUnder(under(fold(node))));
  }

  #indexed<T>(value: T): Indexed<T> {
    return indexed(this.#from.tables.indexOf("sessions"), value);
  }
}
