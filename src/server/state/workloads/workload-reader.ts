import {
  type CowTree,
  type FrozenTree,
  getPrefixRangeEnd,
} from "../../../lib/util/collections/cow-tree.ts";
import type { ResourceRow } from "../../../model/index.ts";
import {
  type AssignedNode,
  type CertificateRow,
  type ClusterRow,
  type ConfigRow,
  diffAssignments,
  ENDPOINT_NETWORK,
  type EndpointRow,
  encryptsAllOverlays,
  getTaskDependencyIds,
  type NetworkRow,
  type NodeAssignments,
  type NodeNetworks,
  type NodeRow,
  type RouteRow,
  type SecretRow,
  type ServiceRow,
  selectMountAdoptions,
  type TaskRow,
  type VolumeRow,
  type WorkloadRows,
  type WorkloadTable,
} from "../../../model/workload/index.ts";
import { createIndexedResult, type IndexedResult } from "../indexed.ts";
import { buildNameIndexKey, listRowsByIndexGroup } from "../objects/trees.ts";
import { collectRows, type PageScan } from "../page-scan.ts";
import { type TableReadContext, WATCH_TOPICS, watchTopics } from "../read-context.ts";
import type { StateTables } from "../tables/tables.ts";
import type { WatchSet } from "../watch.ts";
import { isSelectedByPolicy } from "./network-policies.ts";
import { isTaskAssigned, isTaskNetworkReachable } from "./tables.ts";

/**
 * An immutable point-in-time view of all orchestrator objects, used by planners and the API. Two
 * views can be diffed table by table.
 */
export interface WorkloadStateView {
  /** Index of the last applied command of any type. */
  readonly index: number;
  readonly epoch: string;
  /** The cluster object, or `undefined` if no swarm has been initialized. */
  readonly cluster: ClusterRow | undefined;
  readonly nodes: FrozenTree<NodeRow>;
  readonly services: FrozenTree<ServiceRow>;
  readonly tasks: FrozenTree<TaskRow>;
  readonly networks: FrozenTree<NetworkRow>;
  readonly secrets: FrozenTree<SecretRow>;
  readonly configs: FrozenTree<ConfigRow>;
  readonly volumes: FrozenTree<VolumeRow>;
  readonly endpoints: FrozenTree<EndpointRow>;
  readonly routes: FrozenTree<RouteRow>;
  readonly certificates: FrozenTree<CertificateRow>;
  /** Kubernetes objects. Read them with `getResource` and `listResources`. */
  readonly resources: FrozenTree<ResourceRow>;
  /** Returns a service's tasks, ordered by ID. */
  tasksOfService(serviceId: string): readonly TaskRow[];
  tasksOfNode(nodeId: string): readonly TaskRow[];
  tasksOfNetwork(networkId: string): readonly TaskRow[];
  /** Returns the volumes whose names start with a prefix, ignoring case. */
  volumesWithPrefix(prefix: string): readonly VolumeRow[];
  /** Returns the volumes with this name in an engine, or this directory, on any node. */
  volumesOfLocalName(localName: string): readonly VolumeRow[];
  /** Returns the volumes that are bound to a node, have a stale copy on it, or are moving to it. */
  volumesOfNode(nodeId: string): readonly VolumeRow[];
  /** Returns the volumes whose `service` is this name. */
  volumesOfService(name: string): readonly VolumeRow[];
  /** Returns the volumes with an unfinished move, export or import. */
  volumesInTransfer(): readonly VolumeRow[];
  /** Returns the Swarm services that request or hold a published port, with any protocol. */
  servicesOfPort(port: number): readonly ServiceRow[];
  /** Returns the Kubernetes services that open a port on the nodes. */
  resourcesOfPort(port: number): readonly ResourceRow[];
  /**
   * Returns the ID of the object with this name, ignoring case. In `resources`, finds the
   * Kubernetes service with this cluster IP.
   */
  idOf(
    table: Exclude<WorkloadTable, "clusters" | "nodes" | "tasks" | "certificates">,
    name: string,
  ): string | undefined;
  /** Reports whether a network policy isolates a task. */
  isSelectedByPolicy(task: Pick<TaskRow, "spec" | "labels" | "networks">): boolean;
}

const NOTHING = { tasks: [], secrets: [], configs: [], networks: [] } as const;

/** Reads the orchestrator's objects. */
export class WorkloadReader {
  readonly #source: TableReadContext & { readonly lastIndex: number; readonly epoch: string };

  /**
   * Caches the members of each network, together with the state index at which the member list was
   * computed.
   */
  readonly #memberCache = new Map<
    string,
    {
      readonly tables: StateTables;
      readonly index: number;
      readonly members: NodeNetworks["networks"][number]["members"];
    }
  >();

  constructor(source: TableReadContext & { readonly lastIndex: number; readonly epoch: string }) {
    this.#source = source;
  }

  /** Returns a view of the current state. */
  view(): WorkloadStateView {
    const { tables, lastIndex } = this.#source;
    const { rows, names, groups } = tables.objects;
    const tasks = rows.tasks.freeze();
    const byGroup = { rows: tasks, groups: groups.freeze() };
    const byName = names.freeze();
    const services = rows.services.freeze();
    const resources = rows.resources.freeze();
    const volumes = rows.volumes.freeze();
    const listVolumes = (group: string, of: string): readonly VolumeRow[] =>
      listRowsByIndexGroup({ ...byGroup, rows: volumes }, "volumes", group, of);
    return {
      index: lastIndex,
      epoch: this.#source.epoch,
      cluster: getCluster(tables),
      nodes: rows.nodes.freeze(),
      services,
      tasks,
      networks: rows.networks.freeze(),
      secrets: rows.secrets.freeze(),
      configs: rows.configs.freeze(),
      volumes,
      endpoints: rows.endpoints.freeze(),
      routes: rows.routes.freeze(),
      certificates: rows.certificates.freeze(),
      resources,
      tasksOfService: (serviceId) => listRowsByIndexGroup(byGroup, "tasks", "service", serviceId),
      tasksOfNode: (nodeId) => listRowsByIndexGroup(byGroup, "tasks", "node", nodeId),
      tasksOfNetwork: (id) => listRowsByIndexGroup(byGroup, "tasks", "network", id),
      volumesWithPrefix: (prefix) => {
        const from = buildNameIndexKey("volumes", prefix.toLowerCase());
        const entries = [...byName.entries(from, getPrefixRangeEnd(from))];
        return entries.flatMap(([, id]) => volumes.get(id) ?? []);
      },
      volumesOfLocalName: (localName) => listVolumes("local", localName),
      volumesOfNode: (nodeId) => listVolumes("node", nodeId),
      volumesOfService: (name) => listVolumes("service", name),
      volumesInTransfer: () => listVolumes("transfer", "active"),
      servicesOfPort: (port) =>
        listRowsByIndexGroup({ ...byGroup, rows: services }, "services", "port", String(port)),
      resourcesOfPort: (port) =>
        listRowsByIndexGroup({ ...byGroup, rows: resources }, "resources", "port", String(port)),
      idOf: (table, name) => byName.get(buildNameIndexKey(table, name.toLowerCase())),
      isSelectedByPolicy: (task) =>
        isSelectedByPolicy(
          resources,
          byName.get(buildNameIndexKey("networks", ENDPOINT_NETWORK)),
          task,
        ),
    };
  }

  /**
   * Adds a watch on these tables without reading any rows. This is for callers that detect changes
   * by comparing views.
   */
  watch(watch: WatchSet, ...tables: readonly WorkloadTable[]): void {
    watchTopics(this.#source, watch, ...tables.map(WATCH_TOPICS.objects));
  }

  cluster(watch?: WatchSet): IndexedResult<ClusterRow | undefined> {
    return this.#indexed(WATCH_TOPICS.objects("clusters"), watch, getCluster(this.#source.tables));
  }

  /** Returns all rows of a table, ordered by ID, or just the index if `indexOnly` is set. */
  list<T extends WorkloadTable>(
    table: T,
    watch?: WatchSet,
    indexOnly = false,
    scan?: PageScan,
  ): IndexedResult<readonly WorkloadRows[T][]> {
    return this.#indexed(
      WATCH_TOPICS.objects(table),
      watch,
      indexOnly
        ? []
        : collectRows(
            this.#source.tables.objects.rows[table] as CowTree<WorkloadRows[T]>,
            "",
            scan,
          ),
    );
  }

  /**
   * Returns a node's assignments. The result's index advances when the assignments change, but not
   * when the node reports status. If `since` is positive, returns only the changes after that
   * index. If `held` is set, the response may be a delta. `held` lists the secrets, configs and
   * networks that the node already has.
   */
  assignments(
    nodeId: string,
    watch?: WatchSet,
    since = 0,
    held?: readonly string[],
  ): IndexedResult<NodeAssignments> {
    const { objects, indexes } = this.#source.tables;
    const row = objects.rows.nodes.get(nodeId);
    const node = row === undefined ? undefined : assignedNode(row);
    const topic = WATCH_TOPICS.assignments(nodeId);
    const index = indexes.rows.get(topic) ?? 0;
    watchTopics(this.#source, watch, topic);
    if (since > 0 && index === since)
      return createIndexedResult(index, { node, ...NOTHING, unchanged: "all" });
    const bound = listRowsByIndexGroup(
      { rows: objects.rows.volumes, groups: objects.groups },
      "volumes",
      "node",
      nodeId,
    );
    const searchedPaths = listRowsByIndexGroup(
      { rows: objects.rows.services, groups: objects.groups },
      "services",
      "search",
      "paths",
    ).flatMap((service) => service.searchedPaths ?? []);
    const volumes = {
      ...(bound.length > 0 && { volumes: bound }),
      ...(searchedPaths.length > 0 && { searchedPaths: [...new Set(searchedPaths)].sort() }),
    };
    const changed = held === undefined ? undefined : objects.history.changedSince(nodeId, since);
    if (changed === undefined) {
      const tasks = listRowsByIndexGroup(taskTables(objects), "tasks", "node", nodeId).filter(
        isTaskAssigned,
      );
      const assignments = { node, tasks, ...rowsUsedBy(objects, tasks), ...volumes };
      const changes = since > 0 ? diffAssignments(assignments, since) : assignments;
      return createIndexedResult(index, changes);
    }
    const delta = {
      since,
      tasks: [] as TaskRow[],
      removed: [] as string[],
      pauseMs: objects.history.pauseMs,
    };
    for (const id of changed) {
      const task = objects.rows.tasks.get(id);
      if (task?.nodeId === nodeId && isTaskAssigned(task)) delta.tasks.push(task);
      else delta.removed.push(id);
    }
    return createIndexedResult(index, {
      node,
      tasks: NOTHING.tasks,
      ...rowsUsedBy(objects, delta.tasks, held),
      ...volumes,
      delta,
    });
  }

  /** Returns the networks that a node uses and the addresses reachable on them. */
  nodeNetworks(nodeId: string, watch?: WatchSet): IndexedResult<NodeNetworks> {
    const { objects, indexes } = this.#source.tables;
    const { rows } = objects;
    const own = listRowsByIndexGroup(taskTables(objects), "tasks", "node", nodeId).filter(
      isTaskNetworkReachable,
    );
    const all = rows.networks.valuesUnder("");
    const attached = all.filter(({ containers = [] }) =>
      containers.some((container) => container.nodeId === nodeId),
    );
    const ids = [
      ...new Set([
        ...own.flatMap(({ networks }) => networks.map(({ networkId }) => networkId)),
        ...attached.map(({ id }) => id),
      ]),
    ];
    const topics = [
      WATCH_TOPICS.assignments(nodeId),
      WATCH_TOPICS.objects("clusters"),
      WATCH_TOPICS.nodePlaces,
      WATCH_TOPICS.attachable,
      ...ids.map(WATCH_TOPICS.network),
    ];
    watchTopics(this.#source, watch, ...topics);
    const networks = ids.flatMap((id) => {
      const network = rows.networks.get(id);
      return network === undefined ? [] : [{ network, members: this.#getNetworkMembers(network) }];
    });
    const nodes = new Set(networks.flatMap(({ members }) => Object.keys(members)));
    return createIndexedResult(Math.max(...topics.map((topic) => indexes.rows.get(topic) ?? 0)), {
      dataPathPort: getCluster(this.#source.tables)?.dataPathPort ?? 0,
      encryptsAll: encryptsAllOverlays(getCluster(this.#source.tables)?.spec),
      nodes: Object.fromEntries(
        [...nodes].map((id) => {
          const node = rows.nodes.get(id);
          return [id, { address: node?.status.address ?? "", tunnelKey: node?.tunnelKey ?? "" }];
        }),
      ),
      networks,
      attachable: all.filter(({ spec, ipam }) => spec.Attachable && ipam.Config.length > 0),
    });
  }

  /**
   * Returns a network's members. The result is cached until the network changes, because every node
   * on the network requests the same data.
   */
  #getNetworkMembers(network: NetworkRow): NodeNetworks["networks"][number]["members"] {
    const { tables } = this.#source;
    const index = tables.indexes.rows.get(WATCH_TOPICS.network(network.id)) ?? 0;
    const cached = this.#memberCache.get(network.id);
    if (cached?.tables === tables && cached.index === index) return cached.members;
    const members = addressesByNode(
      listRowsByIndexGroup(taskTables(tables.objects), "tasks", "network", network.id),
      network,
    );
    // Clear the cache when it has more entries than there are networks. This drops the entries of
    // deleted networks.
    if (this.#memberCache.size > tables.objects.rows.networks.valuesUnder("").length)
      this.#memberCache.clear();
    this.#memberCache.set(network.id, { tables, index, members });
    return members;
  }

  #indexed<T>(topic: string, watch: WatchSet | undefined, value: T): IndexedResult<T> {
    watchTopics(this.#source, watch, topic);
    return createIndexedResult(this.#source.tables.indexes.rows.get(topic) ?? 0, value);
  }
}

function addressesByNode(
  tasks: readonly TaskRow[],
  { id, containers = [] }: NetworkRow,
): Readonly<Record<string, readonly string[]>> {
  const byNode: Record<string, string[]> = {};
  const getOrCreateList = (nodeId: string): string[] => {
    const found = byNode[nodeId] ?? [];
    byNode[nodeId] = found;
    return found;
  };
  for (const { nodeId, address } of containers)
    getOrCreateList(nodeId).push(address.slice(0, address.indexOf("/")));
  for (const task of tasks) {
    if (!isTaskNetworkReachable(task)) continue;
    const found = getOrCreateList(task.nodeId);
    for (const { networkId, addresses } of task.networks) {
      if (networkId === id && addresses.length > 0)
        found.push(addresses.map((address) => address.slice(0, address.indexOf("/"))).join(" "));
    }
  }
  return byNode;
}

/**
 * Returns the secrets, configs and networks that the tasks use. Omits the secrets and configs in
 * `held`, which the node already has. The node's copies cannot be stale, because changing a secret
 * or config triggers a full response.
 */
function rowsUsedBy(
  objects: StateTables["objects"],
  tasks: readonly TaskRow[],
  held: readonly string[] = [],
): Pick<NodeAssignments, "secrets" | "configs" | "networks"> {
  const { rows } = objects;
  const used = getTaskDependencyIds(tasks);
  const listData = (kind: "secret" | "config"): readonly SecretRow[] => {
    const table = `${kind}s` as const;
    const ids = new Set(used[table]);
    for (const { Kind, Name } of used.named.values()) {
      const id = Kind === kind ? objects.findId(table, Name.toLowerCase()) : undefined;
      // Only objects that have `Entries` can be referenced by name. This keeps Swarm secrets, which
      // have no `Entries`, from being read by name.
      if (id !== undefined && rows[table].get(id)?.spec.Entries !== undefined) ids.add(id);
    }
    return [...ids].flatMap((id) => (held.includes(id) ? [] : (rows[table].get(id) ?? [])));
  };
  return {
    secrets: listData("secret"),
    configs: listData("config"),
    networks: [...used.networks].flatMap((id) => rows.networks.get(id) ?? []),
  };
}

function taskTables({
  rows,
  groups,
}: StateTables["objects"]): Parameters<typeof listRowsByIndexGroup<"tasks">>[0] {
  return { rows: rows.tasks, groups };
}

function assignedNode({ id, spec, observedRole }: NodeRow): AssignedNode {
  const mountAdoptions = selectMountAdoptions(spec.Labels);
  return {
    id,
    role: spec.Role,
    observedRole: observedRole ?? spec.Role,
    availability: spec.Availability,
    ...(mountAdoptions && { mountAdoptions }),
  };
}

function getCluster(tables: StateTables): ClusterRow | undefined {
  return tables.objects.rows.clusters.valuesUnder("")[0];
}
