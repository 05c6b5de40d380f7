import { type Clock, type Logger, pause } from "../../lib/platform/index.ts";
import { passBugs } from "../../lib/util/assert.ts";
import { messageOf } from "../../lib/util/errors.ts";
import type { RunningClient, RunningNode } from "../roles/index.ts";
import { giveBackToken } from "./access-token.ts";
import { HAND_OVER_MS, STOP_ANNOUNCEMENT_MS } from "./limits.ts";
import type { Membership } from "./membership.ts";
import type { NodeAdmission } from "./node-admission.ts";
import { report } from "./node-calls.ts";
import type { NodeTasks } from "./node-tasks.ts";

export interface Leaver {
  readonly agent: RunningNode | RunningClient;
  readonly admission: NodeAdmission;
  readonly tasks: NodeTasks | undefined;
  readonly logger: Logger;
}

/** Has others take over what runs here. Does not reject: without them it ends with this node. */
export async function handOver({ agent, admission, tasks, logger }: Leaver): Promise<void> {
  if (admission.refused !== "" || isLast(agent)) return; // a cluster that has removed it has removed its tasks too
  try {
    // An agent that has changed its role a moment ago takes up its tasks first.
    await admission.wait(HAND_OVER_MS);
    await tasks?.handOver();
  } catch (error) {
    passBugs(error);
    logger.warn("Leaving before others have taken over the tasks of this node", { error: messageOf(error) });
  }
}

/** Tells the leader that the agent is stopping. Gives up after a short time, and does not reject. */
export async function announceStop({ agent, admission, tasks, logger }: Leaver, clock: Clock, isPermanent: boolean): Promise<void> {
  const nodeId = admission.admitted?.nodeId;
  // Without a data directory the next agent is a different node, so there is nothing to keep.
  if (nodeId === undefined || (!isPermanent && agent.config.dataDir === "")) return;
  const done = new AbortController();
  const announce = async (): Promise<void> => {
    try {
      if ((await tasks?.isIdle()) === false) await report(agent.ownBackend, { nodeId, leaving: isPermanent, stopping: !isPermanent, statuses: [] });
    } catch (error) {
      passBugs(error);
      logger.warn("Failed to announce the stop to the leader", { error: messageOf(error) });
    } finally {
      done.abort();
    }
  };
  await Promise.race([announce(), pause(clock, STOP_ANNOUNCEMENT_MS, done.signal)]);
}

/** The access token of a node ends with it. */
export async function giveBackAccess({ agent, logger }: Leaver, membership: Membership | undefined): Promise<void> {
  if (membership?.access === undefined || isLast(agent)) return;
  try {
    await giveBackToken(agent, membership.access.secretId);
  } catch (error) {
    passBugs(error);
    logger.warn("Cannot give back the access token of this node: remove the node, and the token goes with it", { error: messageOf(error) });
  }
}

/** Without a leader nobody can arrange anything, and the last node has no others. */
function isLast(agent: RunningNode | RunningClient): boolean {
  return "raft" in agent && (agent.raft.status().leader === undefined || agent.members().every(({ id, status }) => id === agent.id || status !== "alive"));
}
