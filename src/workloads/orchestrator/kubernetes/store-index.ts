import { diffTrees } from "../../../lib/util/collections/cow-diff.ts";
import {
  CowTree,
  getPrefixRangeEnd,
  type TreeView,
} from "../../../lib/util/collections/cow-tree.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import {
  buildResourceId,
  buildResourcePrefix,
  findDefinition,
  getResource,
  getResourceId,
  type ResourceRow,
} from "../../../model/index.ts";
import {
  type AnyKubeObject,
  API_SERVICE,
  asDefinition,
  type CustomKind,
  getDefinedKind,
  getServedNames,
  isCustomKind,
  type Kind,
  type LoadBalancerStatus,
} from "../../../model/kubernetes/index.ts";
import {
  getNodeLabels,
  type NodeRow,
  type RouteRow,
  type ServiceRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { hasLeftCluster } from "../plan/index.ts";
import type { RoutingTablePublisher } from "../routing/routing-publisher.ts";
import { MAX_LOAD_BALANCER_ADDRESSES } from "./limits.ts";
import { MultiMap } from "./multi-map.ts";
import { HostIndex } from "./network/host-index.ts";
import { getEventExpiry, isTerminating, listNamespacedKinds } from "./objects.ts";
import { findOwnerId, OWNED_TABLES, type OwnedRow } from "./owned-rows.ts";
import type { Steps } from "./steps.ts";
import {
  listIndexKeys,
  listRouteKeys,
  listServiceKeys,
  listTaskKeys,
  ROW_INDEXES,
  TOPICS,
} from "./topics.ts";

const ID_SUFFIX_LENGTH = 6;

/** Receives the consequences of a change to the store. */
export interface ChangeListener {
  /** Reports that the object with this ID must be reconciled. */
  enqueue(id: string): void;
  /** Reports that the passes that read this topic are outdated. */
  fire(topic: string): void;
}

/** The ports, such as `53/udp`, that nodes have failed to open. They are not stored. */
export type PortErrorSource = Pick<RoutingTablePublisher, "listPortErrors" | "watchPortErrors">;

/** Number of digits to which times in milliseconds are padded, so that they sort as strings. */
const TIME_DIGITS = 16;

/**
 * The leader's indexes over one view of the store. They are updated from the differences between
 * views, so an update costs as much as the rows that changed.
 */
export class StoreIndex {
  /** Maps index keys to row IDs. */
  readonly members = new MultiMap();
  readonly hosts = new HostIndex(
    (host) => this.#listener.fire(TOPICS.host(host)),
    (key) => this.#listener.fire(TOPICS.rule(key)),
  );
  readonly ports: PortErrorSource | undefined;
  loadBalancerStatus: LoadBalancerStatus = { loadBalancer: { ingress: [] } };
  /** The ports of the ingress proxy that routes need. */
  proxyUsage = { http: false, https: false };
  #nodeNames: ReadonlyMap<string, string> = new Map();
  #nodeIds: ReadonlyMap<string, string> = new Map();
  /** The names of each namespace's events, ordered by expiry. */
  readonly #events = new Map<string, CowTree<string>>();
  /**
   * The stored kinds of custom resources, by the topic of their definition. An entry outlives its
   * definition, so that the dependents of its last objects are still collected.
   */
  readonly #customKinds = new Map<string, CustomKind>();
  readonly #summaries = new Map<string, unknown>();
  readonly #listener: ChangeListener;
  #view: WorkloadStateView | undefined;

  constructor(listener: ChangeListener, ports?: PortErrorSource) {
    this.ports = ports;
    this.#listener = listener;
  }

  /** Moves the indexes to a newer view, and reports the changes to the listener. */
  *update(view: WorkloadStateView): Steps {
    const previous = this.#view;
    this.#view = view;
    yield* this.#updateNodes(previous, view);
    if (!deepEqual(selectSettings(previous), selectSettings(view))) {
      this.#listener.fire(TOPICS.cluster);
      this.#listener.enqueue(buildResourceId("Service", API_SERVICE.namespace, API_SERVICE.name));
    }
    for (const { key, before, after } of diffTrees(previous?.resources, view.resources)) {
      this.#updateObject(view, key, before, after);
      this.hosts.updateObject(before, after);
      // A new leader queues every object anyway.
      if (previous !== undefined && isNamespaceEnding(after) && !isNamespaceEnding(before))
        yield* this.#enqueueContents(
          view,
          listNamespacedKinds(view.resources),
          after?.object.metadata.name,
        );
      yield* this.#updateDefinition(view, before?.object, after?.object);
      yield;
    }
    yield* this.#updateOwnedRows(previous, view);
    yield* this.hosts.update(previous, view);
    yield* this.#updateProxyUsage(previous, view);
    for (const { key, before, after } of diffTrees(previous?.certificates, view.certificates)) {
      if (before?.problem !== after?.problem) this.#listener.fire(TOPICS.acmeProblem(key));
      yield;
    }
    for (const { key, before, after } of diffTrees(previous?.tasks, view.tasks)) {
      this.#reindex(key, listTaskKeys(before), listTaskKeys(after));
      this.#listener.fire(TOPICS.task(key));
      for (const serviceId of new Set([before?.serviceId, after?.serviceId]))
        if (serviceId !== undefined) this.#listener.fire(TOPICS.tasksOfService(serviceId));
      yield;
    }
  }

  getNodeName(id: string): string | undefined {
    return this.#nodeNames.get(id);
  }

  getNodeId(name: string): string | undefined {
    return this.#nodeIds.get(name);
  }

  /** Returns the kind under which the objects of a group and kind are stored, if it is defined. */
  getCustomKind(group: string, kind: string): CustomKind | undefined {
    return this.#customKinds.get(TOPICS.definition(group, kind));
  }

  /** Returns the names of a namespace's events. The event that expires first comes first. */
  getEvents(namespace: string): TreeView<string> | undefined {
    return this.#events.get(namespace);
  }

  /**
   * Returns a value that is computed from the specs of an index's members, and caches it until one
   * of them changes. Only one value can be cached per key.
   */
  *summarize<T>(key: string, compute: () => Steps<T>): Steps<T> {
    if (this.#summaries.has(key)) return this.#summaries.get(key) as T;
    const summary = yield* compute();
    if (this.members.count(key) > 0) this.#summaries.set(key, summary);
    return summary;
  }

  #updateObject(
    view: WorkloadStateView,
    id: string,
    before: ResourceRow | undefined,
    after: ResourceRow | undefined,
  ): void {
    const object = (after ?? before)?.object;
    if (object === undefined) return;
    const { enqueue, fire } = this.#listener;
    const { namespace = "" } = object.metadata;
    const keys = listIndexKeys(object);
    enqueue(id);
    for (const topic of [id, ...keys]) fire(topic);
    fire(TOPICS.contents(object.kind, namespace));
    if (hasSameSpec(before?.object, after?.object)) return;
    const previousKeys = before === undefined ? [] : listIndexKeys(before.object);
    this.#reindex(id, previousKeys, after === undefined ? [] : keys);
    for (const topic of [id, ...previousKeys, ...keys]) fire(TOPICS.spec(topic));
    if (object.kind === "Event") this.#updateEvents(namespace, before?.object, after?.object);
    if (
      after === undefined &&
      isNamespaceEnding(getResource(view.resources, "Namespace", "", namespace))
    )
      enqueue(buildResourceId("Namespace", "", namespace));
    if (after !== undefined || !isCustomKind(object.kind)) return;
    const definition = findDefinition(view.resources, object.kind);
    if (definition !== undefined && isTerminating(definition)) enqueue(getResourceId(definition));
  }

  #reindex(id: string, previousKeys: readonly string[], keys: readonly string[]): void {
    for (const key of previousKeys) this.members.delete(key, id);
    for (const key of keys) this.members.add(key, id);
    for (const key of [...previousKeys, ...keys]) {
      this.#summaries.delete(key);
      this.#listener.fire(key);
    }
  }

  #updateEvents(
    namespace: string,
    before: AnyKubeObject | undefined,
    after: AnyKubeObject | undefined,
  ): void {
    const events = this.#events.get(namespace) ?? new CowTree<string>();
    const toKey = (expiry: number, { metadata }: AnyKubeObject): string =>
      String(expiry).padStart(TIME_DIGITS, "0") + metadata.name;
    if (before?.kind === "Event") events.delete(toKey(getEventExpiry(before), before));
    if (after?.kind === "Event")
      events.set(toKey(getEventExpiry(after), after), after.metadata.name);
    if (events.size === 0) this.#events.delete(namespace);
    else this.#events.set(namespace, events);
    this.#listener.enqueue(buildResourcePrefix("Event", namespace));
  }

  *#updateDefinition(
    view: WorkloadStateView,
    before?: AnyKubeObject,
    after?: AnyKubeObject,
  ): Steps {
    const definition = asDefinition(after ?? before);
    if (definition === undefined) return;
    const kind = getDefinedKind(definition);
    const names = getServedNames(definition);
    if (names !== undefined) {
      const topic = TOPICS.definition(definition.spec.group, names.kind);
      if (this.#customKinds.get(topic) !== kind) this.#listener.fire(topic);
      this.#customKinds.set(topic, kind);
    }
    if (after === undefined || isTerminating(after)) yield* this.#enqueueContents(view, [kind]);
  }

  *#enqueueContents(
    { resources }: WorkloadStateView,
    kinds: readonly Kind[],
    namespace?: string,
  ): Steps {
    for (const kind of kinds) {
      const prefix = buildResourcePrefix(kind, namespace);
      for (const [id] of resources.entries(prefix, getPrefixRangeEnd(prefix))) {
        this.#listener.enqueue(id);
        yield;
      }
    }
  }

  *#updateOwnedRows(previous: WorkloadStateView | undefined, view: WorkloadStateView): Steps {
    for (const table of OWNED_TABLES) {
      for (const { key, before, after } of diffTrees<OwnedRow>(previous?.[table], view[table])) {
        const owners = [findOwnerId(before), findOwnerId(after)];
        const [previousKeys = [], keys = []] = owners.map((owner) =>
          owner === undefined ? [] : [ROW_INDEXES.owned(table, owner)],
        );
        this.#reindex(key, previousKeys, keys);
        for (const owner of owners) if (owner !== undefined) this.#listener.enqueue(owner);
        yield;
      }
    }
    for (const { key, before, after } of diffTrees(previous?.services, view.services)) {
      this.#reindex(key, listServiceKeys(before), listServiceKeys(after));
      this.#listener.fire(TOPICS.service(key));
      yield;
    }
  }

  *#updateProxyUsage(previous: WorkloadStateView | undefined, view: WorkloadStateView): Steps {
    for (const table of ["routes", "services"] as const)
      for (const row of diffTrees<RouteRow | ServiceRow>(previous?.[table], view[table]))
        yield this.#reindex(row.key, listRouteKeys(row.before), listRouteKeys(row.after));
    const http = this.members.count(ROW_INDEXES.routes("http")) > 0;
    const tlsUsers = this.members.count(ROW_INDEXES.routes("https")) + view.certificates.size;
    const usage = { http, https: http && tlsUsers > 0 };
    if (!deepEqual(usage, this.proxyUsage)) this.#listener.fire(TOPICS.ingressProxy);
    this.proxyUsage = usage;
  }

  *#updateNodes(previous: WorkloadStateView | undefined, view: WorkloadStateView): Steps {
    const { fire } = this.#listener;
    let hasStatusChanged = false;
    for (const { key, before, after } of diffTrees(previous?.nodes, view.nodes)) {
      this.#enqueueNode(this.#nodeNames.get(key));
      if (!deepEqual(before?.spec.Labels, after?.spec.Labels)) fire(TOPICS.nodeLabels);
      if (before?.spec.Availability !== after?.spec.Availability) fire(TOPICS.nodeStates);
      if (!hasSameStatus(before, after)) {
        hasStatusChanged = true;
        fire(TOPICS.node(key));
        fire(TOPICS.nodeStates);
      }
      yield;
    }
    if (!hasStatusChanged) return;
    yield* this.#renameNodes(yield* assignNodeNames(view));
    const status = buildLoadBalancerStatus(view);
    if (!deepEqual(status, this.loadBalancerStatus)) fire(TOPICS.loadBalancerStatus);
    this.loadBalancerStatus = status;
  }

  *#renameNodes(names: ReadonlyMap<string, string>): Steps {
    const ids = new Map<string, string>();
    for (const [id, name] of names) {
      ids.set(name, id);
      const previous = this.#nodeNames.get(id);
      if (previous !== name) {
        this.#listener.fire(TOPICS.node(id));
        this.#enqueueNode(previous);
        this.#enqueueNode(name);
      }
      yield;
    }
    this.#nodeNames = names;
    this.#nodeIds = ids;
  }

  #enqueueNode(name: string | undefined): void {
    if (name !== undefined) this.#listener.enqueue(buildResourceId("Node", "", name));
  }
}

/** Returns the parts of the cluster row that the controllers read. */
function selectSettings(view: WorkloadStateView | undefined): object | undefined {
  const { kubernetes, authority, rotation } = view?.cluster ?? {};
  return kubernetes && { kubernetes, authority, rotation };
}

function isNamespaceEnding(row: ResourceRow | undefined): boolean {
  return row?.object.kind === "Namespace" && isTerminating(row.object);
}

function hasSameSpec(a: AnyKubeObject | undefined, b: AnyKubeObject | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  return deepEqual({ ...a, status: undefined }, { ...b, status: undefined });
}

function hasSameStatus(a: NodeRow | undefined, b: NodeRow | undefined): boolean {
  return (
    a?.agentName === b?.agentName &&
    deepEqual(a?.status, b?.status) &&
    deepEqual(a?.description, b?.description)
  );
}

/** Maps node IDs to Node names. Nodes that share a host name are told apart by a suffix. */
function* assignNodeNames({ nodes }: WorkloadStateView): Steps<ReadonlyMap<string, string>> {
  const rows = Array.from(nodes.entries(), ([, node]) => node).filter(
    (node) => node.description !== undefined && !hasLeftCluster(node),
  );
  const names = new Map<string, string>();
  const taken = new Set<string>();
  for (const node of rows.sort((a, b) => a.createIndex - b.createIndex)) {
    const host = (getNodeLabels(node)["kubernetes.io/hostname"] ?? "").replace(/[^a-z0-9.-]/g, "-");
    const name = taken.has(host) ? `${host}-${node.id.slice(0, ID_SUFFIX_LENGTH)}` : host;
    taken.add(name);
    names.set(node.id, name);
    yield;
  }
  return names;
}

/**
 * Returns the status of a load balancer or ingress. The status lists node addresses, because every
 * node serves the traffic.
 */
function buildLoadBalancerStatus({ nodes }: WorkloadStateView): LoadBalancerStatus {
  const addresses = new Set<string>();
  for (const [, { status }] of nodes.entries()) {
    if (addresses.size === MAX_LOAD_BALANCER_ADDRESSES) break;
    if (status.state === "ready") addresses.add(status.address);
  }
  return { loadBalancer: { ingress: [...addresses].sort().map((ip) => ({ ip })) } };
}
