// The problems that are not in the replicated state, so that a follower must ask the leader.

import { waitAtMost } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import {
  type ClusterProblem,
  type Explanation,
  explain,
  getProblemId,
  toProblemText,
  type WriteOptions,
} from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { LEADER_PROBLEMS_TIMEOUT_MS, MAX_OVERVIEW_ITEMS } from "../limits.ts";
import { listQuotaProblems } from "../quota/problems.ts";
import type { OrchestratorService } from "../workloads/orchestrator-service.ts";
import { listFindingProblems } from "./findings.ts";
import { listOwnJobProblems } from "./job-problems.ts";
import { listLocalProblems, listReportedProblems } from "./local-problems.ts";
import { surveyServers } from "./server-survey.ts";
import { isCommitting, type StoreEvidence } from "./store-health.ts";

/** Returns the problems that this server knows of because it is the leader. */
export async function listLeaderProblems(
  context: ServerContext,
  orchestrator: OrchestratorService | undefined,
): Promise<readonly ClusterProblem[]> {
  return [
    ...listQuotaProblems(context.quota),
    ...listLocalProblems(context),
    ...(context.leadership.isLeader ? listOwnJobProblems(context) : []),
    ...context.replication.peerStats.flatMap((stats) => listReportedProblems(context, stats)),
    ...listFindingProblems(context, context.replication.peerStats),
    ...listBackupProblems(context),
    ...context.consumers.listProblems(),
    ...((await orchestrator?.listNodeProblems()) ?? []).slice(0, MAX_OVERVIEW_ITEMS),
    ...((await orchestrator?.listRequestProblems()) ?? []).slice(0, MAX_OVERVIEW_ITEMS),
  ];
}

function listBackupProblems(context: ServerContext): readonly ClusterProblem[] {
  const [Reason = explainMissingSchedule(context) ?? explainDifferentKeys(context), ...others] =
    context.backupFailures.values();
  if (Reason === undefined) return [];
  const subject = { Code: "backup-failing", Severity: "warning", Service: "", Node: "" } as const;
  return [{ ...subject, ...toProblemText(Reason), Count: others.length + 1 }];
}

/** Detects a leader that saves no snapshots, although other nodes are configured for backups. */
function explainMissingSchedule({ settings, raft, state }: ServerContext): Explanation | undefined {
  if (raft.status().role !== "leader" || settings.schedulesBackups !== false) return undefined;
  for (const [, { description, status }] of state.workloads.view().nodes.entries(""))
    if (description?.HasBackupRepository === true && status.state === "ready")
      return explain("backup-unscheduled", { node: settings.nodeName });
  return undefined;
}

/** Detects servers with different keys, of which none alone decrypts the backups of every leader. */
function explainDifferentKeys({ settings, replication }: ServerContext): Explanation | undefined {
  const own = settings.schedulesBackups ? settings.getBackupKeyFingerprint?.() : undefined;
  const others = replication.peerStats.filter(
    ({ backupKeyFingerprint: theirs = own }) => theirs !== own,
  );
  if (own === undefined || others.length === 0) return undefined;
  const names = others.map(({ name }) => name).sort();
  return explain("backup-keys-differ", { node: settings.nodeName, names: names.join(", ") });
}

type LeaderReport = Omit<StoreEvidence, "canReadNode"> & {
  readonly problems: readonly ClusterProblem[];
};

/**
 * Returns the leader's report and, given a caller's `options`, its problems. Unless the leader
 * commits writes, its knowledge of the other servers may be out of date, so they are asked too,
 * even without `wantsSurvey`.
 */
export async function fetchClusterReport(
  context: ServerContext,
  orchestrator: OrchestratorService | undefined,
  options: WriteOptions | undefined,
  wantsSurvey: boolean,
): Promise<LeaderReport> {
  const [report, wanted] = await Promise.all([
    fetchLeaderReport(context, orchestrator, options),
    wantsSurvey ? surveyServers(context) : undefined,
  ]);
  const survey = wanted ?? (isCommitting(report) ? undefined : await surveyServers(context));
  if (survey === undefined) return report;
  const answers = options ? survey.flatMap(({ stats }) => stats ?? []) : [];
  const reported = isCommitting(report)
    ? []
    : answers.flatMap((stats) => listReportedProblems(context, stats));
  // The leader may be too old to judge the findings, or may refuse a token that this server accepts.
  const known = new Set(report.isLeaderSilent ? [] : report.problems.map(getProblemId));
  const found = options ? listFindingProblems(context, answers) : [];
  const added = found.filter((problem) => !known.has(getProblemId(problem)));
  return { ...report, survey, problems: [...reported, ...added, ...report.problems] };
}

/** Asks the leader about replication and, given a caller's `options`, for its problems. */
async function fetchLeaderReport(
  context: ServerContext,
  orchestrator: OrchestratorService | undefined,
  options: WriteOptions | undefined,
): Promise<LeaderReport> {
  const { raft, rpc, platform } = context;
  const { id, leader } = raft.status();
  if (leader === undefined || leader.id === id) {
    const problems = options ? await listLeaderProblems(context, orchestrator) : [];
    const replication = context.replication.getHealth();
    return { problems, replication, isLeaderSilent: replication === undefined };
  }
  const wait = <T>(call: Promise<T>) =>
    waitAtMost(platform.clock, LEADER_PROBLEMS_TIMEOUT_MS, call).catch(
      (error: unknown) => void crashOnBug(error),
    );
  const [stats, problems] = await Promise.all([
    wait(rpc.call(leader, "Status.Server", {})),
    options ? wait(rpc.call(leader, "Internal.LeaderProblems", { options })) : [],
  ]);
  const isLeading = stats?.raft?.role === "leader";
  return {
    problems: problems ?? [],
    replication: stats?.replication,
    isLeaderSilent: !isLeading || problems === undefined,
  };
}
