import { expectObject, type Schema, stringSchema } from "../../../lib/util/schema.ts";
import {
  getSecretOrConfigKey,
  getVolumeLocalName,
  isEndedState,
  isTransferActive,
  listSecretAndConfigRefs,
  type NetworkRow,
  type NodeRow,
  type TaskRow,
  type TaskState,
  type VolumeRow,
  type WorkloadRows,
  type WorkloadTable,
} from "../../../model/workload/index.ts";
import type { ObjectTable } from "../objects/table.ts";
import { WATCH_TOPICS } from "../topics.ts";
import { listServiceEvents, listTaskEvents } from "./journal-events.ts";
import { RESOURCE_TABLE } from "./resources.ts";

const named: Schema<unknown> = (value, path) =>
  stringSchema(
    expectObject(expectObject(value, path)["spec"], `${path}.spec`)["Name"],
    `${path}.spec.Name`,
  );
/** Names are used in DNS, so they must be unique regardless of case. */
const byName = {
  schema: named,
  unique: ({ spec }: { readonly spec: { readonly Name: string } }) => [spec.Name.toLowerCase()],
};

const NONE: readonly string[] = [];

/** The orchestrator's tables. */
export const WORKLOAD_TABLE_DEFINITIONS: {
  readonly [T in WorkloadTable]: ObjectTable<WorkloadRows[T]>;
} = {
  clusters: byName,
  nodes: {
    schema: (value, path) => expectObject(expectObject(value, path)["spec"], `${path}.spec`),
    topics: nodeTopics,
  },
  services: {
    ...byName,
    groups: ({ spec, endpoint, searchedPaths }) => [
      ...[...(spec.EndpointSpec?.Ports ?? []), ...(endpoint?.ports ?? [])].flatMap(
        ({ PublishedPort }) => (PublishedPort ? [["port", String(PublishedPort)] as const] : []),
      ),
      ...(searchedPaths ? [["search", "paths"] as const] : []),
    ],
    toJournalEvents: listServiceEvents,
  },
  tasks: {
    schema: validateTask,
    groups: ({ serviceId, nodeId, networks, spec }) => [
      ["service", serviceId],
      ...(nodeId === "" ? [] : [["node", nodeId] as const]),
      ...networks.map(({ networkId }) => ["network", networkId] as const),
      ...listSecretAndConfigRefs(spec).map(
        (reference) => ["data", getSecretOrConfigKey(reference)] as const,
      ),
    ],
    topics: taskTopics,
    toJournalEvents: listTaskEvents,
  },
  networks: { ...byName, topics: networkRowTopics },
  secrets: byName,
  configs: byName,
  volumes: { ...byName, groups: listVolumeGroups },
  endpoints: byName,
  routes: byName,
  resources: RESOURCE_TABLE,
  certificates: { since: 4, schema: expectObject },
};

function listVolumeGroups(row: VolumeRow): readonly (readonly [string, string])[] {
  return [
    ...listVolumeNodeIds(row).map((nodeId) => ["node", nodeId] as const),
    ["local", getVolumeLocalName(row)],
    ...(row.service ? [["service", row.service] as const] : []),
    ...(isTransferActive(row) ? [["transfer", "active"] as const] : []),
  ];
}

/** Returns the IDs of the nodes whose assignments include a volume. */
export function listVolumeNodeIds(row: VolumeRow): readonly string[] {
  const { binding, staleCopies = [] } = row;
  const target = isTransferActive(row) ? row.transfer?.target : undefined;
  return [...new Set([binding, ...staleCopies, target].flatMap((place) => place?.nodeId || []))];
}

function validateTask(value: unknown, path: string): void {
  const row = expectObject(value, path);
  for (const field of ["serviceId", "nodeId", "desiredState"])
    stringSchema(row[field], `${path}.${field}`);
  for (const field of ["spec", "status"]) expectObject(row[field], `${path}.${field}`);
}

function nodeTopics(before: NodeRow | undefined, after: NodeRow | undefined): readonly string[] {
  const moved =
    before?.status.address === after?.status.address && before?.tunnelKey === after?.tunnelKey
      ? []
      : [WATCH_TOPICS.nodePlaces];
  const same =
    before !== undefined &&
    after !== undefined &&
    before.spec.Role === after.spec.Role &&
    before.spec.Availability === after.spec.Availability;
  return same ? moved : [...moved, WATCH_TOPICS.assignments((before ?? after)?.id ?? "")];
}

function networkRowTopics(
  before: NetworkRow | undefined,
  after: NetworkRow | undefined,
): readonly string[] {
  const one = after ?? before;
  const nodes = new Set(
    [before, after].flatMap((row) => (row?.containers ?? []).map(({ nodeId }) => nodeId)),
  );
  const isSame = before?.ipam.Config.length === after?.ipam.Config.length;
  return [
    WATCH_TOPICS.network(one?.id ?? ""),
    ...[...nodes].map(WATCH_TOPICS.assignments),
    ...(one?.spec.Attachable === true && !isSame ? [WATCH_TOPICS.attachable] : []),
  ];
}

/** Task states before the scheduler assigns a node. */
const UNASSIGNED: ReadonlySet<TaskState> = new Set<TaskState>(["new", "allocated", "pending"]);

/**
 * Returns true if the scheduler has assigned the task to its node. A node ID alone is not enough,
 * because a global service's task has one before it is scheduled.
 */
export function isTaskAssigned({ nodeId, status }: TaskRow): boolean {
  return nodeId !== "" && !UNASSIGNED.has(status.state);
}

/** Returns true if the task is, or is about to be, reachable on its networks. */
export function isTaskNetworkReachable(task: TaskRow): boolean {
  return isTaskAssigned(task) && !isEndedState(task.status.state);
}

function taskTopics(before: TaskRow | undefined, after: TaskRow | undefined): readonly string[] {
  const forNetworks = networkTopics(before, after);
  const forNodes = getReassignedNodeIds(before, after).map(WATCH_TOPICS.assignments);
  return forNetworks.length === 0 ? forNodes : [...forNodes, ...forNetworks];
}

/**
 * Returns the network watch topics to notify for a task change. Status changes that do not affect
 * the task's reachability notify no topic.
 */
function networkTopics(before: TaskRow | undefined, after: TaskRow | undefined): readonly string[] {
  if ((before?.networks.length ?? 0) + (after?.networks.length ?? 0) === 0) return NONE;
  const present = [before, after].flatMap((task) =>
    task !== undefined && isTaskNetworkReachable(task) ? [task] : [],
  );
  const [first, second] = present;
  if (
    first !== undefined &&
    second !== undefined &&
    first.nodeId === second.nodeId &&
    hasSameAddresses(first, second)
  )
    return NONE;
  return [
    ...new Set(present.flatMap(({ networks }) => networks.map(({ networkId }) => networkId))),
  ].map(WATCH_TOPICS.network);
}

/**
 * Returns the nodes whose assignments this change affects. Excludes status changes, so that an
 * agent is not woken by its own reports.
 */
export function getReassignedNodeIds(
  before: TaskRow | undefined,
  after: TaskRow | undefined,
): readonly string[] {
  const previous = before !== undefined && isTaskAssigned(before) ? before : undefined;
  const current = after !== undefined && isTaskAssigned(after) ? after : undefined;
  if (previous !== undefined && current !== undefined && isSameAssignment(previous, current))
    return NONE;
  if (previous === undefined) return current === undefined ? NONE : [current.nodeId];
  return current === undefined || current.nodeId === previous.nodeId
    ? [previous.nodeId]
    : [previous.nodeId, current.nodeId];
}

function isSameAssignment(a: TaskRow, b: TaskRow): boolean {
  return (
    a.nodeId === b.nodeId &&
    a.desiredState === b.desiredState &&
    a.notBefore === b.notBefore &&
    a.edits === b.edits &&
    a.specIndex === b.specIndex &&
    hasSameAddresses(a, b)
  );
}

function hasSameAddresses(a: TaskRow, b: TaskRow): boolean {
  if (a.networks === b.networks) return true;
  return (
    a.networks.length === b.networks.length &&
    a.networks.every((network, at) => network.addresses.join() === b.networks[at]?.addresses.join())
  );
}
