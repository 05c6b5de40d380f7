import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { quoteGoString } from "../../../lib/util/encoding/go-quote.ts";
import { V8_SPREAD_WORKAROUND } from "../../../lib/util/stable-shape.ts";
import { runAllSteps } from "../../../lib/util/steps.ts";
import type { CatalogNode } from "../../../model/index.ts";
import { CommandRejectedError } from "../outcome.ts";
import { WATCH_TOPICS } from "../read-context.ts";
import type { Steps } from "../steps.ts";
import type { WriteTx } from "../tx.ts";
import { deleteCheck } from "./checks.ts";
import { deleteCoordinates } from "./coordinates.ts";
import { buildCompoundKey, buildCompoundKeyPrefix, normalizeNameCase } from "./keys.ts";
import { resumeNodeMaintenance } from "./maintenance.ts";
import { bumpNodeIndex, dropNodeIndexes } from "./node-index.ts";
import { bumpNodeServiceIndexes } from "./service-index.ts";
import { deleteService } from "./services.ts";
import { invalidateNodeSessions } from "./sessions.ts";
import type { StateTables } from "./tables.ts";

export type CatalogNodeInput = Omit<CatalogNode, "createIndex" | "modifyIndex">;

export function findNode(tables: StateTables, name: string): CatalogNode | undefined {
  return tables.nodes.rows.get(normalizeNameCase(name));
}

export function findNodeById(tables: StateTables, id: string): CatalogNode | undefined {
  return id === "" ? undefined : tables.nodes.by.id.get(normalizeNameCase(id));
}

/**
 * Creates or updates a node. A known ID under a new name is a rename, which deletes everything
 * under the old name. Throws `CommandRejectedError` if the name (ignoring case) belongs to another
 * node whose `serfHealth` check is not critical.
 */
export function ensureNode(tx: WriteTx, input: CatalogNodeInput): void {
  const { tables } = tx;
  const old = nodeToReplace(tx, input) ?? findNode(tables, input.node);
  if (input.node === "") throw new CommandRejectedError("object missing primary index");
  const node: CatalogNode = {
    ...V8_SPREAD_WORKAROUND,
    ...input,
    createIndex: old?.createIndex ?? tx.index,
    modifyIndex: tx.index,
  };
  if (old !== undefined && isSameCatalogNode(old, node)) return;
  tables.nodes.put(node);
  recordChange(tx, node.node);
  bumpNodeServiceIndexes(tx, node.node);
  resumeNodeMaintenance(tx, node);
}

/** Returns the node that `ensureNode` would delete because the input renames it, if any. */
export function findRenamedNode(
  tables: StateTables,
  input: CatalogNodeInput,
): CatalogNode | undefined {
  const old = findNodeById(tables, input.id);
  if (old === undefined || old.node === input.node) return undefined;
  return findNameConflict(tables, input, false) === undefined ? old : undefined;
}

export function* deleteNodeServicesAndChecks(tx: WriteTx, name: string): Steps {
  const { tables } = tx;
  const prefix = buildCompoundKeyPrefix(normalizeNameCase(name));
  for (const { id } of tables.services.rows.valuesUnder(prefix)) yield* deleteService(tx, name, id);
  for (const { checkId } of tables.checks.rows.valuesUnder(prefix)) {
    deleteCheck(tx, name, checkId);
    yield 1;
  }
}

/** Deletes a node, if it exists, with its services, checks, coordinates and sessions. */
export function* deleteNode(tx: WriteTx, name: string): Steps {
  const { tables } = tx;
  if (findNode(tables, name) === undefined) return;
  yield* deleteNodeServicesAndChecks(tx, name);
  deleteCoordinates(tx, name);
  tables.nodes.remove(normalizeNameCase(name));
  recordChange(tx, name);
  dropNodeIndexes(tx, name);
  invalidateNodeSessions(tx, name);
}

/** Compares two nodes, ignoring their indexes. */
export function isSameCatalogNode(a: CatalogNodeInput, b: CatalogNodeInput): boolean {
  return (
    a.id === b.id &&
    a.node === b.node &&
    a.address === b.address &&
    a.datacenter === b.datacenter &&
    deepEqual(a.taggedAddresses, b.taggedAddresses) &&
    deepEqual(a.meta, b.meta)
  );
}

/**
 * Returns the existing node that has the input's ID. If the input renames that node, also deletes
 * the entry under the old name.
 */
function nodeToReplace(tx: WriteTx, input: CatalogNodeInput): CatalogNode | undefined {
  if (input.id === "") return undefined;
  const old = findNodeById(tx.tables, input.id);
  if (old === undefined) {
    const conflict = findNameConflict(tx.tables, input, true);
    if (conflict !== undefined)
      throw new CommandRejectedError(
        `Error while renaming Node ID: ${quoteGoString(input.id)}: ${conflict}`,
      );
  } else if (old.node !== input.node) {
    const conflict = findNameConflict(tx.tables, input, false);
    if (conflict !== undefined)
      throw new CommandRejectedError(
        `Error while renaming Node ID: ${quoteGoString(input.id)} (${input.address}): ${conflict}`,
      );
    runAllSteps(deleteNode(tx, old.node));
  }
  return old;
}

/**
 * Returns Consul's error message if another live node has the same name. If `mayLackId` is set, an
 * existing node without an ID is not a conflict.
 */
function findNameConflict(
  tables: StateTables,
  input: CatalogNodeInput,
  mayLackId: boolean,
): string | undefined {
  const holder = findNode(tables, input.node);
  if (holder === undefined || holder.id === input.id || (holder.id === "" && mayLackId))
    return undefined;
  const health = tables.checks.rows.get(
    buildCompoundKey(normalizeNameCase(holder.node), normalizeNameCase("serfHealth")),
  );
  if (health === undefined || health.status === "critical") return undefined;
  return `Node name ${input.node} is reserved by node ${holder.id} with name ${holder.node} (${holder.address})`;
}

function recordChange(tx: WriteTx, name: string): void {
  tx.bump("nodes");
  bumpNodeIndex(tx, "node", name);
  tx.changedTopic(WATCH_TOPICS.nodes);
  tx.changedTopic(WATCH_TOPICS.node(normalizeNameCase(name)));
}
