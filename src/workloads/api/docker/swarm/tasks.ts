import { formatGoJsonTime } from "../../../../lib/platform/index.ts";
import {
  type EngineTask,
  type PortConfig,
  TASK_STATES,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { findNode, findService, findTask, formatTaskName } from "../../../orchestrator/index.ts";
import { haveSameWorkload, includeRequestedNetworks } from "../../../orchestrator/plan/index.ts";
import { createInternalServerError } from "./errors.ts";
import {
  type DockerListFilters,
  matchesFilter,
  matchesLabelFilter,
  matchesPrefixFilter,
  parseFilters,
} from "./filters.ts";
import { omitEmptyList, omitZeroValues, serializeObjectMeta } from "./json/common.ts";
import { serializeAttachedNetwork } from "./json/network.ts";
import { serializePorts, serializeTaskSpec } from "./json/service.ts";
import { iterateRows, respondWithList } from "./list.ts";
import { buildResponse, type SwarmReadHandler } from "./request-context.ts";

const FILTERS = [
  "name",
  "id",
  "label",
  "service",
  "node",
  "desired-state",
  "runtime",
  "_up-to-date",
];

/** `GET /tasks` */
export const listTasks: SwarmReadHandler = (call) => {
  const { view } = call;
  const rawFilters = parseFilters(call, FILTERS);
  const filters = new Map(rawFilters);
  // Services and nodes can be referenced by name or ID, and must exist.
  if (rawFilters.has("service"))
    filters.set(
      "service",
      (rawFilters.get("service") ?? []).map((text) => findService(view, text).id),
    );
  if (rawFilters.has("node"))
    filters.set(
      "node",
      (rawFilters.get("node") ?? []).map((text) => findNode(view, text).id),
    );
  const states = (rawFilters.get("desired-state") ?? [])
    .map((state) => state.toLowerCase())
    .filter((state) => state !== "");
  const invalidIndex = states.findIndex(
    (state) => !(TASK_STATES as readonly string[]).includes(state),
  );
  if (invalidIndex !== -1)
    throw createInternalServerError(
      `Invalid desired-state filter: '${rawFilters.get("desired-state")?.[invalidIndex]}'`,
    );
  filters.set("desired-state", states);
  return respondWithList(call, listCandidates(view, filters), (task) =>
    matchesFilters(view, filters, task) ? serializeTask(view, task) : undefined,
  );
};

/** `GET /tasks/{id}` */
export const inspectTask: SwarmReadHandler = ({ view, id }) =>
  buildResponse(200, serializeTask(view, findTask(view, id)));

/** Returns the candidate tasks, using the service or node index to avoid a full scan. */
function listCandidates(view: WorkloadStateView, filters: DockerListFilters): Iterable<TaskRow> {
  const services = filters.get("service") ?? [];
  const nodes = filters.get("node") ?? [];
  if (services.length > 0)
    return [...new Set(services)].flatMap((id) => view.tasksOfService(id)).sort(byId);
  return nodes.length > 0
    ? [...new Set(nodes)].flatMap((id) => view.tasksOfNode(id)).sort(byId)
    : iterateRows(view.tasks);
}

function byId(a: TaskRow, b: TaskRow): number {
  return a.id < b.id ? -1 : 1;
}

function matchesFilters(
  view: WorkloadStateView,
  filters: DockerListFilters,
  task: TaskRow,
): boolean {
  return (
    matchesPrefixFilter(filters, "name", formatTaskName(task)) &&
    matchesPrefixFilter(filters, "id", task.id) &&
    // Tasks have no labels of their own, so match against the labels of their service.
    matchesLabelFilter(filters, "label", view.services.get(task.serviceId)?.spec.Labels ?? {}) &&
    matchesFilter(filters, "service", task.serviceId) &&
    matchesFilter(filters, "node", task.nodeId) &&
    matchesFilter(filters, "desired-state", task.desiredState) &&
    matchesFilter(filters, "runtime", "container") &&
    (!filters.has("_up-to-date") ||
      matchesFilter(filters, "_up-to-date", String(isUpToDate(view, task))))
  );
}

/**
 * Implements the `_up-to-date` filter, which the Docker CLI uses while waiting for an update or
 * scale operation. Scaling changes the service spec but leaves its tasks up to date.
 */
function isUpToDate(view: WorkloadStateView, task: TaskRow): boolean {
  const service = view.services.get(task.serviceId);
  if (service === undefined || service.specIndex === task.specIndex) return service !== undefined;
  return task.jobIteration === undefined
    ? haveSameWorkload(task.spec, service.spec.TaskTemplate)
    : task.jobIteration === service.job?.iteration;
}

/** Serializes a task for `GET /tasks/{id}`. */
export function serializeTask(view: WorkloadStateView, row: TaskRow): EngineTask {
  const { Runtime: _, ...spec } = serializeTaskSpec(row.spec);
  // Docker numbers the slots of a job from 0, and its CLI relies on that numbering when it waits
  // for a job.
  const slot = row.jobIteration === undefined ? row.slot : Math.max(0, row.slot - 1);
  const isWaiting = row.nodeId === "" || UNPREPARED.has(row.status.state);
  const attached = isWaiting ? includeRequestedNetworks(row, { view }) : row;
  const networks = attached.networks.flatMap(({ networkId, addresses }) => {
    const network = view.networks.get(networkId);
    return network === undefined
      ? []
      : [{ Network: serializeAttachedNetwork(network), ...omitEmptyList("Addresses", addresses) }];
  });
  return {
    ...serializeObjectMeta(row),
    Labels: {},
    Spec: spec,
    ServiceID: row.serviceId,
    ...omitZeroValues({ Slot: slot, NodeID: row.nodeId }),
    Status: statusJson(row),
    DesiredState: row.desiredState,
    ...omitEmptyList("NetworksAttachments", networks),
    ...omitEmptyList("GenericResources", row.genericResources),
    ...(row.jobIteration === undefined
      ? {}
      : { JobIteration: omitZeroValues({ Index: row.jobIteration }) }),
  };
}

/** States in which a task has no container status yet. */
const UNPREPARED = new Set(["new", "allocated", "pending", "assigned", "accepted", "preparing"]);

function statusJson({ status, ports: published }: TaskRow): EngineTask["Status"] {
  const { state, at, message, error, containerId, pid, exitCode } = status;
  // Hide ports that are published only to forward traffic between nodes, because Docker Swarm has
  // no equivalent.
  const isShown = ({ TargetPort }: PortConfig): boolean =>
    containerId === "" ||
    published.some((port) => port.PublishMode === "host" && port.TargetPort === TargetPort);
  const ports = serializePorts(status.ports.filter(isShown));
  const container = { ContainerID: containerId, PID: pid, ExitCode: exitCode ?? 0 };
  return {
    Timestamp: formatGoJsonTime(at),
    // As in Swarm, report a task as `starting` until it can receive traffic, so that clients wait
    // until the task is ready.
    State: state === "running" && status.ready === false ? "starting" : state,
    ...omitZeroValues({ Message: message, Err: error }),
    ...(UNPREPARED.has(state) ? {} : { ContainerStatus: container }),
    PortStatus: omitEmptyList("Ports", ports),
  };
}
