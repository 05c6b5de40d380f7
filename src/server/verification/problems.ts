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
import { isIgnoringSnapshot } from "../leader/initial-snapshot.ts";

/** Returns what is wrong with this server's data, if anything. */
export function getDataCondition({
  settings,
  raft,
  verifier,
}: ServerContext): DataCondition | undefined {
  const { condition } = verifier;
  const unused = settings.history?.unused;
  if (condition?.kind === "replaced" && unused !== undefined)
    return { kind: "replaced", kept: { epoch: unused.epoch || "none", index: unused.end.index } };
  if (condition !== undefined || raft.fault !== undefined || raft.status().lastLogIndex > 0)
    return condition;
  if (settings.awaitsRestore?.() === true) return { kind: "awaiting-restore" };
  const peers = settings.history?.listAbsentPeers() ?? [];
  return peers.length === 0 ? undefined : { kind: "awaiting-restore", peers };
}

/** Lists the problems with this server's data. Other servers receive them in its statistics. */
export function listDataProblems(context: ServerContext): ClusterProblem[] {
  const { nodeName: Node, history } = context.settings;
  const problems = listConditionProblems(context, Node, getDataCondition(context));
  const names = history?.rivals.join(", ") ?? "";
  const subject = { Service: "", Node, Count: 1 };
  if (names !== "")
    problems.push({
      Code: "history-split",
      Severity: "critical",
      ...subject,
      ...toProblemText(explain("history-split", { names })),
      Remedies: [suggestRecovery()],
    });
  if (context.raft.isPaused)
    problems.push({
      Code: "recovery-paused",
      Severity: "critical",
      ...subject,
      ...toProblemText(explain("recovery-paused")),
      Remedies: [suggestRecovery()],
    });
  if (isIgnoringSnapshot(context))
    problems.push({
      Code: "snapshot-ignored",
      Severity: "warning",
      ...subject,
      ...toProblemText(explain("snapshot-ignored")),
    });
  return problems;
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
  const condition = getDataCondition(context);
  const kind = condition?.kind;
  if (kind !== "damaged" && kind !== "replaced" && kind !== "awaiting-restore") return undefined;
  const awaitsPeers = condition !== undefined && "peers" in condition;
  const redacted = {
    kind,
    damage: "its log names the damaged file",
    ...(awaitsPeers && { peers: ["its previous peers"] }),
  };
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
    case "replaced": {
      const { kept } = condition;
      const reason = kept && explain("data-kept", { text: kept.epoch, n: kept.index });
      return ["data-replaced", reason ?? explain("data-replaced"), suggestRecovery()];
    }
    case "awaiting-restore": {
      const reason =
        condition.peers && explain("data-awaiting-peers", { names: condition.peers.join(", ") });
      return ["data-damaged", reason ?? explain("data-awaiting-restore"), suggestRecovery()];
    }
    case "mismatch":
      return [
        "data-mismatch",
        explain("data-mismatch", { names: condition.tables.join(", ") }),
        explain("fix-mismatch", { command }),
        suggestRecovery(),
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
