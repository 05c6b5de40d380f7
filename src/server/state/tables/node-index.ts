import type { WriteTx } from "../tx.ts";
import { normalizeNameCase } from "./keys.ts";
import type { StateTables, TableName } from "./tables.ts";

/** Name of the index that records the most recent removal of any node. */
const EXTINCTION = "node_last_extinction";
/**
 * The parts of a node that have separate blocking query indexes. One index covers the node's row
 * and services, and another covers its checks.
 */
type Part = "node" | "node-checks";

/** Advances the blocking query index of a node's registration or of its checks. */
export function bumpNodeIndex(tx: WriteTx, part: Part, node: string): void {
  tx.tables.indexes.rows.set(getNodeIndexName(part, node), tx.index);
}

/**
 * Deletes the blocking query indexes of a removed node. Also records the index of the removal,
 * which is used for queries about nonexistent nodes.
 */
export function dropNodeIndexes(tx: WriteTx, node: string): void {
  for (const part of ["node", "node-checks"] as const)
    tx.tables.indexes.rows.delete(getNodeIndexName(part, node));
  tx.tables.indexes.rows.set(EXTINCTION, tx.index);
}

/**
 * Returns the blocking query index of a node's registration or checks. If no such index is
 * recorded, falls back to the node's own index, then to the index of the last node removal, and
 * finally to the index of `fallbackTables`. Unlike in Consul, changes to other nodes do not advance
 * an existing node's index.
 */
export function getNodeIndex(
  tables: StateTables,
  part: Part,
  node: string,
  fallbackTables: readonly TableName[],
): number {
  const { rows: indexes } = tables.indexes;
  return (
    indexes.get(getNodeIndexName(part, node)) ??
    indexes.get(getNodeIndexName("node", node)) ??
    indexes.get(EXTINCTION) ??
    tables.indexOf(...fallbackTables)
  );
}

/**
 * Returns the index of a node's checks. If the node has no such index, uses the index of the last
 * removal of any node. The result is capped at the checks table's index, which is the value that
 * Consul reports.
 */
export function getNodeChecksIndex(tables: StateTables, node: string): number {
  const { rows: indexes } = tables.indexes;
  return Math.min(
    indexes.get(getNodeIndexName("node-checks", node)) ?? indexes.get(EXTINCTION) ?? 0,
    tables.indexOf("checks"),
  );
}

export function getNodeIndexName(part: Part, node: string): string {
  return `${part}.${normalizeNameCase(node)}`;
}
