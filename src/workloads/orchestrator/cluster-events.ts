import { diffTrees } from "../../lib/util/collections/cow-diff.ts";
import type { FrozenTree } from "../../lib/util/collections/cow-tree.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import type {
  ClusterEvent,
  NodeRow,
  ServiceRow,
  WorkloadTable,
} from "../../model/workload/index.ts";
import { type StateStore, WatchSet, type WorkloadStateView } from "../../server/state/index.ts";

const TABLES = ["services", "nodes", "secrets", "configs", "networks"] as const;
type Attributes = Readonly<Record<string, string>>;

/**
 * Emits an event for each cluster object that is created, updated or removed, in the same tick in
 * which this server applies the change.
 */
export function watchClusterEvents(
  store: StateStore,
  emit: (event: ClusterEvent) => void,
): Disposable {
  let before = store.workloads.view();
  return watchWorkloadTables(store, TABLES, (now) => {
    const changes = diffClusterEvents(before, now);
    before = now;
    for (const change of changes) emit(change);
  });
}

/** Calls `changed` with the current view whenever one of the tables changes. */
export function watchWorkloadTables(
  store: StateStore,
  tables: readonly WorkloadTable[],
  changed: (now: WorkloadStateView) => void,
): Disposable {
  let armed: Disposable;
  const arm = (): void => {
    const watch = new WatchSet();
    store.workloads.watch(watch, ...tables);
    armed = watch.wait(() => {
      const now = store.workloads.view();
      arm();
      changed(now);
    });
  };
  arm();
  return { [Symbol.dispose]: () => armed[Symbol.dispose]() };
}

/** Compares two views of the store and returns the changes as events for `GET /events`. */
export function diffClusterEvents(
  before: WorkloadStateView,
  after: WorkloadStateView,
): readonly ClusterEvent[] {
  const getName = ({ spec }: { readonly spec: { readonly Name: string } }): string => spec.Name;
  return [
    ...changes("secret", before.secrets, after.secrets, getName),
    ...changes("config", before.configs, after.configs, getName),
    ...changes("network", before.networks, after.networks, getName),
    ...changes("service", before.services, after.services, getName, serviceChange),
    ...changes(
      "node",
      before.nodes,
      after.nodes,
      ({ description, agentName }) => description?.Hostname ?? agentName,
      nodeChange,
    ),
  ];
}

function changes<R>(
  type: ClusterEvent["type"],
  before: FrozenTree<R>,
  after: FrozenTree<R>,
  getName: (row: R) => string,
  /** Returns `undefined` to suppress the event. */
  detail: (old: R, now: R) => Attributes | undefined = () => ({}),
): readonly ClusterEvent[] {
  const found: ClusterEvent[] = [];
  for (const { key: id, before: old, after: now } of diffTrees(before, after)) {
    const row = now ?? old;
    if (row === undefined) continue;
    const action = old === undefined ? "create" : now === undefined ? "remove" : "update";
    const details = old === undefined || now === undefined ? {} : detail(old, now);
    if (details !== undefined)
      found.push({ type, action, id, attributes: { name: getName(row), ...details } });
  }
  return found;
}

/** Returns the attributes of a service update event, or `undefined` for a new health record. */
function serviceChange(old: ServiceRow, now: ServiceRow): Attributes | undefined {
  const { health, versions, modifyIndex, updatedAt } = now;
  const isRecorded = !deepEqual([old.health, old.versions], [health, versions]);
  if (isRecorded && deepEqual({ ...old, health, versions, modifyIndex, updatedAt }, now))
    return undefined;
  const replicas = ({ spec }: ServiceRow): string => String(spec.Mode.Replicated?.Replicas ?? "");
  return {
    ...changed(
      "image",
      old.spec.TaskTemplate.ContainerSpec?.Image,
      now.spec.TaskTemplate.ContainerSpec?.Image,
    ),
    ...changed("replicas", replicas(old), replicas(now)),
    ...changed("updatestate", old.updateStatus?.state, now.updateStatus?.state),
  };
}

/**
 * Returns the attributes of a node update event, or `undefined` if neither the spec nor the state
 * changed.
 */
function nodeChange(old: NodeRow, now: NodeRow): Attributes | undefined {
  const attributes = {
    ...changed("availability", old.spec.Availability, now.spec.Availability),
    ...changed("role", old.spec.Role, now.spec.Role),
    ...changed("state", getEventState(old), getEventState(now)),
  };
  return Object.keys(attributes).length === 0 && deepEqual(old.spec, now.spec)
    ? undefined
    : attributes;
}

/** Reports a disconnected node as down, so that a leave produces one event, as in Docker. */
function getEventState({ status }: NodeRow): string {
  return status.state === "disconnected" ? "down" : status.state;
}

/**
 * Returns the event attributes `NAME.old` and `NAME.new` for a value that has changed. An attribute
 * is omitted if its value is empty.
 */
function changed(name: string, old = "", now = ""): Attributes {
  if (old === now) return {};
  return {
    ...(now === "" ? {} : { [`${name}.new`]: now }),
    ...(old === "" ? {} : { [`${name}.old`]: old }),
  };
}
