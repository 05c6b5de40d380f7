import type { NodeNetworks } from "../../../../model/workload/index.ts";
import type { ForwardingEntry, ForwardingTable } from "./forwarding-table.ts";

/** Minimum time for which a released address stays reachable, so that its task can drain. */
const ADDRESS_LINGER_MS = 10_000;

/**
 * Keeps forwarding to a released address for a while, unless it is reused. A restore or a forced
 * deletion releases the address of a container that is still answering requests.
 */
export class LingeringAddressTracker {
  #tables: ReadonlyMap<string, ForwardingTable> = new Map();
  readonly #deadlines = new WeakMap<ForwardingEntry, number>();
  #hasEntries = false;

  /** Whether the last result had released addresses, which a later call will drop. */
  get hasEntries(): boolean {
    return this.#hasEntries;
  }

  /** Returns the current tables, by network ID, with the recently released addresses added. */
  extend(
    current: ReadonlyMap<string, ForwardingTable>,
    { networks }: Pick<NodeNetworks, "networks">,
    ownNodeId: string,
    now: number,
  ): ReadonlyMap<string, ForwardingTable> {
    const tables = new Map<string, ForwardingTable>();
    this.#hasEntries = false;
    for (const { network, members } of networks) {
      const table = new Map(current.get(network.id));
      const own = new Set(members[ownNodeId]?.flatMap((task) => task.split(" ")));
      for (const [address, entry] of this.#tables.get(network.id) ?? []) {
        // The proxy uses only IPv4, and an IPv6 entry would keep the MAC of a reused IPv4 address.
        if (table.has(address) || own.has(address) || address.includes(":")) continue;
        const deadline = this.#deadlines.get(entry) ?? now + ADDRESS_LINGER_MS;
        if (deadline <= now) continue;
        this.#deadlines.set(entry, deadline);
        table.set(address, entry);
        this.#hasEntries = true;
      }
      tables.set(network.id, table);
    }
    this.#tables = tables;
    return tables;
  }
}
