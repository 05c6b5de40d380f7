import {
  CAPABILITY_DISPLAY_NAMES,
  getServiceView,
  isTaskNodeUnreachable,
  listMissingCapabilities,
  type NodeRow,
  type ServiceRow,
  type TaskPlacementExplanation,
  type TaskRow,
  type WorkloadExplainResponse,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { MAX_TASKS_IN_EXPLANATION } from "../limits.ts";
import { NodeLoadTracker } from "../node-loads.ts";
import { needsScheduling } from "../place.ts";
import { isRunning, isTaskTerminal, shouldTaskRun } from "../states.ts";
import { toSchedulingState } from "../task-requirements.ts";
import { describeTask } from "./describe-task.ts";
import { suggestSchedulingFixes } from "./remedies.ts";
import { VolumeBindingExplainer } from "./volume-bindings.ts";
import { listServiceBlockers, suggestBlockedSlotFix } from "./waiting.ts";

export type ExplanationSubject =
  | { readonly kind: "service"; readonly row: ServiceRow }
  | { readonly kind: "task"; readonly row: TaskRow }
  | { readonly kind: "node"; readonly row: NodeRow };

/**
 * Explains the placement of a task, or of all tasks of a service or node. Yields after each unit of
 * work, since there may be many.
 */
export function* explainPlacement(
  view: WorkloadStateView,
  subject: ExplanationSubject,
  now: number,
): Generator<void, WorkloadExplainResponse> {
  const { kind, row } = subject;
  const tasks = listSubjectTasks(view, subject);
  // When truncating, list unscheduled tasks first.
  const shown =
    tasks.length <= MAX_TASKS_IN_EXPLANATION
      ? tasks
      : [...tasks.filter(needsScheduling), ...tasks.filter((task) => !needsScheduling(task))].slice(
          0,
          MAX_TASKS_IN_EXPLANATION,
        );
  const nodeLoads = shown.some(needsScheduling)
    ? yield* buildNodeLoads(view)
    : new NodeLoadTracker();
  /** Caches suggested fixes, because tasks with the same spec need the same fixes. */
  const remedies = new Map<string, readonly string[]>();
  const explained: TaskPlacementExplanation[] = [];
  const boundSlots = new VolumeBindingExplainer(view, now);
  yield* boundSlots.prepare(shown);
  for (const task of shown) {
    const bound = boundSlots.remediesFor(task, nodeLoads);
    if (bound !== undefined) {
      explained.push(explainTask(view, task, bound));
      yield;
      continue;
    }
    const key = `${task.serviceId} ${task.specIndex} ${task.nodeId}`;
    if (needsScheduling(task) && !remedies.has(key))
      remedies.set(
        key,
        suggestSchedulingFixes(task, hostsFor(task, nodeLoads), toSchedulingState(view, nodeLoads)),
      );
    explained.push(
      explainTask(
        view,
        task,
        needsScheduling(task) ? (remedies.get(key) ?? []) : suggestBlockedSlotFix(view, task),
      ),
    );
    yield;
  }
  const summary = summarize(view, subject, tasks) ?? explained[0]?.text ?? "";
  const awaitsPromotion =
    kind === "service" &&
    row.updateStatus?.state === "paused" &&
    row.updateStatus.awaitsPromotion === true;
  return {
    kind,
    id: row.id,
    name: getSubjectName(subject),
    summary,
    tasks: explained,
    omitted: tasks.length - shown.length,
    ...(awaitsPromotion ? { awaitsPromotion } : {}),
  };
}

function listSubjectTasks(
  view: WorkloadStateView,
  { kind, row }: ExplanationSubject,
): readonly TaskRow[] {
  switch (kind) {
    case "service":
      return [...view.tasksOfService(row.id)].sort(bySlot);
    case "node":
      return [...view.tasksOfNode(row.id)].sort(byName);
    case "task":
      return [row];
  }
}

/** Returns the summary of a service or node, or `undefined` for a single task. */
function summarize(
  view: WorkloadStateView,
  { kind, row }: ExplanationSubject,
  tasks: readonly TaskRow[],
): string | undefined {
  switch (kind) {
    case "service":
      return summarizeService(view, row, tasks);
    case "node":
      return [summarizeNode(row, tasks), ...describeMissingCapabilities(row)].join("; ");
    case "task":
      return undefined;
  }
}

/** Computes the load on every node. */
function* buildNodeLoads(view: WorkloadStateView): Generator<void, NodeLoadTracker> {
  const nodeLoads = new NodeLoadTracker();
  for (const [id, node] of view.nodes.entries()) {
    nodeLoads.putNode(node);
    for (const task of view.tasksOfNode(id))
      if (!isTaskTerminal(task)) nodeLoads.change(undefined, task);
    yield;
  }
  return nodeLoads;
}

function hostsFor(
  { nodeId }: TaskRow,
  nodeLoads: NodeLoadTracker,
): Iterable<ReturnType<NodeLoadTracker["hosts"]> extends Iterable<infer H> ? H : never> {
  if (nodeId === "") return nodeLoads.hosts();
  const own = nodeLoads.host(nodeId);
  return own === undefined ? [] : [own];
}

function explainTask(
  view: WorkloadStateView,
  task: TaskRow,
  remedies: readonly string[],
): TaskPlacementExplanation {
  const { id, nodeId, status, desiredState, reason } = task;
  const node = view.nodes.get(nodeId);
  return {
    id,
    name: shortName(view, task),
    node: node?.description?.Hostname || nodeId,
    state: status.state,
    desiredState,
    text: describeTask(task, node, view.nodes.size),
    error: status.error,
    ...(reason === undefined ? {} : { by: reason.by, at: reason.at }),
    ...(reason?.index === undefined ? {} : { index: reason.index }),
    excluded: needsScheduling(task) ? (reason?.excluded ?? {}) : {},
    remedies,
  };
}

function getSubjectName(subject: ExplanationSubject): string {
  if (subject.kind === "service") return subject.row.spec.Name;
  if (subject.kind === "node") return subject.row.description?.Hostname || subject.row.id;
  return `${subject.row.serviceName}.${subject.row.slot || subject.row.nodeId}`;
}

function shortName(
  view: WorkloadStateView,
  { serviceId, serviceName, slot, nodeId }: TaskRow,
): string {
  return `${view.services.get(serviceId)?.spec.Name ?? serviceName}.${slot || nodeId}`;
}

function summarizeService(
  view: WorkloadStateView,
  service: ServiceRow,
  tasks: readonly TaskRow[],
): string {
  const { spec, updateStatus, job } = service;
  const obstacles = listServiceBlockers(view, service, tasks);
  const { mode, isJob } = getServiceView(spec);
  const isLost = (task: TaskRow): boolean =>
    !isTaskTerminal(task) && isTaskNodeUnreachable(task, view.nodes.get(task.nodeId));
  const wanted = tasks.filter((task) => shouldTaskRun(task) && !isLost(task));
  // A pod keeps the state `running` while its containers wait, for example for their data.
  const running = wanted
    .filter(isRunning)
    .filter(
      ({ status }) => status.containers?.some(({ state }) => state === "running") ?? true,
    ).length;
  const lost = tasks.filter(
    (task) => shouldTaskRun(task) && isRunning(task) && isLost(task),
  ).length;
  const completed = tasks.filter(
    ({ jobIteration, status }) => jobIteration === job?.iteration && status.state === "complete",
  ).length;
  const waiting = wanted.filter(
    (task) => needsScheduling(task) && !obstacles.includes(task.status.error),
  );
  const total = mode.kind === "replicated-job" ? ` of ${job?.completions ?? mode.completions}` : "";
  const counts = isJob
    ? `${running} tasks run, ${completed}${total} have completed`
    : mode.kind === "replicated"
      ? `${running} of ${mode.replicas} ${mode.replicas === 1 ? "replica runs" : "replicas run"}`
      : `${running} of ${new Set(wanted.map(({ nodeId }) => nodeId)).size} tasks run, one on each node that meets the constraints`;
  const [first] = waiting;
  const pending =
    first === undefined
      ? ""
      : `; ${waiting.length} ${waiting.length === 1 ? "waits" : "wait"} for a node: ${first.status.error || "not scheduled yet"}`;
  const update =
    updateStatus === undefined || updateStatus.completedAt !== undefined
      ? ""
      : `; ${updateStatus.message}`;
  const unreachable =
    lost === 0 ? "" : `; ${lost} ${lost === 1 ? "task is" : "tasks are"} unreachable`;
  return [`${counts}${unreachable}${pending}${update}`, ...obstacles].join("; ");
}

function summarizeNode({ spec, status }: NodeRow, tasks: readonly TaskRow[]): string {
  const count = tasks.filter((task) => shouldTaskRun(task) && !isTaskTerminal(task)).length;
  const has = `${count} ${count === 1 ? "task is" : "tasks are"} here`;
  if (status.state !== "ready")
    return `The node is ${status.state}${status.message === "" ? "" : ` (${status.message})`}: it gets no tasks; ${has}`;
  if (spec.Availability === "drain") return `The node is drained: its tasks move to others; ${has}`;
  if (spec.Availability === "pause")
    return `The node is paused: it keeps its tasks and gets no others; ${has}`;
  return `The node is ready and takes tasks; ${has}`;
}

function describeMissingCapabilities(node: NodeRow): readonly string[] {
  return listMissingCapabilities(node).map(
    ([name, { reason }]) => `${CAPABILITY_DISPLAY_NAMES[name]} are unavailable (${reason})`,
  );
}

function bySlot(a: TaskRow, b: TaskRow): number {
  return (
    a.slot - b.slot ||
    (a.slot === 0 && a.nodeId !== b.nodeId
      ? a.nodeId < b.nodeId
        ? -1
        : 1
      : b.createIndex - a.createIndex)
  );
}

function byName(a: TaskRow, b: TaskRow): number {
  return a.serviceName === b.serviceName ? bySlot(a, b) : a.serviceName < b.serviceName ? -1 : 1;
}
