import type { LoadBalancerStatus } from "../../model/kubernetes/index.ts";
import { getNodeLabels } from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { hasLeftCluster } from "../plan/index.ts";
import { MAX_LOAD_BALANCER_ADDRESSES } from "./limits.ts";
import type { Steps } from "./steps.ts";

const ID_SUFFIX_LENGTH = 6;

/** Maps node IDs to Node names. Nodes that share a host name are told apart by a suffix. */
export function* assignNodeNames({ nodes }: WorkloadStateView): Steps<ReadonlyMap<string, string>> {
  const rows = Array.from(nodes.entries(), ([, node]) => node).filter(
    (node) => node.description !== undefined && !hasLeftCluster(node),
  );
  const names = new Map<string, string>();
  const taken = new Set<string>();
  for (const node of rows.sort((a, b) => a.createIndex - b.createIndex)) {
    const host = (getNodeLabels(node)["kubernetes.io/hostname"] ?? "").replace(/[^a-z0-9.-]/g, "-");
    const name = taken.has(host) ? `${host}-${node.id.slice(0, ID_SUFFIX_LENGTH)}` : host;
    taken.add(name);
    names.set(node.id, name);
    yield;
  }
  return names;
}

/**
 * Returns the status of a load balancer or ingress. The status lists node addresses, because every
 * node serves the traffic.
 */
export function buildLoadBalancerStatus({ nodes }: WorkloadStateView): LoadBalancerStatus {
  const addresses = new Set<string>();
  for (const [, { status }] of nodes.entries()) {
    if (addresses.size === MAX_LOAD_BALANCER_ADDRESSES) break;
    if (status.state === "ready") addresses.add(status.address);
  }
  return { loadBalancer: { ingress: [...addresses].sort().map((ip) => ({ ip })) } };
}
