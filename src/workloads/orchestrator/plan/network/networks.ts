import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import {
  containsSubnet,
  formatSubnetAddress,
  getSubnetSize,
  parseSubnet,
  type Subnet,
} from "../../../../lib/util/net/subnet.ts";
import { type Explanation, explain } from "../../../../model/index.ts";
import {
  getServiceView,
  type NetworkIpam,
  type NetworkRow,
  type ServiceRow,
  type ServiceSpec,
  STACK_NAMESPACE_LABEL,
  type TaskRow,
} from "../../../../model/workload/index.ts";

/** How many virtual IPs of removed services the leader remembers. */
const MAX_PREVIOUS_VIRTUAL_IPS = 4096;

/** How many released addresses a pool remembers. This bounds its memory and each search. */
const MAX_RELEASED_ADDRESSES = 4096;
/** How far into its range a pool may resume. Larger IPv6 offsets would lose precision. */
const MAX_RESUME_OFFSET = 2 ** 24;
/** Multiplier for Fibonacci hashing, which maps similar seeds to distant offsets. */
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

interface Network {
  readonly row: NetworkRow;
  readonly pools: readonly AddressPool[];
  /** Why subnet allocation failed. */
  readonly error?: string;
}

/** One address for each of the network's IP versions, or the reason why allocation failed. */
export type AddressAllocation =
  | { readonly addresses: readonly string[] }
  | { readonly error: Explanation; readonly full: boolean };

/**
 * Tracks the cluster's networks and their address allocations, including plans that are not written
 * yet.
 */
export class NetworkAllocator {
  readonly #networks = new Map<string, Network>();
  /** The virtual IPs of removed services by the keys of their names, oldest first. */
  readonly #previousVirtualIps = new Map<string, string>();

  get(id: string): NetworkRow | undefined {
    return this.#networks.get(id)?.row;
  }

  rows(): readonly NetworkRow[] {
    return [...this.#networks.values()].map(({ row }) => row);
  }

  /** The ID of the ingress network. */
  get ingress(): string | undefined {
    for (const { row } of this.#networks.values()) if (row.spec.Ingress) return row.id;
    return undefined;
  }

  put(id: string, row: NetworkRow | undefined): void {
    const before = this.#networks.get(id);
    if (row === undefined) this.#networks.delete(id);
    else if (before !== undefined && deepEqual(before.row.ipam, row.ipam))
      this.#networks.set(id, { row, pools: before.pools });
    else
      this.#networks.set(id, {
        row,
        pools: row.ipam.Config.flatMap((config) => AddressPool.of(config) ?? []),
      });
    if (before?.row.containers === row?.containers) return;
    for (const { address } of before?.row.containers ?? []) this.mark(id, [address], false);
    for (const { address } of row?.containers ?? []) this.mark(id, [address], true);
  }

  /** Records why a network's subnet allocation failed. */
  recordFailure(id: string, error: string): void {
    const network = this.#networks.get(id);
    if (network !== undefined) this.#networks.set(id, { ...network, error });
  }

  /** Marks addresses in CIDR notation as used or free. */
  mark(networkId: string, addresses: readonly string[], taken: boolean): void {
    for (const pool of this.#networks.get(networkId)?.pools ?? [])
      for (const address of addresses) pool.mark(address, taken);
  }

  /** Delays the reuse of the addresses of a task that ended under an earlier leader. */
  avoidAddressesOf({ networks }: TaskRow): void {
    for (const { networkId, addresses } of networks)
      for (const pool of this.#networks.get(networkId)?.pools ?? [])
        for (const address of addresses) pool.avoid(address);
  }

  /** Moves allocation away from an earlier leader's addresses. Yields after each pool. */
  *resume(seed: number): Generator<void, void> {
    for (const { pools } of this.#networks.values())
      for (const pool of pools) yield pool.resume(seed);
  }

  /** Allocates a specific address if it is free, and returns it with its prefix length. */
  claim(networkId: string, address: string): string | undefined {
    for (const pool of this.#networks.get(networkId)?.pools ?? []) {
      const claimed = pool.claim(address);
      if (claimed !== undefined) return claimed;
    }
    return undefined;
  }

  /** Remembers the virtual IPs of a removed service, without reserving them. */
  rememberVirtualIps({ spec, endpoint }: ServiceRow): void {
    const previous = this.#previousVirtualIps;
    for (const { networkId, address } of endpoint.virtualIps)
      for (const key of listNameKeys(networkId, spec)) {
        previous.delete(key);
        previous.set(key, address.slice(0, address.lastIndexOf("/")));
        const [oldest = key] = previous.keys();
        if (previous.size > MAX_PREVIOUS_VIRTUAL_IPS) previous.delete(oldest);
      }
  }

  /** Allocates the virtual IP that a removed service with one of these names had, if it is free. */
  reclaimVirtualIp(networkId: string, spec: ServiceSpec): string | undefined {
    for (const key of listNameKeys(networkId, spec)) {
      const address = this.#previousVirtualIps.get(key);
      const claimed = address === undefined ? undefined : this.claim(networkId, address);
      if (claimed !== undefined) return claimed;
    }
    return undefined;
  }

  /** Allocates a free address for each of the network's IP versions. */
  allocate(networkId: string): AddressAllocation {
    const network = this.#networks.get(networkId);
    if (network === undefined)
      return { error: explain("network-gone", { name: networkId }), full: false };
    const { row, pools, error } = network;
    // On node-local networks, each engine assigns the addresses.
    if (row.spec.Driver !== "overlay" && row.ipam.Config.length === 0) return { addresses: [] };
    if (pools.length === 0) {
      const what = explain("network-no-subnet", { name: row.spec.Name });
      return { error: error ? explain("because", { what, reason: error }) : what, full: false };
    }
    const addresses: string[] = [];
    for (const version of new Set(pools.map((pool) => pool.version))) {
      const address = takeFirstFree(pools.filter((pool) => pool.version === version));
      if (address !== undefined) addresses.push(address);
      else {
        this.mark(networkId, addresses, false);
        return { error: explain("network-full", { name: row.spec.Name }), full: true };
      }
    }
    return { addresses };
  }
}

function takeFirstFree(pools: readonly AddressPool[]): string | undefined {
  for (const pool of pools) {
    const address = pool.take();
    if (address !== undefined) return address;
  }
  return undefined;
}

/** Returns a key for each of a service's names on a network. An alias is scoped to its project. */
function listNameKeys(networkId: string, spec: ServiceSpec): string[] {
  const { Name, Labels } = spec;
  const view = getServiceView(spec);
  const networks = view.task.networks ?? view.networks;
  const aliases = networks.find(({ Target }) => Target === networkId)?.Aliases ?? [];
  const project = Labels[STACK_NAMESPACE_LABEL] ?? "";
  return [`${networkId}/${Name}`, ...aliases.map((alias) => `${networkId}/${project}/${alias}`)];
}

/**
 * Allocates addresses from one subnet in round-robin order, and reuses released ones last. A node
 * whose agent is down still applies the previous holder's routes and policies to an address.
 */
export class AddressPool {
  readonly version: 4 | 6;
  readonly #subnet: Subnet;
  /** The allocatable offsets in the subnet, from `#from` (inclusive) to `#to` (exclusive). */
  readonly #from: number;
  readonly #to: number;
  readonly #taken = new Set<number>();
  /** Free offsets that were in use recently, oldest first. */
  readonly #released = new Set<number>();
  #next: number;

  private constructor(subnet: Subnet, range: Subnet, gateway: Subnet | undefined) {
    this.version = subnet.version;
    this.#subnet = subnet;
    const size = Number(getSubnetSize(subnet));
    const from = Number(range.first - subnet.first);
    // Skip the network address and the IPv4 broadcast address.
    this.#from = Math.max(1, from);
    this.#to = Math.min(
      from + Number(getSubnetSize(range)),
      subnet.version === 4 ? size - 1 : size,
    );
    this.#next = this.#from;
    if (gateway !== undefined) this.#taken.add(Number(gateway.first - subnet.first));
  }

  /** Creates a pool, or returns `undefined` if the config has no subnet yet. */
  static of({
    Subnet = "",
    IPRange = "",
    Gateway = "",
  }: NetworkIpam["Config"][number]): AddressPool | undefined {
    const subnet = parseSubnet(Subnet);
    return subnet === undefined
      ? undefined
      : new AddressPool(subnet, parseSubnet(IPRange) ?? subnet, parseSubnet(Gateway));
  }

  /**
   * Allocates the next free address, with its prefix length. Returns `undefined` if the pool is
   * exhausted.
   */
  take(): string | undefined {
    const at = this.#findUnused() ?? this.#released.values().next().value;
    if (at === undefined) return undefined;
    this.#occupy(at);
    return `${formatSubnetAddress(this.#subnet, BigInt(at))}/${this.#subnet.bits}`;
  }

  /**
   * Continues in the middle half of the largest unused range, at a point that `seed` selects. A new
   * leader cannot know the addresses of deleted tasks, but they tend to be close to those in use.
   */
  resume(seed: number): void {
    const end = Math.min(this.#to, this.#from + MAX_RESUME_OFFSET);
    const used = [...this.#taken, ...this.#released].filter((at) => at >= this.#from && at < end);
    // A network with only its gateway has no members that could remember an address.
    if (used.length <= 1) return;
    let largest = { start: this.#from, size: 0 };
    let start = this.#from;
    for (const at of Float64Array.from([...used, end]).sort()) {
      if (at - start > largest.size) largest = { start, size: at - start };
      start = at + 1;
    }
    const fraction = 0.25 + ((seed * GOLDEN_RATIO) % 1) / 2;
    this.#next = largest.start + Math.floor(largest.size * fraction);
  }

  /**
   * Allocates a specific address and returns it with its prefix length. Returns `undefined` if it
   * is in use or outside the subnet.
   */
  claim(address: string): string | undefined {
    const one = parseSubnet(address);
    if (one === undefined || !containsSubnet(this.#subnet, one)) return undefined;
    const at = Number(one.first - this.#subnet.first);
    if (at < 1 || this.#taken.has(at)) return undefined;
    this.#occupy(at);
    return `${address}/${this.#subnet.bits}`;
  }

  /** Marks an address as used or free. Ignores addresses outside the subnet. */
  mark(address: string, taken: boolean): void {
    const at = this.#findOffset(address);
    if (at === undefined) return;
    if (taken) this.#occupy(at);
    else if (this.#taken.delete(at)) this.#rememberRelease(at);
  }

  /** Treats an address as just released, unless it is in use. */
  avoid(address: string): void {
    const at = this.#findOffset(address);
    if (at !== undefined && !this.#taken.has(at)) this.#rememberRelease(at);
  }

  #findOffset(address: string): number | undefined {
    const one = parseSubnet(address.slice(0, address.lastIndexOf("/")));
    if (one === undefined || !containsSubnet(this.#subnet, one)) return undefined;
    return Number(one.first - this.#subnet.first);
  }

  /** Advances to the next offset that is neither in use nor recently released, and returns it. */
  #findUnused(): number | undefined {
    const count = Math.min(this.#to - this.#from, this.#taken.size + this.#released.size + 1);
    for (let tries = 0; tries < count; tries++) {
      const at = this.#next;
      this.#next = at + 1 < this.#to ? at + 1 : this.#from;
      if (!this.#taken.has(at) && !this.#released.has(at)) return at;
    }
    return undefined;
  }

  #occupy(at: number): void {
    this.#taken.add(at);
    this.#released.delete(at);
  }

  #rememberRelease(at: number): void {
    // A container can claim an address outside the allocatable range.
    if (at < this.#from || at >= this.#to) return;
    this.#released.add(at);
    if (this.#released.size <= MAX_RELEASED_ADDRESSES) return;
    const [oldest = at] = this.#released;
    this.#released.delete(oldest);
  }
}
