import type { FrozenTree } from "../../../lib/util/collections/cow-tree.ts";
import type {
  NetworkRow,
  NodeRow,
  ObjectKind,
  ServiceRow,
  TaskRow,
  WorkloadRows,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { createBadRequestError, createNotFoundError } from "./errors.ts";

/**
 * Resolves a reference by full ID, then full name, then ID prefix. Throws if there is no match or
 * more than one.
 */
export function resolveReference<R extends { readonly id: string }>(
  what: string,
  rows: FrozenTree<R>,
  text: string,
  named: (name: string) => readonly R[],
): R {
  const row = rows.get(text);
  if (row !== undefined) return row;
  const byName = named(text);
  const found = byName.length > 0 ? byName : findByIdPrefix(rows, text);
  const [first] = found;
  if (first === undefined) throw createNotFoundError(`${what} ${text} not found`);
  if (found.length > 1)
    throw createBadRequestError(`${what} ${text} is ambiguous (${found.length} matches found)`);
  return first;
}

/** Returns the rows with the given ID prefix, ordered by ID. */
function findByIdPrefix<R>(rows: FrozenTree<R>, text: string): R[] {
  const found: R[] = [];
  for (const [id, row] of rows.entries(text)) {
    if (!id.startsWith(text)) break;
    found.push(row);
  }
  return found;
}

export function findService(view: WorkloadStateView, text: string): ServiceRow {
  return resolveReference("service", view.services, text, (name) => {
    const row = view.services.get(view.idOf("services", name) ?? "");
    return row?.spec.Name === name ? [row] : [];
  });
}

export function findNode(view: WorkloadStateView, text: string): NodeRow {
  return resolveReference("node", view.nodes, text, (name) =>
    listRows(view.nodes).filter((node) => getNodeHostname(node) === name),
  );
}

export function findTask(view: WorkloadStateView, text: string): TaskRow {
  return resolveReference("task", view.tasks, text, (name) => {
    // A full task name ends with the task ID.
    const task = view.tasks.get(name.slice(name.lastIndexOf(".") + 1));
    return task !== undefined && formatTaskName(task) === name ? [task] : [];
  });
}

/** Returns the node's hostname, or its agent name if it has not reported a description yet. */
export function getNodeHostname(node: NodeRow): string {
  return node.description?.Hostname ?? node.agentName;
}

/**
 * Returns the task name, such as `web.1.ID`. Global services use the node ID instead of the slot
 * number.
 */
export function formatTaskName(task: TaskRow): string {
  return `${task.serviceName}.${task.slot > 0 ? task.slot : task.nodeId}.${task.id}`;
}

export function listRows<R>(rows: FrozenTree<R>): R[] {
  return [...rows.entries("")].map(([, row]) => row);
}

/**
 * Finds a network by ID, name or ID prefix, or returns `undefined`. Unlike in old Docker clusters,
 * names are unique.
 */
export function findNetwork(view: WorkloadStateView, text: string): NetworkRow | undefined {
  const exact = view.networks.get(text) ?? view.networks.get(view.idOf("networks", text) ?? "");
  if (exact !== undefined && (exact.id === text || exact.spec.Name === text)) return exact;
  const found = findByIdPrefix(view.networks, text);
  if (found.length > 1)
    throw createBadRequestError(`network ${text} is ambiguous (${found.length} matches found)`);
  return found[0];
}

/** Finds an object by its exact name, or returns `undefined`. */
export function findByName<Kind extends ObjectKind>(
  view: WorkloadStateView,
  kind: Kind,
  name: string,
): WorkloadRows[`${Kind}s`] | undefined {
  const table: `${ObjectKind}s` = `${kind}s`;
  const row = view[table].get(view.idOf(table, name) ?? "");
  return row?.spec.Name === name ? (row as WorkloadRows[`${Kind}s`]) : undefined;
}

export function requireNetwork(view: WorkloadStateView, text: string): NetworkRow {
  const network = findNetwork(view, text);
  if (network === undefined) throw createNotFoundError(`network ${text} not found`);
  return network;
}

/**
 * Reports whether a client's `version` of a row is still current. Only changes by users make a
 * version stale; writes by the planner do not.
 */
export function isCurrentVersion(row: ServiceRow | NodeRow, version: number): boolean {
  return version > (row.changedOn ?? 0) && version >= row.createIndex && version <= row.modifyIndex;
}
