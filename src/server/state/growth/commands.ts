import { assertNever } from "../../../lib/util/assert.ts";
import type { KvReadOp, KvWriteOp, TxnOp } from "../../../model/index.ts";
import type { CommandBodies, CommandType } from "../commands.ts";
import { measureKvEntry } from "../size.ts";
import type { StateTables } from "../tables/tables.ts";
import { isReadOnlyOp } from "../txn.ts";
import {
  estimateCheckGrowth,
  estimateNodeGrowth,
  estimateRegistrationGrowth,
  estimateRowGrowth,
  estimateServiceGrowth,
} from "./catalog.ts";
import { estimateSessionGrowth, isElectionWrite } from "./elections.ts";
import { createGrowth, type Growth, NO_GROWTH, sumGrowth, type WriteOrigin } from "./growth.ts";
import { estimateChangesGrowth } from "./objects.ts";

type GrowthRule<Body> = (tables: StateTables, body: Body, origin: WriteOrigin) => Growth;

const alwaysAdmitted = (): Growth => NO_GROWTH;
const estimateTxn: GrowthRule<CommandBodies["txn"]> = (tables, { ops }) =>
  sumGrowth(ops.map((op) => estimateTxnOpGrowth(tables, op)));
const estimateBatch: GrowthRule<CommandBodies["swarm.write" | "acl.write" | "config.write"]> = (
  tables,
  { changes },
  origin,
) => sumGrowth(estimateChangesGrowth(tables, changes, origin));

/** How each log command counts toward the quota. */
const GROWTH_RULES: { readonly [T in CommandType]: GrowthRule<CommandBodies[T]> } = {
  "kv.write": (tables, op) => estimateKvGrowth(tables, op, false),
  "kv.reap": alwaysAdmitted,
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

function estimateTxnOpGrowth(tables: StateTables, op: TxnOp): Growth {
  if (op.kind === "kv") return estimateKvGrowth(tables, op.op, true);
  if (op.kind === "refused" || isReadOnlyOp(op) || op.verb.startsWith("delete")) return NO_GROWTH;
  switch (op.kind) {
    case "node":
      return estimateNodeGrowth(tables, op.node, "client");
    case "service":
      return estimateServiceGrowth(tables, op.service, "client");
    case "check":
      return estimateCheckGrowth(tables, op.check, "client");
    default:
      return assertNever(op);
  }
}
