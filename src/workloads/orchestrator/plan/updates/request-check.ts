// Judges the revision that is being rolled out by the requests that routes have sent to it. This
// file compares the failure rates, and adds the findings about single routes and requests.
import { isInFuture } from "../../../../lib/util/wall-time.ts";
import {
  type Explanation,
  explain,
  findPart,
  joinExplanations,
  readMessage,
} from "../../../../model/index.ts";
import {
  CLIENT_PATIENCE_MS,
  getContainerView,
  type RequestCounts,
  ROUTE_LABEL,
} from "../../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { REQUEST_CHECK_INTERVAL_MS } from "../limits.ts";
import { checkRequestKinds } from "./kind-check.ts";
import { collectEvidence, type Evidence, type RevisionTotals } from "./request-evidence.ts";
import { findRejection, hasLastHealthySpec } from "./revision-health.ts";
import { checkRoutes } from "./route-check.ts";
import {
  findWorst,
  getWarmUpMs,
  MAX_ANSWER_WAIT_MS,
  MIN_TRIAL_MS,
  PATIENCE_MS,
  type Trial,
} from "./trial.ts";
import { setFailingRequests, setUpdateMessage } from "./update-status.ts";

/** A revision needs this many requests to pass. A service with fewer in five minutes is idle. */
const MIN_REQUESTS = 10;
const MIN_FAILURES = 5;
const MIN_RATE_DIFFERENCE = 0.2;
/** The threshold of the G-test. It is high because a rollout repeats the test every second. */
const MIN_G_STATISTIC = 16;

/** Says whether the rollout may take its next step, or else why the revision is rejected. */
type RequestVerdict = "proceed" | "wait" | Explanation;

interface Comparison {
  readonly current: RequestCounts;
  readonly baseline: RequestCounts;
}

/** The parameters of a trial. */
interface TrialRules {
  /** The minimum duration of the comparison, regardless of the number of requests. */
  readonly periodMs: number;
  readonly countsClientErrors: boolean;
  /** Reports whether the failure rates delay the rollout. A rejection also needs the G-test. */
  looksWorse(comparison: Comparison): boolean;
}

const DEFAULT_RULES: TrialRules = {
  periodMs: 0,
  countsClientErrors: false,
  looksWorse: ({ current, baseline }) =>
    getRate(current) - getRate(baseline) >= MIN_RATE_DIFFERENCE,
};

function getRules({ view }: ServiceDraft): TrialRules {
  const periodMs = view.options.compareMs;
  if (periodMs === undefined) return DEFAULT_RULES;
  return { periodMs, countsClientErrors: true, looksWorse: isSignificantlyWorse };
}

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
  // Each change of the message is a write, so the counts follow only when they have doubled.
  else updateUnjudgedCounts(draft, 2);
  const signals = context.listRequests(service.id);
  const evidence = collectEvidence(draft, signals ?? []);
  const { startTimes, isConcurrent, current } = evidence;
  if (startTimes.length === 0 || !(isOnTrial || isConcurrent)) return "proceed";
  if (signals === undefined) return "wait";
  const rules = getRules(draft);
  const ages = startTimes.map((at) => (isInFuture(at, context.now) ? Infinity : context.now - at));
  const isWithin = (ms: number): boolean => ages.every((age) => age < ms);
  const hasTimeLeft = isWithin(rules.periodMs + deadlineMs);
  const trial: Trial = {
    ...evidence,
    signals,
    updateAgeMs: context.now - service.updateStatus.startedAt,
    oldestMs: Math.max(...ages),
    youngestMs: Math.min(...ages),
    hasHealthCheck: getContainerView(view.task.main).healthCheck !== undefined,
    hasTimeLeft,
  };
  const routes = isOnTrial ? checkRoutes(trial) : "unknown";
  const finding = isOnTrial ? findWorst([routes, checkRequestKinds(trial)]) : "unknown";

  const { errors, answered, settled, sent } = compareRevisions(evidence, rules);
  const worse = [errors, answered, settled].filter(rules.looksWorse);
  const looksWorse = worse.length > 0;
  const isRefusing = answered.current.total === 0 && current.refused > 0;
  if (isOnTrial) setFailingRequests(draft, looksWorse || isRefusing || finding === "failing");
  const proof = worse.findLast(isSignificantlyWorse);
  if (proof !== undefined) {
    if (hasTimeLeft && trial.youngestMs < getWarmUpMs(trial)) return "wait";
    const percent = Math.round(100 * getRate(proof.current));
    const previousPercent = Math.round(100 * getRate(proof.baseline));
    const reason = explain("revision-fails", { percent, previousPercent });
    return addCounts(reason, proof, proof === settled ? current.hung : 0);
  }
  if (!isOnTrial) return "proceed";

  const hasTraffic = evidence.recentRequests >= MIN_REQUESTS;
  if (hasTraffic && isRefusing && !hasTimeLeft) {
    const refusals = { failed: current.refused, total: current.refused };
    return addCounts(explain("revision-refuses"), { ...settled, current: refusals }, 0);
  }
  if (typeof finding !== "string")
    return settled.current.failed > 0 ? addCounts(finding, settled, current.hung) : finding;
  if (finding === "waiting" || finding === "failing") return "wait";
  if (rules.periodMs > 0 && isWithin(rules.periodMs)) return "wait";
  // Quick responses arrive first, so they must not approve a revision whose other requests hang.
  const mayHang = !looksWorse && (rules.looksWorse(sent) || hasUnusualWait(evidence));
  if (mayHang && hasTimeLeft && isWithin(rules.periodMs + MAX_ANSWER_WAIT_MS)) return "wait";
  const hasEnough = answered.current.total >= MIN_REQUESTS;
  const works = !looksWorse && answered.current.failed < answered.current.total;
  if (works && hasEnough)
    return isWithin(MIN_TRIAL_MS)
      ? "wait"
      : endTrial(draft, addCounts(explain("requests-pass"), settled, current.hung));
  const rejection = findRejection(service);
  const isRetry = rejection !== undefined && !(rejection.hasFailedRoute && routes === "passed");
  const hasBaseline = isConcurrent || answered.baseline.total >= MIN_REQUESTS;
  const isOpen = hasEnough ? looksWorse && hasBaseline : !works;
  const isEarly = isWithin(PATIENCE_MS);
  if (hasTimeLeft && (hasTraffic ? isEarly || isOpen : isEarly && isRetry)) return "wait";
  if (isRetry && !works) return explain("still-rejected", settled.current);
  const counts =
    evidence.overall.total > settled.current.total ? evidence.overall : settled.current;
  return endTrial(draft, explain("no-verdict", counts));
}

/**
 * Updates the counts of a rollout that has continued without a verdict, because visitors may have
 * come since. Does nothing unless a count has grown by `minFactor`.
 */
export function updateUnjudgedCounts(draft: ServiceDraft, minFactor = 1): void {
  const { service, context } = draft;
  const stated = readMessage(service.updateStatus);
  if (stated?.Code !== "no-verdict") return;
  const { overall } = collectEvidence(draft, context.listRequests?.(service.id) ?? []);
  const hasGrown = (name: keyof RequestCounts): boolean =>
    overall[name] > minFactor * Number(stated.Params?.[name]);
  if (hasGrown("total") || hasGrown("failed"))
    setUpdateMessage(draft, explain("no-verdict", overall));
}

function endTrial(draft: ServiceDraft, result: Explanation): RequestVerdict {
  setUpdateMessage(draft, result);
  return "proceed";
}

/** Appends the counts as a clause of their own, so that the verdict keeps its code. */
function addCounts(verdict: Explanation, comparison: Comparison, hung: number): Explanation {
  const { failed: previousFailed, total: previousTotal } = comparison.baseline;
  const counts = { ...comparison.current, hung, previousFailed, previousTotal };
  return joinExplanations([verdict, explain("request-counts", counts)]);
}

/**
 * Compares the revisions by ever wider definitions of a failure. The narrow ones remain, because
 * many shared 404s or long polls would hide a difference in server errors.
 */
function compareRevisions(
  { current, baseline }: Evidence,
  { countsClientErrors }: TrialRules,
): Record<"errors" | "answered" | "settled" | "sent", Comparison> {
  const compare = (count: (totals: RevisionTotals) => RequestCounts): Comparison => ({
    current: count(current),
    baseline: count(baseline),
  });
  const countAnswered = (totals: RevisionTotals, unanswered: number): RequestCounts => ({
    failed: totals.failed + (countsClientErrors ? totals.clientErrors : 0) + unanswered,
    total: totals.failed + totals.succeeded + unanswered,
  });
  return {
    errors: compare(({ failed, succeeded }) => ({ failed, total: failed + succeeded })),
    answered: compare((totals) => countAnswered(totals, 0)),
    settled: compare((totals) => countAnswered(totals, totals.hung)),
    sent: compare((totals) => countAnswered(totals, totals.hung + totals.waiting)),
  };
}

/** Reports whether a request has been waiting for longer than any of the old revision's did. */
function hasUnusualWait({ current, baseline }: Evidence): boolean {
  const { waitSeconds } = current;
  return waitSeconds * 1000 >= CLIENT_PATIENCE_MS && waitSeconds > baseline.longestWaitSeconds;
}

/** Reports whether chance cannot explain the new revision's higher failure rate, by a G-test. */
function isSignificantlyWorse({ current, baseline }: Comparison): boolean {
  if (current.failed < MIN_FAILURES || getRate(current) <= getRate(baseline)) return false;
  const both = { total: current.total + baseline.total, failed: current.failed + baseline.failed };
  const gain = getLogLikelihood(current) + getLogLikelihood(baseline) - getLogLikelihood(both);
  return 2 * gain >= MIN_G_STATISTIC;
}

function getLogLikelihood({ total, failed }: RequestCounts): number {
  const getTerm = (count: number): number => (count > 0 ? count * Math.log(count / total) : 0);
  return getTerm(failed) + getTerm(total - failed);
}

function getRate({ total, failed }: RequestCounts): number {
  return total === 0 ? 0 : failed / total;
}
