import { join } from "node:path";
import type { TrafficClient, TrafficRouterOptions } from "../../agent/network/proxy/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { RunningClient, RunningNode } from "../roles/index.ts";

const WRITE = { datacenter: "", token: "" } as const;

/**
 * Returns the settings for published ports. They listen on all addresses unless the agent is bound
 * to loopback, in which case no firewall rules are needed.
 */
export function getPublishOptions({
  bindAddr,
  dataDir,
  engine,
}: RuntimeConfig): Pick<TrafficRouterOptions, "file" | "hosts" | "firewall" | "ingress"> {
  const file = dataDir === "" ? "" : join(dataDir, "traffic");
  const ingress: TrafficRouterOptions["ingress"] = {
    ports: engine.ingressPorts,
    load: async (options) => {
      const { Ingress } = await import("../../agent/network/ingress/index.ts");
      return new Ingress(options);
    },
  };
  if (/^127\.|^::1$/.test(bindAddr))
    return { file, ingress, hosts: [bindAddr], firewall: undefined };
  return {
    file,
    ingress,
    hosts: ["::", "0.0.0.0"],
    firewall: { path: engine.publishPath, allowedCidrs: engine.taskPortAllowedCidrs },
  };
}

/** Creates the client through which the load balancer fetches this node's routing changes. */
export function createTrafficClient(
  { ownBackend }: RunningNode | RunningClient,
  nodeId: string,
): TrafficClient {
  return {
    nodeId,
    changes: async (request) =>
      ownBackend.call("Swarm.Traffic", { ...request, nodeId, options: WRITE }),
  };
}
