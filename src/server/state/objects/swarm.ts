import { object, type Shape, text } from "../../../lib/util/shape.ts";
import type { Happening, NetworkRow, NodeRow, ServiceRow, SwarmRows, SwarmTable, TaskRow, TaskState } from "../../../model/index.ts";
import { TOPIC } from "../topics.ts";
import type { ObjectTable } from "./table.ts";

const named: Shape<unknown> = (value, path) => text(object(object(value, path)["spec"], `${path}.spec`)["Name"], `${path}.spec.Name`);
/** Names are those of DNS, so no two differ in the case of letters alone. */
const byName = { shape: named, unique: ({ spec }: { readonly spec: { readonly Name: string } }) => [spec.Name.toLowerCase()] };

const NONE: readonly string[] = [];

/** What the orchestrator knows. */
export const SWARM_OBJECTS: { readonly [T in SwarmTable]: ObjectTable<SwarmRows[T]> } = {
  clusters: byName,
  nodes: { shape: (value, path) => object(object(value, path)["spec"], `${path}.spec`), topics: nodeTopics },
  services: { ...byName, happened: deployed },
  tasks: {
    shape: taskShape,
    groups: ({ serviceId, nodeId, networks }) => [
      ["service", serviceId],
      ...(nodeId === "" ? [] : [["node", nodeId] as const]),
      ...networks.map(({ networkId }) => ["network", networkId] as const),
    ],
    topics: taskTopics,
  },
  networks: { ...byName, topics: topicsOfNetwork },
  secrets: byName,
  configs: byName,
};

/** A user's change of a service, or a step of its update; what the leader notes besides is no news. */
function deployed(before: ServiceRow | undefined, after: ServiceRow | undefined): Happening | undefined {
  const service = (after ?? before)?.spec.Name ?? "";
  if (before === undefined || after === undefined) return { kind: "deployment", service, change: after === undefined ? "removed" : "created", message: "" };
  const { updateStatus } = after;
  if (updateStatus !== undefined && updateStatus.state !== before.updateStatus?.state)
    return { kind: "deployment", service, change: updateStatus.state, message: updateStatus.message };
  const isUnchanged = after.specIndex === before.specIndex && after.versions[0]?.number === before.versions[0]?.number;
  return isUnchanged ? undefined : { kind: "deployment", service, change: "changed", message: "" };
}

function taskShape(value: unknown, path: string): void {
  const row = object(value, path);
  for (const field of ["serviceId", "nodeId", "desiredState"]) text(row[field], `${path}.${field}`);
  for (const field of ["spec", "status"]) object(row[field], `${path}.${field}`);
}

function nodeTopics(before: NodeRow | undefined, after: NodeRow | undefined): readonly string[] {
  const moved = before?.status.address === after?.status.address && before?.tunnelKey === after?.tunnelKey ? [] : [TOPIC.nodePlaces];
  const same = before !== undefined && after !== undefined && before.spec.Role === after.spec.Role && before.spec.Availability === after.spec.Availability;
  return same ? moved : [...moved, TOPIC.assignments((before ?? after)?.id ?? "")];
}

function topicsOfNetwork(before: NetworkRow | undefined, after: NetworkRow | undefined): readonly string[] {
  const one = after ?? before;
  const nodes = new Set([before, after].flatMap((row) => (row?.containers ?? []).map(({ nodeId }) => nodeId)));
  const isSame = before?.ipam.Config.length === after?.ipam.Config.length;
  return [TOPIC.network(one?.id ?? ""), ...[...nodes].map(TOPIC.assignments), ...(one?.spec.Attachable === true && !isSame ? [TOPIC.attachable] : [])];
}

/** States of tasks that the scheduler has found no node for yet. */
const UNASSIGNED: ReadonlySet<TaskState> = new Set<TaskState>(["new", "allocated", "pending"]);

/** Whether it is its node's to run. One that belongs to a node, as it is of a global service, may not fit there. */
export function isAssigned({ nodeId, status }: TaskRow): boolean {
  return nodeId !== "" && !UNASSIGNED.has(status.state);
}

/** States of tasks that have given up their addresses. */
const ENDED: ReadonlySet<TaskState> = new Set<TaskState>(["complete", "shutdown", "failed", "rejected", "remove", "orphaned"]);

/** Whether it is reached on its networks, or about to be. */
export function isOnNetworks(task: TaskRow): boolean {
  return isAssigned(task) && !ENDED.has(task.status.state);
}

function taskTopics(before: TaskRow | undefined, after: TaskRow | undefined): readonly string[] {
  const ofNetworks = networkTopics(before, after);
  const ofNodes = reassignedNodes(before, after).map(TOPIC.assignments);
  return ofNetworks.length === 0 ? ofNodes : [...ofNodes, ...ofNetworks];
}

/** Others wait for whom they can reach, not for what becomes of him. */
function networkTopics(before: TaskRow | undefined, after: TaskRow | undefined): readonly string[] {
  if ((before?.networks.length ?? 0) + (after?.networks.length ?? 0) === 0) return NONE;
  const present = [before, after].flatMap((task) => (task !== undefined && isOnNetworks(task) ? [task] : []));
  const [first, second] = present;
  if (first !== undefined && second !== undefined && first.nodeId === second.nodeId && hasSameAddresses(first, second)) return NONE;
  return [...new Set(present.flatMap(({ networks }) => networks.map(({ networkId }) => networkId)))].map(TOPIC.network);
}

/** Nodes whose work this change concerns. An agent waits for work, not for the echo of what it reported itself. */
export function reassignedNodes(before: TaskRow | undefined, after: TaskRow | undefined): readonly string[] {
  const had = before !== undefined && isAssigned(before) ? before : undefined;
  const has = after !== undefined && isAssigned(after) ? after : undefined;
  if (had !== undefined && has !== undefined && isSameWork(had, has)) return NONE;
  if (had === undefined) return has === undefined ? NONE : [has.nodeId];
  return has === undefined || has.nodeId === had.nodeId ? [had.nodeId] : [had.nodeId, has.nodeId];
}

function isSameWork(a: TaskRow, b: TaskRow): boolean {
  return a.nodeId === b.nodeId && a.desiredState === b.desiredState && a.notBefore === b.notBefore && a.specIndex === b.specIndex && hasSameAddresses(a, b);
}

function hasSameAddresses(a: TaskRow, b: TaskRow): boolean {
  if (a.networks === b.networks) return true;
  return a.networks.length === b.networks.length && a.networks.every((network, at) => network.addresses.join() === b.networks[at]?.addresses.join());
}
