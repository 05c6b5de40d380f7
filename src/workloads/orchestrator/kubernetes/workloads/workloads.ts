import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import {
  getWorkloadServiceName,
  type KubeObject,
  NAME_SUFFIX_ANNOTATION,
  type PodTemplateSpec,
} from "../../../../model/kubernetes/index.ts";
import {
  generateSwarmId,
  type ServiceRow,
  type ServiceSpec,
  type TaskRow,
  type TaskSpec,
} from "../../../../model/workload/index.ts";
import { findApprovedKeyAccess } from "../../../../server/index.ts";
import {
  applyServiceSpecUpdate,
  awaitsAdmission,
  buildNewService,
  omitStoreMetadata,
  shouldTaskRun,
} from "../../plan/index.ts";
import { admitTemplate, reviewNewPods } from "../admitted-templates.ts";
import { recordCreationFailure, recordEvent, reportQuotaRefusal } from "../events.ts";
import { MAX_LABEL_LENGTH } from "../limits.ts";
import { hashValue, toCanonicalJson, toObjectOwner } from "../objects.ts";
import { findOrphanedService, findService, listUnusedServices } from "../orphans.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { restoreServiceLinks } from "../translate/service-links.ts";
import { type PodSource, translatePod } from "../translate/task.ts";
import { findFatalProblem, findRuleViolation } from "../validation.ts";
import { MAX_PODS_PER_REVIEW } from "../webhooks/limits.ts";
import { type MutatedTemplate, runsTemplate } from "../webhooks/pod-templates.ts";
import { getTaskRevision } from "./template-revision.ts";

const REPLACEMENT_FIELDS = {
  // The stored form of `always` is an absent policy.
  always: {},
  "on-failure": { RestartPolicy: { Condition: "on-failure" } },
  never: { RestartPolicy: { Condition: "none" } },
} as const;

/** A Kubernetes workload and the settings of the service that runs its pods. */
export interface Workload {
  readonly object: KubeObject;
  readonly pod: PodSource;
  readonly service: Pick<ServiceSpec, "Mode" | "UpdateConfig" | "Identity" | "Suspended">;
  /** When a pod that has ended is replaced by a new one. */
  readonly replace: keyof typeof REPLACEMENT_FIELDS;
  /** Whether the template's ControllerRevision is not stored yet. Later Pods are built from it. */
  readonly awaitsRevision?: boolean;
  /** Returns the template of a task of an earlier revision, if it is recorded. */
  readonly findOldTemplate?: (task: TaskRow) => PodTemplateSpec | undefined;
  /** Overrides for the translated task spec. */
  readonly adjust?: (task: TaskSpec) => TaskSpec;
}

/** Creates or updates the service of a workload, and returns its tasks. */
export function* syncService(
  pass: ReconcileContext,
  workload: Workload,
): Steps<readonly TaskRow[]> {
  const row =
    findService(pass, workload.object) ?? (yield* findOrphanedService(pass, workload.object));
  // This pass removes the service of a deleted predecessor. The next pass can then reuse its name.
  if (row === undefined && (yield* listUnusedServices(pass)).length > 0) return [];
  const tasks = row === undefined ? [] : pass.listTasks(row.id);
  const spec = yield* buildServiceSpec(pass, workload, row);
  if (row !== undefined) yield* admitTasks(pass, workload, row, tasks);
  if (row !== undefined && pass.quotaWaits?.isWaiting(row.id))
    reportQuotaRefusal(pass, workload.object, true);
  if (spec === undefined || deepEqual(row?.spec, spec)) return tasks;
  const problem = findFatalProblem(pass, spec);
  if (problem !== undefined) {
    recordCreationFailure(pass, workload.object, problem);
    return tasks;
  }
  yield;
  const isTranslated = spec.TaskTemplate !== row?.spec.TaskTemplate;
  const violation = isTranslated ? findRuleViolation(pass, spec) : undefined;
  if (violation !== undefined)
    recordEvent(pass, workload.object, {
      type: "Warning",
      reason: "InvalidSpec",
      message: violation,
    });
  if (isTranslated) reportQuotaRefusal(pass, workload.object);
  if (row === undefined) createService(pass, spec);
  else {
    const updated = applyServiceSpecUpdate(row, spec, {
      at: pass.now,
      listTasks: () => tasks,
      findNode: (id) => pass.view.nodes.get(id),
    });
    pass.write({ table: "services", seen: row.modifyIndex, put: omitStoreMetadata(updated) });
  }
  return tasks;
}

function* buildServiceSpec(
  pass: ReconcileContext,
  workload: Workload,
  row: ServiceRow | undefined,
): Steps<ServiceSpec | undefined> {
  const { object, pod, service } = workload;
  const header = {
    Name: row?.spec.Name ?? chooseServiceName(pass, object),
    Labels: {},
    Namespace: pass.namespace,
    Owner: toObjectOwner(object),
    ...service,
  };
  // Reuse the stored task spec if the pod template is unchanged. Translating again could produce a
  // different spec and restart the pods, because the translation also depends on other objects and
  // on the Kvorum version.
  if (row !== undefined && getTaskRevision(row.spec.TaskTemplate) === pod.revision) {
    const { TaskTemplate, EndpointSpec } = row.spec;
    yield* restoreServiceLinks(pass, TaskTemplate);
    return { ...header, TaskTemplate, ...(EndpointSpec && { EndpointSpec }) };
  }
  if (row !== undefined && workload.awaitsRevision === true) {
    reportQuotaRefusal(pass, object);
    return pass.wasOverQuota ? scaleStoredSpec(row, workload) : undefined;
  }
  const admitted = admitTemplate(pass, object, pod);
  if (admitted === undefined)
    return row && pass.creationFailure !== undefined ? scaleStoredSpec(row, workload) : undefined;
  const translated = yield* translateAdmitted(pass, workload, admitted.mutated);
  return translated && { ...header, ...translated };
}

/** Hands new tasks to the scheduler once the webhooks have admitted their pods. */
function* admitTasks(
  pass: ReconcileContext,
  workload: Workload,
  service: ServiceRow,
  tasks: readonly TaskRow[],
): Steps {
  const admit = ({ needsAdmission: _needed, ...task }: TaskRow): void =>
    pass.write({ table: "tasks", seen: task.modifyIndex, put: omitStoreMetadata(task) });
  const waiting = tasks.filter((task) => awaitsAdmission(task) && shouldTaskRun(task));
  // Earlier revisions go first, so that refused pods of a rollout do not hold up their replicas.
  waiting.sort((a, b) => a.specIndex - b.specIndex || a.createIndex - b.createIndex);
  const pods: (readonly [TaskRow, PodSource])[] = [];
  for (const task of waiting.slice(0, MAX_PODS_PER_REVIEW)) {
    const revision = getTaskRevision(task.spec) ?? "";
    const isCurrent = revision === workload.pod.revision;
    const template = isCurrent ? workload.pod.template : workload.findOldTemplate?.(task);
    const instance = task.spec.Instance ?? workload.pod.instance;
    // Without the template, the review of the task's revision stands.
    if (template === undefined) admit(task);
    else pods.push([task, { template, revision, instance }]);
  }
  const admitted = reviewNewPods(pass, workload.object, pods);
  for (const [task, pod] of pods.filter(([{ id }]) => admitted?.has(id))) {
    const mutated = admitted?.get(task.id);
    if (runsTemplate(task, mutated)) {
      admit(task);
      continue;
    }
    const translated = yield* translateAdmitted(pass, { ...workload, pod }, mutated);
    if (translated === undefined) continue;
    const problem = findFatalProblem(pass, { ...service.spec, ...translated });
    if (problem !== undefined) recordCreationFailure(pass, workload.object, problem);
    else
      admit({
        ...task,
        spec: translated.TaskTemplate,
        ports: translated.EndpointSpec?.Ports ?? [],
      });
  }
}

function* translateAdmitted(
  pass: ReconcileContext,
  { pod, replace, adjust = (task) => task }: Workload,
  mutated: MutatedTemplate,
): Steps<Pick<ServiceSpec, "TaskTemplate" | "EndpointSpec"> | undefined> {
  const translated = yield* translatePod(pass, { ...pod, template: mutated ?? pod.template });
  if (translated === undefined) return undefined;
  // A webhook must not add a grant, because no deployer was checked for it.
  const { annotations } = pod.template.metadata ?? {};
  const KeyAccess = findApprovedKeyAccess(pass.view, pass.namespace, annotations);
  const TaskTemplate = {
    ...adjust(translated.TaskTemplate),
    ...REPLACEMENT_FIELDS[replace],
    ...(KeyAccess && { KeyAccess }),
    // A rollback must give the same text, although kubectl reorders the fields.
    ...(mutated && { AdmittedTemplate: toCanonicalJson(mutated) }),
  };
  return { ...translated, TaskTemplate };
}

/**
 * Applies a workload's replica count to the revision that runs while its new one is refused. A
 * stopped workload stays stopped, because its data may already be migrated for the new revision.
 */
function scaleStoredSpec({ spec }: ServiceRow, { service }: Workload): ServiceSpec {
  const isRunning = (spec.Mode?.Replicated?.Replicas ?? 0) > 0;
  return isRunning ? { ...spec, Mode: service.Mode } : spec;
}

/**
 * Returns the name for a workload's service, with a suffix if the name is taken, too long, or not
 * its creator's to register.
 */
export function chooseServiceName(
  { namespace, view }: ReconcileContext,
  { metadata }: KubeObject,
): string {
  const base = getWorkloadServiceName(namespace, metadata.name);
  const isAllowed = metadata.annotations?.[NAME_SUFFIX_ANNOTATION] === undefined;
  const isFree = view.idOf("services", base) === undefined;
  if (isAllowed && isFree && base.length <= MAX_LABEL_LENGTH) return base;
  const suffix = `-${hashValue(metadata.uid)}`;
  return base.slice(0, MAX_LABEL_LENGTH - suffix.length) + suffix;
}

export function createService(pass: ReconcileContext, spec: ServiceSpec): void {
  const put = buildNewService(generateSwarmId(pass.random), spec, pass.now);
  pass.write({ table: "services", seen: 0, put });
}
