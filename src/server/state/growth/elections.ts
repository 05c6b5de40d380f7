import type { KvWriteOp, Session } from "../../../model/index.ts";
import {
  MAX_ELECTION_LOCK_INDEX_BYTES,
  MAX_ELECTION_ROW_BYTES,
  MAX_ELECTION_SESSION_INDEX_BYTES,
} from "../limits.ts";
import { buildCompoundKeyPrefix, normalizeNameCase } from "../tables/keys.ts";
import { normalizeSessionId } from "../tables/session-id.ts";
import type { StateTables } from "../tables/tables.ts";
import { estimateRowGrowth } from "./catalog.ts";
import { createGrowth, type Growth } from "./growth.ts";

type KvPut = Extract<KvWriteOp, { readonly value: Uint8Array }>;

const LEADER_DIRECTORY = "/leader/";

/** Gives a low priority to a node with many sessions, so that it cannot stop other elections. */
export function estimateSessionGrowth(
  { sessions }: StateTables,
  session: Omit<Session, "createIndex" | "modifyIndex">,
): Growth {
  const bytes = estimateRowGrowth(sessions, session);
  if (bytes > MAX_ELECTION_ROW_BYTES) return createGrowth(bytes, "data");
  const prefix = buildCompoundKeyPrefix(normalizeNameCase(session.node));
  const isFlood = sessions.by.node.bytesUnder(prefix) > MAX_ELECTION_SESSION_INDEX_BYTES;
  return createGrowth(bytes, isFlood ? "generated" : "election");
}

/** Reports whether a write stores a small key for a leader election. */
export function isElectionWrite({ kv }: StateTables, op: KvPut, isInTxn: boolean): boolean {
  if (op.key.length + op.value.length > MAX_ELECTION_ROW_BYTES) return false;
  if (op.verb === "lock" || op.verb === "unlock") {
    const prefix = buildCompoundKeyPrefix(normalizeSessionId(op.session));
    return kv.by.session.bytesUnder(prefix) <= MAX_ELECTION_LOCK_INDEX_BYTES;
  }
  // Vault locks DIR/lock with its ID as the value, then publishes its address in DIR/leader/ID.
  const at = isInTxn ? op.key.lastIndexOf(LEADER_DIRECTORY) : -1;
  if (at < 0) return false;
  const lock = kv.rows.get(`${op.key.slice(0, at)}/lock`);
  const holderId = op.key.slice(at + LEADER_DIRECTORY.length);
  return lock !== undefined && lock.session !== "" && lock.value === holderId;
}
