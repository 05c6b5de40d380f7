// Schedules each sidecar on the node of its owner, the service whose network namespace it joins.

import { type Explanation, explain } from "../../../../model/index.ts";
import {
  getServiceView,
  isTaskReady,
  type ServiceRow,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { addTask } from "../new-task.ts";
import { getTaskRequirements, type TaskRequirements } from "../placement/task-requirements.ts";
import { listWanted, splitByReplica } from "../restart.ts";
import { hasRunningContainer, isTaskTerminal, shouldTaskRun } from "../states.ts";
import { staysInRevision } from "../updates/revision-sizes.ts";
import { type DataLocation, locateTaskData } from "../volumes/volume-placement.ts";
import { countReplicas } from "../volumes/volumes.ts";

/** How often a task checks whether the data of its sidecars has been found. */
const SIDECAR_DATA_RECHECK_MS = 1_000;

/**
 * Returns the task whose network a sidecar's task can join, or what it waits for. Replicas pair up
 * by slot. A gateway must be ready, so that the sidecar sends nothing before its tunnel is up.
 */
export function findOwnerTask(
  draft: ServiceDraft,
  { slot, nodeId }: TaskRow,
  ownerName: string,
): TaskRow | { readonly error: Explanation } {
  const { view } = draft.context;
  const owner = view.services.get(view.idOf("services", ownerName) ?? "");
  if (owner === undefined) return { error: explain("awaits-missing", { service: ownerName }) };
  const { isGlobal, taskSpec } = getServiceView(owner.spec);
  const isGateway = taskSpec.IsGateway === true;
  const tasks = view.tasksOfService(owner.id);
  const ownerSlot = chooseOwnerSlot(slot, countReplicas(owner), tasks);
  const isPaired = (other: TaskRow): boolean =>
    slot === 0 ? other.nodeId === nodeId : isGlobal || other.slot === ownerSlot;
  const [newest] = tasks
    .filter((one) => isPaired(one) && hasRunningContainer(one) && (!isGateway || isTaskReady(one)))
    .filter((one) => draft.findNode(one.nodeId)?.status.state === "ready")
    .sort((a, b) => b.createIndex - a.createIndex);
  const reason = explain(isGateway ? "awaits-ready" : "awaits-start", { service: ownerName });
  return newest ?? { error: explain("awaits-network", { reason }) };
}

/**
 * Returns the owner's slot for a sidecar's slot. An owner can lack a low number and use one above
 * its replica count instead. Such slots stand in for the missing ones, in order.
 */
function chooseOwnerSlot(slot: number, replicas: number, tasks: readonly TaskRow[]): number {
  const used = new Set(tasks.filter(shouldTaskRun).map((task) => task.slot));
  if (used.has(slot)) return slot;
  const wanted = ((slot - 1) % Math.max(1, replicas)) + 1;
  if (used.has(wanted)) return wanted;
  const numbers = [...used].sort((a, b) => a - b);
  const missingBelow = wanted - 1 - numbers.filter((number) => number < wanted).length;
  return numbers.filter((number) => number > replicas)[missingBelow] ?? wanted;
}

/**
 * Replaces the tasks whose network namespace has ended with its owner, and those that joined
 * another replica before the one with their own number ran. They did not fail, so the restart
 * policy does not apply.
 */
export function replaceOrphanedSidecars(draft: ServiceDraft): void {
  const { NetworkOwner } = draft.view.taskSpec;
  if (NetworkOwner === undefined) return;
  const isOrphaned = ({ networkTaskId, jobIteration, status }: TaskRow): boolean => {
    if (networkTaskId === undefined) return false;
    if (jobIteration !== undefined && status.state === "complete") return false;
    const owner = draft.context.view.tasks.get(networkTaskId);
    return owner === undefined || isTaskTerminal(owner) || !shouldTaskRun(owner);
  };
  const isMispaired = (task: TaskRow): boolean => {
    const owner = draft.context.view.tasks.get(task.networkTaskId ?? "");
    if (owner === undefined || owner.slot === task.slot || draft.view.isJob) return false;
    const paired = findOwnerTask(draft, task, NetworkOwner.Service);
    return !("error" in paired) && paired.slot === task.slot;
  };
  for (const chain of draft.slots().flatMap(([, slot]) => splitByReplica(draft, slot))) {
    const wanted = listWanted(draft, chain);
    for (const task of wanted.filter((one) => isOrphaned(one) || isMispaired(one))) {
      const message = isOrphaned(task)
        ? explain("network-owner-ended")
        : explain("owner-started", { n: task.slot, service: NetworkOwner.Service });
      const cause = { by: "restart", message } as const;
      draft.stop(task, cause);
      if (task !== wanted[0]) continue;
      addTask(draft, {
        ...cause,
        slot: task.slot,
        nodeId: task.slot === 0 ? task.nodeId : "",
        desiredState: "ready",
        replaces: task,
        restarts: staysInRevision(draft, task) ? task.restarts : undefined,
      });
    }
  }
}

/** Returns a task's requirements, with the constraints and devices of its service's sidecars. */
export function getSharedRequirements(draft: ServiceDraft, task: TaskRow): TaskRequirements {
  const own = getTaskRequirements(task, draft.planState);
  const sidecars = draft.planState.listSidecars(draft.service.spec.Name);
  if (sidecars.length === 0) return own;
  const all = [
    own,
    ...sidecars.map((one) => getTaskRequirements(toSidecarTask(task, one), draft.planState)),
  ];
  return {
    ...own,
    meetsConstraints: (node) => all.every(({ meetsConstraints }) => meetsConstraints(node)),
    devices: [...new Set(all.flatMap(({ devices }) => devices))],
  };
}

/**
 * Returns where the sidecars of a task have their data, which the task must follow. Returns
 * `undefined` if they have none.
 */
export function locateSidecarData(draft: ServiceDraft, task: TaskRow): DataLocation | undefined {
  const { volumes, nodeLoads } = draft.planState;
  const { view, now } = draft.context;
  if (task.slot === 0) return undefined;
  for (const service of draft.planState.listSidecars(draft.service.spec.Name)) {
    const { isGlobal, isSuspended } = getServiceView(service.spec);
    if (isGlobal || countReplicas(service) < task.slot) continue;
    const slot = view
      .tasksOfService(service.id)
      .filter((one) => one.slot === task.slot)
      .sort((a, b) => b.createIndex - a.createIndex);
    const context = { service, slot, volumes, nodeLoads, now };
    const data = locateTaskData(context, toSidecarTask(task, service));
    if (data.kind === "node") return data;
    // The nodes search for a sidecar's data only while it has a task to place.
    const isWanted = !isSuspended && (slot.length === 0 || slot.some(shouldTaskRun));
    if (data.kind === "blocked" && isWanted) {
      const error = explain("sidecar-blocked", { name: service.spec.Name, reason: data.error });
      return { ...data, error, until: now + SIDECAR_DATA_RECHECK_MS };
    }
  }
  return undefined;
}

/** Returns the task that a sidecar would create beside an unscheduled task of its owner. */
function toSidecarTask(owner: TaskRow, { id, spec, specIndex }: ServiceRow): TaskRow {
  return {
    ...owner,
    serviceId: id,
    serviceName: spec.Name,
    serviceLabels: spec.Labels,
    spec: getServiceView(spec).taskSpec,
    specIndex,
    networks: [],
    ports: [],
  };
}
