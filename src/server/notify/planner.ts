import { forEachInSteps } from "../../lib/util/steps.ts";
import type { NoticeRow, NotifiedProblem, ReceiverSpec } from "../../model/index.ts";
import {
  MAX_NOTICES_PER_RECEIVER,
  MAX_UNDELIVERED_MS,
  REDISCOVERY_MS,
  WARM_UP_MS,
} from "./limits.ts";
import type { Sighting } from "./sightings.ts";
import { matchesProblem } from "./silences.ts";

export type Notice = Pick<NoticeRow, "phase" | "problem">;

/** A new phase for a notice, or its deletion. */
export interface NoticeChange {
  readonly phase: Notice["phase"] | "deleted";
  readonly problem: NotifiedProblem;
}

export interface Scan {
  /** The monotonic time, from which all durations are measured. */
  readonly now: number;
  /** The Unix time in milliseconds. */
  readonly wall: number;
  readonly sightings: readonly Sighting[];
  /** The services without a ready task, including those that are still starting. */
  readonly unavailable?: ReadonlySet<string> | undefined;
  /** The services whose rollout waits for a task to become ready. */
  readonly updating?: ReadonlySet<string> | undefined;
  /** The nodes that are restarting, and therefore report no problems. */
  readonly restarting?: ReadonlySet<string>;
  /** The patterns of the active silences. */
  readonly silences: readonly string[];
}

interface History {
  sighting: Sighting;
  seenAt: number;
  /** The total time for which the problem has been active, and for which it has been critical. */
  activeMs: number;
  criticalMs: number;
  /** When this node outage began to affect each service, by service name. */
  affectedAt?: ReadonlyMap<string, number>;
  /** The affected services that an earlier message has covered. */
  reported: ReadonlySet<string>;
}

type Policy = Pick<ReceiverSpec, "delayMs" | "severity">;

/** The causes in problem IDs that keep replicas from serving. One often replaces another. */
const REPLICA_CAUSES: readonly string[] = [
  "failing",
  "image-pull-failed",
  "replicas-missing",
  "stop-stuck",
  "task-unready",
  "unschedulable",
];

/** The causes that keep a version from being deployed. Any new version clears them. */
const ROLLOUT_CAUSES: readonly string[] = [
  "rollback-paused",
  "update-paused",
  "update-stalled",
  "workload-invalid",
];

/** Reports whether a service that no message has covered was already affected at `cutoff`. */
function hasNewEffect({ affectedAt, reported }: History, cutoff: number): boolean {
  return [...(affectedAt ?? [])].some(([name, since]) => since <= cutoff && !reported.has(name));
}

/**
 * Decides what one receiver must be told. A problem is due when it has been active for the delay
 * in total, and ends when it has been absent for the delay. A flapping problem therefore starts and
 * ends once. Performs no I/O.
 */
export class NoticePlanner {
  readonly #histories = new Map<string, History>();
  /** The time at which this planner first saw each notice in the phase `ending`. */
  #endedAt = new Map<string, number>();
  /** The IDs of the notices of earlier leaders whose problems this planner has not seen. */
  #inherited: Set<string> | undefined;
  #firstScanAt: number | undefined;
  #lastScanAt: number | undefined;

  /** Records a scan. Call it for every scan, before `plan`. */
  *observe({ now, wall, sightings }: Scan, { delayMs }: Policy): Generator<void> {
    yield* forEachInSteps(sightings, (sighting) => {
      const { problem, isActive, isTimed = isActive } = sighting;
      const history: History = this.#histories.get(problem.id) ?? {
        sighting,
        seenAt: now,
        activeMs: 0,
        criticalMs: 0,
        reported: new Set(sighting.affected),
      };
      history.affectedAt = new Map(
        sighting.affected?.map((name) => [name, history.affectedAt?.get(name) ?? now]),
      );
      this.#inherited?.delete(problem.id);
      let elapsedMs = history.seenAt === this.#lastScanAt ? now - history.seenAt : 0;
      // Count the time under earlier leaders, or frequent elections would postpone a message
      // forever. A wrong clock can only shorten the wait to the warm-up.
      if (this.#lastScanAt === undefined)
        elapsedMs = Math.max(0, Math.min(wall - problem.since, delayMs - WARM_UP_MS));
      if (isTimed) history.activeMs += elapsedMs;
      if (isTimed && problem.severity === "critical") history.criticalMs += elapsedMs;
      this.#histories.set(problem.id, Object.assign(history, { sighting, seenAt: now }));
    });
    yield* forEachInSteps(this.#histories, ([id, { seenAt }]) => {
      if (now - seenAt >= delayMs) this.#histories.delete(id);
    });
    this.#firstScanAt ??= now;
    this.#lastScanAt = now;
  }

  /** Returns the changes that bring the stored notices up to date. */
  *plan(scan: Scan, policy: Policy, notices: readonly Notice[]): Generator<void, NoticeChange[]> {
    this.#inherited ??= new Set(
      notices.map(({ problem }) => problem.id).filter((id) => !this.#histories.has(id)),
    );
    return [
      ...this.#planEnds(scan, policy, notices),
      ...(yield* this.#planStarts(scan, policy, notices)),
    ];
  }

  /** Records that the changes planned for a scan have been stored. */
  *confirm({ sightings }: Scan, changes: readonly NoticeChange[]): Generator<void> {
    if (changes.length === 0) return;
    const ids = new Set(changes.map(({ problem }) => problem.id));
    yield* forEachInSteps(sightings, ({ problem, affected = [] }) => {
      const history = this.#histories.get(problem.id);
      if (history !== undefined && ids.has(problem.id))
        history.reported = new Set([...history.reported, ...affected]);
    });
  }

  /**
   * Reports whether a notice may be sent now. A queued start is held back while its problem is
   * absent, until the problem returns or ends.
   */
  isSendable({ phase, problem }: Notice, scan: Scan): boolean {
    if (phase !== "starting") return phase === "ending";
    const history = this.#histories.get(problem.id);
    return (history !== undefined && history.seenAt >= scan.now) || this.#isMasked(problem, scan);
  }

  #planEnds(scan: Scan, { delayMs }: Policy, notices: readonly Notice[]): NoticeChange[] {
    const changes: NoticeChange[] = [];
    const { now } = scan;
    const endedAt = new Map<string, number>();
    const watchedMs = now - (this.#firstScanAt ?? now);
    for (const { phase, problem } of notices) {
      if (phase === "ending") {
        const since = this.#endedAt.get(problem.id) ?? now;
        endedAt.set(problem.id, since);
        if (now - since >= MAX_UNDELIVERED_MS) changes.push({ phase: "deleted", problem });
      } else if (
        watchedMs >= Math.max(delayMs, this.#getRediscoveryMs(problem)) &&
        !this.#histories.has(problem.id) &&
        !this.#isMasked(problem, scan)
      )
        changes.push({ phase: "ending", problem });
    }
    this.#endedAt = endedAt;
    return changes;
  }

  #getRediscoveryMs({ id, code }: NotifiedProblem): number {
    return this.#inherited?.has(id) === true ? (REDISCOVERY_MS.get(code) ?? 0) : 0;
  }

  /**
   * Reports whether a problem may be absent only because another one hides it: its node is down or
   * restarting, its service's new version is not ready yet, or its service lacks replicas for
   * another reason that is at least as severe.
   */
  #isMasked(
    { id, subject, severity }: NotifiedProblem,
    { unavailable, updating, restarting }: Scan,
  ): boolean {
    const prefix = id.slice(0, id.lastIndexOf("/") + 1);
    if (id.startsWith("node/") && restarting?.has(subject) === true) return true;
    if (id.startsWith("node/"))
      return id !== `${prefix}node-down` && this.#histories.has(`${prefix}node-down`);
    // Other notices do not record their nodes, so any restart may hide their problems.
    if ((restarting?.size ?? 0) > 0) return true;
    const ownCause = id.slice(prefix.length);
    const isAboutReplicas = REPLICA_CAUSES.includes(ownCause);
    if (!isAboutReplicas && !ROLLOUT_CAUSES.includes(ownCause)) return false;
    // A new version clears the old failures, and may take five minutes to become a problem itself.
    if (unavailable?.has(subject) === true) return true;
    // A critical problem is an outage, which ends with the first ready replica.
    if (severity === "warning" && updating?.has(subject) === true) return true;
    if (!isAboutReplicas) return false;
    return REPLICA_CAUSES.some((cause) => {
      if (prefix + cause === id) return false;
      const other = this.#histories.get(prefix + cause)?.sighting.problem;
      return other?.severity === "critical" || other?.severity === severity;
    });
  }

  *#planStarts(
    { now, silences }: Scan,
    { delayMs, severity }: Policy,
    notices: readonly Notice[],
  ): Generator<void, NoticeChange[]> {
    const known = new Map(notices.map((notice) => [notice.problem.id, notice]));
    const changes: NoticeChange[] = [];
    let count = notices.length;
    let isAnyDue = false;
    yield* forEachInSteps(this.#histories.values(), (history) => {
      const { sighting, seenAt, activeMs, criticalMs } = history;
      if (seenAt !== now || !sighting.isActive) return;
      const notice = known.get(sighting.problem.id);
      // The receiver hears of a known problem again only if it has become critical or spread.
      const isKnown = notice !== undefined && notice.phase !== "ending";
      const hasSpread = hasNewEffect(history, now - delayMs);
      if (isKnown && notice.problem.severity === "critical" && !hasSpread) return;
      const mustBeCritical = (isKnown && !hasSpread) || severity === "critical";
      const isCritical = sighting.problem.severity === "critical";
      if (mustBeCritical && !isCritical) return;
      const lastedMs = mustBeCritical ? criticalMs : activeMs;
      // A problem that is nearly due joins the message, since it may have the same cause.
      if (lastedMs < delayMs / 2) return;
      if (silences.some((match) => matchesProblem(match, sighting))) return;
      if (notice === undefined) {
        if (count >= MAX_NOTICES_PER_RECEIVER / (isCritical ? 1 : 2)) return;
        count += 1;
      }
      isAnyDue ||= lastedMs >= delayMs;
      changes.push({ phase: "starting", problem: sighting.problem });
    });
    return isAnyDue ? changes : [];
  }
}
