import { appendToGroup } from "../../../lib/util/collections/maps.ts";
import { filterInSteps, mapInSteps } from "../../../lib/util/steps.ts";
import type {
  ClusterProblem,
  NamedCondition,
  OverviewNode,
  OverviewResources,
  OverviewTaskGroup,
  Rollout,
} from "../../../model/index.ts";
import {
  getNodeName,
  isTaskServing,
  type NodeRow,
  type ServiceCondition,
  type ServiceRow,
  type TaskRow,
} from "../../../model/workload/index.ts";
import type { WorkloadSummary } from "../../../server/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import {
  findUnattendedNodes,
  getRestartGraceMs,
  hasLeftCluster,
  isTaskScheduled,
  isTaskTerminal,
  listNamesakes,
  suggestRemedies,
} from "../plan/index.ts";
import { summarizeBackups } from "./backups.ts";
import { listCertificateExpiries, listCertificateProblems } from "./certificates.ts";
import { listDeletedJobFailures } from "./deleted-jobs.ts";
import { isRepeatingFailedRun } from "./jobs.ts";
import { listKubernetesProblems } from "./kubernetes.ts";
import { MAX_PROBLEMS_WITH_REMEDIES } from "./limits.ts";
import { listClosedServices } from "./load-balancers.ts";
import { listMissingVolumes } from "./missing-volumes.ts";
import {
  getNodeCondition,
  isDraining,
  isEngineOutageId,
  listDrainProblems,
  listNodeProblems,
} from "./node.ts";
import { ObjectProblems } from "./object-problems.ts";
import { listRouteProblems } from "./routes.ts";
import { assessService } from "./service.ts";
import { listStuckRemovals } from "./stop-failures.ts";
import { listStuckObjects } from "./stuck-objects.ts";
import { listWriterConflicts } from "./volume-writers.ts";

export interface DetailedSummary extends WorkloadSummary {
  readonly objectProblems: ObjectProblems;
}

/** Summarizes all services and nodes. Yields after each one, since there may be many. */
export function* summarizeWorkloads(
  view: WorkloadStateView,
  now: number,
): Generator<void, DetailedSummary> {
  yield* findUnattendedNodes(view);
  const problems: ClusterProblem[] = [];
  const rollouts: Rollout[] = [];
  const conditions: NamedCondition<ServiceCondition>[] = [];
  const tasksByNode = new Map<string, TaskRow[]>();
  const unavailable = new Set<string>();
  const updating = new Set<string>();
  let runningTasks = 0;
  for (const [, service] of view.services.entries()) {
    const { state, problems: own, rollout, condition } = assessService(view, service, now);
    problems.push(...own);
    conditions.push({ Name: service.spec.Name, Condition: condition });
    const isDown = state.desired > 0 && state.ready === 0 && condition !== "completed";
    // A rollout that is held on purpose, as by a partition, has only ready tasks.
    const awaitsTasks = state.ready < Math.max(state.desired, state.active.length);
    for (const subject of listSubjects(service)) {
      if (isDown || isRepeatingFailedRun(state)) unavailable.add(subject);
      if (rollout !== undefined && awaitsTasks) updating.add(subject);
    }
    if (rollout !== undefined) rollouts.push(rollout);
    runningTasks += state.running.length;
    for (const task of state.tasks) {
      if (!isTaskScheduled(task) || isTaskTerminal(task)) continue;
      appendToGroup(tasksByNode, task.nodeId, task);
    }
    yield;
  }
  problems.push(...(yield* listStuckRemovals(view)));
  const nodes: OverviewNode[] = [];
  for (const [id, row] of view.nodes.entries()) {
    // A node that has left is not a failure. Its row stays until a user removes it.
    if (hasLeftCluster(row)) continue;
    const tasks = tasksByNode.get(id) ?? [];
    nodes.push(summarizeNode(row, tasks));
    // A node without tasks is marked down at once, so its grace period applies here.
    const mayBeRestarting =
      tasks.length === 0 && now - row.updatedAt < getRestartGraceMs(view.cluster?.spec);
    problems.push(
      ...listDrainProblems(row, tasks.length),
      ...listNodeProblems(row, mayBeRestarting, listNamesakes(view, row)),
    );
    yield;
  }
  const { backups, problems: missed } = yield* summarizeBackups(view, now);
  const refused = yield* listKubernetesProblems(view);
  const objectProblems = new ObjectProblems([
    ...refused,
    ...(yield* listStuckObjects(view, now, [...refused, ...problems])),
    ...(yield* listClosedServices(view)),
    ...(yield* listDeletedJobFailures(view)),
    ...(yield* listRouteProblems(view)),
    ...(yield* listCertificateProblems(view, now)),
    ...missed,
    ...(yield* listMissingVolumes(view, now)),
    ...(yield* listWriterConflicts(view)),
  ]);
  return {
    problems: yield* addRemedies(view, [...objectProblems.all, ...problems], now),
    objectProblems,
    rollouts,
    nodes,
    backups,
    certificateExpiries: yield* listCertificateExpiries(view),
    services: view.services.size,
    conditions: yield* mapInSteps(conditions, ({ Name, Condition }) => ({
      Name,
      Condition: objectProblems.adjustCondition(Name, Condition),
    })),
    unavailable,
    updating,
    runningTasks,
  };
}

/** Returns the subjects of a service's problems: its name, and its Kubernetes object if any. */
function listSubjects({ spec: { Name, Namespace, Owner } }: ServiceRow): readonly string[] {
  return Owner === undefined ? [Name] : [Name, `${Owner.Kind} ${Namespace}/${Owner.Name}`];
}

function summarizeNode(row: NodeRow, tasks: readonly TaskRow[]): OverviewNode {
  const Status = getNodeStatus(row);
  const groups = new Map<string, OverviewTaskGroup>();
  for (const task of tasks) {
    const group = groups.get(task.serviceName);
    groups.set(task.serviceName, {
      Service: task.serviceName,
      Count: (group?.Count ?? 0) + 1,
      Ready: (group?.Ready ?? 0) + (Status !== "down" && isTaskServing(task) ? 1 : 0),
      ...sumResources([group, task.spec.Resources?.Reservations]),
    });
  }
  const Tasks = [...groups.values()].sort(
    (a, b) =>
      b.MemoryBytes - a.MemoryBytes || b.Count - a.Count || (a.Service < b.Service ? -1 : 1),
  );
  return {
    Name: getNodeName(row),
    ID: row.id,
    Server: (row.observedRole ?? row.spec.Role) === "manager",
    Status,
    Condition: getNodeCondition(row),
    Capacity: sumResources([row.description?.Resources]),
    Reserved: sumResources(Tasks),
    TaskCount: tasks.length,
    Tasks,
  };
}

function sumResources(all: readonly (Partial<OverviewResources> | undefined)[]): OverviewResources {
  return {
    NanoCPUs: all.reduce((sum, each) => sum + (each?.NanoCPUs ?? 0), 0),
    MemoryBytes: all.reduce((sum, each) => sum + (each?.MemoryBytes ?? 0), 0),
  };
}

function getNodeStatus(node: NodeRow): OverviewNode["Status"] {
  if (node.status.state === "down") return "down";
  if (isDraining(node)) return "draining";
  return node.spec.Availability === "pause" ? "paused" : "ready";
}

/** Adds the remedies that `why` suggests to the problems of tasks that wait. */
function* addRemedies(
  view: WorkloadStateView,
  problems: readonly ClusterProblem[],
  now: number,
): Generator<void, readonly ClusterProblem[]> {
  // The remedy for a stopped engine is to start it, not to move or give up a service's data.
  const isWaiting = ({ Code, CausedBy }: ClusterProblem): boolean =>
    (Code === "unschedulable" || Code === "replicas-missing") && !isEngineOutageId(CausedBy);
  const tasks = (yield* filterInSteps(problems, isWaiting))
    .slice(0, MAX_PROBLEMS_WITH_REMEDIES)
    .flatMap(({ TaskID = "" }) => view.tasks.get(TaskID) ?? []);
  const remedies = yield* suggestRemedies(view, tasks, now);
  return yield* mapInSteps(problems, (problem) => {
    const Remedies = remedies.get(problem.TaskID ?? "") ?? [];
    return Remedies.length > 0 && isWaiting(problem) ? { ...problem, Remedies } : problem;
  });
}
