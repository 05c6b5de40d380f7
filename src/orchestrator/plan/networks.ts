import { deepEqual } from "../../lib/util/deep-equal.ts";
import type { NetworkRow } from "../../model/index.ts";
import { AddressPool } from "./address-pool.ts";

interface Network {
  readonly row: NetworkRow;
  readonly pools: readonly AddressPool[];
  /** Why it has no subnet. */
  readonly fault?: string;
}

/** An address for each version of IP that the network has, or what keeps it from giving any. */
export type Given = { readonly addresses: readonly string[] } | { readonly fault: string; readonly full: boolean };

/** The cluster's networks and their addresses. Follows the store, and plans that are not written yet. */
export class Networks {
  readonly #networks = new Map<string, Network>();

  get(id: string): NetworkRow | undefined {
    return this.#networks.get(id)?.row;
  }

  rows(): readonly NetworkRow[] {
    return [...this.#networks.values()].map(({ row }) => row);
  }

  /** The network of ports that are published on all nodes. */
  get ingress(): string | undefined {
    for (const { row } of this.#networks.values()) if (row.spec.Ingress) return row.id;
    return undefined;
  }

  put(id: string, row: NetworkRow | undefined): void {
    const before = this.#networks.get(id);
    if (row === undefined) this.#networks.delete(id);
    else if (before !== undefined && deepEqual(before.row.ipam, row.ipam)) this.#networks.set(id, { row, pools: before.pools });
    else this.#networks.set(id, { row, pools: row.ipam.Config.flatMap((config) => AddressPool.of(config) ?? []) });
    if (before?.row.containers === row?.containers) return;
    for (const { address } of before?.row.containers ?? []) this.mark(id, [address], false);
    for (const { address } of row?.containers ?? []) this.mark(id, [address], true);
  }

  /** Notes why a network can have no subnet. */
  refuse(id: string, fault: string): void {
    const network = this.#networks.get(id);
    if (network !== undefined) this.#networks.set(id, { ...network, fault });
  }

  /** Notes addresses (with their prefix lengths) as taken or free. */
  mark(networkId: string, addresses: readonly string[], taken: boolean): void {
    for (const pool of this.#networks.get(networkId)?.pools ?? []) for (const address of addresses) pool.mark(address, taken);
  }

  /** Gives a certain address, with its prefix length, when it is free. */
  claim(networkId: string, address: string): string | undefined {
    for (const pool of this.#networks.get(networkId)?.pools ?? []) {
      const given = pool.claim(address);
      if (given !== undefined) return given;
    }
    return undefined;
  }

  /** Gives free addresses; they count as taken once they are marked. */
  give(networkId: string): Given {
    const network = this.#networks.get(networkId);
    if (network === undefined) return { fault: `network ${networkId} is gone`, full: false };
    const { row, pools, fault } = network;
    // Networks that each engine has for itself give their own.
    if (row.spec.Driver !== "overlay" && row.ipam.Config.length === 0) return { addresses: [] };
    if (pools.length === 0) return { fault: `network ${row.spec.Name} has no subnet${fault === undefined ? "" : `: ${fault}`}`, full: false };
    const addresses: string[] = [];
    for (const version of new Set(pools.map((pool) => pool.version))) {
      const address = firstOf(pools.filter((pool) => pool.version === version));
      if (address !== undefined) addresses.push(address);
      else {
        this.mark(networkId, addresses, false);
        return { fault: `network ${row.spec.Name} has no free address`, full: true };
      }
    }
    return { addresses };
  }
}

function firstOf(pools: readonly AddressPool[]): string | undefined {
  for (const pool of pools) {
    const address = pool.take();
    if (address !== undefined) return address;
  }
  return undefined;
}
