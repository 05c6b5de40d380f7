import { formatGoJsonTime } from "../../../lib/platform/index.ts";
import { filterInSteps } from "../../../lib/util/steps.ts";
import {
  applyProblems,
  type ClusterProblem,
  type Explanation,
  explain,
  getResource,
  joinExplanations,
  quote,
} from "../../../model/index.ts";
import type { CronJob } from "../../../model/kubernetes/index.ts";
import type {
  ServiceRow,
  TaskRow,
  WorkloadExplainResponse,
  WorkloadQuery,
} from "../../../model/workload/index.ts";
import { ControlError } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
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
import { listCronJobRuns, listJobRuns } from "./job-runs.ts";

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
  const assessment = assessService(call.view, subject.row, call.now);
  const blocked = assessment.problems.find(({ Code }) => Code === "schedule-blocked");
  const explanation = joinExplanations([
    explained.explanation,
    call.quotaWaits?.isWaiting(subject.row.id) ? explain("store-tasks-wait") : undefined,
    blocked ? getReason(blocked) : describeNextRun(call, subject.row),
    ...describeClosedPorts(call, subject.row),
    ...problems.map(getReason),
  ]);
  const autoscaling = call.autoscaler?.explain(subject.row);
  const schedule = listJobRuns(subject.row, assessment.state.tasks);
  return {
    ...explained,
    summary: explanation.Text,
    explanation,
    condition: applyProblems(assessment.condition, problems),
    ...(autoscaling && { autoscaling }),
    ...(schedule && { schedule }),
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

/**
 * Explains a Kubernetes object that has no service. Throws `not-found` unless it has a problem or
 * is a CronJob.
 */
function* explainObject(
  { view, objectProblems }: QueryContext,
  { target, kind }: WorkloadQuery<"Workload.Explain">,
): Generator<void, WorkloadExplainResponse> {
  const name = target.includes("/") ? target : `default/${target}`;
  const problems = yield* filterInSteps(objectProblems.all, ({ Resource = "" }) =>
    Resource.endsWith(` ${name}`),
  );
  const at = name.indexOf("/");
  const cronJob = getResource(view.resources, "CronJob", name.slice(0, at), name.slice(at + 1));
  if ((problems.length === 0 && cronJob === undefined) || kind !== undefined)
    throw createNotFoundError(`${kind ?? "service, task or node"} ${target} not found`);
  const explanation =
    cronJob && problems.length === 0
      ? describeCronJob(cronJob.object)
      : joinExplanations(problems.map(getReason));
  return {
    kind: "service",
    id: "",
    name,
    summary: explanation.Text,
    explanation,
    ...(problems.length > 0 && { condition: applyProblems("degraded", problems) }),
    tasks: [],
    omitted: 0,
    ...(cronJob && { schedule: yield* listCronJobRuns(view, cronJob.object) }),
  };
}

function describeCronJob({ spec }: CronJob): Explanation {
  return spec.suspend === true
    ? explain("cron-job-suspended")
    : explain("cron-job-schedule", { text: spec.schedule });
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
