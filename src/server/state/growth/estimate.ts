import { assertNever } from "../../../lib/util/assert.ts";
import type {
  CatalogRegistration,
  KvReadOp,
  KvWriteOp,
  ObjectRow,
  TxnOp,
} from "../../../model/index.ts";
import { isMaintenanceMode } from "../../../model/index.ts";
import type { CommandBodies, CommandType } from "../commands.ts";
import type { ObjectChange } from "../objects/write.ts";
import { measureKvEntry, measureObjectRow } from "../size.ts";
import type { CatalogCheckInput } from "../tables/checks.ts";
import { normalizeNameCase } from "../tables/keys.ts";
import { toMaintenanceCheck } from "../tables/maintenance.ts";
import { describeMaintenanceCheck } from "../tables/maintenance-rows.ts";
import { findNode } from "../tables/nodes.ts";
import { type CatalogServiceInput, findService } from "../tables/services.ts";
import type { Table } from "../tables/table.ts";
import type { StateTables } from "../tables/tables.ts";
import { isReadOnlyOp } from "../txn.ts";
import { findRowNamespace } from "../workloads/namespaces.ts";

/** A row that a command stores, and what it adds to the size of the state. */
export interface RowGrowth {
  readonly table: string;
  readonly tree: { bytesAt(key: string): number };
  readonly key: string;
  readonly namespace?: string | undefined;
  /** Negative if the row shrinks. */
  readonly bytes: number;
}

/**
 * The growth of each part of a command, or `undefined` for a part that stores no row. The parts are
 * the operations or changes of a batch, or the node, service and checks of a registration.
 */
export type CommandGrowth = readonly (RowGrowth | undefined)[];

type BatchChange = ObjectChange | CommandBodies["swarm.plan"]["changes"][number];

type Estimator<Body> = (
  tables: StateTables,
  body: Body,
  isSkipped: (part: number) => boolean,
) => CommandGrowth;

/** The timestamp used in size estimates. No real timestamp takes more bytes. */
const TIME = Number.MAX_SAFE_INTEGER;
const INDEXES = { createIndex: 0, modifyIndex: 0 } as const;

/** For commands that remove rows, or write a bounded number of bounded values. */
const addsNothing = (): CommandGrowth => [];
const estimateTxn: Estimator<CommandBodies["txn"]> = (tables, { ops }) =>
  ops.map((op) => estimateTxnOp(tables, op, ops));
const estimateBatch: Estimator<{ readonly changes: readonly BatchChange[] }> = (
  tables,
  { changes },
  isSkipped,
) => changes.map((change, at) => (isSkipped(at) ? undefined : estimateChange(tables, change)));

const ESTIMATORS: { readonly [T in CommandType]: Estimator<CommandBodies[T]> } = {
  "kv.write": (tables, op) => [estimateKvOp(tables, op)],
  "kv.expire": addsNothing,
  "kv.reap": addsNothing,
  "kv.compact": addsNothing,
  txn: estimateTxn,
  "txn.remove": estimateTxn,
  "session.create": ({ sessions }, { session }) => [
    estimateRow("sessions", sessions, { ...session, ...INDEXES }),
  ],
  "session.destroy": addsNothing,
  "catalog.register": estimateRegistration,
  "catalog.sync": (tables, { registration }) => estimateRegistration(tables, registration),
  "catalog.deregister": addsNothing,
  "catalog.remove": addsNothing,
  "catalog.dismiss": addsNothing,
  // The number of ended decisions is bounded, and ending a maintenance must work in a full store.
  "catalog.maintain": (tables, body) =>
    body.isActive
      ? [
          estimateCheck(
            tables,
            toMaintenanceCheck({ ...body, requestedAt: TIME, index: 0 }),
            undefined,
          ),
        ]
      : [],
  "catalog.reap": addsNothing,
  "query.set": ({ queries }, { query }) => [
    estimateRow("queries", queries, { ...query, ...INDEXES }),
  ],
  "query.delete": addsNothing,
  "coordinates.update": ({ coordinates }, { updates }) =>
    updates.map((update) => estimateRow("coordinates", coordinates, update)),
  "autopilot.set": addsNothing,
  "swarm.write": estimateBatch,
  "swarm.plan": estimateBatch,
  "swarm.report": addsNothing,
  "acl.write": estimateBatch,
  "config.write": estimateBatch,
  "losses.write": addsNothing,
  "notify.write": addsNothing,
  "history.retain": ({ retention }, { prefix, limits }) => [
    limits &&
      estimateRow("retention", retention, { prefix, startIndex: 0, startTimeMs: TIME, ...limits }),
  ],
  "history.trim": addsNothing,
  "history.purge": addsNothing,
  // The snapshot endpoint reserves memory for the whole restore before its first step.
  restore: addsNothing,
  "version.raise": addsNothing,
  checkpoint: addsNothing,
  "write.settle": addsNothing,
};

/**
 * Estimates what a command would add to `tables`. Deletions earn no credit, because concurrent
 * writes could all claim the same one. `isSkipped` names parts that need not be measured.
 */
export function estimateGrowth<T extends CommandType>(
  tables: StateTables,
  type: T,
  body: CommandBodies[T],
  isSkipped: (part: number) => boolean,
): CommandGrowth {
  return ESTIMATORS[type](tables, body, isSkipped);
}

/** Ignores the index entry of a lock, so that an existing key can always be locked. */
function estimateKvOp({ kv }: StateTables, op: KvWriteOp | KvReadOp): RowGrowth | undefined {
  if (!("value" in op)) return undefined;
  const bytes = measureKvEntry(op.key, op) - kv.rows.bytesAt(op.key);
  return { table: "kv", tree: kv.rows, key: op.key, bytes };
}

function estimateTxnOp(
  tables: StateTables,
  op: TxnOp,
  ops: readonly TxnOp[],
): RowGrowth | undefined {
  if (op.kind === "kv") return estimateKvOp(tables, op.op);
  if (op.kind === "refused" || isReadOnlyOp(op) || op.verb.startsWith("delete")) return undefined;
  switch (op.kind) {
    case "node":
      return estimateRow("catalog-nodes", tables.nodes, { ...op.node, ...INDEXES });
    case "service":
      return estimateRow("instances", tables.services, { ...op.service, ...INDEXES });
    case "check": {
      // Conditions decide which version of its service the check copies, so assume the largest.
      const services = ops.flatMap((each) => (each.kind === "service" ? each.service : []));
      return [undefined, ...services.filter((service) => isCheckOf(op.check, service))]
        .map((service) => estimateCheck(tables, op.check, service))
        .reduce((a, b) => (b.bytes > a.bytes ? b : a));
    }
    default:
      return assertNever(op);
  }
}

function estimateRegistration(
  tables: StateTables,
  { node, skipNodeUpdate, service, checks }: CatalogRegistration,
): CommandGrowth {
  const keepsNode = skipNodeUpdate && findNode(tables, node.node) !== undefined;
  const instance = service && { ...service, node: node.node, ...INDEXES };
  return [
    keepsNode ? undefined : estimateRow("catalog-nodes", tables.nodes, { ...node, ...INDEXES }),
    instance && estimateRow("instances", tables.services, instance),
    ...checks.map((check) => estimateCheck(tables, check, instance)),
  ];
}

/** Includes the fields that a check copies from its service, which may be the `written` one. */
function estimateCheck(
  tables: StateTables,
  check: CatalogCheckInput,
  written: CatalogServiceInput | undefined,
): RowGrowth {
  const service =
    written && isCheckOf(check, written)
      ? written
      : findService(tables, check.node, check.serviceId);
  const copied = service && { serviceName: service.service, serviceTags: service.tags ?? [] };
  const row = { ...check, ...copied, ...INDEXES };
  const growth = estimateRow("checks", tables.checks, row);
  if (!isMaintenanceMode(row)) return growth;
  const decision = describeMaintenanceCheck(tables, row, { requestedAt: TIME, index: 0 });
  const { bytes } = estimateRow("checks", tables.maintenance, decision);
  return { ...growth, bytes: growth.bytes + Math.max(0, bytes) };
}

/** Reports whether a check belongs to an instance. Ignores case, as the store does. */
function isCheckOf(check: CatalogCheckInput, service: CatalogServiceInput): boolean {
  return (
    normalizeNameCase(check.serviceId) === normalizeNameCase(service.id) &&
    normalizeNameCase(check.node) === normalizeNameCase(service.node)
  );
}

function estimateRow<Row, By extends string>(
  name: string,
  table: Table<Row, By>,
  row: NoInfer<Row>,
): RowGrowth {
  const key = table.getKey(row);
  const bytes = table.measure(row) - table.measure(table.rows.get(key));
  return { table: name, tree: table.rows, key, bytes };
}

/** Estimates a change to an object table, without its secondary index entries. */
function estimateChange({ objects }: StateTables, change: BatchChange): RowGrowth | undefined {
  if (!("put" in change)) return undefined;
  const { table, put } = change;
  const tree = objects.rows[table];
  const old: ObjectRow | undefined = tree.get(put.id);
  const { createIndex = 0, modifyIndex = 0, createdAt = TIME, updatedAt = TIME } = old ?? {};
  const row = { ...put, createIndex, modifyIndex, createdAt, updatedAt };
  const bytes = measureObjectRow(put.id, row) - tree.bytesAt(put.id);
  return { table, tree, key: put.id, namespace: findRowNamespace(table, put), bytes };
}
