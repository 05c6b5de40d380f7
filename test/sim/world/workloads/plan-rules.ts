// The planner's invariants. Each decision is judged by the state that it was based on.
import { deepEqual } from "../../../../src/lib/util/deep-equal.ts";
import { MAX_CLOCK_SKEW_MS } from "../../../../src/lib/util/wall-time.ts";
import {
  getTaskReadyTime,
  type ServiceRow,
  type TaskRow,
} from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import {
  isTaskTerminal,
  shouldTaskRun,
} from "../../../../src/workloads/orchestrator/plan/index.ts";
import { defineCases, defineExemption } from "../cases.ts";
import {
  acceptsTask,
  canStay,
  describeTask,
  findService,
  getImage,
  getSlotKey,
  hasDuplicates,
  isLive,
  isPlaced,
  isReachable,
  isServing,
  listSlot,
  type Violations,
} from "./rows.ts";
import { listWrites, type StoreHistory, type StoreStep } from "./store-history.ts";

const countSlot = defineCases("planning/slot size", ["front-ends"]);
const countStop = defineCases("planning/cause of a stop", ["front-ends"]);
const countIdentity = defineCases("planning/identity", ["kubernetes"]);
const countRevision = defineCases("planning/revision", ["compose"]);
const countPlacement = defineCases("planning/placement", ["front-ends"]);
const countSurge = defineCases("planning/surge", ["kubernetes"]);
const countDependency = defineCases("planning/dependencies", ["compose"]);
const countBudget = defineCases("planning/availability", ["kubernetes"]);
const countOverlap = defineExemption("an overlap with a task that is lost or must move");
const countNodeStop = defineExemption("a stop because of a task's node");

interface Decision {
  /** The task as the planner wrote it. */
  readonly task: TaskRow;
  /** The state that the planner read, and the task's service in it. */
  readonly basis: WorkloadStateView;
  readonly service: ServiceRow;
  readonly after: WorkloadStateView;
}

export class PlanRules {
  readonly #history: StoreHistory;
  /** The index at which a user last changed each service, by ID. */
  readonly #changes = new Map<string, number>();
  /** The index of the state from which each task was created. */
  readonly #origins = new Map<string, number>();
  /** The IDs of the tasks that each task was created to replace because of a node. */
  readonly #moves = new Map<string, readonly string[]>();
  /** The index at which each service was last started after a stop, by ID. */
  readonly #resumptions = new Map<string, number>();
  /** The IDs of evicted tasks whose slot was empty while their service had all of its replicas. */
  readonly #surplusEvictions = new Set<string>();

  constructor(history: StoreHistory) {
    this.#history = history;
  }

  *check({ before, after }: StoreStep): Violations {
    for (const { old, row } of listWrites(before.services, after.services)) {
      if (!deepEqual(old?.spec, row.spec)) this.#changes.set(row.id, after.index);
      if (old?.spec.Suspended && !row.spec.Suspended) this.#resumptions.set(row.id, after.index);
      this.#recordSurplusEvictions(before, row.id);
    }
    for (const { old, row: task } of listWrites(before.tasks, after.tasks)) {
      this.#recordSurplusEvictions(before, task.serviceId);
      const basis = this.#history.findView(task.reason?.index);
      const service = basis?.services.get(task.serviceId);
      if (basis === undefined || service === undefined) continue;
      const decision = { task, basis, service, after };
      if (old === undefined) this.#recordCreation(decision);
      for (const violation of this.#checkDecision(decision, old)) {
        const others = after.tasksOfService(service.id).filter((each) => !isTaskTerminal(each));
        yield `${describeTask(task)} ${violation}; the tasks are ${others.map(describeTask)}`;
      }
    }
  }

  #recordSurplusEvictions(view: WorkloadStateView, serviceId: string): void {
    const replicas = view.services.get(serviceId)?.spec.Mode.Replicated?.Replicas;
    const tasks = view.tasksOfService(serviceId);
    const usedSlots = new Set(tasks.filter(shouldTaskRun).map(({ slot }) => slot));
    if (replicas === undefined || usedSlots.size < replicas) return;
    for (const { id, slot, reason } of tasks)
      if (reason?.by === "user" && !usedSlots.has(slot)) this.#surplusEvictions.add(id);
  }

  *#checkDecision(decision: Decision, old: TaskRow | undefined): Violations {
    const { task } = decision;
    if (old === undefined) yield* checkCreation(decision);
    if (old === undefined)
      yield* checkRevision(decision, this.#surplusEvictions, this.#resumptions.get(task.serviceId));
    if (isPlaced(task) && (old === undefined || !isPlaced(old))) {
      yield* checkPlacement(decision);
      yield* this.#checkSlotSize(decision);
      yield* checkSurge(decision);
      yield* checkStartOrder(decision);
    }
    if (task.desiredState === "running" && old?.desiredState !== "running") {
      yield* this.#checkSlotSize(decision);
      const neighbors = decision.after.tasksOfNode(task.nodeId);
      const running = neighbors.filter(({ status }) => status.state === "running");
      if (isPlaced(task)) yield* checkRoom(decision, running);
    }
    if (old?.status.state === "running" && shouldTaskRun(old) && !shouldTaskRun(task)) {
      yield* this.#checkStop(decision);
      yield* checkAvailability(decision);
    }
  }

  /** A running task stops only for a user's request, a change to its service, or an unfit node. */
  *#checkStop({ task, basis, service, after }: Decision): Violations {
    countStop();
    const isRequested = task.reason?.by === "user" || task.reason?.by === "rebalance";
    const isHeld = task.volumes?.some(({ volumeId = "" }) => basis.volumes.get(volumeId)?.hold);
    // A job ends as a whole, a sidecar follows its owner, and a move or a restore holds a volume.
    const hasOwnRules = service.job ?? task.networkTaskId ?? isHeld;
    const slot = listSlot(basis, task).filter(shouldTaskRun);
    const isOutdated = slot.some(({ specIndex }) => specIndex !== service.specIndex);
    const wasEdited = (this.#changes.get(service.id) ?? 0) > (this.#origins.get(task.id) ?? 0);
    // The edit or the move that causes a stop may precede a restore, or a gap in the history.
    const isUnobserved = slot.some(
      ({ id }) => (this.#origins.get(id) ?? 0) < this.#history.startIndex,
    );
    if (isRequested || hasOwnRules || isOutdated || wasEdited || isUnobserved) return;
    // A replacement that began because of a node may finish or be canceled after it has recovered.
    const isMoving = slot.some((each) => this.#isMoving(each, slot));
    if (!canStay(basis, task) || !isReachable(after, task) || isMoving) countNodeStop();
    else yield `was stopped without cause: ${task.reason?.message}`;
  }

  #recordCreation({ task, basis, after }: Decision): void {
    this.#origins.set(task.id, basis.index);
    const predecessors = listSlot(basis, task).filter(shouldTaskRun);
    const isMove = predecessors.some(
      (each) =>
        (each.nodeId !== "" && !(canStay(basis, each) && isReachable(after, each))) ||
        this.#isMoving(each, predecessors),
    );
    if (isMove)
      this.#moves.set(
        task.id,
        predecessors.map(({ id }) => id),
      );
  }

  /** Reports whether a task replaces another of the slot's wanted tasks because of a node. */
  #isMoving(task: TaskRow, slot: readonly TaskRow[]): boolean {
    return slot.some(({ id }) => this.#moves.get(task.id)?.includes(id));
  }

  /**
   * A slot runs one task, besides those whose node is lost. With start-first order it runs two,
   * besides those of a move, which can coincide with an update.
   */
  *#checkSlotSize({ task, basis, service, after }: Decision): Violations {
    const slot = listSlot(after, task).filter(shouldTaskRun);
    const running = slot.filter((each) => isPlaced(each) && each.desiredState === "running");
    // The plan itself may have declared the node down.
    const reachable = running.filter(
      (each) => isReachable(basis, each) && isReachable(after, each),
    );
    const isSettled = (each: TaskRow): boolean =>
      canStay(basis, each) && !this.#isMoving(each, slot);
    const limit = isStopFirst(service) ? 1 : 2;
    const counted = isStopFirst(service) ? reachable : reachable.filter(isSettled);
    countSlot();
    if (counted.length > limit) yield "is one too many for its slot";
    else if (running.length > limit) countOverlap();
  }
}

export function isStopFirst({ spec }: ServiceRow): boolean {
  const { Order, Budget, Recreate } = spec.UpdateConfig ?? {};
  return Order !== "start-first" && Budget === undefined && Recreate !== true;
}

/**
 * A suspended service gets no task. A slot with an identity gets one only once its last has ended,
 * and in an ordered service only while all lower slots serve.
 */
function* checkCreation({ task, basis, service, after }: Decision): Violations {
  const { Suspended, Identity } = service.spec;
  if (Suspended === true) yield "was created while its service is suspended";
  if (Identity === undefined) return;
  countIdentity();
  const holdsIdentity = (each: TaskRow): boolean =>
    isPlaced(each) ? after.nodes.get(each.nodeId) !== undefined : isLive(each);
  if (listSlot(after, task).filter(holdsIdentity).length > 1) yield "shares its identity";
  const lower = basis.tasksOfService(service.id).filter(({ slot }) => slot < task.slot);
  const serving = lower.filter((each) => isServing(basis, each));
  if (Identity === "ordered" && serving.length < task.slot - 1) yield "was created out of order";
}

/** In a Compose service or a Deployment, only a running rollout gives a replica another revision. */
function* checkRevision(
  { task, basis, service }: Decision,
  surplusEvictions: ReadonlySet<string>,
  resumedIndex = 0,
): Violations {
  const { Owner, UpdateConfig } = service.spec;
  const hasSizes = Owner?.FrontEnd === "compose" || Owner?.Kind === "Deployment";
  if (!hasSizes || service.job !== undefined || UpdateConfig?.Recreate === true) return;
  const isPaused = UpdateConfig?.Paused ?? service.updateStatus?.state.endsWith("paused");
  if (task.reason?.by === "update" || task.reason?.by === "rollback") {
    if (isPaused === true) yield "was created by a paused rollout";
    return;
  }
  const replicas = listSlot(basis, task).filter(({ nodeId }) => nodeId !== "");
  const last = replicas.toSorted((a, b) => b.createIndex - a.createIndex)[0];
  const replacesEvicted = last?.reason?.by === "user" && !surplusEvictions.has(last.id);
  const isReplacement = replicas.some(shouldTaskRun) || replacesEvicted;
  const images = listSlot(basis, task).map(({ spec }) => getImage(spec));
  // A stopped service starts with its newest revision, even if a restart had ended its last task.
  const wasStopped = !replicas.some(shouldTaskRun) && resumedIndex > (last?.createIndex ?? 0);
  const wanted = listSlot(basis, task).filter(shouldTaskRun);
  const wasSuperseded =
    wanted.length > 0 && wanted.every((each) => isSupersededBeforeAssignment(basis, service, each));
  if ((wasStopped || wasSuperseded) && isPaused !== true)
    images.push(getImage(service.spec.TaskTemplate));
  if (isReplacement) countRevision();
  if (isReplacement && !images.includes(getImage(task.spec)))
    yield "left the revision of its replica";
}

/** Reports whether a dependent service superseded a task's revision before any task had a node. */
function isSupersededBeforeAssignment(
  view: WorkloadStateView,
  service: ServiceRow,
  task: TaskRow,
): boolean {
  const { DependsOn = [] } = service.spec;
  if (DependsOn.length === 0 || task.specIndex === service.specIndex) return false;
  const revision = view
    .tasksOfService(service.id)
    .filter((each) => each.specIndex === task.specIndex);
  return revision.every(({ status }) => ["new", "pending"].includes(status.state));
}

/** A task's node accepts it, has its memory and host ports free, and runs no task that repels it. */
function* checkPlacement(decision: Decision): Violations {
  const { task, basis, after } = decision;
  const node = basis.nodes.get(task.nodeId);
  countPlacement();
  const isSidecar = task.networkTaskId !== undefined;
  if (node === undefined || !(isSidecar || acceptsTask(node, task.spec)))
    yield `was assigned to ${node?.agentName}, which does not accept it`;
  const neighbors = after.tasksOfNode(task.nodeId).filter(isPlaced);
  // A waiting task takes over the room of its slot, and is checked again when it may start.
  const isAwaited = (each: TaskRow): boolean =>
    task.desiredState === "ready" && getSlotKey(each) === getSlotKey(task);
  yield* checkRoom(
    decision,
    neighbors.filter((each) => !isAwaited(each)),
  );
  const repels = task.spec.Placement?.Affinities?.some(
    ({ Effect, Required, Spread }) => Effect === "repel" && Required && Spread === undefined,
  );
  if (repels && neighbors.filter(({ serviceId }) => serviceId === task.serviceId).length > 1)
    yield "shares its node with a task that repels it";
}

/** The memory and the host ports that a task needs are not taken by its neighbors. */
function* checkRoom({ task, basis }: Decision, neighbors: readonly TaskRow[]): Violations {
  const others = neighbors.filter(({ id }) => id !== task.id);
  const getBytes = ({ spec }: TaskRow): number => spec.Resources?.Reservations?.MemoryBytes ?? 0;
  const totalBytes = basis.nodes.get(task.nodeId)?.description?.Resources.MemoryBytes;
  const reservedBytes = others.reduce((sum, each) => sum + getBytes(each), getBytes(task));
  if (getBytes(task) > 0 && totalBytes !== undefined && reservedBytes > totalBytes)
    yield "overcommits the memory of its node";
  const listHostPorts = ({ ports }: TaskRow): readonly unknown[] =>
    ports.filter(({ PublishMode }) => PublishMode === "host").map((port) => port.PublishedPort);
  if (hasDuplicates([...listHostPorts(task), ...new Set(others.flatMap(listHostPorts))]))
    yield "shares a host port";
}

/** No task is placed beyond the replicas and the surge, not counting tasks that must move. */
function* checkSurge({ task, basis, service, after }: Decision): Violations {
  const placed = after.tasksOfService(service.id).filter((each) => isLive(each) && isPlaced(each));
  const staying = placed.filter((each) => canStay(basis, each));
  const isExtra = staying.some((each) => each.id !== task.id && each.slot === task.slot);
  if (isExtra && Number.isFinite(getSurgeLimit(service))) countSurge();
  if (isExtra && staying.length > getSurgeLimit(service)) yield "exceeds the surge limit";
}

/** Returns the number of tasks that a service may have during an update. */
export function getSurgeLimit({ spec }: ServiceRow): number {
  const replicas = spec.Mode.Replicated?.Replicas ?? Number.POSITIVE_INFINITY;
  return replicas + (spec.UpdateConfig?.Budget?.MaxSurge ?? Number.POSITIVE_INFINITY);
}

/** A version starts after the jobs that it depends on, and with `Recreate` after the old has ended. */
function* checkStartOrder({ task, basis, service }: Decision): Violations {
  const { UpdateConfig, DependsOn = [] } = service.spec;
  const siblings = basis.tasksOfService(service.id);
  const isSameVersion = (other: TaskRow): boolean => getImage(other.spec) === getImage(task.spec);
  const running = siblings.filter(
    (each) => each.status.state === "running" && isReachable(basis, each),
  );
  if (UpdateConfig?.Recreate === true && !running.every(isSameVersion))
    yield "starts beside the version that it recreates";
  const isCurrent = getImage(task.spec) === getImage(service.spec.TaskTemplate);
  if (!isCurrent || siblings.some((each) => isSameVersion(each) && each.nodeId !== "")) return;
  for (const { Service, Condition } of DependsOn) {
    const dependency = findService(basis, Service);
    const image = dependency && getImage(dependency.spec.TaskTemplate);
    const hasCompleted = basis
      .tasksOfService(dependency?.id ?? "")
      .some(({ spec, status }) => status.state === "complete" && getImage(spec) === image);
    if (Condition === "completed") countDependency();
    if (Condition === "completed" && !hasCompleted) yield `starts before ${Service} has completed`;
  }
}

/** An update stops no available task if that leaves more slots unavailable than its budget. */
function* checkAvailability({ task, basis, service, after }: Decision): Violations {
  const budget = service.spec.UpdateConfig?.Budget;
  const replicas = service.spec.Mode.Replicated?.Replicas;
  const isStoppedByUpdate = (each: TaskRow | undefined): boolean =>
    each?.reason?.kind === "stopped" && ["update", "rollback"].includes(each.reason.by);
  if (budget === undefined || replicas === undefined || !isStoppedByUpdate(task)) return;
  countBudget();
  const minReadyMs = (service.spec.UpdateConfig?.MinReady ?? 0) / 1e6;
  const isAvailable = (each: TaskRow): boolean => {
    const readyMs = (task.reason?.at ?? 0) - (getTaskReadyTime(each) ?? 0);
    const hasWaited = minReadyMs === 0 || readyMs >= minReadyMs || readyMs < -MAX_CLOCK_SKEW_MS;
    return isServing(basis, each) && hasWaited;
  };
  const serving = basis.tasksOfService(service.id).filter(isAvailable);
  const remaining = serving.filter(
    (each) => !canStay(basis, each) || !isStoppedByUpdate(after.tasks.get(each.id)),
  );
  const countSlots = (tasks: readonly TaskRow[]): number => new Set(tasks.map(getSlotKey)).size;
  if (countSlots(remaining) < Math.min(countSlots(serving), replicas - budget.MaxUnavailable))
    yield "was stopped beyond the budget of unavailable tasks";
}
