import {
  containsSubnet,
  formatSubnetAddress,
  getSubnetSize,
  parseSubnet,
  type Subnet,
} from "../../lib/util/subnet.ts";
import type { NetworkIpam } from "../../model/workload/index.ts";

/**
 * Allocates addresses from one subnet in round-robin order, so a released address is reused last.
 */
export class AddressPool {
  readonly version: 4 | 6;
  readonly #subnet: Subnet;
  /** The allocatable offsets in the subnet, from `#from` (inclusive) to `#to` (exclusive). */
  readonly #from: number;
  readonly #to: number;
  readonly #taken = new Set<number>();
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
    const count = this.#to - this.#from;
    for (let tries = 0; tries < count && tries <= this.#taken.size; tries++) {
      const at = this.#next;
      this.#next = at + 1 < this.#to ? at + 1 : this.#from;
      if (this.#taken.has(at)) continue;
      this.#taken.add(at);
      return `${formatSubnetAddress(this.#subnet, BigInt(at))}/${this.#subnet.bits}`;
    }
    return undefined;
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
    this.#taken.add(at);
    return `${address}/${this.#subnet.bits}`;
  }

  /** Marks an address as used or free. Ignores addresses outside the subnet. */
  mark(address: string, taken: boolean): void {
    const one = parseSubnet(address.slice(0, address.lastIndexOf("/")));
    if (one === undefined || !containsSubnet(this.#subnet, one)) return;
    const at = Number(one.first - this.#subnet.first);
    if (taken) this.#taken.add(at);
    else this.#taken.delete(at);
  }
}
