// The problems that a server finds in itself. It sends them to the others with its statistics.

import {
  type ClusterProblem,
  explain,
  type ServerStats,
  suggestRecovery,
  toProblemText,
} from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { WRITE_OVERDUE_MS } from "../replication-monitor.ts";
import {
  explainMissingData,
  listConditionProblems,
  listDataProblems,
} from "../verification/problems.ts";
import { listOwnJobProblems } from "./job-problems.ts";
import { explainRestarts, isCrashLoop, listRestartAges } from "./restarts.ts";

export function listLocalProblems(context: ServerContext): readonly ClusterProblem[] {
  const problems = listDataProblems(context);
  const { diskWriteMs } = context.raft.status();
  if (diskWriteMs >= WRITE_OVERDUE_MS)
    problems.push({
      Code: "disk-stalled",
      Severity: "warning",
      Service: "",
      Node: context.settings.nodeName,
      Count: 1,
      ...toProblemText(explain("disk-stalled", { n: WRITE_OVERDUE_MS / 1_000 })),
      Since: Math.round(context.platform.clock.wall() - diskWriteMs),
    });
  const restarts = listRestartAges(context);
  const { nodeName: node } = context.settings;
  if (isCrashLoop(restarts))
    problems.push({
      Code: "server-unhealthy",
      Severity: "warning",
      Service: "",
      Node: node,
      Count: 1,
      ...toProblemText(explainRestarts(restarts.length)),
      Remedies: [explain("fix-read-exit", { node, command: "journalctl -u kvorum" })],
    });
  // Omit the leader's jobs. Their errors may name workloads, and any caller can read the
  // statistics.
  if (!context.leadership.isLeader) problems.push(...listOwnJobProblems(context));
  return problems;
}

/** Returns the problems in a server's statistics. */
export function listReportedProblems(
  context: ServerContext,
  { name, problems, condition }: ServerStats,
): readonly ClusterProblem[] {
  return problems ?? listConditionProblems(context, name, condition);
}

/** Returns why this server has no data to serve and what to do, as text that any caller may see. */
export function describeMissingData(context: ServerContext): string | undefined {
  const missing = explainMissingData(context);
  return missing && `${missing.Message}. ${suggestRecovery().Text}`;
}
