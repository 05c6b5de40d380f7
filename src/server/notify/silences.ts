import { isWithinWindow } from "../../lib/util/wall-time.ts";
import type { NotifiedProblem, SilenceRow } from "../../model/index.ts";

/** Reports whether a silence applies at the Unix time `now`. One dated in the future does not. */
export function isSilenceActive({ updatedAt, durationMs }: SilenceRow, now: number): boolean {
  return isWithinWindow(updatedAt, durationMs, now);
}

/** Reports whether `match` is `all`, the problem's subject, its ID, or leading parts of its ID. */
export function matchesProblem(
  match: string,
  { id, subject }: Pick<NotifiedProblem, "id" | "subject">,
): boolean {
  return match === "all" || match === subject || `${id}/`.startsWith(`${match}/`);
}
