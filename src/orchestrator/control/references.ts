import type { FrozenTree } from "../../lib/util/cow-tree.ts";
import type { NetworkRow, NodeRow, ServiceRow, TaskRow } from "../../model/index.ts";
import type { SwarmView } from "../../server/state/index.ts";
import { badRequest, notFound } from "./fault.ts";

/** Finds what a user means: a whole id, else a whole name, else the beginning of an id. Throws when there is none, or more than one. */
export function find<R extends { readonly id: string }>(what: string, rows: FrozenTree<R>, text: string, named: (name: string) => readonly R[]): R {
  const row = rows.get(text);
  if (row !== undefined) return row;
  const byName = named(text);
  const found = byName.length > 0 ? byName : beginningWith(rows, text);
  const [first] = found;
  if (first === undefined) throw notFound(`${what} ${text} not found`);
  if (found.length > 1) throw badRequest(`${what} ${text} is ambiguous (${found.length} matches found)`);
  return first;
}

/** Rows whose id begins with a text, in the order of ids. */
export function beginningWith<R>(rows: FrozenTree<R>, text: string): R[] {
  const found: R[] = [];
  for (const [id, row] of rows.entries(text)) {
    if (!id.startsWith(text)) break;
    found.push(row);
  }
  return found;
}

export function findService(view: SwarmView, text: string): ServiceRow {
  return find("service", view.services, text, (name) => {
    const row = view.services.get(view.idOf("services", name) ?? "");
    return row?.spec.Name === name ? [row] : [];
  });
}

export function findNode(view: SwarmView, text: string): NodeRow {
  return find("node", view.nodes, text, (name) => rowsOf(view.nodes).filter((node) => hostnameOf(node) === name));
}

export function findTask(view: SwarmView, text: string): TaskRow {
  return find("task", view.tasks, text, (name) => {
    // a whole name ends with the id
    const task = view.tasks.get(name.slice(name.lastIndexOf(".") + 1));
    return task !== undefined && taskName(task) === name ? [task] : [];
  });
}

/** A node that has not described itself yet goes by the name of its agent. */
export function hostnameOf(node: NodeRow): string {
  return node.description?.Hostname ?? node.agentName;
}

/** `web.1.ID`; the node's id stands for the number in a global service. */
export function taskName(task: TaskRow): string {
  return `${task.serviceName}.${task.slot > 0 ? task.slot : task.nodeId}.${task.id}`;
}

export function rowsOf<R>(rows: FrozenTree<R>): R[] {
  return [...rows.entries("")].map(([, row]) => row);
}

/** Networks may be named with more than one of one name on old clusters; here names are unique. `undefined`: there is none. */
export function findNetwork(view: SwarmView, text: string): NetworkRow | undefined {
  const whole = view.networks.get(text) ?? view.networks.get(view.idOf("networks", text) ?? "");
  if (whole !== undefined && (whole.id === text || whole.spec.Name === text)) return whole;
  const found = beginningWith(view.networks, text);
  if (found.length > 1) throw badRequest(`network ${text} is ambiguous (${found.length} matches found)`);
  return found[0];
}
