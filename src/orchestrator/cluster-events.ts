import { differences } from "../lib/util/cow-diff.ts";
import type { FrozenTree } from "../lib/util/cow-tree.ts";
import { deepEqual } from "../lib/util/deep-equal.ts";
import type { ClusterEvent, NodeRow, ServiceRow, SwarmTable } from "../model/index.ts";
import { type StateStore, type SwarmView, WatchSet } from "../server/state/index.ts";

const TABLES = ["services", "nodes", "secrets", "configs", "networks"] as const;
type Attributes = Readonly<Record<string, string>>;

/** Tells of each object of the cluster that is made, changed or removed from now on, in the turn in which this server has applied it. */
export function followCluster(store: StateStore, tell: (event: ClusterEvent) => void): Disposable {
  let before = store.swarm.view();
  return followTables(store, TABLES, (now) => {
    const changes = changesBetween(before, now);
    before = now;
    for (const change of changes) tell(change);
  });
}

/** Calls with what there is now whenever a table has changed. */
export function followTables(store: StateStore, tables: readonly SwarmTable[], changed: (now: SwarmView) => void): Disposable {
  let armed: Disposable;
  const arm = (): void => {
    const watch = new WatchSet();
    store.swarm.watch(watch, ...tables);
    armed = watch.wait(() => {
      const now = store.swarm.view();
      arm();
      changed(now);
    });
  };
  arm();
  return { [Symbol.dispose]: () => armed[Symbol.dispose]() };
}

/** What differs between two views, as `GET /events` tells it. */
export function changesBetween(before: SwarmView, after: SwarmView): readonly ClusterEvent[] {
  const nameOf = ({ spec }: { readonly spec: { readonly Name: string } }): string => spec.Name;
  return [
    ...changes("secret", before.secrets, after.secrets, nameOf),
    ...changes("config", before.configs, after.configs, nameOf),
    ...changes("network", before.networks, after.networks, nameOf),
    ...changes("service", before.services, after.services, nameOf, serviceChange),
    ...changes("node", before.nodes, after.nodes, ({ description, agentName }) => description?.Hostname ?? agentName, nodeChange),
  ];
}

function changes<R>(
  type: ClusterEvent["type"],
  before: FrozenTree<R>,
  after: FrozenTree<R>,
  nameOf: (row: R) => string,
  /** `undefined`: nobody has to hear of it. */
  detail: (old: R, now: R) => Attributes | undefined = () => ({}),
): readonly ClusterEvent[] {
  const found: ClusterEvent[] = [];
  for (const { key: id, before: old, after: now } of differences(before, after)) {
    const row = now ?? old;
    if (row === undefined) continue;
    const action = old === undefined ? "create" : now === undefined ? "remove" : "update";
    const details = old === undefined || now === undefined ? {} : detail(old, now);
    if (details !== undefined) found.push({ type, action, id, attributes: { name: nameOf(row), ...details } });
  }
  return found;
}

function serviceChange(old: ServiceRow, now: ServiceRow): Attributes {
  const replicas = ({ spec }: ServiceRow): string => String(spec.Mode.Replicated?.Replicas ?? "");
  return {
    ...changed("image", old.spec.TaskTemplate.ContainerSpec?.Image, now.spec.TaskTemplate.ContainerSpec?.Image),
    ...changed("replicas", replicas(old), replicas(now)),
    ...changed("updatestate", old.updateStatus?.state, now.updateStatus?.state),
  };
}

/** What nodes report of themselves is no event, as long as nobody has changed their specification. */
function nodeChange(old: NodeRow, now: NodeRow): Attributes | undefined {
  const attributes = {
    ...changed("availability", old.spec.Availability, now.spec.Availability),
    ...changed("role", old.spec.Role, now.spec.Role),
    ...changed("state", stateOf(old), stateOf(now)),
  };
  return Object.keys(attributes).length === 0 && deepEqual(old.spec, now.spec) ? undefined : attributes;
}

/** One that is leaving is as good as down: as in Docker, that is told once. */
function stateOf({ status }: NodeRow): string {
  return status.state === "disconnected" ? "down" : status.state;
}

/** Both values of what differs; one that is empty is left out. */
function changed(name: string, old = "", now = ""): Attributes {
  if (old === now) return {};
  return { ...(now === "" ? {} : { [`${name}.new`]: now }), ...(old === "" ? {} : { [`${name}.old`]: old }) };
}
