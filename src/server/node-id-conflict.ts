import { isSameUuid } from "../lib/util/uuid.ts";
import type { CatalogNode } from "../model/index.ts";
import type { ServerContext } from "./context.ts";

/**
 * Returns an error message if `node` has the same ID as another running agent. The store treats a
 * known ID with a new name as a rename and deletes the old node's entries, which is wrong if the
 * new node is a clone of a running machine.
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
