import { diffTrees } from "../../../lib/util/collections/cow-diff.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { containsAddress, parseCidr } from "../../../lib/util/net/subnet.ts";
import { iterateResources, type ResourceRow } from "../../../model/index.ts";
import { API_SERVICE } from "../../../model/kubernetes/index.ts";
import {
  API_RELAY_PORT,
  ENDPOINT_NETWORK,
  type KubernetesServerAddress,
  type NetworkRow,
  type PolicyEntry,
  type PolicyPeer,
  type PolicyRule,
  type PolicyUpdate,
  type TrafficPolicy,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { RoutingChangeLog } from "../routing/routing-change-log.ts";
import { listSystemMembers, toPodMember, toResourceEntry } from "./entries.ts";

/** The destination that a node's rules see for a connection to the `kubernetes` Service. */
const RELAY_RULE: PolicyRule = {
  peers: [{ kind: "addresses", cidr: `${API_SERVICE.address}/32`, except: [] }],
  ports: [{ protocol: "tcp", first: API_RELAY_PORT, last: API_RELAY_PORT }],
};

/**
 * The versioned entries from which nodes build their policy rules. It is updated by diffing views
 * of the store, and reads no tasks while no policy is enforced.
 */
export class NetworkPolicyTable {
  readonly #entries = new Map<string, PolicyEntry>();
  readonly #policyIds = new Set<string>();
  readonly #history = new RoutingChangeLog();
  #view: WorkloadStateView | undefined;

  get version(): number {
    return this.#history.version;
  }

  /** The last version that may have removed a task. */
  get lastRemoval(): number {
    return this.#history.lastRemoval;
  }

  get hasPolicies(): boolean {
    return this.#policyIds.size > 0;
  }

  /** The store index that the table reflects. */
  get index(): number {
    return this.#view?.index ?? -1;
  }

  /**
   * Applies the changes since the previous view, yielding after each one. The generator must finish
   * before any other method is called.
   */
  *applyView(view: WorkloadStateView): Generator<void, void> {
    const before = this.#view;
    const wasActive = this.#policyIds.size > 0;
    for (const [id, row] of listChangedResources(before, view)) {
      const plain = row && toResourceEntry(row);
      const entry = plain?.kind === "policy" ? withApiEgress(plain, listApiServers(view)) : plain;
      if (entry?.kind === "policy") this.#policyIds.add(id);
      else this.#policyIds.delete(id);
      if (wasActive || entry?.kind === "policy") this.#set(id, entry);
      yield;
    }
    if (this.#policyIds.size > 0) yield* this.#readMembers(wasActive ? before : undefined, view);
    else for (const id of this.#entries.keys()) this.#set(id, undefined);
    this.#history.commit();
    this.#view = view;
  }

  /** Returns the changes since a version, or everything for 0. */
  since(version: number): Pick<PolicyUpdate, "isComplete" | "entries" | "removed"> {
    const changes = version === 0 ? undefined : this.#history.since(version);
    if (changes === undefined)
      return { isComplete: true, entries: [...this.#entries.values()], removed: [] };
    const ids = [...changes.keys()];
    return {
      isComplete: false,
      entries: ids.flatMap((id) => this.#entries.get(id) ?? []),
      removed: ids.filter((id) => !this.#entries.has(id)),
    };
  }

  /** Reads the members that have changed. Without `before`, reads all, and the namespaces too. */
  *#readMembers(
    before: WorkloadStateView | undefined,
    view: WorkloadStateView,
  ): Generator<void, void> {
    if (before === undefined)
      for (const row of iterateResources(view.resources, "Namespace"))
        yield this.#set(row.id, toResourceEntry(row));
    const [old, network] = [before && findPodNetwork(before), findPodNetwork(view)];
    if (old !== network) {
      const current = new Map((network ? listSystemMembers(network) : []).map((m) => [m.id, m]));
      const oldIds = (old ? listSystemMembers(old) : []).map(({ id }) => id);
      for (const id of [...oldIds, ...current.keys()]) yield this.#set(id, current.get(id));
    }
    const networkId = network?.id ?? "";
    if (before === undefined)
      for (const task of view.tasksOfNetwork(networkId))
        yield this.#set(task.id, toPodMember(task, networkId));
    else
      for (const { key, after } of diffTrees(before.tasks, view.tasks))
        yield this.#set(key, after && toPodMember(after, networkId));
  }

  #set(id: string, entry: PolicyEntry | undefined): void {
    if (deepEqual(this.#entries.get(id), entry)) return;
    if (entry === undefined) this.#entries.delete(id);
    else this.#entries.set(id, entry);
    this.#history.add(id, undefined);
    if (entry === undefined) this.#history.markRemoval();
  }
}

/**
 * Lists the changed Kubernetes objects. All policies count as changed in the first view, and when
 * the servers of the Kubernetes API have changed.
 */
function* listChangedResources(
  before: WorkloadStateView | undefined,
  view: WorkloadStateView,
): Generator<readonly [id: string, row: ResourceRow | undefined]> {
  if (before === undefined || !deepEqual(listApiServers(before), listApiServers(view)))
    for (const row of iterateResources(view.resources, "NetworkPolicy")) yield [row.id, row];
  if (before !== undefined)
    for (const { key, after } of diffTrees(before.resources, view.resources)) yield [key, after];
}

function listApiServers({ cluster }: WorkloadStateView): readonly KubernetesServerAddress[] {
  return cluster?.kubernetes?.servers ?? [];
}

export function findPodNetwork(view: WorkloadStateView): NetworkRow | undefined {
  return view.networks.get(view.idOf("networks", ENDPOINT_NETWORK) ?? "");
}

/**
 * Lets a policy's pods reach the `kubernetes` Service if an egress rule admits the Service or a
 * server behind it. Charts name either one, because network plugins differ in which they check.
 */
export function withApiEgress(
  policy: TrafficPolicy,
  servers: readonly KubernetesServerAddress[],
): TrafficPolicy {
  const { egress } = policy;
  if (egress === undefined || servers.length === 0) return policy;
  const hosts = [API_SERVICE.address, ...servers.map(({ host }) => host)];
  const numbers = [API_SERVICE.port, API_RELAY_PORT, ...servers.map(({ port }) => port)];
  const admitsApi = ({ peers, ports }: PolicyRule): boolean =>
    (peers?.some((peer) => hosts.some((host) => contains(peer, host))) ?? true) &&
    (ports?.some(
      (range) =>
        range.protocol === "tcp" &&
        "first" in range &&
        numbers.some((port) => range.first <= port && port <= range.last),
    ) ??
      true);
  return egress.some(admitsApi) ? { ...policy, egress: [...egress, RELAY_RULE] } : policy;
}

function contains(peer: PolicyPeer, address: string): boolean {
  const isInside = (cidr: string): boolean => containsAddress(parseCidr(cidr), address);
  return peer.kind === "addresses" && isInside(peer.cidr) && !peer.except.some(isInside);
}
