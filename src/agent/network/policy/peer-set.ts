import {
  type Labels,
  matchesPeers,
  type PolicyDirection,
  type PolicyMember,
  type PolicyPeer,
  type PolicyPort,
} from "../../../model/workload/index.ts";
import { acceptAddresses, getChainName, matchPorts, PEER_OPTIONS } from "./chains.ts";

export type NamedPort = Extract<PolicyPort, { readonly name: string }>;

export interface PeerSetSpec {
  readonly direction: PolicyDirection;
  /** `undefined` stands for all peers. */
  readonly peers: readonly PolicyPeer[] | undefined;
  /** If set, accepts only these ports of the members, each of which may use other numbers. */
  readonly namedPorts?: readonly NamedPort[];
}

/** The chain that accepts one list of peers. All rules with that list share it. */
export class PeerSet {
  readonly chain: string;
  /** The rules for address blocks, which are the only peers outside the pod network. */
  readonly blockRules: readonly string[];
  readonly #spec: PeerSetSpec;
  readonly #rulesByMember = new Map<string, readonly string[]>();
  #rules: readonly string[] | undefined;

  constructor(spec: PeerSetSpec) {
    const { direction, peers, namedPorts } = spec;
    this.#spec = spec;
    this.chain = getChainName("peers", spec);
    const blocks = peers?.flatMap((peer) => acceptAddresses(direction, peer)) ?? ["-j ACCEPT"];
    this.blockRules = namedPorts === undefined ? [...new Set(blocks)] : [];
  }

  /** Whether the set accepts every address. */
  get acceptsAll(): boolean {
    return this.#spec.peers === undefined;
  }

  /** All rules of the chain. The array stays the same until a rule changes. */
  get rules(): readonly string[] {
    this.#rules ??= [...new Set([this.blockRules, ...this.#rulesByMember.values()].flat())];
    return this.#rules;
  }

  /** Adds, updates or removes a member, depending on whether it matches. */
  update(member: PolicyMember, namespaceLabels: Labels): void {
    const { direction, peers, namedPorts } = this.#spec;
    // The block rules cover the members in those blocks, unless their ports must be looked up.
    const candidates = namedPorts ? peers : (peers ?? []).filter(({ kind }) => kind === "members");
    if (!matchesPeers(candidates, member, namespaceLabels)) {
      this.remove(member.id);
      return;
    }
    const address = `${PEER_OPTIONS[direction]} ${member.address}/32`;
    const rules = namedPorts
      ?.flatMap((port) => matchNamedPort(port, member))
      .map((match) => `${address} ${match} -j ACCEPT`) ?? [`${address} -j ACCEPT`];
    this.#rulesByMember.set(member.id, rules);
    this.#rules = undefined;
  }

  remove(memberId: string): void {
    if (this.#rulesByMember.delete(memberId)) this.#rules = undefined;
  }
}

/** Returns the matches for the ports that a member declares under a name. */
export function matchNamedPort(
  { name, protocol }: NamedPort,
  { ports }: PolicyMember,
): readonly string[] {
  return ports
    .filter(({ Name, Protocol }) => Name === name && Protocol === protocol)
    .map(({ Port }) => matchPorts(protocol, Port));
}
