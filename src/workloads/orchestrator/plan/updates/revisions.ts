import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import {
  type Explanation,
  encodeMessage,
  explain,
  joinExplanations,
} from "../../../../model/index.ts";
import {
  awaitsVerdict,
  FIRST_REVISION,
  getRevisionHealth,
  getServiceView,
  hasFailingRequests,
  type JobRun,
  type ServiceRow,
  type ServiceSpec,
  type ServiceVersion,
  type TaskRow,
  type UpdateStatus,
} from "../../../../model/workload/index.ts";
import { buildNextRun } from "../job-runs.ts";
import { hasTaskEverStarted } from "../liveness.ts";
import type { NodeLookup } from "../placement/node-loads.ts";
import { getJobSchedule } from "../placement/schedule.ts";
import { isTaskLive } from "../states.ts";
import type { StoreMetadata } from "../store-metadata.ts";
import { recordHealth, toVersionHealth, wasRejected } from "./revision-health.ts";
import {
  classifySpecChange,
  haveSameJobWorkload,
  isUpdateForced,
  type SpecChangeKind,
  withModeOf,
  withRunStateOf,
} from "./spec-changes.ts";
import { TaskSpecMatcher } from "./spec-matcher.ts";

/**
 * Number of previous specs retained per service. Matches Kubernetes. Each spec can be as large as 1
 * MB.
 */
const MAX_SERVICE_VERSIONS = 10;

export interface RevisionContext {
  /** Time of the change, in Unix milliseconds. */
  readonly at: number;
  /** Returns the service's tasks, which may prove more than the planner has recorded so far. */
  listTasks(): readonly TaskRow[];
  readonly findNode: NodeLookup;
}

/** A service's versions at the time of an edit. */
interface VersionHistory {
  /** The entry that the current spec gets if it is replaced. */
  readonly current: ServiceVersion;
  readonly earlier: readonly ServiceVersion[];
}

/** Returns the row of a new service. The first run of a job starts at `now`. */
export function buildNewService(
  id: string,
  spec: ServiceSpec,
  now: number,
): Omit<ServiceRow, StoreMetadata> {
  return {
    id,
    spec,
    specIndex: FIRST_REVISION,
    previousSpec: undefined,
    previousSpecIndex: undefined,
    endpoint: { spec: {}, ports: [], virtualIps: [] },
    updateStatus: undefined,
    job: getServiceView(spec).isJob ? { iteration: 0, startedAt: now } : undefined,
    versions: [],
  };
}

/**
 * Returns the service with a new spec. The old spec is added to the version history unless only the
 * replica count or the run state changed. A new update or job run starts only if the workload
 * changed.
 */
export function applyServiceSpecUpdate(
  service: ServiceRow,
  spec: ServiceSpec,
  context: RevisionContext,
): ServiceRow {
  const change = classifySpecChange(service.spec, spec);
  const before = withRunStateOf(service.spec, spec);
  const isScaledOnly = deepEqual(withModeOf(before, spec), spec);
  const isRunStateOnly = deepEqual(before, spec) && !deepEqual(service.spec, spec);
  const specIndex = change === "none" ? service.specIndex : nextSpecIndex(service);
  const isStillPromoted = change === "scheduling" && service.promotedIndex === service.specIndex;
  const read = change === "workload" ? readFinalHistory : readHistory;
  return {
    ...service,
    ...(isRunStateOnly ? {} : asPrevious(service)),
    spec,
    specIndex,
    ...(isStillPromoted ? { promotedIndex: specIndex } : {}),
    versions: isScaledOnly ? service.versions : addVersion(read(service, context)),
    updateStatus: statusAfterEdit(service, spec, change),
    job: jobAfterEdit(service, spec, context, isUpdateForced(service.spec, spec)),
  };
}

/**
 * Returns the service after a rollback, or `undefined` if the target version does not exist. A
 * rollback to a numbered version keeps the current replica count. Otherwise the rollback restores
 * the previous spec, including its replica count. If the previous spec never became healthy, the
 * last healthy version is restored.
 */
export function rollBackService(
  service: ServiceRow,
  context: RevisionContext,
  number?: number,
): ServiceRow | undefined {
  const { previousSpec, previousSpecIndex = 0 } = service;
  const history = readHistory(service, context);
  const version =
    number === undefined
      ? replaceUnhealthyPrevious(service, history)
      : service.versions.find((one) => one.number === number);
  let target: ServiceRow;
  if (version !== undefined) target = withVersion(service, version, history);
  else if (number === undefined && previousSpec !== undefined)
    target = {
      ...service,
      spec: withRunStateOf(previousSpec, service.spec),
      specIndex: previousSpecIndex,
      // The history must remember a rejection, in case the revision is deployed again.
      ...(history.current.isRejected && { versions: addVersion(history) }),
    };
  else return undefined;
  const explanation = explain("rollback-requested");
  const updateStatus = createUpdateStatus("rollback_started", explanation, context.at);
  return {
    ...target,
    ...asPrevious(service),
    updateStatus,
    job: jobAfterEdit(service, target.spec, context, false),
  };
}

/**
 * Returns the service after the automatic rollback of a failed update. The rollback restores the
 * last healthy version, or the oldest version if none is known to have been healthy. The replica
 * count does not change.
 */
export function rollBackFailedUpdate(
  service: ServiceRow,
  context: RevisionContext,
  message: Explanation,
): ServiceRow | undefined {
  const { current, earlier } = readHistory(service, context);
  const version = earlier.find(isHealthy) ?? earlier.at(-1);
  if (version === undefined) return undefined;
  const explanation = joinExplanations([message, explainDataLeftBehind(service, version, context)]);
  const updateStatus = createUpdateStatus("rollback_started", explanation, context.at);
  return {
    ...withVersion(service, version, { current: { ...current, unhealthy: true }, earlier }),
    previousSpec: undefined,
    previousSpecIndex: undefined,
    updateStatus,
  };
}

/** Names the volumes and directories that a failed revision could write, and its rollback lacks. */
function explainDataLeftBehind(
  { spec, specIndex }: ServiceRow,
  restored: ServiceVersion,
  context: RevisionContext,
): Explanation | undefined {
  const listData = (of: ServiceSpec): readonly string[] =>
    (getServiceView(of).task.main.Mounts ?? [])
      .filter(({ Type, ReadOnly }) => Type !== "tmpfs" && !ReadOnly)
      .map(({ Source, Target }) => `${Source || "(anonymous)"}:${Target}`);
  const kept = listData(restored.spec);
  const left = listData(spec).filter((mount) => !kept.includes(mount));
  const own = context.listTasks().filter((task) => task.specIndex === specIndex);
  if (left.length === 0 || !own.some(hasTaskEverStarted)) return undefined;
  return explain("rollback-leaves-data", { text: left.join(", ") });
}

/** Resumes an update that paused after updating its canary tasks. */
export function promoteService(service: ServiceRow, at: number): ServiceRow {
  return {
    ...service,
    promotedIndex: service.specIndex,
    updateStatus: createUpdateStatus("updating", explain("update-running"), at),
  };
}

export function createUpdateStatus(
  state: UpdateStatus["state"],
  message: Explanation,
  at: number,
): UpdateStatus {
  return { state, startedAt: at, completedAt: undefined, ...encodeMessage(message) };
}

function asPrevious({
  spec,
  specIndex,
}: ServiceRow): Pick<ServiceRow, "previousSpec" | "previousSpecIndex"> {
  return { previousSpec: spec, previousSpecIndex: specIndex };
}

/** Returns a spec index that the service has never used. */
function nextSpecIndex({ specIndex, modifyIndex }: ServiceRow): number {
  return Math.max(specIndex + 1, modifyIndex);
}

/**
 * Returns the update status after an edit. An unfinished update continues if the workload is
 * unchanged.
 */
function statusAfterEdit(
  { updateStatus, spec: before }: ServiceRow,
  after: ServiceSpec,
  change: SpecChangeKind,
): UpdateStatus | undefined {
  if (updateStatus === undefined || updateStatus.completedAt !== undefined || change === "workload")
    return undefined;
  const { state, startedAt } = updateStatus;
  if (change === "none" && deepEqual(getPauseRules(before), getPauseRules(after)))
    return updateStatus;
  // Resume a paused update, since the edit may have fixed the cause. If not, the planner pauses it
  // again.
  if (state === "paused")
    return createUpdateStatus("updating", explain("update-running"), startedAt);
  return state === "rollback_paused"
    ? createUpdateStatus("rollback_started", explain("rollback-resumed"), startedAt)
    : updateStatus;
}

/** Returns the settings that decide whether an update pauses. */
function getPauseRules(spec: ServiceSpec): readonly unknown[] {
  const { update, rollback, options } = getServiceView(spec);
  const failureRules = [update, rollback].map(
    (strategy) => strategy.kind === "batches" && [strategy.onFailure, strategy.maxFailureRatio],
  );
  return [options.canaries, options.updateDeadlineMs, options.compareMs, failureRules];
}

/**
 * Returns a job's run state after an edit. A new run starts if it is forced or the workload
 * changed. A scheduled job starts a new run only if forced.
 */
function jobAfterEdit(
  service: ServiceRow,
  spec: ServiceSpec,
  context: RevisionContext,
  isForced: boolean,
): JobRun | undefined {
  const { job, spec: before } = service;
  if (job === undefined) return undefined;
  const [oldSchedule, schedule] = [getJobSchedule(service), getJobSchedule({ spec })];
  const isResized = getCompletions(before) !== getCompletions(spec);
  const isChanged = isResized || !haveSameJobWorkload(before, spec);
  if (isForced || (isChanged && !schedule.scheduled))
    return buildNextRun(service, context.listTasks(), context.at);
  let next = job;
  // If the schedule changed, record the time so that earlier occurrences do not count as missed
  // runs.
  if (schedule.expression !== oldSchedule.expression || schedule.timeZone !== oldSchedule.timeZone)
    next = { ...next, skippedAt: context.at };
  if (oldSchedule.scheduled && !schedule.scheduled && job.iteration === 0)
    return { ...next, completions: 0 };
  return isResized ? { ...next, completions: job.completions ?? getCompletions(before) } : next;
}

function getCompletions(spec: ServiceSpec): number {
  const { mode } = getServiceView(spec);
  return mode.kind === "replicated-job" ? mode.completions : 1;
}

/**
 * Returns the version history for an update that replaces the current revision. If that revision
 * still awaits its verdict and has no failing requests, its health depends only on its tasks.
 */
function readFinalHistory(service: ServiceRow, context: RevisionContext): VersionHistory {
  const history = readHistory(service, context);
  const isSuspect = hasFailingRequests(service.updateStatus) || wasRejected(service);
  if (isSuspect || !awaitsVerdict(service.updateStatus)) return history;
  const updateStatus = createUpdateStatus("updating", explain("update-running"), context.at);
  return { ...history, current: readHistory({ ...service, updateStatus }, context).current };
}

/** Returns the versions with their health records, which it first brings up to date. */
function readHistory(service: ServiceRow, context: RevisionContext): VersionHistory {
  const { at, findNode } = context;
  const tasks = context.listTasks();
  const matcher = new TaskSpecMatcher(service, findNode);
  const recorded = recordHealth(service, tasks, (task) => matcher.has(task), at);
  const health = getRevisionHealth(recorded);
  // A version that had nothing to run, such as one without replicas, remains a rollback target.
  const isUntried = !health && !tasks.some((task) => isTaskLive(task) || matcher.has(task));
  const number = (service.versions[0]?.number ?? 0) + 1;
  return {
    current: { number, spec: service.spec, at, ...(!isUntried && toVersionHealth(health, at)) },
    earlier: recorded.versions,
  };
}

function isHealthy({ unhealthy }: ServiceVersion): boolean {
  return unhealthy !== true;
}

/**
 * Returns the last healthy version as the rollback target if the previous spec never became
 * healthy. Otherwise returns `undefined`.
 */
function replaceUnhealthyPrevious(
  { previousSpec, spec }: ServiceRow,
  { current, earlier }: VersionHistory,
): ServiceVersion | undefined {
  const healthy = earlier.find(isHealthy);
  if (previousSpec === undefined || healthy === undefined) return undefined;
  const isSame = (a: ServiceSpec, b: ServiceSpec): boolean => classifySpecChange(a, b) === "none";
  // As in Docker, a second rollback undoes the first one.
  if (isSame(healthy.spec, previousSpec) || isSame(healthy.spec, spec)) return undefined;
  const previous = [current, ...earlier].find((version) => isSame(version.spec, previousSpec));
  return previous?.unhealthy === true ? healthy : undefined;
}

function withVersion(
  service: ServiceRow,
  version: ServiceVersion,
  history: VersionHistory,
): ServiceRow {
  return {
    ...service,
    spec: withRunStateOf(withModeOf(version.spec, service.spec), service.spec),
    specIndex: nextSpecIndex(service),
    versions: addVersion(history),
  };
}

/**
 * Adds the current spec to the version history. When the history is full, the last healthy version
 * is never evicted.
 */
function addVersion({ current, earlier }: VersionHistory): readonly ServiceVersion[] {
  const all = [current, ...earlier];
  const healthyAt = all.findIndex(isHealthy);
  return healthyAt < MAX_SERVICE_VERSIONS
    ? all.slice(0, MAX_SERVICE_VERSIONS)
    : [...all.slice(0, MAX_SERVICE_VERSIONS - 1), ...all.slice(healthyAt, healthyAt + 1)];
}
