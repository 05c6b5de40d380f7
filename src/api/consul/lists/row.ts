import type { JsonValue } from "../../../lib/util/json.ts";
import type { Check, ReadMeta } from "../../../model/index.ts";
import type { Call } from "../call.ts";
import type { RouteContext } from "../route.ts";

export type RowStatus = "critical" | "warning" | "passing" | "none";

/** A row before it is known whether anybody will see it: what it takes to find and sort it. */
export interface ListRow {
  /** By which it is sorted among those in the same state. */
  readonly order: string;
  readonly status: RowStatus;
  readonly search: () => string;
  readonly shown: () => JsonValue;
}
export interface Listed {
  readonly rows: readonly ListRow[];
  readonly meta: ReadMeta;
  /** They stand in the only order that they have. */
  readonly isSorted?: boolean;
}
export type List = (call: Call, context: RouteContext) => Promise<Listed>;

/** The worst of some checks; a status that nobody knows is as bad as critical. */
export function worstOf(checks: readonly Check[]): { readonly status: RowStatus; readonly check: Check | undefined } {
  let warning: Check | undefined;
  for (const check of checks) {
    if (check.status === "warning") warning ??= check;
    else if (check.status !== "passing") return { status: "critical", check };
  }
  if (warning !== undefined) return { status: "warning", check: warning };
  return { status: checks.length === 0 ? "none" : "passing", check: undefined };
}

/** Why something is not well, in one line: the check and the first line of its output. */
export function reasonOf(check: Check | undefined): string {
  if (check === undefined) return "";
  const output = check.output.trimStart().split("\n", 1)[0]?.slice(0, 300) ?? "";
  return output === "" ? check.name : `${check.name}: ${output}`;
}
