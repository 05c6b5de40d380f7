import {
  type ClusterProblem,
  type DataCondition,
  type Explanation,
  explain,
  type ProblemCode,
  toProblemText,
} from "../../model/index.ts";
import type { ServerContext } from "../context.ts";

/** Returns what is wrong with this server's data, if anything. */
export function getDataCondition({
  settings,
  raft,
  verifier,
}: ServerContext): DataCondition | undefined {
  const isWaiting = settings.awaitsRestore === true && raft.status().lastLogIndex === 0;
  return verifier.condition ?? (isWaiting ? { kind: "awaiting-restore" } : undefined);
}

/** Lists the problems with this server's data and, on the leader, with that of the others. */
export function listDataProblems(context: ServerContext): ClusterProblem[] {
  const { settings, members, leadership, verifier } = context;
  const others = leadership.isLeader
    ? members.servers().filter(({ id }) => id !== settings.id)
    : [];
  const servers = [
    { name: settings.nodeName, condition: getDataCondition(context) },
    ...others.map(({ id, name }) => ({ name, condition: verifier.peerConditions.get(id) })),
  ];
  const hasLeader = leadership.view.leader !== undefined;
  return servers.flatMap(({ name, condition }) => {
    if (condition === undefined) return [];
    const [Code, reason, ...Remedies] = describeCondition(condition, name, hasLeader);
    const Severity = condition.kind === "repaired" ? "warning" : "critical";
    return {
      Code,
      Severity,
      Service: "",
      Node: name,
      Count: 1,
      ...toProblemText(reason),
      Remedies,
    };
  });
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
  const salvage = explain("fix-salvage", {
    command: "kvorum operator raft salvage -out=FILE DIRECTORY...",
  });
  switch (condition.kind) {
    case "replaced":
      return ["data-replaced", explain("data-replaced"), explain("fix-replaced", { node })];
    case "awaiting-restore":
      return [
        "data-damaged",
        explain("data-awaiting-restore"),
        explain("fix-build-snapshot", { command: "kvorum snapshot build -out=FILE DIRECTORY..." }),
      ];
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
        hasLeader ? explain("fix-check-disk", { node, command }) : salvage,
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
