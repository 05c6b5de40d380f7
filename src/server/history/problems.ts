import { formatGoJsonTime } from "../../lib/platform/index.ts";
import { byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import {
  type ClusterProblem,
  explain,
  joinExplanations,
  toProblemText,
} from "../../model/index.ts";
import type { ServerContext } from "../context.ts";

const MAX_NAMED_PREFIXES = 5;

/** Reports the prefixes that lack changes which are younger than their rule's age. */
export function listHistoryProblems({ state, platform }: ServerContext): readonly ClusterProblem[] {
  const reasons = state.tables.retention.rows.valuesUnder("").flatMap((rule) => {
    const { shortenedBy, startTimeMs, maxAgeMs } = rule;
    if (shortenedBy === undefined || startTimeMs + maxAgeMs < platform.clock.wall()) return [];
    const params = {
      prefix: byteStringToUtf8(rule.prefix) || "/",
      time: formatGoJsonTime(startTimeMs),
    };
    return explain(shortenedBy === "size" ? "history-size" : "history-quota", params);
  });
  if (reasons.length === 0) return [];
  const text = toProblemText(joinExplanations(reasons.slice(0, MAX_NAMED_PREFIXES)));
  const subject = { Service: "", Node: "", Count: reasons.length };
  return [{ Code: "history-dropped", Severity: "warning", ...subject, ...text }];
}
