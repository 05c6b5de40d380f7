import { addressText, contains, parseSubnet, type Subnet, sizeOf } from "../../lib/util/subnet.ts";
import type { NetworkIpam } from "../../model/index.ts";

/** The addresses of one subnet of a network. Each is given again only after all others were. */
export class AddressPool {
  readonly version: 4 | 6;
  readonly #subnet: Subnet;
  /** Places in the subnet that may be given: from the first to before the second. */
  readonly #from: number;
  readonly #to: number;
  readonly #taken = new Set<number>();
  #next: number;

  private constructor(subnet: Subnet, range: Subnet, gateway: Subnet | undefined) {
    this.version = subnet.version;
    this.#subnet = subnet;
    const size = Number(sizeOf(subnet));
    const from = Number(range.first - subnet.first);
    // The first address names the network itself, the last one of IPv4 all that are in it.
    this.#from = Math.max(1, from);
    this.#to = Math.min(from + Number(sizeOf(range)), subnet.version === 4 ? size - 1 : size);
    this.#next = this.#from;
    if (gateway !== undefined) this.#taken.add(Number(gateway.first - subnet.first));
  }

  /** `undefined` for one that has no subnet yet. */
  static of({ Subnet = "", IPRange = "", Gateway = "" }: NetworkIpam["Config"][number]): AddressPool | undefined {
    const subnet = parseSubnet(Subnet);
    return subnet === undefined ? undefined : new AddressPool(subnet, parseSubnet(IPRange) ?? subnet, parseSubnet(Gateway));
  }

  /** The next free address, with the prefix length; `undefined`: all are taken. */
  take(): string | undefined {
    const count = this.#to - this.#from;
    for (let tries = 0; tries < count && tries <= this.#taken.size; tries++) {
      const at = this.#next;
      this.#next = at + 1 < this.#to ? at + 1 : this.#from;
      if (this.#taken.has(at)) continue;
      this.#taken.add(at);
      return `${addressText(this.#subnet, BigInt(at))}/${this.#subnet.bits}`;
    }
    return undefined;
  }

  /** Gives this address, without a prefix length, with one; `undefined`: it is taken, or none of these. */
  claim(address: string): string | undefined {
    const one = parseSubnet(address);
    if (one === undefined || !contains(this.#subnet, one)) return undefined;
    const at = Number(one.first - this.#subnet.first);
    if (at < 1 || this.#taken.has(at)) return undefined;
    this.#taken.add(at);
    return `${address}/${this.#subnet.bits}`;
  }

  /** Notes an address as taken or free; one of another subnet is none of its business. */
  mark(address: string, taken: boolean): void {
    const one = parseSubnet(address.slice(0, address.lastIndexOf("/")));
    if (one === undefined || !contains(this.#subnet, one)) return;
    const at = Number(one.first - this.#subnet.first);
    if (taken) this.#taken.add(at);
    else this.#taken.delete(at);
  }
}
