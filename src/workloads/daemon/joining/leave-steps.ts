import {
  NODE_DRAIN_TIMEOUT_MS,
  SHUTDOWN_NOTIFY_TIMEOUT_MS,
} from "../../../daemon/lifecycle/limits.ts";
import type { SwarmMembership } from "../../../daemon/lifecycle/membership.ts";
import type { RunningClient, RunningServer } from "../../../daemon/roles/index.ts";
import { type Clock, type Logger, waitAtMost } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { revokeNodeToken } from "../access-token.ts";
import { sendNodeReport } from "../node/node-calls.ts";
import type { NodeTaskManager } from "../node/node-tasks.ts";
import type { NodeAdmissionTracker } from "./node-admission.ts";

export interface NodeLeaveContext {
  readonly agent: RunningServer | RunningClient;
  readonly admission: NodeAdmissionTracker;
  readonly tasks: NodeTaskManager | undefined;
  readonly logger: Logger;
}

/**
 * Requests that this node's tasks be rescheduled on other nodes. Never rejects; on failure, the
 * tasks stop with the node.
 */
export async function drainNodeTasks({
  agent,
  admission,
  tasks,
  logger,
}: NodeLeaveContext): Promise<void> {
  // There is nothing to reschedule if this node was removed, because its tasks are already gone.
  // Also skip rescheduling if there is no leader or no other live node.
  if (admission.rejection !== "" || isAloneOrLeaderless(agent)) return;
  try {
    // After a recent role change, wait for the agent to resume its tasks first.
    await admission.wait(NODE_DRAIN_TIMEOUT_MS);
    await tasks?.handOver();
  } catch (error) {
    crashOnBug(error);
    logger.warn("Leaving before others have taken over the tasks of this node", { error });
  }
}

/** Notifies the leader that the agent is stopping. Times out quickly and never rejects. */
export async function notifyLeaderOfShutdown(
  { agent, admission, tasks, logger }: NodeLeaveContext,
  clock: Clock,
  isPermanent: boolean,
): Promise<void> {
  // Do not announce a temporary stop if there is no data directory. Such an agent restarts as a
  // different node and cannot resume its tasks.
  if (admission.rejection !== "" || (!isPermanent && agent.config.dataDir === "")) return;
  const timeoutMs = isPermanent ? NODE_DRAIN_TIMEOUT_MS : SHUTDOWN_NOTIFY_TIMEOUT_MS;
  const announce = async (): Promise<void> => {
    try {
      // An agent that has just restarted has tasks from its previous run before it is admitted.
      const { nodeId } = await admission.wait(timeoutMs);
      // Without tasks, the notice only tells the overview that the absence is planned.
      const isWatched = !isPermanent && !isAloneOrLeaderless(agent);
      if (isWatched || (await tasks?.isIdle()) === false)
        await sendNodeReport(agent.ownBackend, {
          nodeId,
          leaving: isPermanent,
          stopping: !isPermanent,
          statuses: [],
        });
    } catch (error) {
      crashOnBug(error);
      logger.warn("Failed to announce the stop to the leader", { error });
    }
  };
  await waitAtMost(clock, timeoutMs, announce());
}

/** Revokes the ACL token of a node that is leaving. */
export async function revokeAccessOnLeave(
  { agent, logger }: NodeLeaveContext,
  membership: SwarmMembership | undefined,
): Promise<void> {
  if (membership?.access === undefined || isAloneOrLeaderless(agent)) return;
  try {
    await revokeNodeToken(agent, membership.access.secretId);
  } catch (error) {
    crashOnBug(error);
    logger.warn("Failed to revoke the access token of this node: remove the node to revoke it", {
      error,
    });
  }
}

/**
 * Reports whether this agent is a server and either the cluster has no leader or no other node is
 * alive.
 */
function isAloneOrLeaderless(agent: RunningServer | RunningClient): boolean {
  return (
    "raft" in agent &&
    (agent.raft.status().leader === undefined ||
      agent.members().every(({ id, status }) => id === agent.id || status !== "alive"))
  );
}
