// Converts the faults that agents report about themselves into problems.

import {
  type ClusterProblem,
  explain,
  findPart,
  getProblemId,
  type ProblemCode,
  quote,
  type ServingFault,
  toProblemText,
} from "../../model/index.ts";
import type { Member } from "../member.ts";

const CODE_BY_FAULT: Readonly<Record<ServingFault["kind"], ProblemCode>> = {
  descriptors: "connections-refused",
  disk: "disk-slow",
  cpu: "agent-starved",
  errors: "api-degraded",
  overload: "api-degraded",
  slow: "api-degraded",
  limit: "api-degraded",
};

/**
 * Lists the faults that live agents report. Omits slowness and failed requests if one of the
 * `known` problems, of the whole store or of the same node, explains them.
 */
export function listServingProblems(
  members: readonly Member[],
  known: readonly ClusterProblem[],
): readonly ClusterProblem[] {
  const explained = new Set(known.map(({ Node }) => Node));
  const problems = members.flatMap(({ name, status, servingFault, callFailure }) => {
    if (servingFault === undefined || status !== "alive") return [];
    const problem = buildProblem(name, servingFault);
    const isExplained = explained.has("") || explained.has(name) || callFailure !== undefined;
    return isExplained && problem.Severity === "warning" ? [] : problem;
  });
  // Slow disks on the servers delay the writes of every agent.
  const slowDisk = problems.find(({ Code }) => Code === "disk-slow");
  if (slowDisk === undefined) return problems;
  const CausedBy = getProblemId(slowDisk);
  return problems.map((each) =>
    findPart(each.Reason, "serving-slow") ? { ...each, CausedBy } : each,
  );
}

function buildProblem(Node: string, { kind, percent = 0, detail }: ServingFault): ClusterProblem {
  // Load alone can cause the other faults, so they are only warnings.
  const Severity = kind === "descriptors" ? "critical" : "warning";
  const what = explain(`serving-${kind}`, { n: percent });
  const reason = detail ? explain("with-detail", { what, reason: quote(detail) }) : what;
  return {
    Code: CODE_BY_FAULT[kind],
    Severity,
    Service: "",
    Node,
    Count: 1,
    ...toProblemText(reason),
  };
}
