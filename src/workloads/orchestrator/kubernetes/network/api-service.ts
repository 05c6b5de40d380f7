// The `kubernetes` Service, through which pods reach the API on any server.
import { formatAddress } from "../../../../lib/platform/index.ts";
import { buildResourceId } from "../../../../model/index.ts";
import { API_SERVICE, type Service } from "../../../../model/kubernetes/index.ts";
import { API_RELAY_PORT, type KubernetesServerAddress } from "../../../../model/workload/index.ts";
import { hasLeftCluster } from "../../plan/index.ts";
import { recordWarning } from "../events.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import { TOPICS } from "../topics.ts";

export const API_SERVICE_ID = buildResourceId("Service", API_SERVICE.namespace, API_SERVICE.name);

const PORT = { name: "https", protocol: "TCP" } as const;

/**
 * Stages the Service and its endpoint objects, whatever a client has made of them. Returns the
 * servers as `ip:port`, or `undefined` if the cluster cannot have the Service yet.
 */
export function syncApiService(pass: ReconcileContext): readonly string[] | undefined {
  pass.subscribe(TOPICS.cluster);
  if (pass.view.cluster?.kubernetes?.accountKey === undefined || isAddressTaken(pass))
    return undefined;
  const { name, address } = API_SERVICE;
  const servers = listServers(pass);
  // An EndpointSlice has one port for all addresses, so it omits servers with other ports.
  const port = servers[0]?.port ?? API_RELAY_PORT;
  const hosts = servers.filter((server) => server.port === port).map(({ host }) => host);
  const spec = {
    type: "ClusterIP",
    clusterIP: address,
    clusterIPs: [address],
    ipFamilies: ["IPv4"],
    ipFamilyPolicy: "SingleStack",
    internalTrafficPolicy: "Cluster",
    sessionAffinity: "None",
    ports: [{ ...PORT, port: API_SERVICE.port, targetPort: port }],
  } as const;
  const labels = { component: "apiserver", provider: "kubernetes" };
  const header = pass.getOrCreate("Service", name, { labels });
  pass.put({ ...header, spec, status: { loadBalancer: {} } } satisfies Service);
  const ports = [{ ...PORT, port }];
  pass.put({
    ...pass.getOrCreate("EndpointSlice", name, { labels: { "kubernetes.io/service-name": name } }),
    addressType: hosts[0]?.includes(":") ? "IPv6" : "IPv4",
    endpoints: hosts.map((host) => ({ addresses: [host], conditions: { ready: true } })),
    ports,
  });
  const subsets = hosts.length === 0 ? [] : [{ addresses: hosts.map((ip) => ({ ip })), ports }];
  pass.put({ ...pass.getOrCreate("Endpoints", name), subsets });
  return servers.map((server) => formatAddress(server.host, server.port));
}

/** Reports whether another Service has kept the address since before the upgrade. */
function isAddressTaken(pass: ReconcileContext): boolean {
  const holderId = pass.view.idOf("resources", API_SERVICE.address) ?? API_SERVICE_ID;
  if (holderId === API_SERVICE_ID) return false;
  pass.subscribe(holderId);
  const namespace = pass.get("Namespace", pass.namespace);
  const message = `Pods cannot reach the Kubernetes API, because ${holderId} has the address ${API_SERVICE.address}; create it again with another clusterIP`;
  if (namespace !== undefined) recordWarning(pass, namespace, "ClusterIPInUse", message);
  return true;
}

/** Returns the announced servers, without those that are down or no longer servers. */
function listServers(pass: ReconcileContext): readonly KubernetesServerAddress[] {
  pass.subscribe(TOPICS.nodeStates);
  const { cluster, nodes } = pass.view;
  const announced = (cluster?.kubernetes?.servers ?? []).toSorted((a, b) =>
    a.agentId < b.agentId ? -1 : 1,
  );
  const available = new Set<string>();
  for (const [, node] of nodes.entries()) {
    const isServer = node.observedRole !== "worker" && !hasLeftCluster(node);
    if (isServer && node.status.state !== "down") available.add(node.agentId);
  }
  const servers = announced.filter(({ agentId }) => available.has(agentId));
  return servers.length > 0 ? servers : announced;
}
