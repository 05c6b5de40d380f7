// Names and fragments of policy rules, written as `iptables-save` prints them.
import { createHash } from "node:crypto";
import {
  containsSubnet,
  formatSubnet,
  getSubnetSize,
  parseCidr,
  parseCidrs,
  type Subnet,
  subnetsOverlap,
} from "../../../../lib/util/net/subnet.ts";
import type { PolicyDirection, PolicyPeer } from "../../../../model/workload/index.ts";

const PREFIX = "KVORUM-NP-";
const KINDS = { pod: `${PREFIX}P`, peers: `${PREFIX}S` };
/** Chain names are limited to 28 characters. */
const DIGEST_CHARACTERS = 16;

export const DIRECTIONS: readonly PolicyDirection[] = ["ingress", "egress"];
/** The chains that send the packets of each isolated pod to that pod's chain. */
export const DISPATCH_CHAINS = { ingress: `${PREFIX}IN`, egress: `${PREFIX}OUT` } as const;
/** The chains that drop the packets of unknown addresses while an isolated pod starts. */
export const GATE_CHAINS = { ingress: `${PREFIX}GATE-IN`, egress: `${PREFIX}GATE-OUT` } as const;
/** The chain that checks connections to host ports that the engine's proxy process would accept. */
export const HOST_PORTS_CHAIN = `${PREFIX}HOST-PORTS`;
/** The options that match the isolated pod's address, and its peer's. */
export const POD_OPTIONS = { ingress: "-d", egress: "-s" } as const;
export const PEER_OPTIONS = { ingress: "-s", egress: "-d" } as const;

export function isPolicyChain(chain: string): boolean {
  return chain.startsWith(PREFIX);
}

/** Reports whether the order of a chain's rules is irrelevant. */
export function isUnorderedChain(chain: string): boolean {
  return chain.startsWith(KINDS.peers) || Object.values<string>(DISPATCH_CHAINS).includes(chain);
}

export function getChainName(kind: keyof typeof KINDS, key: unknown): string {
  const digest = createHash("sha256").update(JSON.stringify(key)).digest("hex");
  return KINDS[kind] + digest.slice(0, DIGEST_CHARACTERS);
}

/** Matches destination ports. `multiport` also handles SCTP, which needs no module of its own. */
export function matchPorts(protocol: string, first: number, last = first): string {
  return `-p ${protocol} -m multiport --dports ${first === last ? first : `${first}:${last}`}`;
}

/** Returns the rules that accept the IPv4 addresses of a peer's block. */
export function acceptAddresses(direction: PolicyDirection, peer: PolicyPeer): readonly string[] {
  if (peer.kind !== "addresses") return [];
  const block = parseCidr(peer.cidr);
  if (block?.version !== 4) return [];
  return subtract(block, parseCidrs(peer.except)).map((subnet) =>
    subnet.bits === 0
      ? "-j ACCEPT"
      : `${PEER_OPTIONS[direction]} ${formatSubnet(subnet)} -j ACCEPT`,
  );
}

/** Returns the subnets that cover a block except for its holes. */
function subtract(block: Subnet, holes: readonly Subnet[]): readonly Subnet[] {
  const inside = holes.filter((hole) => subnetsOverlap(block, hole));
  if (inside.length === 0) return [block];
  if (inside.some((hole) => containsSubnet(hole, block))) return [];
  const lower = { ...block, bits: block.bits + 1 };
  const upper = { ...lower, first: lower.first + getSubnetSize(lower) };
  return [...subtract(lower, inside), ...subtract(upper, inside)];
}
