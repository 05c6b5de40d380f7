import type { EngineResponse } from "../../model/workload/index.ts";
import { SwarmRequestError } from "./errors.ts";
import { countManagers } from "./servers.ts";
import type { SwarmNode } from "./swarm-node.ts";

/**
 * Handles `POST /swarm/leave`: leaves the cluster and deletes its local state. Throws
 * `SwarmRequestError` for a manager or a locked node unless `force` is set.
 */
export async function leaveSwarm(
  node: SwarmNode,
  { force }: { readonly force: boolean },
): Promise<EngineResponse> {
  const { state, manager } = node.state();
  if (state === "inactive") throw new SwarmRequestError(503, "This node is not part of a swarm");
  if (state === "locked" && !force)
    throw new SwarmRequestError(
      503,
      "Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore this message.",
    );
  if (manager && !force)
    throw new SwarmRequestError(
      503,
      `You are attempting to leave the swarm on a node that is participating as a manager. ${describeConsequence(node)}`,
    );
  await node.leaveCluster();
  return { status: 200, body: undefined };
}

function describeConsequence(node: SwarmNode): string {
  const { reachable, unreachable, leader } = countManagers(node.agent);
  const all = reachable + unreachable;
  if (leader && all === 1)
    return "Removing the last manager erases all current state of the swarm. Use `--force` to ignore this message.";
  const quorum = Math.floor(all / 2) + 1;
  const lost = leader && reachable - 1 < quorum;
  return `${
    lost
      ? `Removing this node leaves ${reachable - 1} managers out of ${all}. Without a Raft quorum your swarm will be inaccessible. `
      : ""
  }The only way to restore a swarm that has lost consensus is to reinitialize it with \`--force-new-cluster\`. Use \`--force\` to suppress this message.`;
}
