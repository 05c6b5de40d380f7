import { parseAddress } from "../lib/platform/index.ts";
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
  return holder === undefined || isRenamed ? undefined : describeConflict(node, holder);
}

/**
 * Returns an error message if an agent syncs a node whose name and ID belong to an agent that is
 * running at another address. The clone would otherwise take the original's traffic.
 */
export function findCloneConflict(
  { state, members }: Pick<ServerContext, "state" | "members">,
  node: Pick<CatalogNode, "id" | "node" | "address">,
): string | undefined {
  const stored = state.catalog.node(node.node).value;
  if (stored === undefined || stored.address === node.address) return undefined;
  const holder = members
    .members()
    .find(({ name, id }) => name === stored.node && isSameUuid(id, node.id));
  if (holder?.status !== "alive" || parseAddress(holder.address).host !== stored.address)
    return undefined;
  return describeConflict(node, holder);
}

function describeConflict(
  node: Pick<CatalogNode, "id" | "node">,
  holder: { readonly name: string; readonly address: string },
): string {
  return (
    `Cannot register node "${node.node}": its node ID ${node.id} is in use by the running node "${holder.name}" (${holder.address}). ` +
    "If this machine is a clone, stop its agent and empty its data directory"
  );
}
