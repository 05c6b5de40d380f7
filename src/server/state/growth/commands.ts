import { assertNever } from "../../../lib/util/assert.ts";
import type { KvReadOp, KvWriteOp, Session, TxnOp } from "../../../model/index.ts";
import type { CommandBodies, CommandType } from "../commands.ts";
import {
  MAX_ELECTION_LOCK_INDEX_BYTES,
  MAX_ELECTION_ROW_BYTES,
  MAX_ELECTION_SESSION_INDEX_BYTES,
} from "../limits.ts";
import { measureKvEntry } from "../size.ts";
import { buildCompoundKeyPrefix, normalizeNameCase } from "../tables/keys.ts";
import { normalizeSessionId } from "../tables/session-id.ts";
import type { StateTables } from "../tables/tables.ts";
import { isReadOnlyOp } from "../txn.ts";
import {
  estimateNodeGrowth,
  estimateRegistrationGrowth,
  estimateRowGrowth,
  estimateServiceGrowth,
  estimateTxnCheckGrowth,
} from "./catalog.ts";
import { createGrowth, type Growth, NO_GROWTH, sumGrowth, type WriteOrigin } from "./growth.ts";
import { estimateChangesGrowth } from "./objects.ts";

type KvPut = Extract<KvWriteOp, { readonly value: Uint8Array }>;

const LEADER_DIRECTORY = "/leader/";

type GrowthRule<Body> = (tables: StateTables, body: Body, origin: WriteOrigin) => Growth;

const alwaysAdmitted = (): Growth => NO_GROWTH;
const estimateTxn: GrowthRule<CommandBodies["txn"]> = (tables, { ops }) =>
  sumGrowth(ops.map((op) => estimateTxnOpGrowth(tables, op, ops)));
const estimateBatch: GrowthRule<
  CommandBodies["swarm.write" | "acl.write" | "config.write" | "notify.write"]
> = (tables, { changes }, origin) => sumGrowth(estimateChangesGrowth(tables, changes, origin));

/** How each log command counts toward the quota. */
const GROWTH_RULES: { readonly [T in CommandType]: GrowthRule<CommandBodies[T]> } = {
  "kv.write": (tables, op) => estimateKvGrowth(tables, op, false),
  "kv.reap": alwaysAdmitted,
  "kv.compact": alwaysAdmitted,
  txn: estimateTxn,
  "txn.remove": estimateTxn,
  "session.create": (tables, { session }) => estimateSessionGrowth(tables, session),
  "session.destroy": alwaysAdmitted,
  // The leader registers only the members of the gossip pool.
  "catalog.register": (tables, registration, origin) =>
    origin === "leader" ? NO_GROWTH : estimateRegistrationGrowth(tables, registration, origin),
  "catalog.sync": (tables, { registration }, origin) =>
    estimateRegistrationGrowth(tables, registration, origin),
  "catalog.deregister": alwaysAdmitted,
  "catalog.remove": alwaysAdmitted,
  "catalog.reap": alwaysAdmitted,
  "query.set": ({ queries }, { query }) => createGrowth(estimateRowGrowth(queries, query), "data"),
  "query.delete": alwaysAdmitted,
  // Agents report only the default segment, but a client can name any number of segments.
  "coordinates.update": ({ coordinates }, { updates }) =>
    sumGrowth(
      updates.map((update) =>
        createGrowth(
          coordinates.measure(update) - coordinates.measure(coordinates.findReplaced(update)),
          update.segment === "" ? "upkeep" : "data",
        ),
      ),
    ),
  "autopilot.set": alwaysAdmitted,
  "swarm.write": estimateBatch,
  "swarm.report": alwaysAdmitted,
  "acl.write": estimateBatch,
  "config.write": estimateBatch,
  "notify.write": estimateBatch,
  // The snapshot endpoint reserves memory for the whole restore before its first step.
  restore: alwaysAdmitted,
  "version.raise": alwaysAdmitted,
};

/** Estimates how much a command would add to the size of `tables`. */
export function estimateGrowth<T extends CommandType>(
  tables: StateTables,
  type: T,
  body: CommandBodies[T],
  origin: WriteOrigin,
): Growth {
  return GROWTH_RULES[type](tables, body, origin);
}

/** Ignores the index entry of a lock, so that an existing key can always be locked. */
function estimateKvGrowth(tables: StateTables, op: KvWriteOp | KvReadOp, isInTxn: boolean): Growth {
  if (!("value" in op)) return NO_GROWTH;
  const old = tables.kv.rows.get(op.key);
  const bytes =
    old === undefined ? measureKvEntry(op.key, op.value) : op.value.length - old.value.length;
  return createGrowth(
    bytes,
    bytes > 0 && isElectionWrite(tables, op, isInTxn) ? "election" : "data",
  );
}

function estimateTxnOpGrowth(tables: StateTables, op: TxnOp, ops: readonly TxnOp[]): Growth {
  if (op.kind === "kv") return estimateKvGrowth(tables, op.op, true);
  if (op.kind === "refused" || isReadOnlyOp(op) || op.verb.startsWith("delete")) return NO_GROWTH;
  switch (op.kind) {
    case "node":
      return estimateNodeGrowth(tables, op.node, "client");
    case "service":
      return estimateServiceGrowth(tables, op.service, "client");
    case "check":
      return estimateTxnCheckGrowth(tables, op.check, ops);
    default:
      return assertNever(op);
  }
}

/** Gives a low priority to a node with many sessions, so that it cannot stop other elections. */
function estimateSessionGrowth(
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
function isElectionWrite({ kv }: StateTables, op: KvPut, isInTxn: boolean): boolean {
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
