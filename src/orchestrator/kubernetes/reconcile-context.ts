import type { RandomSource } from "../../lib/platform/index.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import {
  buildResourceDeleteChange,
  buildResourceId,
  buildResourcePutChange,
  generateSwarmId,
  getResource,
  getResourceId,
  listResources,
  type SwarmChange,
  type SwarmRows,
} from "../../model/index.ts";
import {
  type AnyKubeObject,
  formatTime,
  getApiVersion,
  type Kind,
  type KubeObject,
  type KubeObjectOfKind,
  type ObjectMeta,
  RESOURCE_KINDS,
} from "../../model/kubernetes/index.ts";
import { generateUuid } from "../../server/index.ts";
import type { SwarmStateView } from "../../server/state/index.ts";
import { MAX_TERMINATION_GRACE_SECONDS } from "./limits.ts";
import { withMetadata } from "./objects.ts";
import type { OwnedRowIndex, OwnedTable } from "./owned-rows.ts";

export interface ReconcileContextOptions {
  readonly view: SwarmStateView;
  /** Empty for the pass over cluster-scoped objects. */
  readonly namespace: string;
  /** Unix time in milliseconds. */
  readonly now: number;
  readonly random: RandomSource;
  readonly owned: OwnedRowIndex;
}

/** Tables in which each row is generated from a single Kubernetes object. */
type DerivedTable = "secrets" | "configs" | "endpoints" | "routes";

/**
 * One reconciliation of a namespace. Controllers read objects from it and stage changes, which
 * later reads in the same pass see. It performs no I/O.
 */
export class ReconcileContext {
  readonly view: SwarmStateView;
  readonly namespace: string;
  readonly now: number;
  readonly random: RandomSource;
  /** Unix time in milliseconds at which the namespace needs another pass even without a change. */
  due = Number.POSITIVE_INFINITY;
  readonly #owned: OwnedRowIndex;
  /** Staged objects by row ID. `undefined` marks a deletion. */
  readonly #staged = new Map<string, AnyKubeObject | undefined>();
  readonly #rowChanges: SwarmChange[] = [];

  constructor({ view, namespace, now, random, owned }: ReconcileContextOptions) {
    this.view = view;
    this.namespace = namespace;
    this.now = now;
    this.random = random;
    this.#owned = owned;
  }

  get<K extends Kind>(kind: K, name: string): KubeObjectOfKind<K> | undefined {
    const namespace = this.#getScope(kind);
    const id = buildResourceId(kind, namespace, name);
    return this.#staged.has(id)
      ? (this.#staged.get(id) as KubeObjectOfKind<K> | undefined)
      : getResource(this.view.resources, kind, namespace, name)?.object;
  }

  /** Lists the objects of a kind in this namespace, or all of them if it is cluster-scoped. */
  list<K extends Kind>(kind: K): readonly KubeObjectOfKind<K>[] {
    const stored = listResources(this.view.resources, kind, this.#getScope(kind))
      .filter(({ id }) => !this.#staged.has(id))
      .map(({ object }) => object);
    const staged = [...this.#staged.values()].filter((object) => object?.kind === kind);
    return [...stored, ...(staged as KubeObjectOfKind<K>[])].sort((a: KubeObject, b: KubeObject) =>
      a.metadata.name < b.metadata.name ? -1 : 1,
    );
  }

  /**
   * Returns the stored object. If it does not exist, returns a new object that has only its kind,
   * API version and metadata.
   */
  getOrCreate<K extends Kind>(
    kind: K,
    name: string,
    fields: Partial<ObjectMeta> = {},
  ): KubeObject<K> {
    const existing: KubeObject | undefined = this.get(kind, name);
    if (existing !== undefined) return existing as KubeObject<K>;
    const metadata = {
      name,
      ...(RESOURCE_KINDS[kind].namespaced && { namespace: this.namespace }),
      uid: generateUuid(this.random),
      creationTimestamp: formatTime(this.now),
      ...fields,
    };
    return { apiVersion: getApiVersion(kind), kind, metadata };
  }

  /** Stages an object. Nothing is written if it equals the stored one. */
  put(object: AnyKubeObject): void {
    this.#staged.set(getResourceId(object), object);
  }

  /** Removes an object immediately. */
  remove(object: KubeObject): void {
    this.#staged.set(getResourceId(object), undefined);
  }

  /** Deletes an object as the API does: pods and objects with finalizers only start terminating. */
  delete(object: AnyKubeObject): void {
    const { finalizers = [], deletionTimestamp } = object.metadata;
    if (object.kind !== "Pod" && finalizers.length === 0) this.remove(object);
    else if (deletionTimestamp === undefined) {
      const wanted = object.kind === "Pod" ? object.spec.terminationGracePeriodSeconds : 0;
      const grace = Math.min(wanted, MAX_TERMINATION_GRACE_SECONDS);
      const end = formatTime(this.now + grace * 1000);
      this.put(withMetadata(object, { deletionTimestamp: end, deletionGracePeriodSeconds: grace }));
    }
  }

  /** Returns the rows in `table` that are owned by Kubernetes objects in this namespace. */
  listOwned<T extends OwnedTable>(table: T): readonly SwarmRows[T][] {
    return this.#owned.list(table, this.namespace);
  }

  /**
   * Stages a change to a store row that is not a Kubernetes object, such as a service or volume.
   */
  write(change: SwarmChange): void {
    this.#rowChanges.push(change);
  }

  /** Creates, updates and deletes this namespace's rows in `table` so that they match `specs`. */
  syncRows<T extends DerivedTable>(table: T, specs: readonly SwarmRows[T]["spec"][]): void {
    const stale = new Map(this.listOwned(table).map((row) => [row.spec.Name, row]));
    for (const spec of specs) {
      const row = stale.get(spec.Name);
      stale.delete(spec.Name);
      if (deepEqual(row?.spec, spec)) continue;
      const put = { id: row?.id ?? generateSwarmId(this.random), spec };
      this.write({ table, seen: row?.modifyIndex ?? 0, put } as SwarmChange);
    }
    for (const { id, modifyIndex } of stale.values())
      this.write({ table, seen: modifyIndex, delete: id });
  }

  scheduleAt(time: number): void {
    this.due = Math.min(this.due, time);
  }

  /**
   * Returns the staged changes. Pod changes come first, so that a workload's status never counts a
   * pod that has not been written yet.
   */
  listChanges(): readonly SwarmChange[] {
    const pods: SwarmChange[] = [];
    const others: SwarmChange[] = [];
    for (const [id, object] of this.#staged) {
      const row = this.view.resources.get(id);
      const list = (object ?? row?.object)?.kind === "Pod" ? pods : others;
      if (object === undefined) {
        if (row !== undefined) list.push(buildResourceDeleteChange(row));
      } else if (!deepEqual(row?.object, object))
        list.push(buildResourcePutChange(object, row?.modifyIndex ?? 0));
    }
    return [...this.#rowChanges, ...pods, ...others];
  }

  #getScope(kind: Kind): string {
    return RESOURCE_KINDS[kind].namespaced ? this.namespace : "";
  }
}
