import { type Explanation, encodeMessage } from "../../model/index.ts";
import {
  listTaskPorts,
  type TaskDecisionSource,
  type TaskRestartHistory,
  type TaskRow,
  type TaskState,
} from "../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { isTaskScheduled } from "./placement/node-loads.ts";
import { getSlotKey } from "./service-tasks.ts";
import { isBelowPartition } from "./updates/update-config.ts";

interface NewTask {
  readonly slot: number;
  /** Set for tasks of global services. */
  readonly nodeId?: string;
  readonly desiredState: TaskState;
  readonly notBefore?: number | undefined;
  readonly restarts?: TaskRestartHistory | undefined;
  /** An outdated task whose version the new task keeps. */
  readonly versionOf?: TaskRow;
  /** The reason for creating the task. The `why` command shows it. */
  readonly by: TaskDecisionSource;
  readonly message: Explanation;
}

/** Adds a task to a slot, with the service's current spec unless the slot must keep its version. */
export function addTask(
  draft: ServiceDraft,
  { slot, nodeId = "", desiredState, notBefore, restarts, versionOf, by, message }: NewTask,
): TaskRow {
  const { context, service } = draft;
  const { now, index } = context;
  const retained = versionOf ?? findRetainedVersion(draft, { slot, nodeId });
  const task: TaskRow = {
    id: context.newId(),
    createIndex: 0,
    modifyIndex: 0,
    createdAt: now,
    updatedAt: now,
    serviceId: service.id,
    slot,
    nodeId,
    spec: retained?.spec ?? draft.view.taskSpec,
    serviceName: service.spec.Name,
    serviceLabels: service.spec.Labels,
    specIndex: retained?.specIndex ?? service.specIndex,
    desiredState:
      desiredState === "running" && service.job !== undefined ? "complete" : desiredState,
    status: {
      state: "new",
      at: now,
      message: "created",
      error: "",
      containerId: "",
      pid: 0,
      exitCode: undefined,
      ports: [],
    },
    networks: [],
    ports: retained?.ports ?? listTaskPorts(service),
    genericResources: [],
    jobIteration: service.job?.iteration,
    notBefore,
    reason: { kind: "pending", at: now, index, by, ...encodeMessage(message) },
    ...(restarts === undefined ? {} : { restarts }),
  };
  draft.put(task);
  return task;
}

/** Reports whether a task's replacement must use the same spec version as the task. */
export function mustKeepSpecVersion(draft: ServiceDraft, task: TaskRow): boolean {
  return draft.isCurrent(task) || findRetainedVersion(draft, task) !== undefined;
}

/**
 * Returns the outdated task whose spec the slot must keep using, if any. A slot keeps its old spec
 * if its ordinal is below the update's partition, or if the current spec is still waiting for a
 * dependency or for room in the store.
 */
function findRetainedVersion(
  draft: ServiceDraft,
  position: Pick<TaskRow, "slot" | "nodeId">,
): TaskRow | undefined {
  if (draft.service.job !== undefined) return undefined;
  const isPartitioned = position.slot !== 0 && isBelowPartition(draft.service, position);
  if (!isPartitioned && !draft.isUpdateBlocked) return undefined;
  const slot = draft.slot(getSlotKey(position));
  const fallback = isPartitioned ? draft.slot(1)[0] : draft.heldVersion;
  const previous = isPartitioned || fallback ? (slot[0] ?? fallback) : slot.find(isTaskScheduled);
  if (previous === undefined || draft.isCurrent(previous)) return undefined;
  // A slot that was scaled down or suspended is not serving traffic, so it can wait for the new
  // version instead of restarting the old one.
  return isPartitioned || previous.reason?.kind !== "stopped" || previous.reason.by !== "scale"
    ? previous
    : undefined;
}
