import {
  getServiceView,
  type NodeRow,
  type PortConfig,
  SERVICE_OPTION_LABELS,
  type ServiceRow,
  type TaskPlacementExplanation,
  type TaskRow,
  type WorkloadExplainResponse,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { MAX_NODES_IN_EXPLANATION } from "../limits.ts";
import { isRunning, isTaskTerminal, shouldTaskRun } from "../states.ts";
import { explainPlacement } from "./explain.ts";

/** Label of a service whose ports are open only on nodes with a task. */

export interface PortRoutingQuery {
  readonly service: ServiceRow;
  /** The published port, or else the target port. */
  readonly port: number;
  /** The node that the client connects to, or `undefined` for any node. */
  readonly node: NodeRow | undefined;
  /** Current Unix time in milliseconds. */
  readonly now: number;
  /**
   * Returns why a published port such as `8080/tcp` is closed on `node`, or an empty string if the
   * port is open.
   */
  getPortError(port: string): string;
}

/**
 * Explains where a connection to a service's port is routed, or why it is not. Yields after each
 * unit of work.
 */
export function* explainPortRouting(
  view: WorkloadStateView,
  query: PortRoutingQuery,
): Generator<void, WorkloadExplainResponse> {
  const { service, port: requested } = query;
  const { name, id, tasks, omitted } = yield* explainPlacement(
    view,
    { kind: "service", row: service },
    query.now,
  );
  const subject = { kind: "port", id, name: `${name}:${requested}` } as const;
  const port = findPort(service, requested);
  if (port === undefined)
    return { ...subject, summary: describeUnpublished(view, service), tasks: [], omitted: 0 };
  // The text about the port replaces each task's own explanation.
  const shown = tasks.flatMap(({ explanation: _own, ...task }) =>
    explainTaskPort(view, view.tasks.get(task.id), { task, port }),
  );
  const backends = shown.filter(({ takes }) => takes).map(({ task }) => task);
  return {
    ...subject,
    summary: summarizePort(port, backends, query),
    tasks: shown.map(({ task }) => task),
    omitted,
  };
}

function findPort({ endpoint }: ServiceRow, requested: number): PortConfig | undefined {
  return (
    endpoint.ports.find(({ PublishedPort }) => PublishedPort === requested) ??
    endpoint.ports.find(({ TargetPort }) => TargetPort === requested)
  );
}

function describeUnpublished(view: WorkloadStateView, { endpoint, spec }: ServiceRow): string {
  const published = endpoint.ports.map(
    ({ PublishedPort, TargetPort }) =>
      `${PublishedPort ?? "a port of each node"} for port ${TargetPort}`,
  );
  const service = getServiceView(spec);
  const networks = (service.task.networks ?? service.networks).flatMap(
    ({ Target = "" }) => view.networks.get(Target)?.spec.Name ?? [],
  );
  const inside =
    networks.length === 0
      ? ""
      : `; containers on ${networks.join(" and ")} reach all its ports at ${spec.Name}`;
  return `It is not published${published.length === 0 ? "" : `: the service publishes ${published.join(", ")}`}${inside}`;
}

interface Explained {
  readonly task: TaskPlacementExplanation;
  readonly takes: boolean;
}

/** Explains whether a task accepts connections on the port. Finished tasks are omitted. */
function explainTaskPort(
  view: WorkloadStateView,
  row: TaskRow | undefined,
  { task, port }: { readonly task: TaskPlacementExplanation; readonly port: PortConfig },
): readonly Explained[] {
  if (row === undefined || isTaskTerminal(row)) return [];
  const node = view.nodes.get(row.nodeId);
  const own = row.status.ports.find(
    ({ TargetPort, Protocol }) =>
      TargetPort === port.TargetPort && (Protocol ?? "tcp") === (port.Protocol ?? "tcp"),
  );
  const isReached =
    isRunning(row) && shouldTaskRun(row) && node !== undefined && node.status.state !== "down";
  if (isReached && own !== undefined)
    return [
      {
        task: {
          ...task,
          text: `Takes connections at ${formatNodeAddress(node)}:${own.PublishedPort} on ${task.node}`,
        },
        takes: true,
      },
    ];
  const because = isReached
    ? `it was started before the port was published`
    : `${task.text.charAt(0).toLowerCase()}${task.text.slice(1)}`;
  return [{ task: { ...task, text: `Takes no connections: ${because}` }, takes: false }];
}

function formatNodeAddress({ status }: NodeRow): string {
  return status.address.includes(":") ? `[${status.address}]` : status.address;
}

function summarizePort(
  port: PortConfig,
  backends: readonly TaskPlacementExplanation[],
  { node, getPortError, service }: PortRoutingQuery,
): string {
  const { PublishedPort, Protocol = "tcp" } = port;
  const here = node?.description?.Hostname || node?.id;
  const at = `Port ${PublishedPort ?? port.TargetPort}`;
  const isHostMode = port.PublishMode === "host";
  if (isHostMode || getServiceView(service.spec).options.publishLocally === true) {
    const why = isHostMode
      ? "it is published with mode=host"
      : `the service has the label ${SERVICE_OPTION_LABELS.publishLocally}`;
    const nodes = [...new Set(backends.map((task) => task.node))];
    if (here !== undefined && nodes.includes(here))
      return `${at} of ${here} leads only to the task on that node, because ${why}`;
    const elsewhere =
      nodes.length === 0
        ? "and no task takes connections"
        : `such as ${nodes.slice(0, MAX_NODES_IN_EXPLANATION).join(", ")}`;
    return `${at} is ${here === undefined ? "open" : `closed on ${here}: since ${why}, it is open`} only on nodes with a task, ${elsewhere}`;
  }
  const closed = getPortError(`${PublishedPort}/${Protocol}`);
  if (closed !== "")
    return `${at} is closed on ${here}: ${closed}. Free it, or use another node: ${describeBackends(backends)}`;
  return `${at} of ${here ?? "every node"} ${describeBackends(backends)}`;
}

function describeBackends(backends: readonly TaskPlacementExplanation[]): string {
  const [first] = backends;
  if (first === undefined)
    return "leads nowhere: no task takes connections, and clients wait up to ten seconds for one";
  return backends.length === 1
    ? `leads to ${first.name} on ${first.node}`
    : `leads to ${backends.length} tasks (round-robin)`;
}
