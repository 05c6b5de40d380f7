import { isSameUuid } from "../lib/util/uuid.ts";
import type { CatalogNode } from "../model/index.ts";
import type { ServerContext } from "./context.ts";

/**
 * Returns an error message if registering `node` would take its ID from a running agent. The state
 * treats a known ID under a new name as a rename and deletes everything of the old name, which is
 * wrong when the new name is a clone of a machine that still runs.
 */
export function findNodeIdConflict(
  { state, members }: Pick<ServerContext, "state" | "members">,
  node: Pick<CatalogNode, "id" | "node">,
): string | undefined {
  const holderName = state.catalog.nameOfNodeId(node.id);
  if (holderName === undefined || holderName.toLowerCase() === node.node.toLowerCase())
    return undefined;
  const alive = members
    .members()
    .filter(({ id, status }) => status === "alive" && isSameUuid(id, node.id));
  const holder = alive.find(({ name }) => name === holderName);
  // An agent that restarted under a new name still has the same address.
  const isRenamed = alive.some(
    ({ name, address }) => name === node.node && address === holder?.address,
  );
  if (holder === undefined || isRenamed) return undefined;
  return (
    `Cannot register node "${node.node}": its node ID ${node.id} is in use by the running node "${holder.name}" (${holder.address}). ` +
    "If this machine is a clone, stop its agent and empty its data directory"
  );
}
