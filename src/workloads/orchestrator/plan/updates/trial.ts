// The terms that the checks of a revision on trial have in common.
import type { Explanation } from "../../../../model/index.ts";
import { HANG_TIMEOUT_MS, type RequestSignal } from "../../../../model/workload/index.ts";
import type { Evidence } from "./request-evidence.ts";

/** A verdict takes this long, so that a single burst decides nothing. */
export const MIN_TRIAL_MS = 3_000;
/** How long a rollout waits for a warm-up, for enough requests, or for the next request. */
export const PATIENCE_MS = 30_000;
/** How long doubtful evidence can prolong a trial. By then, most requests that hang count. */
export const MAX_ANSWER_WAIT_MS = 3 * HANG_TIMEOUT_MS;

export interface Trial extends Evidence {
  readonly signals: readonly RequestSignal[];
  /** The time since the update began. */
  readonly updateAgeMs: number;
  /** For how long the first and the last task of the new revision have served. */
  readonly oldestMs: number;
  readonly youngestMs: number;
  readonly hasHealthCheck: boolean;
  /** False once the update's deadline has passed. */
  readonly hasTimeLeft: boolean;
}

/**
 * The result of one check. `unknown` lets the rollout continue for lack of evidence. `waiting` and
 * `failing` hold it, and an explanation rejects the revision.
 */
export type Finding = "passed" | "unknown" | "waiting" | "failing" | Explanation;

/** Returns the time for which a new task may fail requests, because it is still starting. */
export function getWarmUpMs({ hasHealthCheck }: Trial): number {
  return hasHealthCheck ? MIN_TRIAL_MS : PATIENCE_MS;
}

/** Returns a rejection if there is one, or else the finding that is furthest from an approval. */
export function findWorst(findings: readonly Finding[]): Finding {
  const order = ["failing", "waiting", "unknown"] as const;
  const rejection = findings.find((finding) => typeof finding !== "string");
  return rejection ?? order.find((finding) => findings.includes(finding)) ?? "passed";
}
