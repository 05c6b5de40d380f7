import { appendToGroup } from "../../../../lib/util/collections/maps.ts";
import {
  type Explanation,
  encodeError,
  encodeMessage,
  explain,
  joinExplanations,
  readMessage,
} from "../../../../model/index.ts";
import {
  getInstanceName,
  getTaskView,
  hasComposeStorage,
  listTaskGates,
  listTaskWrittenData,
  type NodeRow,
  STACK_NAMESPACE_LABEL,
  type TaskRow,
  type VolumeNodeRef,
} from "../../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { allocateTaskAddresses } from "../network/endpoint.ts";
import {
  findOwnerTask,
  getSharedRequirements,
  locateSidecarData,
} from "../network/shared-network.ts";
import { listRemoteVolumeNames } from "../plan-state.ts";
import { buildNodeFailurePredicate, type NodeFailurePredicate } from "../restart-policy.ts";
import { findResumedTask } from "../resume.ts";
import { getSlotKey } from "../service-tasks.ts";
import { awaitsAdmission, isTaskLive, isTaskTerminal, shouldTaskRun } from "../states.ts";
import { isUpdating } from "../updates/update-status.ts";
import { followReadDirectories } from "../volumes/read-only-binds.ts";
import { listEmptyStartWarnings } from "../volumes/volume-deletions.ts";
import {
  type DataLocation,
  listTaskVolumeNames,
  locateTaskData,
} from "../volumes/volume-placement.ts";
import { attachVolumes } from "../volumes/volume-records.ts";
import {
  hasPersistentVolumes,
  isStateful,
  resolveVolumeNode,
  usesVolumes,
} from "../volumes/volumes.ts";
import { CandidateNodeQueue } from "./candidates.ts";
import { getDeviceSearchDeadline } from "./devices.ts";
import {
  explainMissingCapability,
  explainUnschedulable,
  findFailingFilter,
  type SchedulerFilterName,
} from "./filters.ts";
import { claimGenericResources } from "./generic-resources.ts";
import type { SchedulerNodeInfo } from "./node-loads.ts";
import { getNodeRanking, type ReplicaCounter } from "./strategy.ts";
import type { TaskRequirements } from "./task-requirements.ts";

/**
 * Maximum number of tasks per plan that are placed one at a time. Affinity rules require this, and
 * each such placement evaluates every node.
 */
const MAX_AFFINITY_TASKS_PER_PLAN = 50;

const UNUSABLE_COPIES = joinExplanations([explain("copies-unusable"), explain("see-volumes")]);

/**
 * Assigns a node to each unscheduled task, yielding after each one. Tasks with the same spec are
 * scheduled as a group.
 */
export function* placeTasks(draft: ServiceDraft): Generator<void, void> {
  const groups = new Map<string, TaskRow[]>();
  for (const [, tasks] of draft.openSlots()) {
    for (const task of tasks) {
      if (!needsScheduling(task) || awaitsAdmission(task)) continue;
      const prerequisite = findUnmetPrerequisite(draft, task);
      if (prerequisite !== undefined) {
        markPending(draft, task, {}, prerequisite);
        continue;
      }
      // Webhooks can give the pods of one revision different specs.
      appendToGroup(groups, `${task.specIndex} ${task.spec.AdmittedTemplate}`, task);
    }
  }
  if (groups.size === 0) return;
  const failures = buildNodeFailurePredicate(draft);
  // The latest revision goes first, so that the room of an old task passes to its successor. After a
  // rollback, that is not the one with the highest index.
  const getOrder = ([task]: readonly TaskRow[]): number =>
    task?.specIndex === draft.service.specIndex ? Number.MAX_SAFE_INTEGER : (task?.specIndex ?? 0);
  const ordered = [...groups.values()].sort((a, b) => getOrder(b) - getOrder(a));
  for (const group of ordered) {
    yield;
    if (group.some((task) => affectsNextPlacement(draft, task)))
      yield* placeOneByOne(draft, group, failures);
    else yield* placeGroup(draft, group, failures);
  }
}

/**
 * Reports whether placing one task can change which nodes are eligible for the service's other
 * tasks.
 */
function affectsNextPlacement({ service }: ServiceDraft, { spec }: TaskRow): boolean {
  const sharesData =
    hasPersistentVolumes(spec) || (hasComposeStorage(service) && isStateful(service));
  return sharesData || getTaskView(spec).placement.Affinities.length > 0;
}

function* placeOneByOne(
  draft: ServiceDraft,
  group: readonly TaskRow[],
  failures: NodeFailurePredicate,
): Generator<void, void> {
  let placed = 0;
  for (const [position, task] of group.entries()) {
    const isFull = placed === MAX_AFFINITY_TASKS_PER_PLAN || draft.planState.volumes.isFull;
    if (isFull) return draft.scheduleReplan(draft.context.now);
    yield* placeGroup(draft, [task], failures);
    if (!needsScheduling(draft.task(task) ?? task)) placed += 1;
    // This task could not be placed. The remaining tasks are not tied to specific nodes or volumes,
    // so they will fail for the same reason and can be handled as one group.
    else if (task.slot !== 0 && !hasPersistentVolumes(task.spec) && !isStateful(draft.service))
      return yield* placeGroup(draft, group.slice(position + 1), failures);
  }
}

function findUnmetPrerequisite(draft: ServiceDraft, task: TaskRow): Explanation | undefined {
  const gate = listTaskGates(task).find((each) => each !== "readiness");
  if (gate !== undefined) return explain(`task-gate-${gate}`);
  const previous = draft.planState.findRemovedInstance(task);
  if (previous !== undefined) {
    const node = draft.findNode(previous.nodeId)?.agentName ?? previous.nodeId;
    return explain("awaits-previous-pod", { name: getInstanceName(task) ?? task.id, node });
  }
  return draft.unmetDependency && draft.isCurrent(task) ? draft.unmetDependency : undefined;
}

/**
 * Reports whether a pending task is blocked by a dependency, by its volumes, by the search for its
 * devices or by the owner of its network. Stopping another task would not unblock it.
 */
export function isPendingTaskBlocked(draft: ServiceDraft, task: TaskRow): boolean {
  return (
    findUnmetPrerequisite(draft, task) !== undefined ||
    task.spec.NetworkOwner !== undefined ||
    locateData(draft, task).kind === "blocked" ||
    getDeviceSearchDeadline(draft, task, getSharedRequirements(draft, task)) !== undefined
  );
}

/**
 * Assigns a task as if its predecessor had released its ports and reservations, so that the image is
 * pulled while the predecessor runs. The task waits in the desired state `ready`, whatever the update
 * order.
 */
export function placeBesidePredecessor(
  draft: ServiceDraft,
  task: TaskRow,
  predecessor: TaskRow,
): void {
  const { nodeLoads } = draft.planState;
  nodeLoads.change(predecessor, undefined);
  const waiting: TaskRow = { ...task, desiredState: "ready" };
  for (const _ of placeGroup(draft, [waiting], buildNodeFailurePredicate(draft)));
  nodeLoads.change(undefined, predecessor);
}

/**
 * Returns a test of whether a node could run a task now, which assigns nothing. All tasks that are
 * passed to it must have the same spec, because the nodes are searched only once.
 */
export function createPlacementTest(draft: ServiceDraft): (task: TaskRow) => boolean {
  const { nodeLoads } = draft.planState;
  let eligible: readonly SchedulerNodeInfo[] | undefined;
  return (task) => {
    const data = locateData(draft, task);
    if (data.kind === "blocked") return false;
    const needs = getSharedRequirements(draft, task);
    const fitsPinned = (host: SchedulerNodeInfo | undefined): boolean =>
      host !== undefined && findFailingFilter(host, { ...needs, isPinned: true }) === undefined;
    if (task.spec.NetworkOwner !== undefined) {
      const owner = findOwnerTask(draft, task, task.spec.NetworkOwner.Service);
      return !("error" in owner) && fitsPinned(nodeLoads.host(owner.nodeId));
    }
    if (task.nodeId !== "") return fitsPinned(nodeLoads.host(task.nodeId));
    if (data.kind === "node") return fitsPinned(resolveVolumeNode(data.node, nodeLoads));
    eligible ??= [...nodeLoads.hosts()].filter((host) => !findFailingFilter(host, needs));
    return eligible.some(({ node }) => !data.excluded.has(node.id));
  };
}

/**
 * Returns a function that counts a service's replicas on a node. For a task of the current
 * revision, it omits the tasks that a rollout is replacing, so that the spread is even once they
 * have stopped.
 */
function createReplicaCounter(draft: ServiceDraft, placed: TaskRow): ReplicaCounter {
  if (!isUpdating(draft.service) || !draft.isCurrent(placed))
    return (host) => host.countTasks(placed.serviceId);
  // Counting reads every open slot, so it is left until a node is a candidate.
  let leaving: ReadonlyMap<string, number> | undefined;
  return (host) => {
    leaving ??= countReplacedTasks(draft);
    return host.countTasks(placed.serviceId) - (leaving.get(host.node.id) ?? 0);
  };
}

/** Counts, for each node, the outdated tasks whose slots already have a successor. */
function countReplacedTasks(draft: ServiceDraft): ReadonlyMap<string, number> {
  const leaving = new Map<string, number>();
  for (const [, slot] of draft.openSlots()) {
    const live = slot.filter(isTaskLive);
    const outdated = live.filter((task) => !draft.isCurrent(task));
    if (outdated.length === live.length) continue;
    for (const { nodeId } of outdated) leaving.set(nodeId, (leaving.get(nodeId) ?? 0) + 1);
  }
  return leaving;
}

function locateData(draft: ServiceDraft, task: TaskRow): DataLocation {
  return followReadDirectories(draft, task, locateOwnData(draft, task));
}

function locateOwnData(draft: ServiceDraft, task: TaskRow): DataLocation {
  const { service, planState, context } = draft;
  const { volumes, nodeLoads } = planState;
  const slot = draft.slot(getSlotKey(task));
  const rival = checkOtherWriters(draft) ?? checkRemovedRemoteUsers(draft, task);
  if (rival !== undefined) return rival;
  const own = locateTaskData({ service, slot, volumes, nodeLoads, now: context.now }, task);
  if (own.kind === "blocked") return own;
  if (own.kind === "none")
    return checkPrunedWriters(draft, task, task.nodeId) ?? locateSidecarData(draft, task) ?? own;
  return (
    checkRemovedUsers(draft, task, own.node) ??
    checkPrunedWriters(draft, task, own.node.nodeId) ??
    own
  );
}

/** Blocks a service while another one has its data, and no file declares that they share it. */
function checkOtherWriters({ service, planState }: ServiceDraft): DataLocation | undefined {
  const [other] = service.yieldsTo?.flatMap((id) => planState.view?.services.get(id) ?? []) ?? [];
  if (other === undefined) return undefined;
  const error = explain("data-not-shared", { service: other.spec.Name });
  return { kind: "blocked", error, remedies: [] };
}

/**
 * Blocks a Docker task while a removed service is still stopping on its data. Otherwise, renaming a
 * database's service would run two servers on one volume.
 */
function checkRemovedUsers(
  { service, planState }: ServiceDraft,
  task: TaskRow,
  node: VolumeNodeRef,
): DataLocation | undefined {
  if (service.spec.Owner?.FrontEnd === "kubernetes") return undefined;
  const removed = planState.listRemovedTasks(node.nodeId);
  for (const name of listTaskVolumeNames(service, task)) {
    const row = planState.volumes.find(name) ?? planState.volumes.findPlace(name, node)?.row;
    // The row of a directory does not outlive its service, so the mounts are compared too.
    const user = removed.find(
      ({ volumes, spec }) =>
        volumes?.some(({ volumeId }) => volumeId === row?.id) ||
        getTaskView(spec).main.Mounts?.some(({ Source }) => Source === name),
    );
    if (user !== undefined) return awaitRemovedUser(user, name);
  }
  return undefined;
}

/** Like `checkRemovedUsers`, for volumes such as NFS, whose users can be on any node. */
function checkRemovedRemoteUsers(
  { planState }: ServiceDraft,
  task: TaskRow,
): DataLocation | undefined {
  for (const name of listRemoteVolumeNames(task)) {
    const user = planState
      .listRemovedWriters()
      .find((other) => listRemoteVolumeNames(other).includes(name));
    if (user !== undefined) return awaitRemovedUser(user, name);
  }
  return undefined;
}

/**
 * Like `checkRemovedUsers`, for the mounts of a stack that tie a task to no node, such as
 * directories. If `nodeId` is empty, the task may go to any node.
 */
function checkPrunedWriters(
  { service, planState }: ServiceDraft,
  task: TaskRow,
  nodeId: string,
): DataLocation | undefined {
  const stack = service.spec.Labels[STACK_NAMESPACE_LABEL];
  if (stack === undefined || service.spec.Owner !== undefined) return undefined;
  for (const name of listTaskWrittenData(task)) {
    const user = planState
      .listRemovedWriters()
      .find(
        (other) =>
          (nodeId === "" || other.nodeId === nodeId) &&
          other.serviceLabels[STACK_NAMESPACE_LABEL] === stack &&
          listTaskWrittenData(other).includes(name),
      );
    if (user !== undefined) return awaitRemovedUser(user, name);
  }
  return undefined;
}

function awaitRemovedUser({ serviceName: service }: TaskRow, volume: string): DataLocation {
  const error = explain("awaits-removed-service", { service, volume });
  return { kind: "blocked", error, remedies: [] };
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
  tasks: readonly TaskRow[],
  failures: NodeFailurePredicate,
): Generator<void, void> {
  const [first] = tasks;
  if (first === undefined) return;
  const { nodeLoads } = draft.planState;
  const needs = getSharedRequirements(draft, first);
  const fits = (host: SchedulerNodeInfo): boolean => findFailingFilter(host, needs) === undefined;
  const failed: TaskRow[] = [];
  // Global tasks already have a node, so only check that they fit.
  const free: TaskRow[] = [];
  /** The nodes on which the free tasks would mount stale, held or missing data. */
  const excluded = new Set<string>();
  for (const task of tasks) {
    yield;
    if (draft.planState.volumes.isFull && usesVolumes(draft.service, task)) {
      draft.scheduleReplan(draft.context.now);
      continue;
    }
    const resumed = findResumedTask(draft.slot(getSlotKey(task)), task);
    const isResuming = resumed !== undefined && draft.getFitness(resumed).kind === "good";
    // The files of the stopped task are final only once it has ended.
    if (isResuming && !isTaskTerminal(resumed)) continue;
    const data = locateData(draft, task);
    if (data.kind === "blocked") {
      markPending(draft, task, {}, data.error);
      if (data.until !== undefined) draft.scheduleReplan(data.until);
      continue;
    }
    const searchDeadline = getDeviceSearchDeadline(draft, task, needs);
    if (searchDeadline !== undefined) {
      markPending(draft, task, {}, explain("awaits-device", { text: needs.devices.join(", ") }));
      draft.scheduleReplan(searchDeadline);
      continue;
    }
    if (task.spec.NetworkOwner !== undefined) {
      placeSidecar(draft, task, { ownerName: task.spec.NetworkOwner.Service, data, needs });
      continue;
    }
    if (task.nodeId === "") {
      const lastHost = isResuming ? nodeLoads.host(resumed.nodeId) : undefined;
      if (data.kind === "node") placeBound(draft, task, data, { ...needs, isPinned: true });
      else if (lastHost && fits(lastHost) && ![...data.excluded].includes(lastHost.node.id))
        assign(draft, task, { host: lastHost, needs, candidates: 1 });
      else {
        free.push(task);
        for (const nodeId of data.excluded) excluded.add(nodeId);
      }
      continue;
    }
    const host = nodeLoads.host(task.nodeId);
    if (host !== undefined && fits(host)) assign(draft, task, { host, needs, candidates: 1 });
    else failed.push(task);
  }
  if (free.length > 0) {
    const silent = draft.context.silentAgents();
    const isSilent = ({ agentId }: NodeRow): boolean => silent.size > 0 && silent.has(agentId);
    const countReplicas = createReplicaCounter(draft, first);
    const options = {
      countReplicas,
      preferences: needs.placement.Preferences,
      order: getNodeRanking(draft.service, needs, countReplicas),
      failures,
      isSilent,
      fits: (host: SchedulerNodeInfo) => !excluded.has(host.node.id) && fits(host),
    };
    const candidates = new CandidateNodeQueue(nodeLoads.hosts(), options);
    for (const task of free) {
      if (draft.planState.volumes.isFull && usesVolumes(draft.service, task)) {
        draft.scheduleReplan(draft.context.now);
        break;
      }
      const placed = candidates.place(task.slot, (host) =>
        assign(draft, task, { host, needs, candidates: candidates.count }),
      );
      if (!placed && excluded.size > 0 && [...nodeLoads.hosts()].some(fits))
        markPending(draft, task, {}, UNUSABLE_COPIES);
      else if (!placed) failed.push(task);
      yield;
    }
  }
  if (failed.length > 0) markUnschedulable(draft, failed, needs);
}

/** Assigns a task to the node of the task whose network it joins, or leaves it pending. */
function placeSidecar(
  draft: ServiceDraft,
  task: TaskRow,
  {
    ownerName,
    data,
    needs,
  }: {
    readonly ownerName: string;
    readonly data: Exclude<DataLocation, { readonly kind: "blocked" }>;
    readonly needs: TaskRequirements;
  },
): void {
  const { nodeLoads } = draft.planState;
  const owner = findOwnerTask(draft, task, ownerName);
  if ("error" in owner) return markPending(draft, task, {}, owner.error);
  const host = nodeLoads.host(owner.nodeId);
  const excluded = countNodesExcludedByFilter(host ? [host] : [], { ...needs, isPinned: true });
  const hasData =
    data.kind === "node"
      ? resolveVolumeNode(data.node, nodeLoads) === host
      : !data.excluded.has(owner.nodeId);
  if (host !== undefined && hasData && Object.keys(excluded).length === 0)
    return assign(draft, { ...task, networkTaskId: owner.id }, { host, needs, candidates: 1 });
  const reason = hasData ? explainUnschedulable(excluded) : explain("sidecar-data-elsewhere");
  const node = host?.node.description?.Hostname ?? owner.nodeId;
  const problem = explain("sidecar-beside", { reason, name: ownerName, node });
  markPending(draft, task, excluded, joinExplanations([problem, explain("sidecar-move-both")]));
}

/** Assigns a task to the node that holds its data, or leaves it pending. */
function placeBound(
  draft: ServiceDraft,
  task: TaskRow,
  { node: dataNode, warning, readDirectory }: Extract<DataLocation, { readonly kind: "node" }>,
  needs: TaskRequirements,
): void {
  const host = resolveVolumeNode(dataNode, draft.planState.nodeLoads);
  const excluded = countNodesExcludedByFilter(host === undefined ? [] : [host], needs);
  if (host !== undefined && Object.keys(excluded).length === 0)
    return assign(draft, task, { host, needs, candidates: 1, warning });
  const volumes = readDirectory ? [readDirectory] : listTaskVolumeNames(draft.service, task);
  const binding = addOutage(describeBinding(volumes, dataNode.hostname), host?.node);
  const cause = host?.available === true && explainMissingCapability([host], needs);
  const error = joinExplanations([explainUnschedulable(excluded, binding), cause]);
  markPending(draft, task, excluded, error);
}

function describeBinding(volumes: readonly string[], node: string): Explanation {
  if (volumes.length > 1) return explain("volumes-on-node", { text: volumes.join(", "), node });
  const [volume] = volumes;
  return volume
    ? explain("volume-on-node", { volume, node })
    : explain("sidecar-on-node", { node });
}

function addOutage(reason: Explanation, node: NodeRow | undefined): Explanation {
  if (node === undefined) return explain("which-removed", { reason });
  const { status, spec } = node;
  if (status.state !== "ready")
    return explain(status.state === "down" ? "which-down" : "which-unready", { reason });
  if (spec.Availability === "active") return reason;
  return explain(spec.Availability === "drain" ? "which-drained" : "which-paused", { reason });
}

/**
 * Allocates a task's addresses, or records the error on the task. This happens only once a node is
 * chosen, so that unschedulable tasks cannot use up a network that running services need.
 */
function ensureAddresses(draft: ServiceDraft, task: TaskRow): TaskRow | undefined {
  const attached = allocateTaskAddresses(draft, task);
  if (!("error" in attached)) return attached;
  const { error, full } = attached;
  if (task.status.error !== error.Text) {
    const reason = buildPendingDecision(draft, task);
    draft.put({
      ...task,
      status: { ...task.status, ...encodeError(error) },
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
    warning,
  }: {
    readonly host: SchedulerNodeInfo;
    readonly needs: TaskRequirements;
    readonly candidates: number;
    readonly warning?: Explanation | undefined;
  },
): void {
  const attached = ensureAddresses(draft, task);
  if (attached === undefined) return;
  const { now, index } = draft.context;
  const by = task.reason?.by ?? "scheduler";
  const { errorCode: _errorCode, ...status } = task.status;
  const resumed = findResumedTask(draft.slot(getSlotKey(task)), task);
  const deletions = listEmptyStartWarnings(draft, task, host.node);
  const message = joinExplanations([readMessage(task.reason), warning, ...deletions]);
  draft.put({
    ...attached,
    ...attachVolumes(draft, task, host.node),
    ...(resumed?.nodeId === host.node.id && { resumes: resumed.id }),
    nodeId: host.node.id,
    genericResources: needs.generic.size === 0 ? [] : claimGenericResources(host, needs),
    status: {
      ...status,
      state: "assigned",
      at: now,
      message: "scheduler assigned task to node",
      error: "",
    },
    reason: { kind: "placed", at: now, index, by, ...encodeMessage(message), candidates },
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
    markPending(draft, task, excluded, explainUnschedulable(excluded, cause));
  }
}

function markPending(
  draft: ServiceDraft,
  task: TaskRow,
  excluded: Readonly<Record<string, number>>,
  error: Explanation | undefined,
): void {
  if (task.status.state === "pending" && task.status.error === error?.Text) return;
  const { now } = draft.context;
  draft.put({
    ...task,
    status: {
      ...task.status,
      state: "pending",
      at: task.status.state === "pending" ? task.status.at : now,
      message: "pending task scheduling",
      ...encodeError(error),
    },
    reason: { ...buildPendingDecision(draft, task), excluded },
  });
}

/** Returns the decision to leave a task pending, which keeps the reason for its creation. */
function buildPendingDecision(
  { context }: ServiceDraft,
  { reason }: TaskRow,
): NonNullable<TaskRow["reason"]> {
  const cause = { by: reason?.by ?? "scheduler", ...encodeMessage(readMessage(reason)) };
  return { kind: "pending", at: context.now, index: context.index, ...cause };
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
