import { containsAddress, parseCidr } from "../../lib/util/net/subnet.ts";
import { API_SERVICE } from "../../model/kubernetes/index.ts";
import {
  API_RELAY_PORT,
  type KubernetesServerAddress,
  type PolicyPeer,
  type PolicyRule,
  type TrafficPolicy,
} from "../../model/workload/index.ts";

/** The destination that a node's rules see for a connection to the `kubernetes` Service. */
const RELAY_RULE: PolicyRule = {
  peers: [{ kind: "addresses", cidr: `${API_SERVICE.address}/32`, except: [] }],
  ports: [{ protocol: "tcp", first: API_RELAY_PORT, last: API_RELAY_PORT }],
};

/**
 * Lets a policy's pods reach the `kubernetes` Service if an egress rule admits the Service or a
 * server behind it. Charts name either one, because network plugins differ in which they check.
 */
export function withApiEgress(
  policy: TrafficPolicy,
  servers: readonly KubernetesServerAddress[],
): TrafficPolicy {
  const { egress } = policy;
  if (egress === undefined || servers.length === 0) return policy;
  const hosts = [API_SERVICE.address, ...servers.map(({ host }) => host)];
  const numbers = [API_SERVICE.port, API_RELAY_PORT, ...servers.map(({ port }) => port)];
  const admitsApi = ({ peers, ports }: PolicyRule): boolean =>
    (peers?.some((peer) => hosts.some((host) => contains(peer, host))) ?? true) &&
    (ports?.some(
      (range) =>
        range.protocol === "tcp" &&
        "first" in range &&
        numbers.some((port) => range.first <= port && port <= range.last),
    ) ??
      true);
  return egress.some(admitsApi) ? { ...policy, egress: [...egress, RELAY_RULE] } : policy;
}

function contains(peer: PolicyPeer, address: string): boolean {
  const isInside = (cidr: string): boolean => containsAddress(parseCidr(cidr), address);
  return peer.kind === "addresses" && isInside(peer.cidr) && !peer.except.some(isInside);
}
