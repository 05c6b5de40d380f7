import { isWithinWindow } from "../../lib/util/wall-time.ts";
import type { SilenceRow } from "../../model/index.ts";
import type { Sighting } from "./sightings.ts";

/** Reports whether a silence applies at the Unix time `now`. One dated in the future does not. */
export function isSilenceActive({ updatedAt, durationMs }: SilenceRow, now: number): boolean {
  return isWithinWindow(updatedAt, durationMs, now);
}

/** Reports whether `match` is `all`, one of the problem's names, or leading parts of its ID. */
export function matchesProblem(match: string, { problem, aliases = [] }: Sighting): boolean {
  const names = ["all", problem.subject, ...aliases];
  return names.includes(match) || `${problem.id}/`.startsWith(`${match}/`);
}
