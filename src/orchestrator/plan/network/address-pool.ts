import {
  containsSubnet,
  formatSubnetAddress,
  getSubnetSize,
  parseSubnet,
  type Subnet,
} from "../../../lib/util/net/subnet.ts";
import type { NetworkIpam } from "../../../model/workload/index.ts";

/** How many released addresses a pool remembers. This bounds its memory and each search. */
const MAX_RELEASED_ADDRESSES = 4096;
/** How far into its range a pool may resume. Larger IPv6 offsets would lose precision. */
const MAX_RESUME_OFFSET = 2 ** 24;
/** Multiplier for Fibonacci hashing, which maps similar seeds to distant offsets. */
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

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
