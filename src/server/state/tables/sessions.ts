import type { ByteString } from "../../../lib/util/byte-string.ts";
import type { CowTree } from "../../../lib/util/collections/cow-tree.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { booleanSchema, optional, record, stringSchema } from "../../../lib/util/schema.ts";
import { V8_SPREAD_WORKAROUND } from "../../../lib/util/stable-shape.ts";
import { type Session, sessionInputSchema } from "../../../model/index.ts";
import { defineCommand, wrapVoidCommand } from "../command.ts";
import type { LockDelay } from "../events.ts";
import { createIndexedResult, createResultWithTableIndex, type IndexedResult } from "../indexed.ts";
import { type CommandOutcome, CommandRejectedError } from "../outcome.ts";
import { collectRows, type PageScan } from "../page-scan.ts";
import { type TableReadContext, WATCH_TOPICS, watchTopics } from "../read-context.ts";
import type { Steps } from "../steps.ts";
import type { WriteTx } from "../tx.ts";
import type { WatchSet } from "../watch.ts";
import { getSessionCheckIds } from "./definitions.ts";
import { buildCompoundKey, buildCompoundKeyPrefix, normalizeNameCase } from "./keys.ts";
import { deleteKey, listEntriesLockedBySession, releaseKeyLock } from "./kv.ts";
import { deleteQuery } from "./queries.ts";
import { normalizeSessionId, validateSessionId } from "./session-id.ts";
import type { StateTables } from "./tables.ts";

/** Consul's cap on lock-delay, regardless of the session's setting. */
const MAX_LOCK_DELAY_NS = 60_000_000_000;
/** Delays every key that has no holder. It uses the empty name, which no key can have. */
export const DELAY_OF_ALL_LOCKS: LockDelay = { key: "" as ByteString, delayNs: MAX_LOCK_DELAY_NS };

interface SessionDestroy {
  readonly id: string;
  /** Set if the holder is known to have stopped: its lease has expired, or its task has exited. */
  readonly skipsLockDelay?: boolean;
}

export const SESSION_COMMANDS = {
  /** Returns the session's ID. */
  "session.create": defineCommand({
    number: 3,
    since: 0,
    neverHalfDone: true,
    body: record<{ readonly session: Omit<Session, "createIndex" | "modifyIndex"> }>({
      session: sessionInputSchema,
    }),
    apply: (tx, { session }): CommandOutcome<string> => ({
      kind: "done",
      value: applySessionCreate(tx, session),
    }),
  }),
  "session.destroy": defineCommand({
    number: 4,
    since: 0,
    body: record<SessionDestroy>({ id: stringSchema, skipsLockDelay: optional(booleanSchema) }),
    apply: wrapVoidCommand(applySessionDestroy),
  }),
};

/**
 * Creates a session. Throws `CommandRejectedError` if its node is missing or any of its checks is
 * missing or critical.
 */
function applySessionCreate(
  tx: WriteTx,
  input: Omit<Session, "createIndex" | "modifyIndex">,
): string {
  const problem = validateSessionId(input.id);
  if (problem !== undefined) throw new CommandRejectedError(problem);
  const { tables } = tx;
  // IDs are random, so a duplicate is a retry of the same command after a lost response.
  if (tables.sessions.rows.get(normalizeSessionId(input.id)) !== undefined) return input.id;
  if (tables.nodes.rows.get(normalizeNameCase(input.node)) === undefined)
    throw new CommandRejectedError("Missing node registration");
  for (const checkId of getSessionCheckIds(input)) {
    const check = tables.checks.rows.get(
      buildCompoundKey(normalizeNameCase(input.node), normalizeNameCase(checkId)),
    );
    if (check === undefined)
      throw new CommandRejectedError(`Missing check '${checkId}' registration`);
    if (check.status === "critical")
      throw new CommandRejectedError(`Check '${checkId}' is in critical state`);
  }
  const session: Session = {
    ...V8_SPREAD_WORKAROUND,
    ...input,
    createIndex: tx.index,
    modifyIndex: tx.index,
  };
  tables.sessions.put(session);
  recordChange(tx, session);
  tx.emit({ kind: "session-created", session });
  return session.id;
}

/** Destroys a session if it exists. Throws `CommandRejectedError` if the ID is not a UUID. */
function applySessionDestroy(tx: WriteTx, { id, skipsLockDelay }: SessionDestroy): void {
  const problem = validateSessionId(id);
  if (problem !== undefined) throw new CommandRejectedError(problem);
  tx.defer(invalidateSession(tx, id, skipsLockDelay));
}

/**
 * Invalidates a session and releases or deletes the keys it holds. Lock delays are emitted as
 * events, because the state machine has no clock.
 */
function* invalidateSession(tx: WriteTx, id: string, skipsLockDelay = false): Steps {
  const { tables } = tx;
  const session = tables.sessions.remove(normalizeSessionId(id));
  if (session === undefined) return;
  recordChange(tx, session);
  tx.emit({ kind: "session-ended", id: session.id });

  const delayNs = skipsLockDelay ? 0 : Math.min(session.lockDelayNs, MAX_LOCK_DELAY_NS);
  for (const { key } of listEntriesLockedBySession(tx, session.id)) {
    if (session.behavior === "delete") deleteKey(tx, key, "session");
    else releaseKeyLock(tx, key);
    if (delayNs > 0) tx.emit({ kind: "lock-freed", key, delayNs });
    yield 1;
  }
  for (const query of tables.queries.by.session.valuesUnder(buildCompoundKeyPrefix(session.id))) {
    // Before log version 2, a prepared query was deleted only if its session ID matched exactly,
    // including case. Keep that behavior for older logs.
    if (tx.recordedVersion >= 2 || query.session === session.id) deleteQuery(tx, query.id);
    yield 1;
  }
  yield 1;
}

/**
 * Returns a delay for each lock that a restore takes from its holder. The holder may
 * need the whole lock delay to notice.
 */
export function* listLocksLostInRestore(
  current: StateTables,
  restored: StateTables,
): Steps<readonly LockDelay[]> {
  const delays: LockDelay[] = [];
  for (const { id, lockDelayNs } of current.sessions.rows.valuesUnder("")) {
    const delayNs = Math.min(lockDelayNs, MAX_LOCK_DELAY_NS);
    for (const { key } of current.kv.by.session.valuesUnder(buildCompoundKeyPrefix(id))) {
      if (delayNs > 0 && restored.kv.rows.get(key)?.session !== id) delays.push({ key, delayNs });
      yield 1;
    }
    yield 1;
  }
  return delays;
}

/** Invalidates all sessions that are bound to a check, as deferred work. */
export function invalidateCheckSessions(tx: WriteTx, node: string, checkId: string): void {
  const prefix = buildCompoundKeyPrefix(normalizeNameCase(node), normalizeNameCase(checkId));
  invalidateIndexedSessions(tx, tx.tables.sessions.by.check, prefix);
}

/** Invalidates all sessions of a node, as deferred work. */
export function invalidateNodeSessions(tx: WriteTx, node: string): void {
  const prefix = buildCompoundKeyPrefix(normalizeNameCase(node));
  invalidateIndexedSessions(tx, tx.tables.sessions.by.node, prefix);
}

function invalidateIndexedSessions(tx: WriteTx, index: CowTree<Session>, prefix: string): void {
  const sessions = index.valuesUnder(prefix);
  if (sessions.length > 0) tx.defer(invalidateSessions(tx, sessions));
}

function* invalidateSessions(tx: WriteTx, sessions: readonly Session[]): Steps {
  for (const { id } of sessions) yield* invalidateSession(tx, id);
}

function recordChange(tx: WriteTx, session: Session): void {
  tx.bump("sessions");
  tx.changedTopic(WATCH_TOPICS.sessions);
  tx.changedTopic(WATCH_TOPICS.session(normalizeSessionId(session.id)));
  tx.changedTopic(WATCH_TOPICS.sessionsOfNode(normalizeNameCase(session.node)));
}

/** Reads sessions. All reads use the table's index. */
export class SessionReader {
  readonly #source: TableReadContext;

  constructor(source: TableReadContext) {
    this.#source = source;
  }

  /**
   * Returns a session. Throws `KvorumError` with code `internal` and Consul's message if the ID is
   * not a UUID.
   */
  get(id: string, watch?: WatchSet): IndexedResult<Session | undefined> {
    const problem = validateSessionId(id);
    if (problem !== undefined) throw new KvorumError("internal", problem);
    watchTopics(this.#source, watch, WATCH_TOPICS.session(normalizeSessionId(id)));
    const { tables } = this.#source;
    const session = tables.sessions.rows.get(normalizeSessionId(id));
    const tableIndex = tables.indexOf("sessions");
    return createResultWithTableIndex(session?.modifyIndex ?? tableIndex, tableIndex, session);
  }

  list(watch?: WatchSet, scan?: PageScan): IndexedResult<readonly Session[]> {
    watchTopics(this.#source, watch, WATCH_TOPICS.sessions);
    return this.#indexed(collectRows(this.#source.tables.sessions.rows, "", scan));
  }

  node(node: string, watch?: WatchSet, scan?: PageScan): IndexedResult<readonly Session[]> {
    watchTopics(this.#source, watch, WATCH_TOPICS.sessionsOfNode(normalizeNameCase(node)));
    return this.#indexed(
      collectRows(
        this.#source.tables.sessions.by.node,
        buildCompoundKeyPrefix(normalizeNameCase(node)),
        scan,
      ),
    );
  }

  #indexed<T>(value: T): IndexedResult<T> {
    return createIndexedResult(this.#source.tables.indexOf("sessions"), value);
  }
}
