import { join } from "node:path";
import type { RoutingTableClient, TrafficRouterOptions } from "../../agent/network/proxy/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { RunningClient, RunningServer } from "../roles/index.ts";
import { DEFAULT_MANAGER_PORT } from "./addresses.ts";

const WRITE = { datacenter: "", token: "" } as const;

/**
 * Returns the settings for published ports. The ports normally listen on all addresses. If the
 * agent is bound to loopback, they listen only on loopback and need no firewall rules.
 */
export function getPublishedPortOptions({
  advertiseAddr,
  bindAddr,
  dataDir,
  engine,
  ports,
}: RuntimeConfig): Pick<
  TrafficRouterOptions,
  "file" | "hosts" | "firewall" | "ingress" | "agentPorts" | "optionalAgentPorts" | "nodeAddress"
> {
  const file = dataDir === "" ? "" : join(dataDir, "traffic");
  const ingress: TrafficRouterOptions["ingress"] = {
    ports: engine.ingressPorts,
    trustedProxies: engine.ingressTrustedProxies,
    load: async (options) => {
      const { HttpIngressProxy: Ingress } = await import("../../agent/network/ingress/index.ts");
      return new Ingress(options);
    },
  };
  const { server, http, https, dns, kubernetes, serfLan, serfWan } = ports;
  const reserved = {
    agentPorts: [server, http, https, dns, serfLan, serfWan, Number(DEFAULT_MANAGER_PORT)],
    optionalAgentPorts: [kubernetes],
  };
  if (/^127\.|^::1$/.test(bindAddr))
    return { file, ingress, ...reserved, hosts: [bindAddr], firewall: undefined };
  return {
    file,
    ingress,
    ...reserved,
    hosts: ["::", "0.0.0.0"],
    nodeAddress: advertiseAddr,
    firewall: { path: engine.publishPath, allowedCidrs: engine.taskPortAllowedCidrs },
  };
}

/** Creates the client through which the load balancer fetches this node's routing changes. */
export function createRoutingTableClient(
  { ownBackend }: RunningServer | RunningClient,
  nodeId: string,
): RoutingTableClient {
  return {
    nodeId,
    changes: async (request) =>
      ownBackend.call("Swarm.Traffic", { ...request, nodeId, options: WRITE }),
  };
}
