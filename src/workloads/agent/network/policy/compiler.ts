import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { matchesLabelRequirements } from "../../../../lib/util/label-selector.ts";
import {
  coversPort,
  DNS_MEMBER_ID,
  type Labels,
  matchesPeers,
  NAMESPACE_NAME_LABEL,
  type PolicyDirection,
  type PolicyEntry,
  type PolicyMember,
  type PolicyPeer,
  type PolicyPort,
  type PolicyRule,
  type PortConfig,
  type TrafficPolicy,
} from "../../../../model/workload/index.ts";
import { acceptAddresses, DIRECTIONS, getChainName, matchPorts, PEER_OPTIONS } from "./chains.ts";

const DNS_PORT = 53;

/** The allowed connections of a local pod in one direction. All others are dropped. */
export interface Isolation {
  readonly podId: string;
  readonly direction: PolicyDirection;
  readonly address: string;
  readonly chain: string;
  /** The rules of the pod's chain, which jump to the chains of `peerSets`. */
  readonly rules: readonly string[];
  readonly peerSets: readonly PeerSet[];
  /** Whether the pod may query the cluster's DNS service. */
  readonly allowsDns: boolean;
  /** The pod's host ports, each with the sets among `peerSets` that may connect to it. */
  readonly hostPorts: readonly {
    readonly port: PortConfig;
    readonly peerSets: readonly PeerSet[];
  }[];
}

type Steps<T = void> = Generator<void, T>;

/**
 * Turns policies into the chains for one node's pods, without I/O. A changed member is compared
 * with the peer lists that local pods use, and a changed policy with the local pods.
 */
export class PolicyCompiler {
  readonly #nodeId: string;
  readonly #entries = new Map<string, PolicyEntry>();
  readonly #policies = new Map<string, TrafficPolicy>();
  readonly #members = new Map<string, PolicyMember>();
  readonly #localPods = new Map<string, PolicyMember>();
  readonly #namespaceLabels = new Map<string, Labels>();
  /** The peer sets that local pods use, by chain name. */
  readonly #peerSets = new Map<string, PeerSet>();
  readonly #isolations = new Map<string, readonly Isolation[]>();
  /** IDs of the local pods whose isolations must be built again. */
  readonly #outdated = new Set<string>();

  constructor(nodeId: string) {
    this.#nodeId = nodeId;
  }

  get entries(): ReadonlyMap<string, PolicyEntry> {
    return this.#entries;
  }

  /** Stores an entry, or removes it if `entry` is `undefined`. Yields after each unit of work. */
  *set(id: string, entry: PolicyEntry | undefined): Steps {
    const before = this.#entries.get(id);
    const known = entry ?? before;
    if (known === undefined || deepEqual(before, entry)) return;
    if (entry === undefined) this.#entries.delete(id);
    else this.#entries.set(id, entry);
    switch (known.kind) {
      case "policy":
        return this.#setPolicy(id, entry && known);
      case "member":
        return yield* this.#setMember(id, entry && known);
      case "namespace":
        return yield* this.#setNamespace(known.name, entry && known.labels);
    }
  }

  /**
   * Returns the isolations of the local pods. Those of unaffected pods are not built again. An
   * isolated pod whose ID is in `frozen` keeps its isolations, even if its policies have changed.
   */
  *compile(frozen?: ReadonlySet<string>): Steps<readonly Isolation[]> {
    const hasChanged = this.#outdated.size > 0;
    for (const id of this.#outdated) {
      if (frozen?.has(id) && this.#isolations.get(id)?.length) continue;
      this.#outdated.delete(id);
      const pod = this.#localPods.get(id);
      if (pod === undefined) this.#isolations.delete(id);
      else this.#isolations.set(id, yield* this.#isolate(pod));
    }
    const isolations = [...this.#isolations.values()].flat();
    if (hasChanged) {
      const used = new Set(isolations.flatMap(({ peerSets }) => peerSets));
      for (const [chain, set] of this.#peerSets) if (!used.has(set)) this.#peerSets.delete(chain);
    }
    return isolations;
  }

  #setPolicy(id: string, policy: TrafficPolicy | undefined): void {
    const versions = [this.#policies.get(id), policy];
    if (policy === undefined) this.#policies.delete(id);
    else this.#policies.set(id, policy);
    for (const pod of this.#localPods.values())
      if (versions.some((version) => version && selects(version, pod))) this.#outdated.add(pod.id);
  }

  *#setMember(id: string, member: PolicyMember | undefined): Steps {
    if (member === undefined) this.#members.delete(id);
    else this.#members.set(id, member);
    if (this.#localPods.delete(id)) this.#outdated.add(id);
    if (member?.nodeId === this.#nodeId) {
      this.#localPods.set(id, member);
      this.#outdated.add(id);
    }
    // `Isolation.allowsDns` depends on this member.
    if (id === DNS_MEMBER_ID) for (const podId of this.#localPods.keys()) this.#outdated.add(podId);
    for (const set of this.#peerSets.values())
      yield member ? set.update(member, this.#getNamespaceLabels(member)) : set.remove(id);
  }

  *#setNamespace(name: string, labels: Labels | undefined): Steps {
    if (labels === undefined) this.#namespaceLabels.delete(name);
    else this.#namespaceLabels.set(name, { ...labels, [NAMESPACE_NAME_LABEL]: name });
    for (const member of this.#members.values())
      if (member.namespace === name) yield* this.#setMember(member.id, member);
  }

  #getNamespaceLabels({ namespace }: PolicyMember): Labels {
    return this.#namespaceLabels.get(namespace) ?? { [NAMESPACE_NAME_LABEL]: namespace };
  }

  *#isolate(pod: PolicyMember): Steps<readonly Isolation[]> {
    const policies = [...this.#policies.values()]
      .filter((policy) => selects(policy, pod))
      .sort((a, b) => (a.id < b.id ? -1 : 1));
    const isolations: Isolation[] = [];
    for (const direction of DIRECTIONS) {
      if (policies.every((policy) => policy[direction] === undefined)) continue;
      const allowed = policies.flatMap((policy) => policy[direction] ?? []);
      const peerSets = new Set<PeerSet>();
      const rules = new Set<string>();
      const hostPorts = (direction === "ingress" ? (pod.hostPorts ?? []) : []).map((port) => ({
        port,
        peerSets: [] as PeerSet[],
      }));
      for (const rule of allowed)
        for (const { spec, matches } of listJumps(rule, direction, pod)) {
          const set = yield* this.#ensurePeerSet(spec);
          peerSets.add(set);
          for (const match of matches) rules.add(`${match} -j ${set.chain}`.trimStart());
          for (const { port, peerSets: admitted } of hostPorts)
            if (coversPort(rule, port, pod)) admitted.push(set);
        }
      isolations.push({
        podId: pod.id,
        direction,
        address: pod.address,
        chain: getChainName("pod", [pod.id, direction]),
        // A pod can always reach itself, which it may do through its Service.
        rules: [`-s ${pod.address}/32 -d ${pod.address}/32 -j ACCEPT`, ...rules, "-j DROP"],
        peerSets: [...peerSets],
        allowsDns: direction === "egress" && allowed.some((rule) => this.#allowsDns(rule)),
        hostPorts,
      });
    }
    yield;
    return isolations;
  }

  *#ensurePeerSet(spec: PeerSetSpec): Steps<PeerSet> {
    const known = this.#peerSets.get(getChainName("peers", spec));
    if (known !== undefined) return known;
    const set = new PeerSet(spec);
    for (const member of this.#members.values())
      yield set.update(member, this.#getNamespaceLabels(member));
    this.#peerSets.set(set.chain, set);
    return set;
  }

  #allowsDns({ peers, ports }: PolicyRule): boolean {
    const dns = this.#members.get(DNS_MEMBER_ID);
    if (dns === undefined || !matchesPeers(peers, dns, this.#getNamespaceLabels(dns))) return false;
    return (
      ports?.some((port) =>
        "name" in port
          ? matchNamedPort(port, dns).length > 0
          : port.first <= DNS_PORT && DNS_PORT <= port.last,
      ) ?? true
    );
  }
}

function selects({ namespace, selector }: TrafficPolicy, pod: PolicyMember): boolean {
  return namespace === pod.namespace && matchesLabelRequirements(selector, pod.labels);
}

/**
 * Returns the peer sets of a rule, each with the port matches that lead to it. The destination
 * resolves a port's name: the pod itself for ingress, and each peer for egress.
 */
function listJumps(
  { peers, ports }: PolicyRule,
  direction: PolicyDirection,
  pod: PolicyMember,
): readonly { readonly spec: PeerSetSpec; readonly matches: readonly string[] }[] {
  const spec = { direction, peers };
  if (ports === undefined) return [{ spec, matches: [""] }];
  const namedPorts = ports.filter((port) => "name" in port);
  const matches = ports.flatMap((port) => {
    if (!("name" in port)) return matchPorts(port.protocol, port.first, port.last);
    return direction === "ingress" ? matchNamedPort(port, pod) : [];
  });
  const asksPeers = direction === "egress" && namedPorts.length > 0;
  return [
    ...(matches.length > 0 ? [{ spec, matches }] : []),
    ...(asksPeers ? [{ spec: { ...spec, namedPorts }, matches: [""] }] : []),
  ];
}

type NamedPort = Extract<PolicyPort, { readonly name: string }>;

interface PeerSetSpec {
  readonly direction: PolicyDirection;
  /** `undefined` stands for all peers. */
  readonly peers: readonly PolicyPeer[] | undefined;
  /** If set, accepts only these ports of the members, each of which may use other numbers. */
  readonly namedPorts?: readonly NamedPort[];
}

/** The chain that accepts one list of peers. All rules with that list share it. */
class PeerSet {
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
function matchNamedPort({ name, protocol }: NamedPort, { ports }: PolicyMember): readonly string[] {
  return ports
    .filter(({ Name, Protocol }) => Name === name && Protocol === protocol)
    .map(({ Port }) => matchPorts(protocol, Port));
}
