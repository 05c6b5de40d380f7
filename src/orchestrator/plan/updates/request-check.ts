// Judges the revision that is being rolled out by the requests that routes have sent to it.
import { isWithinWindow } from "../../../lib/util/wall-time.ts";
import { type Explanation, explain, findPart, readMessage } from "../../../model/index.ts";
import {
  getContainerView,
  type RequestCounts,
  type RequestSignal,
  type RevisionRequests,
  ROUTE_LABEL,
} from "../../../model/workload/index.ts";
import { getAvailableTime } from "../availability.ts";
import type { ServiceDraft } from "../draft.ts";
import { REQUEST_CHECK_INTERVAL_MS } from "../limits.ts";
import { hasLastHealthySpec, isLastHealthy, wasRejected } from "./revision-health.ts";
import { isServing } from "./stranded-slots.ts";
import { setFailingRequests, setUpdateMessage } from "./update-status.ts";

/** A revision passes after this many requests. A service with fewer in five minutes is idle. */
const MIN_REQUESTS = 10;
const MIN_FAILURES = 5;
const MIN_RATE_DIFFERENCE = 0.2;
/** The threshold of the G-test. It is high because a rollout repeats the test every second. */
const MIN_G_STATISTIC = 16;
/** A verdict takes this long, so that a single burst decides nothing. */
const MIN_TRIAL_MS = 3_000;
/** How long a rollout waits for a warm-up, for `MIN_REQUESTS`, or for the next request. */
const PATIENCE_MS = 30_000;

/** Says whether the rollout may take its next step, or else why the revision is rejected. */
type RequestVerdict = "proceed" | "wait" | Explanation;

/** Judges an update by its requests, and schedules the next check. A rollback always proceeds. */
export function checkRequests(draft: ServiceDraft, deadlineMs: number): RequestVerdict {
  const { service, view, context } = draft;
  if (service.updateStatus?.state !== "updating") return "proceed";
  const isChecked = ROUTE_LABEL in service.spec.Labels && view.update.onFailure !== "continue";
  if (!isChecked || context.listRequests === undefined || hasLastHealthySpec(service))
    return endTrial(draft, explain("update-running"));
  draft.scheduleReplan(context.now + REQUEST_CHECK_INTERVAL_MS);

  const isOnTrial = !findPart(readMessage(service.updateStatus), "requests-pass", "no-verdict");
  if (isOnTrial) setUpdateMessage(draft, explain("update-checks-requests"));
  const signals = context.listRequests(service.id);
  const { startTimes, isConcurrent, hasTraffic, isRefusing, current, baseline } = collectEvidence(
    draft,
    signals ?? [],
  );
  if (startTimes.length === 0 || !(isOnTrial || isConcurrent)) return "proceed";
  if (signals === undefined) return "wait";
  const isYoung = (ms: number) => (at: number) => isWithinWindow(at, ms, context.now);
  const hasTimeLeft = startTimes.every(isYoung(deadlineMs));

  const looksWorse = getRate(current) - getRate(baseline) >= MIN_RATE_DIFFERENCE;
  if (isOnTrial) setFailingRequests(draft, looksWorse || isRefusing);
  if (looksWorse && isSignificant(current, baseline)) {
    const warmUpMs = getContainerView(view.task.main).healthCheck ? MIN_TRIAL_MS : PATIENCE_MS;
    if (hasTimeLeft && startTimes.some(isYoung(warmUpMs))) return "wait";
    const percent = Math.round(100 * getRate(current));
    const previousPercent = Math.round(100 * getRate(baseline));
    return explain("revision-fails", { percent, previousPercent });
  }
  if (!isOnTrial) return "proceed";

  const hasEnough = current.total >= MIN_REQUESTS;
  const works = !looksWorse && current.failed < current.total;
  if (works && hasEnough)
    return startTimes.every(isYoung(MIN_TRIAL_MS))
      ? "wait"
      : endTrial(draft, explain("requests-pass"));
  const isRetry = wasRejected(service);
  const isOpen = hasEnough
    ? looksWorse && (isConcurrent || baseline.total >= MIN_REQUESTS)
    : !works;
  const isEarly = startTimes.every(isYoung(PATIENCE_MS));
  if (hasTimeLeft && (hasTraffic ? isEarly || isOpen : isEarly && isRetry)) return "wait";
  if (hasTraffic && isRefusing) return explain("revision-refuses");
  if (isRetry && !works) return explain("still-rejected", current);
  return endTrial(draft, explain("no-verdict", current));
}

function endTrial(draft: ServiceDraft, result: Explanation): RequestVerdict {
  setUpdateMessage(draft, result);
  return "proceed";
}

interface Evidence {
  /** When each serving task of the current revision became available. */
  readonly startTimes: readonly number[];
  /** True while the last healthy revision serves too. */
  readonly isConcurrent: boolean;
  readonly hasTraffic: boolean;
  readonly isRefusing: boolean;
  readonly current: RequestCounts;
  readonly baseline: RequestCounts;
}

function collectEvidence(draft: ServiceDraft, signals: readonly RequestSignal[]): Evidence {
  const { service, context } = draft;
  const tasks = draft.slots().flatMap(([, slot]) => slot);
  const own = tasks.filter((task) => draft.isCurrent(task) && isServing(draft, task));
  const healthy = tasks.filter((task) => !draft.isCurrent(task) && isLastHealthy(service, task));
  const isConcurrent = healthy.some((task) => isServing(draft, task));
  const ownIndexes = new Set(own.map(({ specIndex }) => specIndex));
  const baselineIndexes = new Set(healthy.map(({ specIndex }) => specIndex));
  const ageMs = context.now - (service.updateStatus?.startedAt ?? 0);
  const isOwn = ({ revision, idleSeconds }: RevisionRequests): boolean =>
    ownIndexes.has(revision) && idleSeconds * 1000 <= ageMs;

  const byProxy = signals.map(({ revisions = [] }) => revisions);
  const isActive = byProxy.flat().some(({ idleSeconds }) => idleSeconds * 1000 <= 2 * PATIENCE_MS);
  // A proxy that has not met the new revision has totals of an earlier period.
  const reports = byProxy.filter((revisions) => !isConcurrent || revisions.some(isOwn)).flat();
  const previous = reports.filter(({ revision }) => baselineIndexes.has(revision));
  // An outage that began just before a revision stopped shows only in its last request.
  const [latest] = previous.toSorted((a, b) => a.idleSeconds - b.idleSeconds);
  const current = sumReports(reports.filter(isOwn));
  return {
    startTimes: own.map((task) => getAvailableTime(draft, task) ?? context.now),
    isConcurrent,
    hasTraffic: isActive && sum(signals.map(({ total }) => total)) >= MIN_REQUESTS,
    isRefusing: current.total === 0 && reports.some((one) => isOwn(one) && one.refused.length > 0),
    current,
    baseline: sumReports(!isConcurrent && latest?.hasJustFailed ? [] : previous),
  };
}

function sumReports(reports: readonly RevisionRequests[]): RequestCounts {
  const failed = sum(reports.flatMap((report) => report.failed));
  return { failed, total: failed + sum(reports.flatMap((report) => report.succeeded)) };
}

/** Reports whether chance cannot explain the difference in failure rates, by a G-test. */
function isSignificant(current: RequestCounts, baseline: RequestCounts): boolean {
  const getLogLikelihood = ({ total, failed }: RequestCounts): number =>
    sum([failed, total - failed].map((count) => (count > 0 ? count * Math.log(count / total) : 0)));
  const both = { total: current.total + baseline.total, failed: current.failed + baseline.failed };
  const gain = getLogLikelihood(current) + getLogLikelihood(baseline) - getLogLikelihood(both);
  return current.failed >= MIN_FAILURES && 2 * gain >= MIN_G_STATISTIC;
}

function getRate({ total, failed }: RequestCounts): number {
  return total === 0 ? 0 : failed / total;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
