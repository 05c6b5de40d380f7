import type { ServiceRow } from "../../model/index.ts";
import { PLACEMENT_LABEL, wordIn } from "./labels.ts";
import type { Needs } from "./needs.ts";
import type { Host } from "./node-loads.ts";

/** Nodes with a lower score come first; among equal ones, those with a lower tie-break. */
export interface NodeOrder {
  score(host: Host): number;
  tieBreak(host: Host): number;
}

/** Fewest tasks of the service first, then fewest of all. */
function spreadOrder({ serviceId }: Needs): NodeOrder {
  return { score: (host) => host.tasksOf(serviceId), tieBreak: ({ tasks }) => tasks };
}

/** The fullest node first, so that others stay free for what is large, or can be switched off. */
const packOrder: NodeOrder = { score: (host) => -share(host), tieBreak: ({ tasks }) => -tasks };

/** The order of nodes for a service: spread, unless its label asks for `binpack`. Without reservations nobody knows how full a node is. */
export function nodeOrder(service: ServiceRow, needs: Needs): NodeOrder {
  const packs = wordIn(service.spec, PLACEMENT_LABEL) === "binpack" && (needs.nanoCpus > 0 || needs.memoryBytes > 0);
  return packs ? packOrder : spreadOrder(needs);
}

/** The greater part that is reserved of a node's processors or memory. */
function share({ nanoCpus, memoryBytes, ownNanoCpus, ownMemoryBytes }: Host): number {
  return Math.max(nanoCpus / (ownNanoCpus || 1), memoryBytes / (ownMemoryBytes || 1));
}
