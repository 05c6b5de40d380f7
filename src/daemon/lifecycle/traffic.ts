import { join } from "node:path";
import type { TrafficOptions, TrafficPort } from "../../agent/network/proxy/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { RunningClient, RunningNode } from "../roles/index.ts";

const WRITE = { datacenter: "", token: "" } as const;

/** Where ports are published, and how: everywhere, unless the agent itself is to be reached from this machine alone. Then the kernel has nothing to bring. */
export function publishing({ bindAddr, dataDir, engine }: RuntimeConfig): Pick<TrafficOptions, "file" | "hosts" | "firewall"> {
  const file = dataDir === "" ? "" : join(dataDir, "traffic");
  if (/^127\.|^::1$/.test(bindAddr)) return { file, hosts: [bindAddr], firewall: undefined };
  return { file, hosts: ["::", "0.0.0.0"], firewall: { path: engine.publishPath, allowedCidrs: engine.taskPortAllowedCidrs } };
}

/** For the balancing of traffic: the cluster, asked in the name of a node. */
export function trafficPort({ ownBackend }: RunningNode | RunningClient, nodeId: string): TrafficPort {
  return { nodeId, changes: async (request) => ownBackend.call("Swarm.Traffic", { ...request, nodeId, options: WRITE }) };
}
