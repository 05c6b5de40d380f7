import type { EngineResponse } from "../../model/index.ts";
import { Refusal } from "./refusal.ts";
import { managersSeenBy } from "./servers.ts";
import type { SwarmNode } from "./swarm-node.ts";

/** `POST /swarm/leave`: the agent says goodbye, forgets the cluster and is alone. Throws `Refusal` for a manager that is not forced, or locked. */
export async function leave(node: SwarmNode, { force }: { readonly force: boolean }): Promise<EngineResponse> {
  const { state, manager } = node.state();
  if (state === "inactive") throw new Refusal(503, "This node is not part of a swarm");
  if (state === "locked" && !force) throw new Refusal(503, "Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore this message.");
  if (manager && !force) throw new Refusal(503, `You are attempting to leave the swarm on a node that is participating as a manager. ${consequence(node)}`);
  await node.forget();
  return { status: 200, body: undefined };
}

function consequence(node: SwarmNode): string {
  const { reachable, unreachable, leader } = managersSeenBy(node.agent);
  const all = reachable + unreachable;
  if (leader && all === 1) return "Removing the last manager erases all current state of the swarm. Use `--force` to ignore this message.";
  const quorum = Math.floor(all / 2) + 1;
  const lost = leader && reachable - 1 < quorum;
  return `${
    lost ? `Removing this node leaves ${reachable - 1} managers out of ${all}. Without a Raft quorum your swarm will be inaccessible. ` : ""
  }The only way to restore a swarm that has lost consensus is to reinitialize it with \`--force-new-cluster\`. Use \`--force\` to suppress this message.`;
}
