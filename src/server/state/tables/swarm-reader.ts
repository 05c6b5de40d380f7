import type { FrozenTree } from "../../../lib/util/cow-tree.ts";
import {
  type AssignedNode,
  type Assignments,
  type ClusterRow,
  type ConfigRow,
  changesOf,
  type NetworkRow,
  type NodeNetworks,
  type NodeRow,
  type SecretRow,
  type ServiceRow,
  type SwarmRows,
  type SwarmTable,
  type TaskRow,
  usedBy,
} from "../../../model/index.ts";
import { type Indexed, indexed } from "../indexed.ts";
import { isAssigned, isOnNetworks } from "../objects/swarm.ts";
import { membersOf, nameKey } from "../objects/trees.ts";
import { type Reading, TOPIC, watchTopics } from "../reading.ts";
import type { WatchSet } from "../watch.ts";
import type { Tables } from "./tables.ts";

/** All objects of the orchestrator as of one moment: what planners and the API look at. Two of them can be compared, table by table (`differences`). */
export interface SwarmView {
  /** Of the last command applied, of whatever kind. */
  readonly index: number;
  /** The cluster's one row; `undefined`: nobody has begun a swarm. */
  readonly cluster: ClusterRow | undefined;
  readonly nodes: FrozenTree<NodeRow>;
  readonly services: FrozenTree<ServiceRow>;
  readonly tasks: FrozenTree<TaskRow>;
  readonly networks: FrozenTree<NetworkRow>;
  readonly secrets: FrozenTree<SecretRow>;
  readonly configs: FrozenTree<ConfigRow>;
  /** In the order of their ids. */
  tasksOfService(serviceId: string): readonly TaskRow[];
  tasksOfNode(nodeId: string): readonly TaskRow[];
  /** The id of the object that has this name, in whatever case of letters. */
  idOf(table: "services" | "networks" | "secrets" | "configs", name: string): string | undefined;
}

const NOTHING = { tasks: [], secrets: [], configs: [], networks: [] } as const;

/** Reads of the orchestrator's objects. */
export class SwarmReader {
  readonly #from: Reading & { readonly lastIndex: number };

  /** Who is on each network, as of which change. */
  readonly #members = new Map<string, { readonly tables: Tables; readonly index: number; readonly members: NodeNetworks["networks"][number]["members"] }>();

  constructor(from: Reading & { readonly lastIndex: number }) {
    this.#from = from;
  }

  /** All of them as of now, at once. */
  view(): SwarmView {
    const { tables, lastIndex } = this.#from;
    const { rows, names, groups } = tables.objects;
    const tasks = rows.tasks.freeze();
    const byGroup = { rows: tasks, groups: groups.freeze() };
    const byName = names.freeze();
    return {
      index: lastIndex,
      cluster: clusterOf(tables),
      nodes: rows.nodes.freeze(),
      services: rows.services.freeze(),
      tasks,
      networks: rows.networks.freeze(),
      secrets: rows.secrets.freeze(),
      configs: rows.configs.freeze(),
      tasksOfService: (serviceId) => membersOf(byGroup, "tasks", "service", serviceId),
      tasksOfNode: (nodeId) => membersOf(byGroup, "tasks", "node", nodeId),
      idOf: (table, name) => byName.get(nameKey(table, name.toLowerCase())),
    };
  }

  /** Notes these tables as read, without reading them: for whoever compares views. */
  watch(watch: WatchSet, ...tables: readonly SwarmTable[]): void {
    watchTopics(this.#from, watch, ...tables.map(TOPIC.objects));
  }

  cluster(watch?: WatchSet): Indexed<ClusterRow | undefined> {
    return this.#indexed(TOPIC.objects("clusters"), watch, clusterOf(this.#from.tables));
  }

  /** A whole table, in the order of the ids. `indexOnly`: without its rows. */
  list<T extends SwarmTable>(table: T, watch?: WatchSet, indexOnly = false): Indexed<readonly SwarmRows[T][]> {
    return this.#indexed(TOPIC.objects(table), watch, indexOnly ? [] : (this.#from.tables.objects.rows[table].valuesUnder("") as readonly SwarmRows[T][]));
  }

  /**
   * What a node has to run. Its index moves when there is other work, not when the node reports on it. `since` above 0: only what has changed after that index.
   * `held`: the node takes a delta, and has these secrets, configs and networks.
   */
  assignments(nodeId: string, watch?: WatchSet, since = 0, held?: readonly string[]): Indexed<Assignments> {
    const { objects, indexes } = this.#from.tables;
    const row = objects.rows.nodes.get(nodeId);
    const node = row === undefined ? undefined : assignedNode(row);
    const topic = TOPIC.assignments(nodeId);
    const index = indexes.rows.get(topic) ?? 0;
    watchTopics(this.#from, watch, topic);
    if (since > 0 && index === since) return indexed(index, { node, ...NOTHING, unchanged: "all" });
    const changed = held === undefined ? undefined : objects.history.after(nodeId, since);
    if (changed === undefined) {
      const tasks = membersOf(tasksOf(objects), "tasks", "node", nodeId).filter(isAssigned);
      const assignments = { node, tasks, ...rowsUsedBy(objects, tasks) };
      return indexed(index, since > 0 ? changesOf(assignments, since) : assignments);
    }
    const delta = { since, tasks: [] as TaskRow[], removed: [] as string[], pauseMs: objects.history.pauseMs };
    for (const id of changed) {
      const task = objects.rows.tasks.get(id);
      if (task?.nodeId === nodeId && isAssigned(task)) delta.tasks.push(task);
      else delta.removed.push(id);
    }
    return indexed(index, { node, tasks: NOTHING.tasks, ...rowsUsedBy(objects, delta.tasks, held), delta });
  }

  /** The networks of a node's tasks, and who can be reached there. */
  networksOf(nodeId: string, watch?: WatchSet): Indexed<NodeNetworks> {
    const { objects, indexes } = this.#from.tables;
    const { rows } = objects;
    const own = membersOf(tasksOf(objects), "tasks", "node", nodeId).filter(isOnNetworks);
    const all = rows.networks.valuesUnder("");
    const attached = all.filter(({ containers = [] }) => containers.some((container) => container.nodeId === nodeId));
    const ids = [...new Set([...own.flatMap(({ networks }) => networks.map(({ networkId }) => networkId)), ...attached.map(({ id }) => id)])];
    const topics = [TOPIC.assignments(nodeId), TOPIC.objects("clusters"), TOPIC.nodePlaces, TOPIC.attachable, ...ids.map(TOPIC.network)];
    watchTopics(this.#from, watch, ...topics);
    const networks = ids.flatMap((id) => {
      const network = rows.networks.get(id);
      return network === undefined ? [] : [{ network, members: this.#membersOf(network) }];
    });
    const nodes = new Set(networks.flatMap(({ members }) => Object.keys(members)));
    return indexed(Math.max(...topics.map((topic) => indexes.rows.get(topic) ?? 0)), {
      dataPathPort: clusterOf(this.#from.tables)?.dataPathPort ?? 0,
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

  /** All nodes of a network ask for the same: it is made once for each change. */
  #membersOf(network: NetworkRow): NodeNetworks["networks"][number]["members"] {
    const { tables } = this.#from;
    const index = tables.indexes.rows.get(TOPIC.network(network.id)) ?? 0;
    const known = this.#members.get(network.id);
    if (known?.tables === tables && known.index === index) return known.members;
    const members = addressesByNode(membersOf(tasksOf(tables.objects), "tasks", "network", network.id), network);
    // Some are of networks that are gone.
    if (this.#members.size > tables.objects.rows.networks.valuesUnder("").length) this.#members.clear();
    this.#members.set(network.id, { tables, index, members });
    return members;
  }

  #indexed<T>(topic: string, watch: WatchSet | undefined, value: T): Indexed<T> {
    watchTopics(this.#from, watch, topic);
    return indexed(this.#from.tables.indexes.rows.get(topic) ?? 0, value);
  }
}

function addressesByNode(tasks: readonly TaskRow[], { id, containers = [] }: NetworkRow): Readonly<Record<string, readonly string[]>> {
  const byNode: Record<string, string[]> = {};
  const listOf = (nodeId: string): string[] => {
    const found = byNode[nodeId] ?? [];
    byNode[nodeId] = found;
    return found;
  };
  for (const { nodeId, address } of containers) listOf(nodeId).push(address.slice(0, address.indexOf("/")));
  for (const task of tasks) {
    if (!isOnNetworks(task)) continue;
    const found = listOf(task.nodeId);
    for (const { networkId, addresses } of task.networks) {
      if (networkId === id && addresses.length > 0) found.push(addresses.map((address) => address.slice(0, address.indexOf("/"))).join(" "));
    }
  }
  return byNode;
}

/** Secrets and configs that are `held` are left out: their data never changes. */
function rowsUsedBy(
  { rows }: Tables["objects"],
  tasks: readonly TaskRow[],
  held: readonly string[] = [],
): Pick<Assignments, "secrets" | "configs" | "networks"> {
  const { secrets, configs, networks } = usedBy(tasks);
  return {
    secrets: [...secrets].flatMap((id) => (held.includes(id) ? [] : (rows.secrets.get(id) ?? []))),
    configs: [...configs].flatMap((id) => (held.includes(id) ? [] : (rows.configs.get(id) ?? []))),
    networks: [...networks].flatMap((id) => rows.networks.get(id) ?? []),
  };
}

function tasksOf({ rows, groups }: Tables["objects"]): Parameters<typeof membersOf<"tasks">>[0] {
  return { rows: rows.tasks, groups };
}

function assignedNode({ id, spec, observedRole }: NodeRow): AssignedNode {
  return { id, role: spec.Role, observedRole: observedRole ?? spec.Role, availability: spec.Availability };
}

function clusterOf(tables: Tables): ClusterRow | undefined {
  return tables.objects.rows.clusters.valuesUnder("")[0];
}
