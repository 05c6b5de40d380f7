// Translates stored objects to the entries that nodes need to enforce network policies.
import { isIPv4 } from "node:net";
import { stripPrefixLength } from "../../../lib/util/net/subnet.ts";
import type { ResourceRow } from "../../../model/index.ts";
import {
  type NetworkPolicy,
  type NetworkPolicyPeer,
  type NetworkPolicyPort,
  toLabelRequirements,
} from "../../../model/kubernetes/index.ts";
import {
  DNS_MEMBER_ID,
  getTaskLabels,
  listContainers,
  NAMESPACE_NAME_LABEL,
  type NetworkRow,
  type PolicyEntry,
  type PolicyMember,
  type PolicyPeer,
  type PolicyPort,
  type PolicyRule,
  type TaskRow,
  type TrafficPolicy,
} from "../../../model/workload/index.ts";
import { isTaskTerminal } from "../plan/index.ts";

const PROTOCOLS = { TCP: "tcp", UDP: "udp", SCTP: "sctp" } as const;
const ALL_PORTS = { first: 0, last: 65_535 };
const SYSTEM_MEMBER = { kind: "member", nodeId: "", namespace: "kube-system" } as const;

/** Translates a Namespace or a NetworkPolicy. Returns `undefined` for anything else. */
export function toResourceEntry({ id, object }: ResourceRow): PolicyEntry | undefined {
  const { name, labels = {} } = object.metadata;
  if (object.kind === "Namespace") return { kind: "namespace", id, name, labels };
  return object.kind === "NetworkPolicy" ? toTrafficPolicy(id, object) : undefined;
}

/** Returns the member for a pod that has a node and an address on the network. */
export function toPodMember(task: TaskRow, networkId: string): PolicyMember | undefined {
  const { id, nodeId, spec, networks } = task;
  if (spec.Namespace === undefined || nodeId === "" || isTaskTerminal(task)) return undefined;
  const { addresses = [] } = networks.find((one) => one.networkId === networkId) ?? {};
  const address = addresses.map(stripPrefixLength).find(isIPv4);
  if (address === undefined) return undefined;
  const ports = listContainers(spec).flatMap(({ Ports = [] }) => Ports.filter(({ Name }) => Name));
  const labels = getTaskLabels(task);
  const hostPorts = task.ports.filter(({ PublishMode }) => PublishMode === "host");
  const member = { id, nodeId, namespace: spec.Namespace, labels, address, ports };
  return { kind: "member", ...member, ...(hostPorts.length > 0 && { hostPorts }) };
}

/**
 * Returns the members that stand for pods which other clusters run in `kube-system`: DNS at the
 * gateway, and each node's proxy at the node's own address on the network.
 */
export function listSystemMembers({ ipam, containers = [] }: NetworkRow): readonly PolicyMember[] {
  const gateway = ipam.Config.map(({ Gateway = "" }) => stripPrefixLength(Gateway)).find(isIPv4);
  if (gateway === undefined) return [];
  const dns: PolicyMember = {
    ...SYSTEM_MEMBER,
    id: DNS_MEMBER_ID,
    labels: { "k8s-app": "kube-dns" },
    address: gateway,
    ports: [
      { Name: "dns", Port: 53, Protocol: "udp" },
      { Name: "dns-tcp", Port: 53, Protocol: "tcp" },
    ],
  };
  const proxies = containers
    .filter(({ isNode }) => isNode)
    .map(({ nodeId, address }) => ({
      ...SYSTEM_MEMBER,
      id: `proxy/${nodeId}`,
      labels: { "k8s-app": "kvorum-proxy" },
      address: stripPrefixLength(address),
      ports: [],
    }));
  return [dns, ...proxies];
}

function toTrafficPolicy(id: string, { metadata, spec }: NetworkPolicy): TrafficPolicy {
  const { namespace = "" } = metadata;
  const { podSelector = {}, policyTypes = ["Ingress"], ingress = [], egress = [] } = spec ?? {};
  const toRules = (
    peers: readonly NetworkPolicyPeer[] = [],
    ports: readonly NetworkPolicyPort[] = [],
  ): readonly PolicyRule[] => {
    const validPorts = ports.filter(isValidPort);
    // A rule without ports would admit all of them.
    if (ports.length > 0 && validPorts.length === 0) return [];
    const rule = {
      ...(peers.length > 0 && { peers: peers.map((peer) => toPeer(peer, namespace)) }),
      ...(ports.length > 0 && { ports: validPorts.map(toPort) }),
    };
    return [rule];
  };
  return {
    kind: "policy",
    id,
    namespace,
    selector: toLabelRequirements(podSelector),
    ...(policyTypes.includes("Ingress") && {
      ingress: ingress.flatMap(({ from, ports }) => toRules(from, ports)),
    }),
    ...(policyTypes.includes("Egress") && {
      egress: egress.flatMap(({ to, ports }) => toRules(to, ports)),
    }),
  };
}

function toPeer(
  { ipBlock, namespaceSelector, podSelector = {} }: NetworkPolicyPeer,
  namespace: string,
): PolicyPeer {
  if (ipBlock !== undefined)
    return { kind: "addresses", cidr: ipBlock.cidr ?? "", except: ipBlock.except ?? [] };
  const ownNamespace = { matchLabels: { [NAMESPACE_NAME_LABEL]: namespace } };
  return {
    kind: "members",
    namespaces: toLabelRequirements(namespaceSelector ?? ownNamespace),
    labels: toLabelRequirements(podSelector),
  };
}

/** Checks a port of a policy that may never have been validated, and could break a node's rules. */
function isValidPort({ protocol, port, endPort }: NetworkPolicyPort): boolean {
  if (!Object.hasOwn(PROTOCOLS, protocol)) return false;
  if (typeof port !== "number") return true;
  const last = endPort ?? port;
  return port > 0 && port <= last && last <= ALL_PORTS.last;
}

function toPort({ protocol: name, port, endPort }: NetworkPolicyPort): PolicyPort {
  const protocol = PROTOCOLS[name];
  if (typeof port === "string") return { protocol, name: port };
  return { protocol, ...(port === undefined ? ALL_PORTS : { first: port, last: endPort ?? port }) };
}
