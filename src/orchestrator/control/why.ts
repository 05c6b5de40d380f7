import { goJsonTime } from "../../lib/platform/index.ts";
import type { Explanation, ServiceRow, TaskRow } from "../../model/index.ts";
import type { SwarmView } from "../../server/state/index.ts";
import { nextRunOf } from "../next-run.ts";
import { explain, explainPort, type Subject, scheduleOf } from "../plan/index.ts";
import { Slices } from "../slices.ts";
import { answer, type Call, type Handler } from "./call.ts";
import { badRequest, EngineFault, notFound } from "./fault.ts";
import { findNode, findService, findTask, hostnameOf, rowsOf } from "./references.ts";

const FINDERS: readonly ((view: SwarmView, name: string) => Subject)[] = [
  (view, name) => ({ kind: "service", row: findService(view, name) }),
  (view, name) => ({ kind: "task", row: ofSlot(view, name) ?? findTask(view, name) }),
  (view, name) => ({ kind: "node", row: findNode(view, name) }),
];

/** The newest task of `web.1`. */
function ofSlot(view: SwarmView, name: string): TaskRow | undefined {
  const [, service = "", slot = ""] = /^(.+)\.(\d+)$/.exec(name) ?? [];
  const id = service === "" ? undefined : view.idOf("services", service);
  const tasks = id === undefined ? [] : view.tasksOfService(id).filter((task) => task.slot === Number(slot));
  return tasks.sort((a, b) => b.createIndex - a.createIndex)[0];
}

/**
 * `GET /swarm/why?name=web`: why the tasks of a service or node, or one task, are where they are. With `port=8080`: where a connection to that port of the node that was
 * asked goes; then the name may be left out. Docker has no such request.
 */
export const explainWhy: Handler = async (call) => {
  const slices = new Slices(call.context.platform.clock);
  if (call.query.has("port")) return answer(200, await slices.through(explainedPort(call)));
  const subject = subjectOf(call);
  const explained = await slices.through(explain(call.view, subject, call.context.platform.clock.wall()));
  if (subject.kind !== "service") return answer(200, explained);
  const more = [...nextRun(call, subject.row), ...closedPorts(call, subject.row)];
  return answer(200, { ...explained, summary: [explained.summary, ...more].join("; ") });
};

function nextRun({ context }: Call, service: ServiceRow): readonly string[] {
  const schedule = scheduleOf(service);
  if (!schedule.scheduled || service.job === undefined) return [];
  const next = nextRunOf(schedule, context.platform.clock.wall());
  return [next === undefined ? "its schedule names no time to come" : `the next run begins at ${goJsonTime(next)}`];
}

/** What nodes say of ports that they cannot open. Of many nodes, the first stands for all. */
function closedPorts({ view, ports }: Call, { endpoint }: ServiceRow): readonly string[] {
  const nodes = rowsOf(view.nodes);
  return endpoint.ports.flatMap(({ PublishedPort, Protocol = "tcp", PublishMode }) => {
    if (PublishMode === "host") return [];
    const closed = nodes.map((node) => ({ node, fault: ports.portFault(node.id, `${PublishedPort}/${Protocol}`) })).filter(({ fault }) => fault !== "");
    const [first] = closed;
    if (first === undefined) return [];
    const where = closed.length === 1 ? hostnameOf(first.node) : `${closed.length} nodes, such as ${hostnameOf(first.node)}`;
    return [`port ${PublishedPort} is closed on ${where}: ${first.fault}`];
  });
}

function explainedPort({ query, view, request, ports, context }: Call): Generator<void, Explanation> {
  const name = query.get("name") ?? "";
  const text = query.get("port") ?? "";
  const port = Number(text);
  if (!/^\d+$/.test(text) || port < 1 || port > 65_535) throw badRequest(`invalid port '${text}': it is a number from 1 to 65535`);
  const service =
    name === "" ? rowsOf(view.services).find(({ endpoint }) => endpoint.ports.some((one) => one.PublishedPort === port)) : findService(view, name);
  if (service === undefined) throw notFound(`no service publishes port ${port}`);
  const node = view.nodes.get(request.node);
  return explainPort(view, {
    service,
    port,
    node,
    now: context.platform.clock.wall(),
    fault: (published) => (node === undefined ? "" : ports.portFault(node.id, published)),
  });
}

/** A whole name or id comes before the beginning of an id, a service before a task and a node: `kind=node` asks for the node of the same name. */
function subjectOf({ query, view }: Call): Subject {
  const name = query.get("name") ?? "";
  const kind = query.get("kind") ?? "";
  if (name === "") throw badRequest("name of a service, task or node is missing");
  if (!["", "service", "task", "node"].includes(kind)) throw badRequest(`invalid kind '${kind}': it is service, task or node`);
  const found = FINDERS.flatMap((find) => {
    try {
      return [find(view, name)];
    } catch (error) {
      if (!(error instanceof EngineFault) || error.status !== 404) throw error;
      return [];
    }
  }).filter((subject) => kind === "" || subject.kind === kind);
  const subject = found.find(({ row }) => !row.id.startsWith(name) || row.id === name) ?? found[0];
  if (subject === undefined) throw notFound(`${kind === "" ? "service, task or node" : kind} ${name} not found`);
  return subject;
}
