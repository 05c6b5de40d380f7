// Invariants about what the APIs show of services.

import { deepEqual } from "../../../../src/lib/util/deep-equal.ts";
import {
  type ClusterOverview,
  encodeMessage,
  getProblemId,
  readMessage,
} from "../../../../src/model/index.ts";
import type {
  EngineService,
  ServiceDetails,
  ServiceRow,
  TaskRow,
  WorkloadExplainResponse,
} from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import {
  type DetailedSummary,
  summarizeWorkloads,
} from "../../../../src/workloads/orchestrator/overview/summary.ts";
import { shouldTaskRun } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { listApplications } from "../../../../src/workloads/orchestrator/queries/applications/summaries.ts";
import { finish, listUntranslated } from "../../../unit/workloads/orchestrator/support/views.ts";
import { defineCases } from "../cases.ts";
import type { Cluster } from "./cluster.ts";
import { buildCallOptions, type Connection } from "./connection.ts";
import { compare, getFirst, hasDuplicates, isServing, listRows, type Violations } from "./rows.ts";
import { SwarmClient } from "./swarm-client.ts";

const countViews = defineCases("views/conditions", ["front-ends"]);
const countFailure = defineCases("views/evidence", ["front-ends"]);
const countPublished = defineCases("views/catalog and DNS", ["front-ends"]);

const MAX_UDP_ANSWERS = 3;
/** For this long after a change, the views may agree on a cached summary (monitoring.md#states). */
const MAX_OVERVIEW_LAG_MS = 1_000;
const FAILURE_CODES = ["crash-loop", "task-failed", "task-unhealthy", "out-of-memory"];

interface ServiceViews {
  readonly listed: EngineService | undefined;
  readonly details: ServiceDetails;
  readonly why: WorkloadExplainResponse;
}

interface CatalogInstance {
  readonly Service: { readonly ID: string; readonly Address: string };
  readonly Node: { readonly Address: string };
}

/**
 * At any moment, the overview, the lists, a service's details and `why` show the same conditions.
 * Returns nothing if the leader's state changes during the reads.
 */
export async function findConditionMismatch(cluster: Cluster): Promise<string | undefined> {
  const leader = cluster.world.leader();
  const server = leader?.server;
  if (server === undefined) return undefined;
  const read = async (connection: Connection): Promise<string | undefined> => {
    const view = server.state.workloads.view();
    if (view.services.size === 0) return undefined;
    const now = connection.clock.wall();
    const summary = finish(summarizeWorkloads(view, now));
    const service = cluster.random.pick(listRows(view.services));
    const views = await readServiceViews(new SwarmClient(connection), service);
    const later = finish(summarizeWorkloads(view, connection.clock.wall()));
    const isUnchanged =
      cluster.view.index === view.index &&
      cluster.world.leader() === leader &&
      deepEqual(later.conditions, summary.conditions);
    const check = (conditions: DetailedSummary["conditions"]): string | undefined =>
      getFirst(checkServiceViews(view, conditions, views, cluster.prunedErrors.get(service.id)));
    let mismatch = isUnchanged ? check(summary.conditions) : undefined;
    if (mismatch !== undefined && Math.abs(now - service.updatedAt) < MAX_OVERVIEW_LAG_MS)
      mismatch = check(await readOverviewConditions(connection));
    return (
      mismatch ??
      getFirst(checkProblems(view, summary, now)) ??
      getFirst(checkEvidence(view, summary))
    );
  };
  return (await cluster.call("read conditions", read, leader)).output;
}

async function readOverviewConditions(connection: Connection) {
  const options = buildCallOptions(connection);
  const request = { service: "", workloads: true, conditions: true, options };
  return (await connection.backend.call("Internal.Overview", request)).Conditions?.Services ?? [];
}

async function readServiceViews(client: SwarmClient, { id }: ServiceRow): Promise<ServiceViews> {
  const [list, details, why] = await Promise.all([
    client.request<readonly EngineService[]>("GET /services?condition=1"),
    client.request<ServiceDetails>(`GET /services/${id}/details`),
    client.request<WorkloadExplainResponse>(`GET /swarm/why?name=${id}`),
  ]);
  return { listed: list.find(({ ID }) => ID === id), details, why };
}

/** The views of a service have one condition and count, and explain it in translatable sentences. */
function* checkServiceViews(
  view: WorkloadStateView,
  conditions: DetailedSummary["conditions"],
  { listed, details, why }: ServiceViews,
  prunedErrors: readonly string[] = [],
): Violations {
  countViews();
  const { ID, Name, RunningTasks } = details;
  const expected = conditions.find((each) => each.Name === Name)?.Condition;
  yield* compare(`${Name} in the list`, listed?.Condition, expected);
  yield* compare(`${Name} in its details`, details.Condition, expected);
  yield* compare(`${Name} in why`, why.condition, expected);
  const iteration = view.services.get(ID)?.job?.iteration;
  const counted = view.tasksOfService(ID).filter((task) => task.jobIteration === iteration);
  const running = counted.filter((task) =>
    why.tasks.some(({ id, condition }) => id === task.id && condition === "running"),
  );
  yield* compare(`the running tasks of ${Name}`, RunningTasks, running.length);
  const explanations = [why, ...why.tasks].flatMap(({ explanation }) => explanation ?? []);
  const fixes = why.tasks.flatMap((task) => task.fixes ?? []);
  yield* checkReasonCodes(view, ID);
  // The errors of engines and programs are quoted as they are. A task's reason quotes the error of
  // its predecessor, which may have been pruned since.
  const reports = JSON.stringify([
    view.tasksOfService(ID).flatMap(({ status }) => (status.state === "pending" ? [] : status)),
    prunedErrors,
  ]);
  for (const text of [...explanations, ...fixes].flatMap(listUntranslated))
    if (!reports.includes(JSON.stringify(text).slice(1, -1)))
      yield `why ${Name} cannot be translated: ${text}`;
}

/** Planners and agents store a valid code with each reason, so no reader has to parse the text. */
function* checkReasonCodes(view: WorkloadStateView, serviceId: string): Violations {
  const reasons = view
    .tasksOfService(serviceId)
    .flatMap(({ reason, status }) => [
      reason,
      { message: status.error, ...(status.errorCode && { messageCode: status.errorCode }) },
      ...(status.containers ?? []).flatMap((container) => [container, container.lastExit]),
    ]);
  const nodes = listRows(view.nodes).map(({ status }) => status);
  for (const stored of [...reasons, ...nodes, view.services.get(serviceId)?.updateStatus])
    if (
      stored?.message &&
      !deepEqual(encodeMessage(readMessage(stored)).messageCode, stored.messageCode)
    )
      yield `a reason has no valid code: ${stored.message}`;
}

/** The exit code, count and start of a failure are in the rows of its service's tasks. */
function* checkEvidence(view: WorkloadStateView, { problems }: DetailedSummary): Violations {
  for (const { Code, Service, TaskID = "", ExitCode, Since, Count } of problems) {
    const task = view.tasks.get(TaskID);
    if (task === undefined || !FAILURE_CODES.includes(Code)) continue;
    countFailure();
    const subject = `${Code} of ${Service}`;
    const exits = listExits(task);
    if (ExitCode !== undefined && !exits.some(({ code }) => code === ExitCode))
      yield `${subject} has the exit code ${ExitCode}, which task ${TaskID} never had`;
    if (Code !== "crash-loop") continue;
    if (exits.length === 0) yield `${subject} blames task ${TaskID}, which never exited`;
    const tasks = view.tasksOfService(task.serviceId);
    const times = tasks.flatMap(listExits).map(({ at }) => Math.round(at));
    const series = tasks.flatMap(({ restarts }) => restarts?.exits ?? []);
    if (Since !== undefined && ![...times, ...series.map(({ since }) => since)].includes(Since))
      yield `${subject} began at ${Since}, when no task exited`;
    const repeats = tasks
      .filter(shouldTaskRun)
      .flatMap(({ restarts, status: { containers = [] } }) => [
        restarts?.exits?.count ?? 0,
        ...containers.map((container) => container.restarts),
      ]);
    const recorded = repeats.reduce((sum, count) => sum + count, times.length);
    if (Count > recorded)
      yield `${subject} counts ${Count} exits, but at most ${recorded} happened`;
  }
}

function listExits({ status }: TaskRow): { code: number | undefined; at: number }[] {
  const { state, exitCode, at, containers = [] } = status;
  const exits = containers.flatMap(({ lastExit }) =>
    lastExit ? { code: lastExit.code, at: lastExit.finishedAt } : [],
  );
  return state === "failed" || state === "complete" ? [...exits, { code: exitCode, at }] : exits;
}

/** A node, service or stack is down, failing or degraded exactly if it has such a problem. */
function* checkProblems(
  view: WorkloadStateView,
  summary: DetailedSummary,
  now: number,
): Violations {
  const { problems, nodes, conditions, objectProblems } = summary;
  const ids = problems.map(getProblemId);
  // The runs of a CronJob share an ID, and the server then reports the most severe one.
  const keys = problems.map(({ Resource, Service }, at) =>
    Resource?.startsWith("CronJob ") ? `${ids[at]} ${Service}` : ids[at],
  );
  if (hasDuplicates(keys)) yield `a problem is listed twice: ${ids}`;
  for (const { CausedBy } of problems)
    if (CausedBy !== undefined && !ids.includes(CausedBy)) yield `${CausedBy} is not a problem`;
  for (const { Name, Condition } of nodes)
    if (ids.includes(`node/${Name}/node-down`) !== (Condition === "down"))
      yield `${Name} is ${Condition}, with the problems [${ids}]`;
  const stacks = finish(listApplications({ view, now, objectProblems }))
    .filter(({ ID }) => ID.startsWith("stack/"))
    .map(({ ID, Condition }) => ({ Name: ID, Condition }));
  const faults = problems.filter(({ Recovered }) => !Recovered);
  for (const { Name, Condition } of [...conditions, ...stacks]) {
    // An automatic rollback counts against the application, but not against the restored service.
    const own = faults.filter(({ Code, Service, Volume }) =>
      Name === Service ? Code !== "update-rolled-back" : Name === `stack/${Volume ?? Service}`,
    );
    const isCritical = own.some(({ Severity }) => Severity === "critical");
    const isDegraded = own.length > 0 && !isCritical;
    if ((Condition === "failing") !== isCritical || (Condition === "degraded") !== isDegraded)
      yield `${Name} is ${Condition}, with the problems [${own.map(getProblemId)}]`;
  }
}

/**
 * A service's status, the overview, the catalog and DNS show exactly its serving tasks. The catalog
 * of a full store may lack some.
 */
export async function findPublishedMismatch(
  cluster: Cluster,
  { id, spec: { Name } }: ServiceRow,
): Promise<string | undefined> {
  const agent = cluster.random.pick(cluster.world.agents);
  const [details, overview, health, dns] = await Promise.all([
    cluster.call(`inspect ${Name}`, (connection) =>
      new SwarmClient(connection).request<ServiceDetails>(`GET /services/${id}/details`),
    ),
    cluster.pickServer().http("GET", "/v1/internal/ui/overview"),
    agent.http("GET", `/v1/health/service/${Name}?passing`),
    agent.dns(`${Name}.service.consul`, "A"),
  ]);
  if (overview.status !== 200) return `the overview fails: ${overview.status} ${overview.text}`;
  if (health.status !== 200) return `${agent.name} has no catalog: ${health.status} ${health.text}`;
  const { view } = cluster;
  const serving = view.tasksOfService(id).filter((task) => isServing(view, task));
  if (serving.length > 0) countPublished();
  const groups = overview.json<ClusterOverview>().Nodes.flatMap(({ Tasks }) => Tasks);
  const ready = groups.reduce((sum, each) => sum + (each.Service === Name ? each.Ready : 0), 0);
  const instances = health.json<readonly CatalogInstance[]>();
  const registered = instances.map(({ Service }) => Service.ID).sort();
  const expected = serving
    .map((task) => task.id)
    .filter((taskId) => !cluster.isStoreFull || registered.includes(taskId));
  const addresses = new Set(instances.map(({ Service, Node }) => Service.Address || Node.Address));
  const answers = dns?.answers?.flatMap((each) => (each.type === "A" ? each.data : [])) ?? [];
  const isResolved =
    answers.length >= Math.min(addresses.size, MAX_UDP_ANSWERS) &&
    answers.every((address) => addresses.has(address));
  return (
    getFirst(compare(`the status of ${Name}`, details.output?.RunningTasks, serving.length)) ??
    getFirst(compare(`the ready tasks of ${Name} in the overview`, ready, serving.length)) ??
    getFirst(compare(`${Name} in the catalog`, registered, expected)) ??
    (isResolved
      ? undefined
      : `${agent.name} resolves ${Name} to [${answers}], not [${[...addresses]}]`)
  );
}
