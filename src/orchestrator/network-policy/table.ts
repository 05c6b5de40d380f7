import { diffTrees } from "../../lib/util/collections/cow-diff.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { iterateResources, type ResourceRow } from "../../model/index.ts";
import {
  ENDPOINT_NETWORK,
  type KubernetesServerAddress,
  type NetworkRow,
  type PolicyEntry,
  type PolicyUpdate,
} from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { RoutingChangeLog } from "../routing/routing-change-log.ts";
import { withApiEgress } from "./api-access.ts";
import { listSystemMembers, toPodMember, toResourceEntry } from "./entries.ts";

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
