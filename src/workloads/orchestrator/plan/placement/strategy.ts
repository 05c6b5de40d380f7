import { getServiceView, type ServiceRow } from "../../../../model/workload/index.ts";
import { getAffinityPenalty } from "./affinity.ts";
import type { SchedulerNodeInfo } from "./node-loads.ts";
import type { TaskRequirements } from "./task-requirements.ts";

/** Ranks nodes by ascending score, then by ascending tie-break value. */
export interface NodeRanking {
  score(host: SchedulerNodeInfo): number;
  tieBreak(host: SchedulerNodeInfo): number;
}

/** Returns the number of a service's replicas on a node. */
export type ReplicaCounter = (host: SchedulerNodeInfo) => number;

/** A weight greater than any other score, so that affinity preferences take precedence. */
const AFFINITY_WEIGHT = 1e6;

/** Prefers the node with the fewest tasks of this service, then the fewest tasks overall. */
function spreadOrder(countReplicas: ReplicaCounter): NodeRanking {
  return { score: countReplicas, tieBreak: ({ tasks }) => tasks };
}

/**
 * Prefers the fullest node, so that the remaining nodes stay free for large tasks or can be shut
 * down.
 */
const packOrder: NodeRanking = {
  score: (host) => -getUtilization(host),
  tieBreak: ({ tasks }) => -tasks,
};

/**
 * Returns a service's node ranking: spread, unless its label selects `binpack`. Bin packing needs
 * reservations to measure how full a node is.
 */
export function getNodeRanking(
  service: ServiceRow,
  needs: TaskRequirements,
  countReplicas: ReplicaCounter,
): NodeRanking {
  const packs =
    getServiceView(service.spec).options.placement === "binpack" &&
    (needs.nanoCpus > 0 || needs.memoryBytes > 0);
  const order = packs ? packOrder : spreadOrder(countReplicas);
  if (needs.affinities.length === 0) return order;
  return {
    ...order,
    score: (host) =>
      AFFINITY_WEIGHT * getAffinityPenalty(host.node, needs.affinities) + order.score(host),
  };
}

/** Returns the reserved fraction of a node's CPU or memory, whichever is higher. */
function getUtilization({
  nanoCpus,
  memoryBytes,
  ownNanoCpus,
  ownMemoryBytes,
}: SchedulerNodeInfo): number {
  return Math.max(nanoCpus / (ownNanoCpus || 1), memoryBytes / (ownMemoryBytes || 1));
}
