// Judges the starts of this server that followed an unclean stop.

import { type Explanation, explain } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";

const RECENT_MINUTES = 10;
const CRASH_LOOP_RESTARTS = 3;
/** A crash loop ends after twice the usual time between its crashes, within these bounds. */
const MIN_STABLE_UPTIME_MS = 20_000;
const MAX_STABLE_UPTIME_MS = 120_000;

/** Returns the ages of the recent unclean restarts in milliseconds, oldest first. */
export function listRestartAges({ settings, platform }: ServerContext): readonly number[] {
  const ages = settings.uncleanRestarts?.map((at) => platform.clock.wall() - at) ?? [];
  return ages.filter((ageMs) => ageMs >= 0 && ageMs < RECENT_MINUTES * 60_000);
}

export function isCrashLoop(ages: readonly number[]): boolean {
  const [oldestMs, uptimeMs] = [ages.at(-CRASH_LOOP_RESTARTS), ages.at(-1)];
  if (oldestMs === undefined || uptimeMs === undefined) return false;
  const intervalMs = (oldestMs - uptimeMs) / (CRASH_LOOP_RESTARTS - 1);
  return uptimeMs < Math.min(Math.max(2 * intervalMs, MIN_STABLE_UPTIME_MS), MAX_STABLE_UPTIME_MS);
}

export function explainRestarts(n: number): Explanation {
  return explain("server-restarts", { n, minutes: RECENT_MINUTES });
}
