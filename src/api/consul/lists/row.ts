import type { JsonValue } from "../../../lib/util/json.ts";
import type { Check, ReadMeta } from "../../../model/index.ts";
import type { HttpApiRequest } from "../request.ts";
import type { RouteContext } from "../route.ts";

export type UiRowHealthStatus = "critical" | "warning" | "passing" | "none";

/**
 * A list row. Its search text and JSON are computed lazily, because most rows are never displayed.
 */
export interface UiListRow {
  /** Sort key among rows with the same status. */
  readonly order: string;
  readonly status: UiRowHealthStatus;
  readonly search: () => string;
  readonly toJson: () => JsonValue;
}
export interface UiListResult {
  readonly rows: readonly UiListRow[];
  readonly meta: ReadMeta;
  /** True if the rows are already sorted and the client cannot select another sort order. */
  readonly isSorted?: boolean;
}
export type UiListHandler = (call: HttpApiRequest, context: RouteContext) => Promise<UiListResult>;

/** Returns the worst status and the check that has it. An unknown status counts as critical. */
export function findWorstCheck(checks: readonly Check[]): {
  readonly status: UiRowHealthStatus;
  readonly check: Check | undefined;
} {
  let warning: Check | undefined;
  for (const check of checks) {
    if (check.status === "warning") warning ??= check;
    else if (check.status !== "passing") return { status: "critical", check };
  }
  if (warning !== undefined) return { status: "warning", check: warning };
  return { status: checks.length === 0 ? "none" : "passing", check: undefined };
}

/** Formats a failing check as its name and the first line of its output. */
export function formatCheckReason(check: Check | undefined): string {
  if (check === undefined) return "";
  const output = check.output.trimStart().split("\n", 1)[0]?.slice(0, 300) ?? "";
  return output === "" ? check.name : `${check.name}: ${output}`;
}
