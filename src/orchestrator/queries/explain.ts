import { formatGoJsonTime } from "../../lib/platform/index.ts";
import { filterInSteps } from "../../lib/util/steps.ts";
import {
  applyProblems,
  type ClusterProblem,
  type Explanation,
  explain,
  joinExplanations,
  quote,
} from "../../model/index.ts";
import type {
  ServiceRow,
  TaskRow,
  WorkloadExplainResponse,
  WorkloadQuery,
} from "../../model/workload/index.ts";
import { ControlError } from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import {
  createNotFoundError,
  findNode,
  findService,
  findTask,
  getNodeHostname,
  listRows,
} from "../control/index.ts";
import { getNextRunTime } from "../next-run.ts";
import { getNodeCondition } from "../overview/node.ts";
import { assessService } from "../overview/service.ts";
import {
  type ExplanationSubject,
  explainPlacement,
  explainPortRouting,
  getJobSchedule,
} from "../plan/index.ts";
import type { QueryContext } from "./context.ts";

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

export function* explainWorkload(
  call: QueryContext,
  request: WorkloadQuery<"Workload.Explain">,
): Generator<void, WorkloadExplainResponse> {
  const subject = resolveSubject(call.view, request) ?? (yield* findWorkload(call.view, request));
  if (subject === undefined) return yield* explainObject(call, request);
  const explained = yield* explainPlacement(call.view, subject, call.now);
  if (subject.kind === "node") return { ...explained, condition: getNodeCondition(subject.row) };
  if (subject.kind === "task") {
    const condition = explained.tasks[0]?.condition;
    return { ...explained, ...(condition && { condition }) };
  }
  const problems = call.objectProblems.listForService(subject.row.spec.Name);
  const explanation = joinExplanations([
    explained.explanation,
    call.quotaWaits?.isWaiting(subject.row.id) ? explain("store-tasks-wait") : undefined,
    describeNextRun(call, subject.row),
    ...describeClosedPorts(call, subject.row),
    ...problems.map(getReason),
  ]);
  const autoscaling = call.autoscaler?.explain(subject.row);
  return {
    ...explained,
    summary: explanation.Text,
    explanation,
    condition: applyProblems(assessService(call.view, subject.row, call.now).condition, problems),
    ...(autoscaling && { autoscaling }),
  };
}

/** Finds the service of the Kubernetes workload `NAMESPACE/NAME`. Yields after each service. */
function* findWorkload(
  view: WorkloadStateView,
  { target, kind = "service" }: WorkloadQuery<"Workload.Explain">,
): Generator<void, ExplanationSubject | undefined> {
  if (kind !== "service" || !target.includes("/")) return undefined;
  for (const [, row] of view.services.entries()) {
    const { Owner, Namespace } = row.spec;
    if (Owner?.FrontEnd === "kubernetes" && `${Namespace}/${Owner.Name}` === target)
      return { kind, row };
    yield;
  }
  return undefined;
}

/** Explains a Kubernetes object that has no service. Throws `not-found` if it has no problem. */
function* explainObject(
  { objectProblems }: QueryContext,
  { target, kind }: WorkloadQuery<"Workload.Explain">,
): Generator<void, WorkloadExplainResponse> {
  const name = target.includes("/") ? target : `default/${target}`;
  const problems = yield* filterInSteps(objectProblems.all, ({ Resource = "" }) =>
    Resource.endsWith(` ${name}`),
  );
  if (problems.length === 0 || kind !== undefined)
    throw createNotFoundError(`${kind ?? "service, task or node"} ${target} not found`);
  const explanation = joinExplanations(problems.map(getReason));
  const condition = applyProblems("degraded", problems);
  const summary = explanation.Text;
  return { kind: "service", id: "", name, summary, explanation, condition, tasks: [], omitted: 0 };
}

function getReason({ Reason, Message }: ClusterProblem): Explanation {
  return Reason ?? quote(Message);
}

function describeNextRun({ now }: QueryContext, service: ServiceRow): Explanation | undefined {
  const schedule = getJobSchedule(service);
  if (!schedule.scheduled || service.job === undefined) return undefined;
  const next = getNextRunTime(schedule, now);
  if (next === undefined) return explain("no-next-run");
  return explain("next-run", { time: formatGoJsonTime(next) });
}

/**
 * Describes the published ports that nodes failed to open. If several nodes failed, only the first
 * is named.
 */
function describeClosedPorts(
  { view, ports }: QueryContext,
  { endpoint }: ServiceRow,
): readonly Explanation[] {
  const nodes = listRows(view.nodes);
  return endpoint.ports.flatMap(({ PublishedPort, Protocol = "tcp", PublishMode }) => {
    if (PublishMode === "host") return [];
    const closed = nodes
      .map((node) => ({ node, error: ports.getPortError(node.id, `${PublishedPort}/${Protocol}`) }))
      .filter(({ error }) => error !== "");
    const [first] = closed;
    if (first === undefined) return [];
    const params = {
      port: `${PublishedPort}`,
      node: getNodeHostname(first.node),
      text: first.error,
    };
    return closed.length === 1
      ? explain("port-closed", params)
      : explain("port-closed-on-many", { ...params, n: closed.length });
  });
}

export function explainPort(
  { view, ports, now }: QueryContext,
  { target: name, port, nodeId }: WorkloadQuery<"Workload.ExplainPort">,
): Generator<void, WorkloadExplainResponse> {
  const service =
    name === ""
      ? view
          .servicesOfPort(port)
          .find(({ endpoint }) => endpoint.ports.some((one) => one.PublishedPort === port))
      : findService(view, name);
  if (service === undefined) throw createNotFoundError(`no service publishes port ${port}`);
  const node = view.nodes.get(nodeId);
  return explainPortRouting(view, {
    service,
    port,
    node,
    now,
    getPortError: (published) => (node === undefined ? "" : ports.getPortError(node.id, published)),
  });
}

/**
 * Resolves `target`. Exact names and IDs take precedence over ID prefixes, and services over tasks
 * and nodes. `kind` restricts the object type.
 */
function resolveSubject(
  view: WorkloadStateView,
  { target: name, kind }: WorkloadQuery<"Workload.Explain">,
): ExplanationSubject | undefined {
  const found = FINDERS.flatMap((find) => {
    try {
      return [find(view, name)];
    } catch (error) {
      if (!(error instanceof ControlError) || error.failure.code !== "not-found") throw error;
      return [];
    }
  }).filter((subject) => kind === undefined || subject.kind === kind);
  return found.find(({ row }) => !row.id.startsWith(name) || row.id === name) ?? found[0];
}
