// Records which revisions of a service have worked. Rollbacks, waiting commands and views read the
// record, which outlasts the tasks that proved it.
import { memoizeByObject } from "../../../../lib/util/memoize.ts";
import {
  awaitsVerdict,
  clampToLeaderTime,
  getRevisionHealth,
  getServiceView,
  isComposeTask,
  isTaskReady,
  type RevisionHealth,
  type ServiceRow,
  type ServiceSpec,
  type ServiceVersion,
  type TaskRow,
  type TaskSpec,
} from "../../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { HEALTH_RECORD_DELAY_MS } from "../limits.ts";
import { hasTaskBegunStarting, isRunning, isTaskLive } from "../states.ts";
import { classifySpecChange, haveSamePlacement, haveSameWorkload } from "./spec-changes.ts";

interface HealthEvidence {
  readonly spec: ServiceSpec;
  /** The revision's tasks, including those that have ended. */
  readonly tasks: readonly TaskRow[];
  /** A `partial` rollout has tasks left to replace. An `unconfirmed` one has not completed yet. */
  readonly rollout: "partial" | "unconfirmed" | "ended" | "succeeded";
}

type Rejection = Pick<RevisionHealth, "isRejected" | "hasFailedRoute">;

/** Caches by spec index whether tasks belong to a version, because comparing specs is slow. */
const getMatchCache = memoizeByObject((_version: ServiceVersion) => new Map<number, boolean>());

/** Reports whether the planner has yet to record the final health of the current revision. */
export function awaitsHealth({ service, context }: ServiceDraft): boolean {
  // Kubernetes workloads report their health and roll back through their own objects.
  if (service.spec.Owner?.FrontEnd === "kubernetes") return false;
  return !isFinal(getRevisionHealth(service), context.now);
}

/** Updates a service's health records, and plans it again when a monitor period ends. */
export function planRevisionHealth(draft: ServiceDraft): void {
  if (!awaitsHealth(draft)) return;
  const { now } = draft.context;
  const slots = draft.slots();
  if (!slots.some(([, slot]) => slot.some(hasTaskBegunStarting))) return;
  const tasks = slots.flatMap(([, slot]) => slot);
  const recorded = recordHealth(draft.service, tasks, (task) => draft.isCurrent(task), now);
  if (recorded !== draft.service) draft.changeService(recorded);
  if (getRevisionHealth(recorded)?.state === "healthy") return;
  for (const task of tasks.filter(isRunning)) {
    const stableAt = (getStartTime(task) ?? 0) + draft.view.update.monitorMs;
    if (stableAt > now) draft.scheduleReplan(Math.max(stableAt, now + HEALTH_RECORD_DELAY_MS));
  }
}

/** Reports whether the current revision is rejected, or repeats one that was. */
export function wasRejected(service: ServiceRow): boolean {
  return findRejection(service) !== undefined;
}

export function findRejection(service: ServiceRow): Rejection | undefined {
  return listJudgments(service).find((record) => record?.isRejected);
}

const listJudgments = memoizeByObject((service: ServiceRow): readonly (Rejection | undefined)[] => {
  const { taskSpec } = getServiceView(service.spec);
  // `compose up` retries a failed update by forcing it.
  const isRepeated = (spec: TaskSpec): boolean =>
    haveSameWorkload({ ...spec, ForceUpdate: taskSpec.ForceUpdate }, taskSpec);
  return [getRevisionHealth(service), findJudgedVersion(service, isRepeated)];
});

/** Reports whether the current revision is rejected, and its rollout has failed. */
export function isWithheld(service: ServiceRow): boolean {
  const { state, awaitsPromotion } = service.updateStatus ?? {};
  return state === "paused" && !awaitsPromotion && wasRejected(service);
}

/** Reports whether a task's revision is rejected, so that it gets traffic only as a last resort. */
export function isTaskWithheld(service: ServiceRow, task: TaskRow): boolean {
  if (task.specIndex === service.specIndex) return isWithheld(service);
  const version = findJudgedVersion(service, (spec) => haveSameWorkload(spec, task.spec));
  if (!version?.isRejected) return false;
  return isWithheld(service) || !haveSameWorkload(getServiceView(service.spec).taskSpec, task.spec);
}

/** Reports whether a task belongs to the last healthy revision before the current one. */
export function isLastHealthy({ versions }: ServiceRow, { spec, specIndex }: TaskRow): boolean {
  const healthy = versions.find(({ unhealthy }) => !unhealthy);
  if (healthy === undefined) return false;
  const cache = getMatchCache(healthy);
  const matches =
    cache.get(specIndex) ?? haveSameWorkload(getServiceView(healthy.spec).taskSpec, spec);
  cache.set(specIndex, matches);
  return matches;
}

/** Reports whether a service has returned to its last healthy revision. */
export function hasLastHealthySpec({ versions, spec }: ServiceRow): boolean {
  const healthy = versions.find(({ unhealthy }) => !unhealthy);
  return healthy !== undefined && classifySpecChange(healthy.spec, spec) === "none";
}

/** Returns the newest matching version that is either healthy or rejected. */
function findJudgedVersion(
  { versions }: ServiceRow,
  matches: (spec: TaskSpec) => boolean,
): ServiceVersion | undefined {
  const judged = versions.filter(({ unhealthy, isRejected }) => isRejected || !unhealthy);
  return judged.find(({ spec }) => matches(getServiceView(spec).taskSpec));
}

/** Returns the service with the health that its tasks prove, or the same row if nothing is new. */
export function recordHealth(
  service: ServiceRow,
  tasks: readonly TaskRow[],
  isCurrent: (task: TaskRow) => boolean,
  now: number,
): ServiceRow {
  const { spec, specIndex } = service;
  const outdated = tasks.filter((task) => !isCurrent(task));
  const rollout = getRolloutPhase(service, outdated);
  const stored = getRevisionHealth(service);
  const health = judge(stored, { spec, tasks: tasks.filter(isCurrent), rollout }, now);
  // A version that was superseded before its own verdict must not become the baseline of a trial.
  const hasFixedBaseline =
    awaitsVerdict(service.updateStatus) && service.versions.some(({ unhealthy }) => !unhealthy);
  const versions = service.versions.map((version) => {
    const before = getVersionHealth(version);
    if (isFinal(before, now) || version.isRejected) return version;
    if (hasFixedBaseline && version.unhealthy) return version;
    // An edit that affects no task, such as a new label, adds a version of the same revision.
    const isSameRevision = classifySpecChange(version.spec, spec) === "none";
    const after = isSameRevision
      ? (health ?? before)
      : judge(before, collectEvidence(version, outdated), now);
    if ((after?.state === "healthy") === (before !== undefined)) return version;
    return {
      number: version.number,
      spec: version.spec,
      at: version.at,
      ...toVersionHealth(after, now),
    };
  });
  if (health === stored && versions.every((version, at) => version === service.versions[at]))
    return service;
  return { ...service, versions, ...(health && { health: { ...health, specIndex } }) };
}

/** Returns the fields in which the version history stores a revision's health. */
export function toVersionHealth(
  health: RevisionHealth | undefined,
  now: number,
): Pick<ServiceVersion, "unhealthy" | "monitoredUntil" | keyof Rejection> {
  const { isRejected, hasFailedRoute } = health ?? {};
  if (isRejected) return { unhealthy: true, isRejected, ...(hasFailedRoute && { hasFailedRoute }) };
  if (health?.state !== "healthy") return { unhealthy: true };
  return isFinal(health, now) ? {} : { monitoredUntil: health.monitoredUntil };
}

function getVersionHealth(version: ServiceVersion): RevisionHealth | undefined {
  const { unhealthy, monitoredUntil } = version;
  return unhealthy === true ? undefined : { state: "healthy", monitoredUntil };
}

function isFinal(health: RevisionHealth | undefined, now: number): boolean {
  return health?.state === "healthy" && (health.monitoredUntil ?? 0) <= now;
}

function getRolloutPhase(
  { spec, updateStatus }: ServiceRow,
  outdated: readonly TaskRow[],
): HealthEvidence["rollout"] {
  const { isJob, update } = getServiceView(spec);
  if (updateStatus?.state === "completed" && update.onFailure !== "continue") return "succeeded";
  if (isJob || updateStatus?.completedAt !== undefined) return "ended";
  if (outdated.some(isTaskLive) || awaitsVerdict(updateStatus)) return "partial";
  return updateStatus === undefined ? "ended" : "unconfirmed";
}

/** Selects the tasks of an earlier version, which can prove it for as long as they serve. */
function collectEvidence({ spec }: ServiceVersion, outdated: readonly TaskRow[]): HealthEvidence {
  const { taskSpec } = getServiceView(spec);
  const specs = new Map(outdated.map((task) => [task.specIndex, task.spec]));
  for (const [index, each] of specs)
    if (!haveSameWorkload(each, taskSpec) || !haveSamePlacement(each, taskSpec))
      specs.delete(index);
  const isOwn = (task: TaskRow): boolean => specs.has(task.specIndex);
  const rollout = outdated.filter(isTaskLive).every(isOwn) ? "unconfirmed" : "partial";
  return { spec, tasks: outdated.filter(isOwn), rollout };
}

/** Returns a revision's health, which is `stored` itself unless the evidence changes its state. */
function judge(
  stored: RevisionHealth | undefined,
  evidence: HealthEvidence,
  now: number,
): RevisionHealth | undefined {
  const hasEnded = evidence.rollout === "succeeded" || evidence.rollout === "ended";
  if (stored?.isRejected && !hasEnded) return stored;
  const found = isFinal(stored, now) ? undefined : assess(evidence, now);
  return found === undefined || found.state === stored?.state ? stored : found;
}

/**
 * Finds a revision healthy once all its replicas are ready. If a task has failed early, or some
 * replicas cannot run, its tasks must outlast the monitor period instead.
 */
function assess({ spec, tasks, rollout }: HealthEvidence, now: number): RevisionHealth | undefined {
  if (tasks.length === 0) return undefined;
  const { mode, isJob, update } = getServiceView(spec);
  const isStable = (task: TaskRow): boolean => hasWorkedFor(task, update.monitorMs, now);
  const live = tasks.filter(isTaskLive);
  // A rollout also completes if its replicas are removed before any of them has started.
  const isProven =
    (rollout === "succeeded" && tasks.some((task) => hasWorkedFor(task, 0, now))) ||
    (rollout === "ended" && tasks.some(isStable)) ||
    (rollout === "unconfirmed" && live.length > 0 && live.every(isStable));
  if (isProven) return { state: "healthy" };
  const hasFailedEarly = (task: TaskRow): boolean =>
    task.restarts?.earlyAt !== undefined ||
    ((task.status.state === "failed" || task.status.state === "rejected") && !isStable(task));
  if (tasks.some(hasFailedEarly)) return { state: "failing" };
  const desired = Math.max(1, mode.kind === "replicated" ? mode.replicas : live.length);
  if (isJob || rollout === "partial" || live.filter(isTaskReady).length < desired) return undefined;
  const lastStart = live.reduce((last, task) => Math.max(last, getStartTime(task) ?? now), 0);
  return { state: "healthy", monitoredUntil: Math.min(now, lastStart) + update.monitorMs };
}

/** Reports whether a task has been ready and has run for a duration, or has finished its work. */
function hasWorkedFor(task: TaskRow, durationMs: number, now: number): boolean {
  const { state, startedAt, at, ready, readyChangedAt } = task.status;
  const isOneTimeCommand = isComposeTask(task) && task.reason?.by === "policy";
  if (state === "complete" && (task.jobIteration !== undefined || isOneTimeCommand)) return true;
  if (startedAt === undefined || (ready === false && readyChangedAt === undefined)) return false;
  const ranMs = isRunning(task) ? now - clampToLeaderTime(task, startedAt) : at - startedAt;
  return Math.max(0, ranMs) >= durationMs;
}

/** Returns a task's start time, clamped to limit clock skew, or `undefined` if it has none. */
function getStartTime(task: TaskRow): number | undefined {
  const { startedAt } = task.status;
  return startedAt === undefined ? undefined : clampToLeaderTime(task, startedAt);
}
