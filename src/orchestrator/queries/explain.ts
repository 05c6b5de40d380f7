import { formatGoJsonTime, TimeSlicer } from "../../lib/platform/index.ts";
import type {
  ServiceRow,
  TaskRow,
  WorkloadExplainResponse,
} from "../../model/workload/index.ts";
import { ControlError } from "../../model/workload/index.ts";
import {
  createBadRequestError,
  createNotFoundError,
  findNode,
  findService,
  findTask,
  getNextRunTime,
  getNodeHostname,
  listRows,
} from "../index.ts";
import {
  type ExplanationSubject,
  explainPlacement,
  explainPortRouting,
  getJobSchedule,
} from "../plan/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { buildResponse, type SwarmReadContext, type SwarmReadHandler } from "../../api/docker/swarm/request-context.ts";

const FINDERS: readonly ((view: WorkloadStateView, name: string) => ExplanationSubject)[] = [
  (view, name) => ({ kind: "service", row: findService(view, name) }),
  (view, name) => ({ kind: "task", row: findNewestInSlot(view, name) ?? findTask(view, name) }),
  (view, name) => ({ kind: "node", row: findNode(view, name) }),
];

/** Returns the newest task in a slot such as `web.1`. */
function findNewestInSlot(view: WorkloadStateView, name: string): TaskRow | undefined {
  const [, service = "", slot = ""] = /^(.+)\.(\d+)$/.exec(name) ?? [];
  const id = service === "" ? undefined : view.idOf("services", service);
  const tasks =
    id === undefined ? [] : view.tasksOfService(id).filter((task) => task.slot === Number(slot));
  return tasks.sort((a, b) => b.createIndex - a.createIndex)[0];
}

/**
 * Handles `GET /swarm/why?name=web`, a Kvorum extension that explains the placement of a task, or
 * of all tasks of a service or node. With `port=8080`, the response explains how the node that
 * received the request routes connections to that port, and `name` is optional.
 */
export const handleExplainRequest: SwarmReadHandler = async (call) => {
  const slices = new TimeSlicer(call.context.platform.clock);
  if (call.query.has("port"))
    return buildResponse(200, await slices.drive(explainRequestedPort(call)));
  const subject = resolveSubject(call);
  const explained = await slices.drive(
    explainPlacement(call.view, subject, call.context.platform.clock.wall()),
  );
  if (subject.kind !== "service") return buildResponse(200, explained);
  const more = [...describeNextRun(call, subject.row), ...describeClosedPorts(call, subject.row)];
  const summary = [explained.summary, ...more].join("; ");
  const autoscaling = call.autoscaler?.explain(subject.row);
  return buildResponse(200, { ...explained, summary, ...(autoscaling && { autoscaling }) });
};

function describeNextRun({ context }: SwarmReadContext, service: ServiceRow): readonly string[] {
  const schedule = getJobSchedule(service);
  if (!schedule.scheduled || service.job === undefined) return [];
  const next = getNextRunTime(schedule, context.platform.clock.wall());
  return [
    next === undefined
      ? "its schedule has no future runs"
      : `the next run begins at ${formatGoJsonTime(next)}`,
  ];
}

/**
 * Describes the published ports that nodes failed to open. If several nodes failed, only the first
 * is named.
 */
function describeClosedPorts(
  { view, ports }: SwarmReadContext,
  { endpoint }: ServiceRow,
): readonly string[] {
  const nodes = listRows(view.nodes);
  return endpoint.ports.flatMap(({ PublishedPort, Protocol = "tcp", PublishMode }) => {
    if (PublishMode === "host") return [];
    const closed = nodes
      .map((node) => ({ node, error: ports.getPortError(node.id, `${PublishedPort}/${Protocol}`) }))
      .filter(({ error }) => error !== "");
    const [first] = closed;
    if (first === undefined) return [];
    const where =
      closed.length === 1
        ? getNodeHostname(first.node)
        : `${closed.length} nodes, such as ${getNodeHostname(first.node)}`;
    return [`port ${PublishedPort} is closed on ${where}: ${first.error}`];
  });
}

function explainRequestedPort({
  query,
  view,
  request,
  ports,
  context,
}: SwarmReadContext): Generator<void, WorkloadExplainResponse> {
  const name = query.get("name") ?? "";
  const text = query.get("port") ?? "";
  const port = Number(text);
  if (!/^\d+$/.test(text) || port < 1 || port > 65_535)
    throw createBadRequestError(`invalid port '${text}': expected a number from 1 to 65535`);
  const service =
    name === ""
      ? view
          .servicesOfPort(port)
          .find(({ endpoint }) => endpoint.ports.some((one) => one.PublishedPort === port))
      : findService(view, name);
  if (service === undefined) throw createNotFoundError(`no service publishes port ${port}`);
  const node = view.nodes.get(request.node);
  return explainPortRouting(view, {
    service,
    port,
    node,
    now: context.platform.clock.wall(),
    getPortError: (published) => (node === undefined ? "" : ports.getPortError(node.id, published)),
  });
}

/**
 * Resolves `name`. Exact names and IDs take precedence over ID prefixes, and services over tasks
 * and nodes. `kind` restricts the object type.
 */
function resolveSubject({ query, view }: SwarmReadContext): ExplanationSubject {
  const name = query.get("name") ?? "";
  const kind = query.get("kind") ?? "";
  if (name === "") throw createBadRequestError("name of a service, task or node is missing");
  if (!["", "service", "task", "node"].includes(kind))
    throw createBadRequestError(`invalid kind '${kind}': expected service, task or node`);
  const found = FINDERS.flatMap((find) => {
    try {
      return [find(view, name)];
    } catch (error) {
      if (!(error instanceof ControlError) || error.failure.code !== "not-found") throw error;
      return [];
    }
  }).filter((subject) => kind === "" || subject.kind === kind);
  const subject = found.find(({ row }) => !row.id.startsWith(name) || row.id === name) ?? found[0];
  if (subject === undefined)
    throw createNotFoundError(`${kind === "" ? "service, task or node" : kind} ${name} not found`);
  return subject;
}
