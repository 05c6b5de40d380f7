import { KvorumError } from "../../../lib/util/errors.ts";
import type { GossipKeys, MethodRequest } from "../../../model/index.ts";
import type { ServerContext } from "../../context.ts";

/**
 * Returns the gossip keys for a node of the swarm. Throws an error with code `permission-denied` if
 * no certificate proves the caller's identity, or `unavailable` if the keys may be outdated.
 */
export function readGossipKeys(
  { settings, state, raft, members, pools }: ServerContext,
  { nodeId }: MethodRequest<"Swarm.GossipKeys">,
): GossipKeys {
  const node = state.workloads.view().nodes.get(nodeId);
  if (settings.usesSwarmCertificates !== true || node === undefined)
    throw new KvorumError(
      "permission-denied",
      "Only a node with a certificate can get the gossip keys",
    );
  const alive = new Set(
    members.members().flatMap(({ id, status }) => (status === "alive" ? id : [])),
  );
  const voters = raft.status().configuration.servers.filter(({ suffrage }) => suffrage === "voter");
  if (voters.filter(({ id }) => alive.has(id)).length * 2 <= voters.length)
    throw new KvorumError(
      "unavailable",
      "This manager does not gossip with a majority of the managers",
    );
  const { lan, wan } = pools.listKeys();
  return { lan, wan: node.spec.Role === "manager" ? wan : [] };
}
