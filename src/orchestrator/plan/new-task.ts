import type { TaskReasonBy, TaskRestarts, TaskRow, TaskState } from "../../model/index.ts";
import type { ServiceDraft } from "./draft.ts";

interface NewTask {
  readonly slot: number;
  /** Set for tasks of global services. */
  readonly nodeId?: string;
  readonly desiredState: TaskState;
  readonly notBefore?: number | undefined;
  readonly restarts?: TaskRestarts | undefined;
  /** Why the task was created, as reported by `why`. */
  readonly by: TaskReasonBy;
  readonly message: string;
}

/** Adds a task with the service's current spec to a slot. */
export function addTask(
  draft: ServiceDraft,
  { slot, nodeId = "", desiredState, notBefore, restarts, by, message }: NewTask,
): TaskRow {
  const { context, service } = draft;
  const { now, index } = context;
  const task: TaskRow = {
    id: context.newId(),
    createIndex: 0,
    modifyIndex: 0,
    createdAt: now,
    updatedAt: now,
    serviceId: service.id,
    slot,
    nodeId,
    spec: service.spec.TaskTemplate,
    serviceName: service.spec.Name,
    serviceLabels: service.spec.Labels,
    specIndex: service.specIndex,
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
    ports: service.endpoint.ports,
    genericResources: [],
    jobIteration: service.job?.iteration,
    notBefore,
    reason: { kind: "pending", at: now, index, by, message },
    ...(restarts === undefined ? {} : { restarts }),
  };
  draft.put(task);
  return task;
}
