import type { ExplainedTask, Explanation, NodeRow, PortConfig, ServiceRow, TaskRow } from "../../../model/index.ts";
import type { SwarmView } from "../../../server/state/index.ts";
import { maxNamedNodes } from "../limits.ts";
import { hasEnded, isRunning, isWanted } from "../states.ts";
import { explain } from "./explain.ts";

/** Label of a service whose ports are open only on nodes with a task. */
const LOCAL = "kvorum.publish.local";

export interface PortQuestion {
  readonly service: ServiceRow;
  /** As it is published, or else as its tasks listen on it. */
  readonly port: number;
  /** Where a client asks; `undefined`: on any node. */
  readonly node: NodeRow | undefined;
  /** Milliseconds since 1970. */
  readonly now: number;
  /** Why a published port is closed on that node, such as `8080/tcp`; empty: it is open. */
  fault(port: string): string;
}

/** Says where a connection to a port of a service goes, and why not. Stops after each piece of work. */
export function* explainPort(view: SwarmView, question: PortQuestion): Generator<void, Explanation> {
  const { service, port: asked } = question;
  const { name, id, tasks, omitted } = yield* explain(view, { kind: "service", row: service }, question.now);
  const about = { kind: "port", id, name: `${name}:${asked}` } as const;
  const port = portOf(service, asked);
  if (port === undefined) return { ...about, summary: unpublished(view, service), tasks: [], omitted: 0 };
  const shown = tasks.flatMap((task) => explainedTask(view, view.tasks.get(task.id), { task, port }));
  const taking = shown.filter(({ takes }) => takes).map(({ task }) => task);
  return { ...about, summary: summaryOf(port, taking, question), tasks: shown.map(({ task }) => task), omitted };
}

function portOf({ endpoint }: ServiceRow, asked: number): PortConfig | undefined {
  return endpoint.ports.find(({ PublishedPort }) => PublishedPort === asked) ?? endpoint.ports.find(({ TargetPort }) => TargetPort === asked);
}

function unpublished(view: SwarmView, { endpoint, spec }: ServiceRow): string {
  const published = endpoint.ports.map(({ PublishedPort, TargetPort }) => `${PublishedPort ?? "a port of each node"} for port ${TargetPort}`);
  const networks = (spec.TaskTemplate.Networks ?? spec.Networks ?? []).flatMap(({ Target = "" }) => view.networks.get(Target)?.spec.Name ?? []);
  const inside = networks.length === 0 ? "" : `; containers on ${networks.join(" and ")} reach all its ports at ${spec.Name}`;
  return `It is not published${published.length === 0 ? "" : `: the service publishes ${published.join(", ")}`}${inside}`;
}

interface Explained {
  readonly task: ExplainedTask;
  readonly takes: boolean;
}

/** Tasks that have ended say nothing of a port. */
function explainedTask(
  view: SwarmView,
  row: TaskRow | undefined,
  { task, port }: { readonly task: ExplainedTask; readonly port: PortConfig },
): readonly Explained[] {
  if (row === undefined || hasEnded(row)) return [];
  const node = view.nodes.get(row.nodeId);
  const own = row.status.ports.find(({ TargetPort, Protocol }) => TargetPort === port.TargetPort && (Protocol ?? "tcp") === (port.Protocol ?? "tcp"));
  const isReached = isRunning(row) && isWanted(row) && node !== undefined && node.status.state !== "down";
  if (isReached && own !== undefined)
    return [{ task: { ...task, text: `Takes connections at ${addressOf(node)}:${own.PublishedPort} on ${task.node}` }, takes: true }];
  const because = isReached ? `it was started before the port was published` : `${task.text.charAt(0).toLowerCase()}${task.text.slice(1)}`;
  return [{ task: { ...task, text: `Takes no connections: ${because}` }, takes: false }];
}

function addressOf({ status }: NodeRow): string {
  return status.address.includes(":") ? `[${status.address}]` : status.address;
}

function summaryOf(port: PortConfig, taking: readonly ExplainedTask[], { node, fault, service }: PortQuestion): string {
  const { PublishedPort, Protocol = "tcp" } = port;
  const here = node?.description?.Hostname || node?.id;
  const at = `Port ${PublishedPort ?? port.TargetPort}`;
  const isHostMode = port.PublishMode === "host";
  if (isHostMode || service.spec.Labels[LOCAL]?.trim().toLowerCase() === "true") {
    const why = isHostMode ? "it is published with mode=host" : `the service has the label ${LOCAL}`;
    const nodes = [...new Set(taking.map((task) => task.node))];
    if (here !== undefined && nodes.includes(here)) return `${at} of ${here} leads to the task there alone, since ${why}`;
    const elsewhere = nodes.length === 0 ? "and no task takes connections" : `such as ${nodes.slice(0, maxNamedNodes).join(", ")}`;
    return `${at} is ${here === undefined ? "open" : `closed on ${here}: since ${why}, it is open`} only on nodes with a task, ${elsewhere}`;
  }
  const closed = fault(`${PublishedPort}/${Protocol}`);
  if (closed !== "") return `${at} is closed on ${here}: ${closed}. Free it, or ask another node: ${leadsTo(taking)}`;
  return `${at} of ${here ?? "every node"} ${leadsTo(taking)}`;
}

function leadsTo(taking: readonly ExplainedTask[]): string {
  const [first] = taking;
  if (first === undefined) return "leads nowhere: no task takes connections, and clients wait up to ten seconds for one";
  return taking.length === 1 ? `leads to ${first.name} on ${first.node}` : `leads to ${taking.length} tasks in turns`;
}
