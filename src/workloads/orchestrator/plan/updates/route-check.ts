// Judges a new revision by the proxies' own GETs of its routes, which need no visitors.
import { appendToGroup } from "../../../../lib/util/collections/maps.ts";
import { explain } from "../../../../model/index.ts";
import { PROBE_HISTORY, type RouteProbe } from "../../../../model/workload/index.ts";
import { type Finding, findWorst, PATIENCE_MS, type Trial } from "./trial.ts";

/** A node reports within this time. If none has probes by then, none has a proxy that sends them. */
const FIRST_REPORT_MS = 12_000;

/** The responses of both revisions to one proxy's GETs of one route, newest first. */
interface Responses {
  readonly current: readonly number[];
  readonly baseline: readonly number[];
}

/** Requires the new revision to answer each of its routes as well as the old one does. */
export function checkRoutes(trial: Trial): Finding {
  const byTarget = new Map<string, Responses[]>();
  for (const { probes = [] } of trial.signals)
    for (const probe of probes.filter(({ revision }) => trial.ownIndexes.has(revision)))
      appendToGroup(byTarget, probe.target, pairResponses(trial, probe, probes));
  if (byTarget.size === 0) {
    const isProbed = trial.signals.some(({ probes }) => probes !== undefined);
    const isEarly = trial.oldestMs < (isProbed ? PATIENCE_MS : FIRST_REPORT_MS);
    return isEarly && trial.hasTimeLeft ? "waiting" : "unknown";
  }
  return findWorst([...byTarget].map(([target, byProxy]) => judgeRoute(trial, target, byProxy)));
}

function pairResponses(trial: Trial, own: RouteProbe, probes: readonly RouteProbe[]): Responses {
  const { statuses = [] } =
    probes.findLast(
      ({ revision, target }) => target === own.target && trial.baselineIndexes.has(revision),
    ) ?? {};
  // An outage that began just before the old revision stopped shows only in its last response.
  return { current: own.statuses, baseline: trial.isConcurrent ? statuses : statuses.slice(0, 1) };
}

/** One proxy can approve a route, because the fault may lie in another one's network. */
function judgeRoute(trial: Trial, text: string, byProxy: readonly Responses[]): Finding {
  if (byProxy.some(({ current }) => getSeverity(current[0] ?? 0) === 0)) return "passed";
  const complete = byProxy.filter(({ current }) => current.length >= PROBE_HISTORY);
  const compared = complete.filter(({ baseline }) => baseline.length > 0);
  if (compared.length === 0 && complete.length > 0) return "unknown";
  const answered = compared.filter(({ baseline }) => baseline.some((status) => status !== 0));
  const equal = (answered.length > 0 ? answered : compared).find(isNoWorse);
  // Many programs have no page at their route's path. A shared outage proves nothing.
  if (equal !== undefined) return getSeverity(equal.current[0] ?? 0) === 1 ? "passed" : "unknown";
  const worse = compared.filter(isAlwaysWorse);
  const proof = worse.find(({ current }) => !current.includes(0)) ?? worse[0];
  if (proof === undefined) return trial.hasTimeLeft ? "waiting" : "unknown";
  // A program can take minutes to open its port. A health check may cover less than its pages need.
  const isStarting = proof.current.includes(0) || trial.youngestMs < PATIENCE_MS;
  if (isStarting && trial.hasTimeLeft) return "failing";
  const [[status = 0], [previousStatus = 0]] = [proof.current, proof.baseline];
  return status === 0
    ? explain("route-unanswered", { text })
    : explain("route-fails", { text, status, previousStatus });
}

function isNoWorse({ current, baseline }: Responses): boolean {
  return Math.max(...current.map(getSeverity)) <= Math.min(...baseline.map(getSeverity));
}

function isAlwaysWorse({ current, baseline }: Responses): boolean {
  return Math.min(...current.map(getSeverity)) > Math.max(...baseline.map(getSeverity));
}

/** Ranks a status. A program that asks for a login or limits the rate of requests works. */
function getSeverity(status: number): number {
  if (status === 0) return 3;
  if (status >= 500) return 2;
  return status >= 400 && status !== 401 && status !== 429 ? 1 : 0;
}
