// Network policies in the form that the leader sends to the nodes, which enforce them.
import {
  type LabelRequirement,
  matchesLabelRequirements,
} from "../../../lib/util/label-selector.ts";
import { containsAddress, parseCidr } from "../../../lib/util/net/subnet.ts";
import type { ContainerPort } from "../container.ts";
import type { Labels, PortConfig } from "../spec.ts";

/** The label under which selectors see a namespace's name. */
export const NAMESPACE_NAME_LABEL = "kubernetes.io/metadata.name";
/** The ID of the member that stands for the cluster's DNS service. */
export const DNS_MEMBER_ID = "dns";

export type PolicyDirection = "ingress" | "egress";

/** Isolates the selected members of a namespace in each direction for which it has a list. */
export interface TrafficPolicy {
  readonly kind: "policy";
  readonly id: string;
  readonly namespace: string;
  readonly selector: readonly LabelRequirement[];
  readonly ingress?: readonly PolicyRule[];
  readonly egress?: readonly PolicyRule[];
}

/** Allows connections with any of the peers on any of the ports. An absent list allows all. */
export interface PolicyRule {
  readonly peers?: readonly PolicyPeer[];
  readonly ports?: readonly PolicyPort[];
}

export type PolicyPeer =
  | {
      readonly kind: "members";
      readonly namespaces: readonly LabelRequirement[];
      readonly labels: readonly LabelRequirement[];
    }
  | { readonly kind: "addresses"; readonly cidr: string; readonly except: readonly string[] };

/** A range of destination ports, or the name under which the destination declares a port. */
export type PolicyPort = { readonly protocol: ContainerPort["Protocol"] } & (
  | { readonly first: number; readonly last: number }
  | { readonly name: string }
);

/** An address on the pod network that selectors can match: a pod, a node's proxy or DNS. */
export interface PolicyMember {
  readonly kind: "member";
  /** For a pod, the ID of its task. */
  readonly id: string;
  /** The node that enforces the member's policies. Empty if the member is not a pod. */
  readonly nodeId: string;
  readonly namespace: string;
  readonly labels: Labels;
  /** An IPv4 address without a prefix length. */
  readonly address: string;
  /** The ports that have a name. */
  readonly ports: readonly ContainerPort[];
  /** The ports that a pod opens on its node. Absent if there are none. */
  readonly hostPorts?: readonly PortConfig[];
}

interface PolicyNamespace {
  readonly kind: "namespace";
  readonly id: string;
  readonly name: string;
  readonly labels: Labels;
}

export type PolicyEntry = TrafficPolicy | PolicyMember | PolicyNamespace;

export interface PolicyUpdateRequest {
  /** The `version` of the last update that the node has applied, or empty. */
  readonly since: string;
  readonly waitMs: number;
  /** The IDs of the pods that the node isolates. */
  readonly isolated?: readonly string[] | undefined;
}

/** The changed entries. While no policy is enforced, there are no entries at all. */
export interface PolicyUpdate {
  readonly version: string;
  /** The store index that the entries reflect. */
  readonly index: number;
  /** If true, `entries` replaces all earlier entries. */
  readonly isComplete: boolean;
  readonly entries: readonly PolicyEntry[];
  readonly removed: readonly string[];
  /**
   * The pods in the request's `isolated` that no longer exist. Without policies the leader lists no
   * members, so `removed` cannot tell a removed pod from one that is no longer isolated.
   */
  readonly gone?: readonly string[];
}

/** Reports whether a member is among the peers. `undefined` stands for all peers. */
export function matchesPeers(
  peers: readonly PolicyPeer[] | undefined,
  { labels, address }: PolicyMember,
  namespaceLabels: Labels,
): boolean {
  const isInside = (cidr: string): boolean => containsAddress(parseCidr(cidr), address);
  const matches = (peer: PolicyPeer): boolean =>
    peer.kind === "addresses"
      ? isInside(peer.cidr) && !peer.except.some(isInside)
      : matchesLabelRequirements(peer.namespaces, namespaceLabels) &&
        matchesLabelRequirements(peer.labels, labels);
  return peers === undefined || peers.some(matches);
}

/** Reports whether an ingress rule applies to a target port of a pod. */
export function coversPort(
  { ports }: PolicyRule,
  { Protocol = "tcp", TargetPort = 0 }: PortConfig,
  pod: PolicyMember,
): boolean {
  const covers = (port: PolicyPort): boolean =>
    "name" in port
      ? pod.ports.some(({ Name, Port }) => Name === port.name && Port === TargetPort)
      : port.first <= TargetPort && TargetPort <= port.last;
  return ports?.some((port) => port.protocol === Protocol && covers(port)) ?? true;
}
