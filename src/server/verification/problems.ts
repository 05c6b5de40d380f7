import {
  type ClusterProblem,
  type DataCondition,
  type Explanation,
  explain,
  type ProblemCode,
  suggestRecovery,
  toProblemText,
} from "../../model/index.ts";
import type { ServerContext } from "../context.ts";

/** Returns what is wrong with this server's data, if anything. */
export function getDataCondition({
  settings,
  raft,
  verifier,
}: ServerContext): DataCondition | undefined {
  const isWaiting = settings.awaitsRestore?.() === true && raft.status().lastLogIndex === 0;
  return verifier.condition ?? (isWaiting ? { kind: "awaiting-restore" } : undefined);
}

/** Lists the problems with this server's data. Other servers receive them in its statistics. */
export function listDataProblems(context: ServerContext): ClusterProblem[] {
  return listConditionProblems(context, context.settings.nodeName, getDataCondition(context));
}

/** Converts the condition of a server's data to its problem, if it has one. */
export function listConditionProblems(
  { leadership }: ServerContext,
  Node: string,
  condition: DataCondition | undefined,
): ClusterProblem[] {
  if (condition === undefined) return [];
  const hasLeader = leadership.view.leader !== undefined;
  const [Code, reason, ...Remedies] = describeCondition(condition, Node, hasLeader);
  const Severity = condition.kind === "repaired" ? "warning" : "critical";
  return [{ Code, Severity, Service: "", Node, Count: 1, ...toProblemText(reason), Remedies }];
}

/**
 * Explains why this server has no data to serve, without names or paths. Such a server cannot check
 * any token, so even its administrator sees only the public view.
 */
export function explainMissingData(
  context: ServerContext,
): (Pick<ClusterProblem, "Remedies"> & ReturnType<typeof toProblemText>) | undefined {
  const kind = getDataCondition(context)?.kind;
  if (kind !== "damaged" && kind !== "replaced" && kind !== "awaiting-restore") return undefined;
  const redacted = { kind, damage: "its log names the damaged file" };
  const [, reason, ...Remedies] = describeCondition(redacted, "this server", false);
  return { ...toProblemText(reason), Remedies };
}

function describeCondition(
  condition: DataCondition,
  node: string,
  hasLeader: boolean,
): readonly [ProblemCode, Explanation, ...Explanation[]] {
  const command = "kvorum operator verify";
  switch (condition.kind) {
    case "replaced":
      return ["data-replaced", explain("data-replaced"), suggestRecovery()];
    case "awaiting-restore":
      return ["data-damaged", explain("data-awaiting-restore"), suggestRecovery()];
    case "mismatch":
      return [
        "data-mismatch",
        explain("data-mismatch", { names: condition.tables.join(", ") }),
        explain("fix-mismatch", { command }),
      ];
    case "damaged":
      return [
        "data-damaged",
        explain("data-damaged", { text: condition.damage }),
        hasLeader ? explain("fix-check-disk", { node, command }) : suggestRecovery(),
      ];
    case "unrepaired":
    case "repaired":
      return [
        "data-damaged",
        explain(`data-${condition.kind}`, { text: condition.damage }),
        explain("fix-check-disk", { node, command }),
      ];
  }
}
