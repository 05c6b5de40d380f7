import { isIPv4 } from "node:net";
import { containsAddress, parseSubnet } from "../../../lib/util/subnet.ts";
import type { NetworkRow, TrafficService, TrafficTask } from "../../../model/index.ts";
import type { VirtualAddresses } from "./ports.ts";
import { taskChanges } from "./task-changes.ts";

/** Before the name of a service: the addresses of its tasks, not that of the service. */
const TASKS = "tasks.";

/**
 * What containers find under the names of services, of their tasks, and under aliases: addresses on the networks that both sides have. A service has one of its own,
 * unless it wants none or this node cannot balance: then its name gives all its tasks.
 * Containers that are no tasks are found by their own names.
 */
export class ServiceNames {
  readonly #virtualAddresses: Pick<VirtualAddresses, "work"> | undefined;
  readonly #services = new Map<string, TrafficService>();
  /** Ids of services, by each name that leads to one of them, with how many times the service and its tasks have that name. */
  readonly #byName = new Map<string, Map<string, number>>();
  /** Networks of the containers of this node, by each of their addresses. */
  #clients: ReadonlyMap<string, readonly string[]> = new Map();
  /** Containers that are no tasks, by each of their names; addresses with prefix lengths. */
  #attached: ReadonlyMap<string, readonly { readonly networkId: string; readonly address: string }[]> = new Map();
  /** The network and address of each of those, also before it has names. */
  #attachedAddresses: readonly (readonly [string, string])[] = [];
  /** An address on each network, with its prefix length. */
  readonly #subnets = new Map<string, string>();

  constructor(virtualAddresses?: Pick<VirtualAddresses, "work">) {
    this.#virtualAddresses = virtualAddresses;
  }

  /** `undefined`: the service is gone. */
  update(id: string, service: TrafficService | undefined): void {
    const before = this.#services.get(id);
    // One that is on no network is found by nobody.
    const after = service !== undefined && isOnNetworks(service) ? service : undefined;
    const { removed, added } = taskChanges(before, after);
    for (const name of namesOf(before, removed)) this.#count(name, id, -1);
    for (const name of namesOf(after, added)) this.#count(name, id, 1);
    if (after === undefined) this.#services.delete(id);
    else this.#services.set(id, after);
    for (const { networkId, address } of after?.virtualIps ?? []) this.#subnets.set(networkId, address);
    for (const { networks } of added) for (const { networkId, addresses } of networks) for (const address of addresses) this.#subnets.set(networkId, address);
  }

  /** The tasks of this node, running or not: a container may look for others before it is healthy itself. */
  set clients(tasks: readonly Pick<TrafficTask, "networks">[]) {
    this.#clients = new Map(
      tasks.flatMap(({ networks }) => {
        const ids = networks.map(({ networkId }) => networkId);
        return networks.flatMap(({ addresses }) => addresses.map((address) => [bare(address), ids] as const));
      }),
    );
  }

  /** Those that containers of this node are on, with the containers of all nodes that are no tasks. */
  set networks(networks: readonly Pick<NetworkRow, "id" | "containers">[]) {
    const attached = new Map<string, { readonly networkId: string; readonly address: string }[]>();
    for (const { id, containers = [] } of networks) {
      for (const { address, names = [] } of containers) {
        for (const name of new Set(names.map((one) => one.toLowerCase()))) attached.set(name, [...(attached.get(name) ?? []), { networkId: id, address }]);
      }
    }
    this.#attached = attached;
    this.#attachedAddresses = networks.flatMap(({ id, containers = [] }) => containers.map(({ address }) => [id, address] as const));
  }

  clear(): void {
    for (const id of [...this.#services.keys()]) this.update(id, undefined);
    this.#subnets.clear();
  }

  /** Addresses that a name has for the container at `address`; `undefined`: it is no name of the cluster, or not for this container. */
  find(name: string, address: string): readonly string[] | undefined {
    const asked = name.toLowerCase();
    const ofTasks = asked.startsWith(TASKS);
    const plain = ofTasks ? asked.slice(TASKS.length) : asked;
    const ids = this.#byName.get(plain);
    const attached = this.#attached.get(asked);
    if (ids === undefined && attached === undefined) return undefined;
    const networks = this.#clients.get(address) ?? this.#networksAround(address);
    const found = new Set((attached ?? []).filter(({ networkId }) => networks.includes(networkId)).map((one) => bare(one.address)));
    let isKnown = found.size > 0;
    for (const id of ids?.keys() ?? []) {
      const service = this.#services.get(id);
      if (service === undefined || !networksOf(service).some((network) => networks.includes(network))) continue;
      isKnown = true;
      const meant = { networks, name: plain, isService: service.name.toLowerCase() === plain };
      const own = ofTasks || this.#virtualAddresses?.work !== true ? [] : virtualAddressesOf(service, meant);
      for (const one of own.length > 0 ? own : service.tasks.flatMap((task) => addressesOf(task, meant))) found.add(one);
    }
    return isKnown ? [...found] : undefined;
  }

  #count(name: string, serviceId: string, change: 1 | -1): void {
    const counts = this.#byName.get(name) ?? new Map<string, number>();
    const count = (counts.get(serviceId) ?? 0) + change;
    if (count === 0) counts.delete(serviceId);
    else counts.set(serviceId, count);
    if (counts.size === 0) this.#byName.delete(name);
    else this.#byName.set(name, counts);
  }

  /** For containers that are no tasks: the networks whose subnets their address is in. */
  #networksAround(address: string): readonly string[] {
    if (!isIPv4(address)) return [];
    return [...this.#subnets, ...this.#attachedAddresses].filter(([, other]) => containsAddress(parseSubnet(other), address)).map(([networkId]) => networkId);
  }
}

function namesOf(service: TrafficService | undefined, tasks: readonly TrafficTask[]): readonly string[] {
  const names = tasks.flatMap((task) => [task.name, task.hostname, ...task.networks.flatMap(({ aliases }) => aliases)]);
  return [service?.name ?? "", ...names].filter((one) => one !== "").map((one) => one.toLowerCase());
}

function isOnNetworks({ virtualIps, tasks }: TrafficService): boolean {
  return virtualIps.length > 0 || tasks.some(({ networks }) => networks.length > 0);
}

function networksOf({ virtualIps, tasks }: TrafficService): readonly string[] {
  return [...virtualIps, ...tasks.flatMap(({ networks }) => networks)].map(({ networkId }) => networkId);
}

interface Asked {
  /** Of whoever asks. */
  readonly networks: readonly string[];
  readonly name: string;
  /** The name is that of the service. */
  readonly isService: boolean;
}

/** Of a service that a name means, on networks that its asker has too; empty: the name means single tasks. */
function virtualAddressesOf({ virtualIps, tasks }: TrafficService, asked: Asked): readonly string[] {
  const isMeant = (networkId: string): boolean =>
    asked.isService || tasks.some(({ networks }) => networks.some((network) => network.networkId === networkId && hasAlias(network, asked.name)));
  return virtualIps.filter(({ networkId }) => asked.networks.includes(networkId) && isMeant(networkId)).map(({ address }) => bare(address));
}

/** Of a task that a name means, on networks that its asker has too. An alias holds on its network alone. */
function addressesOf({ name, hostname, networks }: TrafficTask, asked: Asked): readonly string[] {
  const isMeant = asked.isService || name.toLowerCase() === asked.name || hostname.toLowerCase() === asked.name;
  return networks
    .filter((network) => asked.networks.includes(network.networkId) && (isMeant || hasAlias(network, asked.name)))
    .flatMap(({ addresses }) => addresses.map(bare));
}

function hasAlias({ aliases }: TrafficTask["networks"][number], name: string): boolean {
  return aliases.some((alias) => alias.toLowerCase() === name);
}

/** Without its prefix length. */
function bare(address: string): string {
  return address.split("/")[0] ?? "";
}
