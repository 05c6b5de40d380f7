import { isSameUuid } from "../lib/util/uuid.ts";
import type { CatalogNode } from "../model/index.ts";
import type { ServerContext } from "./context.ts";

/**
 * Returns an error message if `node` has the same ID as another running agent, as happens when a
 * machine is cloned. Without this check, the store would treat the registration as a rename and
 * delete the original node's entries.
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
  // If the old and new node names have the same address, the agent was restarted under a new name
  // and is not a clone.
  const isRenamed = alive.some(
    ({ name, address }) => name === node.node && address === holder?.address,
  );
  if (holder === undefined || isRenamed) return undefined;
  return (
    `Cannot register node "${node.node}": its node ID ${node.id} is in use by the running node "${holder.name}" (${holder.address}). ` +
    "If this machine is a clone, stop its agent and empty its data directory"
  );
}
