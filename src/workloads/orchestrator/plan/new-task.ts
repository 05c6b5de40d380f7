import { type Explanation, encodeMessage, explain, listResources } from "../../../model/index.ts";
import {
  listTaskPorts,
  type TaskDecisionSource,
  type TaskRestartHistory,
  type TaskRow,
  type TaskSpec,
  type TaskState,
} from "../../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { getSlotKey } from "./service-tasks.ts";
import { chooseRoles } from "./slots.ts";
import { shouldTaskRun } from "./states.ts";
import { chooseRevision } from "./updates/revision-sizes.ts";

interface NewTask {
  readonly slot: number;
  /** Set for tasks of global services. */
  readonly nodeId?: string;
  readonly desiredState: TaskState;
  readonly notBefore?: number | undefined;
  readonly restarts?: TaskRestartHistory | undefined;
  /** The task to replace. Defaults to the stopped task that holds the slot, if any. */
  readonly replaces?: TaskRow;
  /** Gives the task the current revision, as a step of a rollout. */
  readonly isUpdated?: boolean;
  /** The job run that the task belongs to. Defaults to that of `replaces`, or else the latest. */
  readonly jobIteration?: number;
  /** The reason for creating the task. The `why` command shows it. */
  readonly by: TaskDecisionSource;
  readonly message: Explanation;
}

/**
 * Adds a task to a slot, in the revision that its replica belongs to. At most one other task stays
 * in the slot, besides those that are leaving their nodes.
 */
export function addTask(draft: ServiceDraft, request: NewTask): TaskRow {
  const { slot, nodeId = "", replaces, isUpdated, by } = request;
  const tasks = draft.view.isJob ? [] : draft.slot(getSlotKey({ slot, nodeId }));
  const roles = chooseRoles(draft, tasks);
  const replaced = replaces ?? roles.vacancies[0];
  const retained = isUpdated ? undefined : chooseRevision(draft, request, replaced);
  const task = buildTask(draft, request, retained);
  for (const vacancy of roles.vacancies) {
    if (vacancy.id === replaced?.id) draft.releaseSlot(vacancy);
    else draft.scheduleReplan(draft.context.now);
  }
  const staying = tasks.filter(
    (other) => shouldTaskRun(other) && draft.getFitness(other).kind === "good",
  );
  const kept =
    staying.find((other) => other === roles.incumbent) ??
    staying.find((other) => other === roles.successor) ??
    staying[0];
  for (const other of staying.filter((each) => each !== kept))
    draft.stop(other, { by, message: explain("replaced-by", { task: task.id }), yieldsSlot: true });
  draft.put(task);
  return task;
}

/** Builds a task of the same revision as `retained`, or else of the current revision. */
function buildTask(draft: ServiceDraft, request: NewTask, retained: TaskRow | undefined): TaskRow {
  const { slot, nodeId = "", desiredState, notBefore, restarts, replaces, by, message } = request;
  const { context, service } = draft;
  const { now, index } = context;
  const spec = retained?.spec ?? draft.view.taskSpec;
  return {
    id: context.newId(),
    createIndex: 0,
    modifyIndex: 0,
    createdAt: now,
    updatedAt: now,
    serviceId: service.id,
    slot,
    nodeId,
    spec,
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
    // A replacement belongs to its predecessor's job run, even if a later run has started.
    jobIteration: request.jobIteration ?? replaces?.jobIteration ?? service.job?.iteration,
    notBefore,
    reason: { kind: "pending", at: now, index, by, ...encodeMessage(message) },
    ...(service.job === undefined && { holdsSlot: true }),
    ...(restarts === undefined ? {} : { restarts }),
    ...(needsAdmission(draft, spec) && { needsAdmission: true }),
    ...(isRestrictedBy("ResourceQuota", draft) && { gates: ["quota"] }),
  };
}

/** Reports whether admission may refuse a workload's new pod, or give it another spec than this. */
function needsAdmission(draft: ServiceDraft, spec: TaskSpec): boolean {
  const { service, context } = draft;
  if (isRestrictedBy("LimitRange", draft)) return true;
  const { FrontEnd, Kind } = service.spec.Owner ?? {};
  if (FrontEnd !== "kubernetes" || Kind === "Pod") return false;
  const kinds = [
    "MutatingWebhookConfiguration",
    "ValidatingAdmissionPolicyBinding",
    "ValidatingWebhookConfiguration",
  ] as const;
  const hasWebhooks = kinds.some((kind) => listResources(context.view.resources, kind).length > 0);
  return hasWebhooks || spec.AdmittedTemplate !== undefined;
}

function isRestrictedBy(kind: "LimitRange" | "ResourceQuota", draft: ServiceDraft): boolean {
  const { Owner, Namespace = "" } = draft.service.spec;
  if (Owner?.FrontEnd !== "kubernetes" || Owner.Kind === "Pod") return false;
  return listResources(draft.context.view.resources, kind, Namespace).length > 0;
}
