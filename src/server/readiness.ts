import { sleepUnlessAborted, waitAtMost } from "../lib/platform/index.ts";
import { crashOnBug } from "../lib/util/assert.ts";
import { READINESS_TIMEOUT_MS, type ReadinessChecks } from "../model/index.ts";
import type { ServerContext } from "./context.ts";
import { fetchPeerStats } from "./endpoints/status.ts";
import { isAwaitingSnapshot } from "./leader/initial-snapshot.ts";
import { listVoterIds } from "./leader/server-losses.ts";
import { getDataCondition } from "./verification/problems.ts";

const APPLY_POLL_MS = 25;

/**
 * Checks whether this server can serve requests and counts toward the quorum, so that a rolling
 * restart may continue with the next server.
 */
export async function checkServerReadiness(context: ServerContext): Promise<ReadinessChecks> {
  const { clock } = context.platform;
  const deadline = clock.now() + READINESS_TIMEOUT_MS;
  const query = fetchCommitIndex(context).catch((error: unknown) => void crashOnBug(error));
  const commitIndex = await waitAtMost(clock, READINESS_TIMEOUT_MS, query);
  return {
    data: hasUsableData(context),
    leader: commitIndex !== undefined,
    voter: listVoterIds(context).includes(context.settings.id),
    caught_up: commitIndex !== undefined && (await waitForIndex(context, commitIndex, deadline)),
  };
}

function hasUsableData(context: ServerContext): boolean {
  const kind = getDataCondition(context)?.kind;
  const isStateIntact = kind === undefined || kind === "repaired" || kind === "unrepaired";
  return isStateIntact && context.raft.fault === undefined && !isAwaitingSnapshot(context);
}

/** Returns the leader's commit index, or `undefined` if there is no leader that commits writes. */
async function fetchCommitIndex(context: ServerContext): Promise<number | undefined> {
  const { leader, role } = context.raft.status();
  if (leader === undefined) return undefined;
  if (role === "leader") await context.raft.readBarrier();
  const { raft, replication } = await fetchPeerStats(context, leader);
  return replication?.isStalled === false ? raft?.commitIndex : undefined;
}

/** Resolves with whether this server applies `index` before the deadline. */
async function waitForIndex(
  { raft, platform }: ServerContext,
  index: number,
  deadline: number,
): Promise<boolean> {
  while (raft.status().appliedIndex < index) {
    if (platform.clock.now() >= deadline) return false;
    await sleepUnlessAborted(platform.clock, APPLY_POLL_MS);
  }
  return true;
}
