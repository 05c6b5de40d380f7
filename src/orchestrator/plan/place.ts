import { BugError } from "../../lib/util/assert.ts";
import {
  getTaskView,
  isSharedVolume,
  listPersistentVolumes,
  type NodeRow,
  type TaskRow,
} from "../../model/workload/index.ts";
import { CandidateNodeQueue } from "./candidates.ts";
import type { ServiceDraft } from "./draft.ts";
import { allocateTaskAddresses } from "./endpoint.ts";
import { buildNodeFailurePredicate, type NodeFailurePredicate } from "./failure-history.ts";
import {
  explainMissingCapability,
  findFailingFilter,
  formatUnschedulableError,
  type SchedulerFilterName,
} from "./filters.ts";
import { claimGenericResources } from "./generic-resources.ts";
import { MAX_AFFINITY_TASKS_PER_PLAN, MAX_VOLUME_BINDINGS_PER_PLAN } from "./limits.ts";
import type { SchedulerNodeInfo } from "./node-loads.ts";
import { isTaskTerminal, shouldTaskRun } from "./states.ts";
import { getNodeRanking } from "./strategy.ts";
import { getTaskRequirements, type TaskRequirements } from "./task-requirements.ts";
import {
  describeVolumeNodeConflict,
  isSameMachine,
  resolveVolumeClaims,
  type VolumeNodeRef,
} from "./volume-objects.ts";
import {
  getTaskVolumeNode,
  hasPersistentVolumes,
  isStateful,
  listLocalVolumes,
  resolveVolumeNode,
  toVolumeNodeRef,
} from "./volumes.ts";

/**
 * Assigns a node to each unscheduled task, yielding after each one. Tasks with the same spec are
 * scheduled as a group.
 */
export function* placeTasks(draft: ServiceDraft): Generator<void, void> {
  const groups = new Map<number, TaskRow[]>();
  for (const [, tasks] of draft.openSlots()) {
    for (const task of tasks) {
      if (!needsScheduling(task)) continue;
      if (awaitsDependency(draft, task)) {
        markPending(draft, task, {}, draft.unmetDependency ?? "");
        continue;
      }
      const group = groups.get(task.specIndex);
      if (group === undefined) groups.set(task.specIndex, [task]);
      else group.push(task);
    }
  }
  if (groups.size === 0) return;
  const failures = buildNodeFailurePredicate(draft);
  for (const group of groups.values()) {
    if (group.some(affectsNextPlacement)) yield* placeOneByOne(draft, group, failures);
    else yield* placeGroup(draft, group, failures);
  }
}

/**
 * Reports whether placing one task can change which nodes are eligible for the service's other
 * tasks.
 */
function affectsNextPlacement({ spec }: TaskRow): boolean {
  return getTaskView(spec).placement.Affinities.length > 0 || hasPersistentVolumes(spec);
}

function* placeOneByOne(
  draft: ServiceDraft,
  group: readonly TaskRow[],
  failures: NodeFailurePredicate,
): Generator<void, void> {
  let placed = 0;
  for (const [position, task] of group.entries()) {
    const isFull =
      placed === MAX_AFFINITY_TASKS_PER_PLAN ||
      draft.planState.volumes.changeCount >= MAX_VOLUME_BINDINGS_PER_PLAN;
    if (isFull) return draft.scheduleReplan(draft.context.now);
    yield* placeGroup(draft, [task], failures);
    if (!needsScheduling(draft.task(task) ?? task)) placed += 1;
    // This task could not be placed. The remaining tasks are not tied to specific nodes or volumes,
    // so they will fail for the same reason and can be handled as one group.
    else if (task.slot !== 0 && !hasPersistentVolumes(task.spec) && !isStateful(draft.service))
      return yield* placeGroup(draft, group.slice(position + 1), failures);
  }
}

function awaitsDependency(draft: ServiceDraft, task: TaskRow): boolean {
  return draft.unmetDependency !== undefined && draft.isCurrent(task);
}

/**
 * Reports whether a pending task is blocked by a dependency or by its volumes. Stopping another
 * task would not unblock it.
 */
export function isPendingTaskBlocked(draft: ServiceDraft, task: TaskRow): boolean {
  return awaitsDependency(draft, task) || "error" in findRequiredNode(draft, task);
}

/** Returns the node that holds a task's volumes, if any, or the reason why no node can run it. */
function findRequiredNode(
  draft: ServiceDraft,
  task: TaskRow,
): { readonly dataNode: VolumeNodeRef | undefined } | { readonly error: string } {
  const own =
    task.nodeId === ""
      ? getTaskVolumeNode(draft, task)
      : toVolumeNodeRef(task.nodeId, draft.findNode(task.nodeId));
  const claims = resolveVolumeClaims(task, draft.planState.volumes.find);
  if ("error" in claims) return claims;
  if (own === undefined || claims.dataNode === undefined || isSameMachine(own, claims.dataNode))
    return { dataNode: own ?? claims.dataNode };
  return {
    error:
      task.nodeId === ""
        ? describeVolumeNodeConflict(own, claims.dataNode)
        : `its volumes are on node ${claims.dataNode.hostname}`,
  };
}

export function needsScheduling(task: TaskRow): boolean {
  return (
    (task.status.state === "new" || task.status.state === "pending") &&
    shouldTaskRun(task) &&
    !isTaskTerminal(task)
  );
}

function* placeGroup(
  draft: ServiceDraft,
  group: readonly TaskRow[],
  failures: NodeFailurePredicate,
): Generator<void, void> {
  const tasks = group.flatMap((task) => ensureAddresses(draft, task) ?? []);
  const [first] = tasks;
  if (first === undefined) return;
  const { nodeLoads } = draft.planState;
  const needs = getTaskRequirements(first, draft.planState);
  const fits = (host: SchedulerNodeInfo): boolean => findFailingFilter(host, needs) === undefined;
  const failed: TaskRow[] = [];
  // Global tasks already have a node, so only check that they fit.
  const free: TaskRow[] = [];
  for (const task of tasks) {
    yield;
    const required = findRequiredNode(draft, task);
    if ("error" in required) {
      markPending(draft, task, {}, required.error);
      continue;
    }
    if (task.nodeId === "") {
      const { dataNode } = required;
      if (dataNode === undefined) free.push(task);
      else placeBound(draft, task, dataNode, { ...needs, isPinned: true });
      continue;
    }
    const host = nodeLoads.host(task.nodeId);
    if (host !== undefined && fits(host)) assign(draft, task, { host, needs, candidates: 1 });
    else failed.push(task);
  }
  if (free.length > 0) {
    const silent = draft.context.silentAgents();
    const isSilent = ({ agentId }: NodeRow): boolean => silent.size > 0 && silent.has(agentId);
    const options = {
      serviceId: needs.serviceId,
      preferences: needs.placement.Preferences,
      order: getNodeRanking(draft.service, needs),
      failures,
      isSilent,
      fits,
    };
    const candidates = new CandidateNodeQueue(nodeLoads.hosts(), options);
    for (const task of free) {
      const placed = candidates.place(task.slot, (host) =>
        assign(draft, task, { host, needs, candidates: candidates.count }),
      );
      if (!placed) failed.push(task);
      yield;
    }
  }
  if (failed.length > 0) markUnschedulable(draft, failed, needs);
}

/** Assigns a task to the node that holds its data, or leaves it pending. */
function placeBound(
  draft: ServiceDraft,
  task: TaskRow,
  dataNode: VolumeNodeRef,
  needs: TaskRequirements,
): void {
  const host = resolveVolumeNode(dataNode, draft.planState.nodeLoads);
  const excluded = countNodesExcludedByFilter(host === undefined ? [] : [host], needs);
  if (host !== undefined && Object.keys(excluded).length === 0)
    return assign(draft, task, { host, needs, candidates: 1 });
  const volumes = [
    ...listLocalVolumes(task.spec),
    ...listPersistentVolumes(task).map(({ volumeName }) => volumeName),
  ];
  const subject =
    volumes.length === 1 ? `volume ${volumes.join()} is` : `volumes ${volumes.join(", ")} are`;
  const binding = `${subject} on node ${dataNode.hostname}${describeOutage(host?.node)}`;
  const cause = host?.available === true ? explainMissingCapability([host], needs) : undefined;
  markPending(
    draft,
    task,
    excluded,
    `${formatUnschedulableError(excluded)}: ${binding}${cause === undefined ? "" : `; ${cause}`}`,
  );
}

function describeOutage(node: NodeRow | undefined): string {
  if (node === undefined) return ", which was removed";
  if (node.status.state !== "ready")
    return node.status.state === "down" ? ", which is down" : ", which is not ready";
  return { active: "", drain: ", which is drained", pause: ", which is paused" }[
    node.spec.Availability
  ];
}

/**
 * Allocates a task's addresses before it is scheduled. If that fails, the task stays `new` with an
 * error.
 */
function ensureAddresses(draft: ServiceDraft, task: TaskRow): TaskRow | undefined {
  const attached = allocateTaskAddresses(draft, task);
  if (!("error" in attached)) {
    // Record the allocation so that the next task does not get the same addresses.
    if (attached !== task) draft.put(attached);
    return attached;
  }
  const { error, full } = attached;
  if (task.status.error !== error) {
    const { now, index } = draft.context;
    const reason = {
      kind: "pending",
      at: now,
      index,
      by: task.reason?.by ?? "scheduler",
      message: task.reason?.message ?? "",
    } as const;
    draft.put({
      ...task,
      status: { ...task.status, error },
      reason: full ? { ...reason, excluded: { addresses: 1 } } : reason,
    });
  }
  return undefined;
}

function assign(
  draft: ServiceDraft,
  task: TaskRow,
  {
    host,
    needs,
    candidates,
  }: {
    readonly host: SchedulerNodeInfo;
    readonly needs: TaskRequirements;
    readonly candidates: number;
  },
): void {
  const { now, index } = draft.context;
  const cause = task.reason ?? { by: "scheduler", message: "" };
  draft.put({
    ...task,
    ...(hasPersistentVolumes(task.spec) && { volumes: bindVolumes(draft, task, host.node) }),
    nodeId: host.node.id,
    genericResources: needs.generic.size === 0 ? [] : claimGenericResources(host, needs),
    status: {
      ...task.status,
      state: "assigned",
      at: now,
      message: "scheduler assigned task to node",
      error: "",
    },
    reason: { kind: "placed", at: now, index, by: cause.by, message: cause.message, candidates },
  });
}

/**
 * Binds a task's volumes to the task's node, and returns the volume names and IDs to store with the
 * task.
 */
function bindVolumes(
  { planState, context }: ServiceDraft,
  task: TaskRow,
  node: NodeRow,
): NonNullable<TaskRow["volumes"]> {
  const claims = resolveVolumeClaims(task, planState.volumes.find);
  if ("error" in claims) throw new BugError(`Task ${task.id} was placed, but ${claims.error}`);
  return claims.volumes.map(({ name, row }) => {
    if (isSharedVolume(row.spec))
      return { name, volumeId: row.id, options: row.spec.Driver?.Options ?? {} };
    planState.volumes.bind(row, toVolumeNodeRef(node.id, node), context.index);
    return { name, volumeId: row.id };
  });
}

/** Marks unschedulable tasks as pending and records the reason if it has changed. */
function markUnschedulable(
  draft: ServiceDraft,
  tasks: readonly TaskRow[],
  needs: TaskRequirements,
): void {
  const { nodeLoads } = draft.planState;
  const anywhere = tasks.some(({ nodeId }) => nodeId === "")
    ? countNodesExcludedByFilter(nodeLoads.hosts(), needs)
    : {};
  const anyCause =
    anywhere.capabilities === undefined
      ? undefined
      : explainMissingCapability(nodeLoads.hosts(), needs);
  for (const task of tasks) {
    const own = task.nodeId === "" ? undefined : nodeLoads.host(task.nodeId);
    const excluded =
      task.nodeId === ""
        ? anywhere
        : countNodesExcludedByFilter(own === undefined ? [] : [own], needs);
    const cause =
      task.nodeId === ""
        ? anyCause
        : explainMissingCapability(own === undefined ? [] : [own], needs);
    markPending(
      draft,
      task,
      excluded,
      cause === undefined
        ? formatUnschedulableError(excluded)
        : `${formatUnschedulableError(excluded)}: ${cause}`,
    );
  }
}

function markPending(
  draft: ServiceDraft,
  task: TaskRow,
  excluded: Readonly<Record<string, number>>,
  error: string,
): void {
  if (task.status.state === "pending" && task.status.error === error) return;
  const { now, index } = draft.context;
  draft.put({
    ...task,
    status: {
      ...task.status,
      state: "pending",
      at: task.status.state === "pending" ? task.status.at : now,
      message: "pending task scheduling",
      error,
    },
    reason: {
      kind: "pending",
      at: now,
      index,
      by: task.reason?.by ?? "scheduler",
      message: task.reason?.message ?? "",
      excluded,
    },
  });
}

/** Counts the nodes that each filter excludes. */
function countNodesExcludedByFilter(
  hosts: Iterable<SchedulerNodeInfo>,
  needs: TaskRequirements,
): Readonly<Partial<Record<SchedulerFilterName, number>>> {
  const counts: Partial<Record<SchedulerFilterName, number>> = {};
  for (const host of hosts) {
    const filter = findFailingFilter(host, needs);
    if (filter !== undefined) counts[filter] = (counts[filter] ?? 0) + 1;
  }
  return counts;
}
