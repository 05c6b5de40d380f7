import { isIPv4 } from "node:net";
import { addToCount, appendToGroup } from "../../../../lib/util/collections/maps.ts";
import {
  containsAddress,
  parseSubnet,
  stripPrefixLength,
} from "../../../../lib/util/net/subnet.ts";
import {
  ENDPOINT_DOMAIN,
  type NetworkRow,
  type ServiceRoutingInfo,
  TASK_STATES,
  type TaskRoutingInfo,
  type TaskState,
} from "../../../../model/workload/index.ts";
import type { VirtualIpBalancer } from "./interfaces.ts";
import { diffTasks } from "./task-changes.ts";

/** Name prefix that resolves to a service's task addresses instead of its virtual IP. */
const TASKS_PREFIX = "tasks.";
/**
 * The last search domain of a pod. Docker Engine does not forward a query for a single label from a
 * container that sets `ndots`, so a pod's query for a Swarm service arrives only with this suffix.
 */
const POD_SEARCH_SUFFIX = `.${ENDPOINT_DOMAIN}`;

/** A task on this node. The saved routing table does not record its state. */
interface LocalTask extends Pick<TaskRoutingInfo, "networks"> {
  readonly serviceId?: string;
  readonly status?: { readonly state: TaskState };
}

/** The inputs of a node's name resolution other than the routing table. */
export interface LocalNameState {
  readonly clients: readonly LocalTask[];
  readonly networks: readonly Pick<NetworkRow, "id" | "containers">[];
  readonly hasVirtualIps: boolean;
  readonly hasEndpointClients: boolean;
}

/** Everything that another process needs to resolve names as this one does. */
export interface NameState {
  readonly services: readonly ServiceRoutingInfo[];
  readonly local: LocalNameState;
}

/**
 * Resolves service names, task names and aliases for containers. Results contain only addresses on
 * one of the client's networks: see `chooseNetwork`. A service name resolves to the service's virtual
 * IP. If there is no virtual IP or this node cannot load-balance, the name resolves to all task
 * addresses. Standalone containers resolve by their own names.
 *
 * For a task of a Compose service, the service's names resolve to the task itself, so that its
 * health check tests no other replica and its server can listen on such a name.
 */
export class ServiceNameResolver {
  readonly #virtualAddresses: Pick<VirtualIpBalancer, "work"> | undefined;
  readonly #services = new Map<string, ServiceRoutingInfo>();
  /**
   * Maps each DNS name to the IDs of the services that use it, with a reference count for each
   * service.
   */
  readonly #byName = new Map<string, Map<string, number>>();
  /** The local tasks, keyed by each of their addresses. */
  #clients: ReadonlyMap<string, LocalTask> = new Map();
  /** Standalone containers by name. Addresses include prefix lengths. */
  #attached: ReadonlyMap<
    string,
    readonly { readonly networkId: string; readonly address: string }[]
  > = new Map();
  /**
   * Network ID and address of each standalone container, including containers whose names have not
   * been reported yet.
   */
  #attachedAddresses: readonly (readonly [string, string])[] = [];
  /** One address with its prefix length per network, used to identify the subnet. */
  readonly #subnets = new Map<string, string>();

  constructor(virtualAddresses?: Pick<VirtualIpBalancer, "work">) {
    this.#virtualAddresses = virtualAddresses;
  }

  /** Updates a service, or removes it if `service` is `undefined`. */
  update(id: string, service: ServiceRoutingInfo | undefined): void {
    const before = this.#services.get(id);
    // A service without networks cannot be resolved by any container.
    const after = service && (service.networkOwner || isOnNetworks(service)) ? service : undefined;
    const { removed, added } = diffTasks(before, after);
    for (const name of listNames(before, removed)) this.#count(name, id, -1);
    for (const name of listNames(after, added)) this.#count(name, id, 1);
    if (after === undefined) this.#services.delete(id);
    else this.#services.set(id, after);
    for (const { networkId, address } of after?.virtualIps ?? [])
      this.#subnets.set(networkId, address);
    for (const { networks } of added)
      for (const { networkId, addresses } of networks)
        for (const address of addresses) this.#subnets.set(networkId, address);
  }

  /**
   * Sets this node's tasks. Tasks that are not running yet are included, because a container may
   * make DNS queries before it is healthy. Ended tasks are skipped, because their addresses are
   * reused.
   */
  set clients(tasks: readonly LocalTask[]) {
    const isLive = ({ status }: LocalTask): boolean =>
      TASK_STATES.indexOf(status?.state ?? "running") <= TASK_STATES.indexOf("running");
    this.#clients = new Map(
      tasks
        .filter(isLive)
        .flatMap((task) =>
          task.networks.flatMap(({ addresses }) =>
            addresses.map((address) => [stripPrefixLength(address), task] as const),
          ),
        ),
    );
  }

  /**
   * Sets the networks that local containers are attached to. Each network lists its standalone
   * containers from all nodes.
   */
  set networks(networks: readonly Pick<NetworkRow, "id" | "containers">[]) {
    const attached = new Map<string, { readonly networkId: string; readonly address: string }[]>();
    for (const { id, containers = [] } of networks) {
      for (const { address, names = [] } of containers) {
        for (const name of new Set(names.map((one) => one.toLowerCase())))
          appendToGroup(attached, name, { networkId: id, address });
      }
    }
    this.#attached = attached;
    this.#attachedAddresses = networks.flatMap(({ id, containers = [] }) =>
      containers.map(({ address }) => [id, address] as const),
    );
  }

  clear(): void {
    for (const id of [...this.#services.keys()]) this.update(id, undefined);
    this.#subnets.clear();
  }

  /**
   * Resolves a name for the container at `address`. Returns `undefined` if the name is unknown or
   * not visible to that container.
   */
  find(name: string, address: string): readonly string[] | undefined {
    const full = name.toLowerCase();
    const [label = ""] = full.split(".", 1);
    const isPodSearch = full === label + POD_SEARCH_SUFFIX && !this.#byName.has(full);
    const query = isPodSearch ? label : full;
    const wantsTasks = query.startsWith(TASKS_PREFIX);
    const plain = wantsTasks ? query.slice(TASKS_PREFIX.length) : query;
    const ids = this.#byName.get(plain);
    const attached = this.#attached.get(query);
    if (ids === undefined && attached === undefined) return undefined;
    const client = this.#clients.get(address);
    const networks =
      client?.networks.map(({ networkId }) => networkId) ?? this.#findNetworksContaining(address);
    const project = this.#services.get(client?.serviceId ?? "")?.project;
    const holders: NameHolder[] = (attached ?? [])
      .filter(({ networkId }) => networks.includes(networkId))
      .map((one) => ({
        networkId: one.networkId,
        addresses: [stripPrefixLength(one.address)],
        isInProject: false,
      }));
    let isKnown = holders.length > 0;
    for (const id of ids?.keys() ?? []) {
      const named = this.#services.get(id);
      const ownerName = named?.networkOwner?.Service.toLowerCase();
      const service = ownerName === undefined ? named : this.#findService(ownerName);
      if (
        service === undefined ||
        !listNetworkIds(service).some((network) => networks.includes(network))
      )
        continue;
      // Skip services that run pods. A pod must reach other pods through a namespaced Kubernetes
      // Service.
      if (isPodSearch && service.runsPods) continue;
      isKnown = true;
      const isService = service.name.toLowerCase() === (ownerName ?? plain);
      const isInProject = project !== undefined && service.project === project;
      const self =
        client?.serviceId === service.id && service.aliases !== undefined ? client : undefined;
      for (const networkId of networks) {
        const nameQuery = { networkId, name: plain, isService };
        const addresses = this.#match(service, nameQuery, { wantsTasks, self });
        // A stopped service keeps its name, so that its clients do not move to another project's.
        if (addresses.length > 0 || declaresName(service, nameQuery))
          holders.push({ networkId, addresses, isInProject });
      }
    }
    if (!isKnown) return undefined;
    return [...new Set(chooseNetwork(networks, holders).flatMap(({ addresses }) => addresses))];
  }

  #findService(name: string): ServiceRoutingInfo | undefined {
    return [...(this.#byName.get(name)?.keys() ?? [])]
      .map((id) => this.#services.get(id))
      .find((service) => service?.name.toLowerCase() === name);
  }

  /** Returns a service's addresses. `self` is set if a task asks for its own Compose service. */
  #match(
    service: ServiceRoutingInfo,
    query: NameQuery,
    { wantsTasks, self }: { readonly wantsTasks: boolean; readonly self: LocalTask | undefined },
  ): readonly string[] {
    const isBalanced = !wantsTasks && this.#virtualAddresses?.work === true;
    const virtualIps = isBalanced ? matchVirtualIps(service, query) : [];
    const own = self ? matchTaskAddresses({ name: "", hostname: "", ...self }, query) : [];
    if (virtualIps.length > 0) return own.length > 0 ? own : virtualIps;
    return [...own, ...service.tasks.flatMap((task) => matchTaskAddresses(task, query))];
  }

  #count(name: string, serviceId: string, change: 1 | -1): void {
    const counts = this.#byName.get(name) ?? new Map<string, number>();
    addToCount(counts, serviceId, change);
    if (counts.size === 0) this.#byName.delete(name);
    else this.#byName.set(name, counts);
  }

  /** Returns the networks whose subnets contain the address. Used for standalone containers. */
  #findNetworksContaining(address: string): readonly string[] {
    if (!isIPv4(address)) return [];
    return [...this.#subnets, ...this.#attachedAddresses]
      .filter(([, other]) => containsAddress(parseSubnet(other), address))
      .map(([networkId]) => networkId);
  }
}

function listNames(
  service: ServiceRoutingInfo | undefined,
  tasks: readonly TaskRoutingInfo[],
): readonly string[] {
  // A tenant chooses its pods' names, which must not shadow other names for every container.
  const names = (service?.runsPods === true ? [] : tasks).flatMap((task) => [
    task.name,
    task.hostname,
    ...task.networks.flatMap(({ aliases }) => aliases),
  ]);
  const aliases =
    service?.networkOwner?.Aliases ?? service?.aliases?.flatMap((network) => network.names) ?? [];
  return [service?.name ?? "", ...aliases, ...names]
    .filter((one) => one !== "")
    .map((one) => one.toLowerCase());
}

function isOnNetworks({ virtualIps, aliases = [], tasks }: ServiceRoutingInfo): boolean {
  return (
    virtualIps.length + aliases.length > 0 || tasks.some(({ networks }) => networks.length > 0)
  );
}

function listNetworkIds({
  virtualIps,
  aliases = [],
  tasks,
}: ServiceRoutingInfo): readonly string[] {
  return [...virtualIps, ...aliases, ...tasks.flatMap(({ networks }) => networks)].map(
    ({ networkId }) => networkId,
  );
}

/** A service or standalone container that has the queried name on one network. */
interface NameHolder {
  readonly networkId: string;
  readonly addresses: readonly string[];
  /** Whether it belongs to the client's project. */
  readonly isInProject: boolean;
}

/**
 * Returns the holders on the first network that has any. Prefers a network on which the client's
 * project has the name to itself, and then one on which it shares the name.
 */
function chooseNetwork(
  networkIds: readonly string[],
  holders: readonly NameHolder[],
): readonly NameHolder[] {
  const groups = networkIds
    .map((id) => holders.filter(({ networkId }) => networkId === id))
    .filter((group) => group.length > 0);
  return (
    groups.find((group) => group.every(({ isInProject }) => isInProject)) ??
    groups.find((group) => group.some(({ isInProject }) => isInProject)) ??
    groups[0] ??
    []
  );
}

/** Reports whether a Compose service has the name on the network, with or without tasks. */
function declaresName({ aliases = [] }: ServiceRoutingInfo, query: NameQuery): boolean {
  return aliases.some(
    ({ networkId, names }) =>
      networkId === query.networkId && (query.isService || includesName(names, query.name)),
  );
}

interface NameQuery {
  /** One network of the querying container. */
  readonly networkId: string;
  readonly name: string;
  /** Whether the queried name is the service's name. */
  readonly isService: boolean;
}

/**
 * Returns the matching virtual IPs of a service on the queried network. The result is empty if
 * the name refers to individual tasks.
 */
function matchVirtualIps(
  { virtualIps, aliases = [], tasks }: ServiceRoutingInfo,
  query: NameQuery,
): readonly string[] {
  const matches = (networkId: string): boolean =>
    query.isService ||
    aliases.some((one) => one.networkId === networkId && includesName(one.names, query.name)) ||
    tasks.some(({ networks }) =>
      networks.some(
        (network) => network.networkId === networkId && includesName(network.aliases, query.name),
      ),
    );
  return virtualIps
    .filter(({ networkId }) => networkId === query.networkId && matches(networkId))
    .map(({ address }) => stripPrefixLength(address));
}

/**
 * Returns the matching addresses of a task on the queried network. An alias is valid only on its
 * own network.
 */
function matchTaskAddresses(
  { name, hostname, networks }: Pick<TaskRoutingInfo, "name" | "hostname" | "networks">,
  query: NameQuery,
): readonly string[] {
  const matches =
    query.isService || name.toLowerCase() === query.name || hostname.toLowerCase() === query.name;
  return networks
    .filter(
      (network) =>
        network.networkId === query.networkId &&
        (matches || includesName(network.aliases, query.name)),
    )
    .flatMap(({ addresses }) => addresses.map(stripPrefixLength));
}

function includesName(aliases: readonly string[], name: string): boolean {
  return aliases.some((alias) => alias.toLowerCase() === name);
}
