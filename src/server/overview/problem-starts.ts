import { forEachInSteps } from "../../lib/util/steps.ts";
import { type ClusterProblem, getProblemId, type ReportedProblem } from "../../model/index.ts";

/** A problem that a server has not seen for this long gets a new start time. */
const PROBLEM_MEMORY_MS = 30_000;

/**
 * Remembers when each problem began. The replicated state has no start time for some problems, and
 * only a short history for others, such as a crash loop.
 */
export class ProblemStartTracker {
  readonly #starts = new Map<string, { readonly since: number; readonly seenAt: number }>();

  /** Adds the ID and the earliest known start time to a problem. `now` is in Unix milliseconds. */
  identify(problem: ClusterProblem, now: number): ReportedProblem {
    const ID = getProblemId(problem);
    const known = this.#starts.get(ID);
    // A leader has served in between if the outage began after it was last seen.
    const hasRecurred = problem.Code === "no-leader" && (problem.Since ?? 0) > (known?.seenAt ?? 0);
    const remembered = known === undefined || hasRecurred ? now : known.since;
    const Since = Math.round(Math.min(remembered, problem.Since ?? problem.At ?? now));
    this.#starts.set(ID, { since: Since, seenAt: now });
    const isDated = problem.Since !== undefined || problem.At !== undefined;
    return { ...problem, ID, Since, ...(!isDated && { MayBeOlder: true }) };
  }

  /** Forgets the problems that were not seen recently, because they may have ended meanwhile. */
  expire(now: number): Generator<void> {
    return forEachInSteps(this.#starts, ([id, { seenAt }]) => {
      if (now - seenAt > PROBLEM_MEMORY_MS) this.#starts.delete(id);
    });
  }
}
