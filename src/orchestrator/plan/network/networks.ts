import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { type Explanation, explain } from "../../../model/index.ts";
import {
  getServiceView,
  type NetworkRow,
  type ServiceRow,
  type ServiceSpec,
  STACK_NAMESPACE_LABEL,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { AddressPool } from "./address-pool.ts";

/** How many virtual IPs of removed services the leader remembers. */
const MAX_PREVIOUS_VIRTUAL_IPS = 4096;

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
