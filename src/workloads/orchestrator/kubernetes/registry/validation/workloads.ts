import { deepEqual } from "../../../../../lib/util/deep-equal.ts";
import { getNestedField } from "../../../../../lib/util/objects.ts";
import {
  type CronJob,
  type DaemonSet,
  type Deployment,
  type Job,
  type JobSpec,
  type LabelSelector,
  matchesSelector,
  type PodDisruptionBudget,
  type PodTemplateSpec,
  type ReplicaSet,
  type ReplicationController,
  type StatefulSet,
  toLabelRequirements,
} from "../../../../../model/kubernetes/index.ts";
import { omitFields } from "../../../../../model/kubernetes/schema/index.ts";
import { getNextDueTime } from "../../workloads/cron-schedule.ts";
import type { FieldErrorCollector } from "./checker.ts";
import { validateCountOrPercentage, validateSelector } from "./common.ts";
import { validateClaimSpec } from "./data.ts";
import { validateDnsLabel } from "./names.ts";
import { validatePodTemplate } from "./pod.ts";

const MUTABLE_STATEFUL_SET_FIELDS = [
  "replicas",
  "ordinals",
  "template",
  "updateStrategy",
  "revisionHistoryLimit",
  "persistentVolumeClaimRetentionPolicy",
  "minReadySeconds",
];
/**
 * Maximum length of a CronJob's name. Its Jobs add a suffix to the name, and the result must fit in
 * a label value.
 */
const MAX_CRON_JOB_NAME_LENGTH = 52;

export function validateReplicationController(
  { spec }: ReplicationController,
  _before: unknown,
  check: FieldErrorCollector,
): void {
  if (spec.selector === undefined) check.at("spec.selector").required();
  validateController({ ...spec, selector: spec.selector && { matchLabels: spec.selector } }, check);
}

export function validateReplicaSet<T extends ReplicaSet | Deployment | DaemonSet>(
  { spec }: T,
  before: T | undefined,
  check: FieldErrorCollector,
): void {
  validateController(spec, check);
  if (before !== undefined)
    check.at("spec.selector").immutable(spec.selector, before.spec.selector);
}

export function validateDeployment(
  deployment: Deployment,
  before: Deployment | undefined,
  check: FieldErrorCollector,
): void {
  validateReplicaSet(deployment, before, check);
  const { strategy, progressDeadlineSeconds, minReadySeconds = 0 } = deployment.spec;
  validateStrategy(strategy, check.at("spec.strategy"));
  if (progressDeadlineSeconds <= minReadySeconds)
    check
      .at("spec.progressDeadlineSeconds")
      .invalid(progressDeadlineSeconds, "must be greater than minReadySeconds");
}

export function validateDaemonSet(
  daemonSet: DaemonSet,
  before: DaemonSet | undefined,
  check: FieldErrorCollector,
): void {
  validateReplicaSet(daemonSet, before, check);
  validateStrategy(daemonSet.spec.updateStrategy, check.at("spec.updateStrategy"));
}

export function validateStatefulSet(
  { spec }: StatefulSet,
  before: StatefulSet | undefined,
  check: FieldErrorCollector,
): void {
  const claims = spec.volumeClaimTemplates ?? [];
  const claimNames = claims.map(({ metadata }) => metadata.name);
  validateController(spec, check, claimNames);
  const field = check.at("spec");
  field.at("serviceName").matches(spec.serviceName || undefined, validateDnsLabel);
  field.at("ordinals.start").atLeast(spec.ordinals?.start, 0);
  const partition = spec.updateStrategy.rollingUpdate?.partition;
  field.at("updateStrategy.rollingUpdate.partition").atLeast(partition, 0);
  for (const [name, policy] of Object.entries(spec.persistentVolumeClaimRetentionPolicy))
    field.at(`persistentVolumeClaimRetentionPolicy.${name}`).oneOf(policy, ["Retain", "Delete"]);
  field.each("volumeClaimTemplates", claims, (claim, item) => {
    item.at("metadata.name").requiredText(claim.metadata.name, validateDnsLabel);
    validateClaimSpec(claim.spec, item.at("spec"));
  });
  const getFixed = (of: object): object => omitFields(of, ...MUTABLE_STATEFUL_SET_FIELDS);
  const mutable = `'${MUTABLE_STATEFUL_SET_FIELDS.join("', '")}'`;
  if (before !== undefined && !deepEqual(getFixed(spec), getFixed(before.spec)))
    field.forbidden(`updates to statefulset spec for fields other than ${mutable} are forbidden`);
}

export function validateJob(
  { spec }: Job,
  before: Job | undefined,
  check: FieldErrorCollector,
): void {
  const field = check.at("spec");
  validateJobSpec(spec, field);
  if (spec.manualSelector) validateTemplateSelector(spec, field);
  if (before === undefined) return;
  for (const name of ["selector", "template", "completions", "completionMode"] as const)
    field.at(name).immutable(spec[name], before.spec[name]);
}

export function validateCronJob(
  { metadata, spec }: CronJob,
  _before: unknown,
  check: FieldErrorCollector,
): void {
  if (metadata.name?.length > MAX_CRON_JOB_NAME_LENGTH)
    check
      .at("metadata.name")
      .invalid(metadata.name, `must be no more than ${MAX_CRON_JOB_NAME_LENGTH} characters`);
  const field = check.at("spec");
  field.at("schedule").requiredText(spec.schedule, findScheduleProblem);
  field
    .at("timeZone")
    .matches(spec.timeZone, (zone) =>
      isValidSchedule("* * * * *", zone) ? undefined : `unknown time zone ${zone}`,
    );
  validateCounts(spec, field);
  validateJobSpec(spec.jobTemplate.spec, field.at("jobTemplate.spec"));
}

export function validateDisruptionBudget(
  { spec }: PodDisruptionBudget,
  _before: unknown,
  check: FieldErrorCollector,
): void {
  if (spec.minAvailable !== undefined && spec.maxUnavailable !== undefined)
    check.at("spec").invalid(spec, "minAvailable and maxUnavailable cannot be both set");
  validateCountOrPercentage(spec.minAvailable, check.at("spec.minAvailable"));
  validateCountOrPercentage(spec.maxUnavailable, check.at("spec.maxUnavailable"));
  validateSelector(spec.selector, check.at("spec.selector"));
}

interface SelectedTemplate {
  readonly selector?: LabelSelector | undefined;
  readonly template: PodTemplateSpec;
}

function validateController(
  spec: SelectedTemplate,
  check: FieldErrorCollector,
  claimNames: readonly string[] = [],
): void {
  const field = check.at("spec");
  validateCounts(spec, field);
  validateTemplateSelector(spec, field);
  validatePodTemplate(spec.template, ["Always"], field.at("template"), claimNames);
  if (getNestedField(spec, "template.spec.activeDeadlineSeconds") !== undefined)
    field
      .at("template.spec.activeDeadlineSeconds")
      .forbidden("is supported only for jobs and pods");
}

/** Checks that no top-level numeric field of the spec is negative. */
function validateCounts(spec: object, check: FieldErrorCollector): void {
  for (const [name, value] of Object.entries(spec))
    if (typeof value === "number") check.at(name).atLeast(value, 0);
}

function validateTemplateSelector(
  { selector, template }: SelectedTemplate,
  check: FieldErrorCollector,
): void {
  const errorCount = check.errors.length;
  if (selector === undefined) check.at("selector").required();
  else if (toLabelRequirements(selector).length === 0)
    check.at("selector").invalid(selector, "empty selector is invalid");
  validateSelector(selector, check.at("selector"));
  const labels = template.metadata?.labels;
  // Compare the selector with the template's labels only if the selector is valid.
  if (check.errors.length === errorCount && !matchesSelector(selector, labels))
    check
      .at("template.metadata.labels")
      .invalid(labels, "`selector` does not match template `labels`");
}

function validateStrategy(
  { type, rollingUpdate }: Deployment["spec"]["strategy"] | DaemonSet["spec"]["updateStrategy"],
  check: FieldErrorCollector,
): void {
  if (rollingUpdate === undefined) return;
  const field = check.at("rollingUpdate");
  if (type === "Recreate")
    field.forbidden("may not be specified when strategy `type` is 'Recreate'");
  const { maxSurge, maxUnavailable } = rollingUpdate;
  validateCountOrPercentage(maxSurge, field.at("maxSurge"));
  validateCountOrPercentage(maxUnavailable, field.at("maxUnavailable"));
  const [surge, unavailable = 0] = [maxSurge, maxUnavailable].map((value) =>
    Number.parseInt(String(value), 10),
  );
  if (surge === 0 && unavailable === 0)
    field.at("maxUnavailable").invalid(maxUnavailable, "may not be 0 when `maxSurge` is 0");
  if (typeof maxUnavailable === "string" && unavailable > 100)
    field.at("maxUnavailable").invalid(maxUnavailable, "must not be greater than 100%");
}

function validateJobSpec(spec: JobSpec, check: FieldErrorCollector): void {
  validateCounts(spec, check);
  if (spec.completionMode === "Indexed" && spec.completions === undefined)
    check.at("completions").required("when completion mode is Indexed");
  validatePodTemplate(spec.template, ["OnFailure", "Never"], check.at("template"));
}

function findScheduleProblem(schedule: string): string | undefined {
  if (schedule.includes("TZ="))
    return "cannot use TZ or CRON_TZ in schedule, use timeZone field instead";
  const fields = schedule.trim().split(/\s+/);
  if (!schedule.startsWith("@") && fields.length !== 5)
    return `expected exactly 5 fields, found ${fields.length}`;
  return isValidSchedule(schedule, "UTC") ? undefined : "is not a supported cron schedule";
}

function isValidSchedule(schedule: string, timeZone: string): boolean {
  try {
    getNextDueTime({ schedule, timeZone, origin: 0 }, 0);
    return true;
  } catch {
    return false;
  }
}
