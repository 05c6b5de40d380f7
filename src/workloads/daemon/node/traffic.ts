import { join, resolve } from "node:path";
import type { RuntimeConfig } from "../../../daemon/config/index.ts";
import type { RunningClient, RunningServer } from "../../../daemon/roles/index.ts";
import type { Logger, Platform } from "../../../lib/platform/index.ts";
import { LOCAL_WRITE } from "../../../model/index.ts";
import type { RoutingTableClient, TrafficRouterOptions } from "../../agent/network/proxy/index.ts";
import { ProxyProcessClient } from "../../agent/network/proxy-process/index.ts";
import { DEFAULT_MANAGER_PORT } from "../addresses.ts";

const LOOPBACK = /^127\.|^::1$/;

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
      return new Ingress({ ...options, hasAccessLog: engine.hasIngressAccessLog });
    },
  };
  const { server, http, https, dns, kubernetes, serfLan, serfWan } = ports;
  const reserved = {
    agentPorts: [server, http, https, dns, serfLan, serfWan, Number(DEFAULT_MANAGER_PORT)],
    optionalAgentPorts: [kubernetes],
  };
  const hosts = listProxyHosts(bindAddr);
  if (LOOPBACK.test(bindAddr)) return { file, ingress, ...reserved, hosts, firewall: undefined };
  return {
    file,
    ingress,
    ...reserved,
    hosts,
    nodeAddress: advertiseAddr,
    firewall: { path: engine.publishPath, allowedCidrs: engine.taskPortAllowedCidrs },
  };
}

/** Returns the client of the proxy process, or `undefined` if its program has not been built. */
export function openProxyProcess(
  { bindAddr, dataDir, engine }: RuntimeConfig,
  platform: Pick<Platform, "clock" | "metrics" | "network">,
  logger: Logger,
): ProxyProcessClient | undefined {
  const settings = {
    // Without a data directory, the next agent is another node, and could not adopt the proxy.
    directory: dataDir === "" ? "" : resolve(dataDir, "proxy"),
    gracePeriodMs: dataDir === "" ? 0 : engine.proxyGracePeriodMs,
    processes: engine.proxyProcesses,
    hosts: listProxyHosts(bindAddr),
    ports: engine.ingressPorts,
    trustedProxies: engine.ingressTrustedProxies,
    hasAccessLog: engine.hasIngressAccessLog,
  };
  return ProxyProcessClient.open({ ...platform, logger, settings });
}

function listProxyHosts(bindAddr: string): readonly string[] {
  return LOOPBACK.test(bindAddr) ? [bindAddr] : ["::", "0.0.0.0"];
}

/** Creates the client through which the load balancer fetches this node's routing changes. */
export function createRoutingTableClient(
  { ownBackend }: RunningServer | RunningClient,
  nodeId: string,
): RoutingTableClient {
  return {
    nodeId,
    changes: async (request) =>
      ownBackend.call("Swarm.Traffic", { ...request, nodeId, options: LOCAL_WRITE }),
  };
}
