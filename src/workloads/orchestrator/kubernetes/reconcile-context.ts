import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { matchesLabelRequirements } from "../../../lib/util/label-selector.ts";
import {
  type AnyKubeObject,
  isResourceKind,
  type Kind,
  type KubeObject,
  type KubeObjectOfKind,
  type LabelSelector,
  type LoadBalancerStatus,
  toLabelRequirements,
} from "../../../model/kubernetes/index.ts";
import {
  generateSwarmId,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
  type WorkloadChange,
  type WorkloadRows,
} from "../../../model/workload/index.ts";
import type { QuotaWaits } from "../plan/index.ts";
import type { ChangeBatch } from "./change-batch.ts";
import { MAX_CHANGES_PER_BATCH, MAX_PASSES_PER_OWNER } from "./limits.ts";
import { ObjectEditor } from "./object-editor.ts";
import { findController } from "./objects.ts";
import type { OwnedTable } from "./owned-rows.ts";
import type { Steps } from "./steps.ts";
import type { StoreIndex } from "./store-index.ts";
import { INDEXES, type IndexKey, ROW_INDEXES, type SelectedKind, TOPICS } from "./topics.ts";
import type { AdmittedPods, MutatedTemplate } from "./webhooks/pod-templates.ts";
import type { ReviewQueue } from "./webhooks/review-queue.ts";

/** The queues are separate, so that the deletion of a large namespace does not delay rollouts. */
export interface ReviewQueues {
  readonly templates: ReviewQueue<MutatedTemplate>;
  readonly pods: ReviewQueue<AdmittedPods>;
  readonly deletions: ReviewQueue<void>;
}

/** Tables in which each row is generated from a single Kubernetes object. */
type DerivedTable = "secrets" | "configs" | "endpoints" | "routes";

/**
 * One pass over one object. Each read subscribes the object to a topic, and the object is queued
 * again when that topic fires. Reads through `view`, `index` or `peek` subscribe to nothing.
 */
export class ReconcileContext extends ObjectEditor {
  /** The ID of the object. It may have been deleted. */
  readonly id: string;
  readonly kind: Kind | undefined;
  readonly name: string;
  readonly index: StoreIndex;
  readonly reviews: ReviewQueues;
  readonly topics = new Set<string>();
  /** Unix time in milliseconds at which the object needs another pass even without a change. */
  due = Number.POSITIVE_INFINITY;
  /** Why the pods of the object's current template were refused in this pass, if they were. */
  creationFailure: string | undefined;
  /** Whether the quota refused a part of the batch that held the object's previous changes. */
  wasOverQuota = false;
  /** The services whose tasks wait for room. A change queues the owner of the service. */
  quotaWaits: Pick<QuotaWaits, "isWaiting"> | undefined;
  readonly #initialSize: number;

  constructor(batch: ChangeBatch, index: StoreIndex, reviews: ReviewQueues, id: string) {
    const [kind = "", namespace = "", ...nameParts] = id.split("/");
    const name = nameParts.join("/");
    super(batch, kind === "Namespace" ? name : namespace);
    this.id = id;
    this.kind = isResourceKind(kind) ? kind : undefined;
    this.name = name;
    this.index = index;
    this.reviews = reviews;
    this.#initialSize = batch.size;
  }

  subscribe(topic: string): void {
    // A change to the object itself always queues it.
    if (topic !== this.id) this.topics.add(topic);
  }

  override get<K extends Kind>(kind: K, name: string): KubeObjectOfKind<K> | undefined {
    const id = this.getId(kind, name);
    this.subscribe(id);
    return this.batch.get(id) as KubeObjectOfKind<K> | undefined;
  }

  /** Reads an object without subscribing to its status, which the caller must not use. */
  getSpec<K extends Kind>(kind: K, name: string): KubeObjectOfKind<K> | undefined {
    const id = this.getId(kind, name);
    if (id !== this.id) this.subscribe(TOPICS.spec(id));
    return this.batch.get(id) as KubeObjectOfKind<K> | undefined;
  }

  /** Iterates over the members of an index, ordered by ID. */
  list<K extends Kind>(key: IndexKey<K>): Iterable<KubeObjectOfKind<K>> {
    this.subscribe(key);
    return this.#iterate([key]);
  }

  /** Iterates over the namespace's objects of any kind, in no particular order. */
  listAll(kind: Kind): Iterable<AnyKubeObject> {
    this.subscribe(TOPICS.contents(kind, this.namespace));
    return this.batch.listByPrefix(this.getId(kind, ""));
  }

  /** Iterates like `list`, without subscribing to the statuses, which the caller must not use. */
  listSpecs<K extends Kind>(key: IndexKey<K>): Iterable<KubeObjectOfKind<K>> {
    this.subscribe(TOPICS.spec(key));
    return this.#iterate([key]);
  }

  /** Returns the objects of a kind whose controller is `owner`, ordered by name. */
  *listControlled<K extends Kind>(kind: K, owner: KubeObject): Steps<KubeObjectOfKind<K>[]> {
    const { uid } = owner.metadata;
    const found: KubeObjectOfKind<K>[] = [];
    for (const object of this.list(INDEXES.dependents(kind, this.namespace, uid))) {
      if (findController(object)?.uid === uid) found.push(object);
      yield;
    }
    return found;
  }

  /** Returns the objects that match a selector, ordered by name. Reads only the rarest label. */
  *select<K extends SelectedKind>(
    kind: K,
    selector: LabelSelector | undefined,
  ): Steps<readonly KubeObjectOfKind<K>[]> {
    if (selector === undefined) return [];
    const requirements = toLabelRequirements(selector);
    const { members } = this.index;
    let rarest: readonly IndexKey<K>[] | undefined;
    let lowest = Number.POSITIVE_INFINITY;
    for (const { Key, Operator, Values = [] } of requirements) {
      if (Operator !== "in") continue;
      const listKeys = <L extends SelectedKind>(of: L): readonly IndexKey<L>[] =>
        Values.map((value) => INDEXES.label(of, this.namespace, [Key, value]));
      // Orphans are rare, so the pods show better which labels are common.
      const count = [...listKeys(kind), ...listKeys("Pod")].reduce(
        (sum, key) => sum + members.count(key),
        0,
      );
      if (count < lowest) [rarest, lowest] = [listKeys(kind), count];
    }
    const keys = rarest ?? [INDEXES.kind(kind, this.namespace)];
    for (const key of keys) this.subscribe(key);
    const found: KubeObjectOfKind<K>[] = [];
    for (const object of this.#iterate(keys)) {
      const { metadata }: KubeObject = object;
      if (matchesLabelRequirements(requirements, metadata.labels ?? {})) found.push(object);
      yield;
    }
    return found;
  }

  override countEvents(): number {
    return this.index.getEvents(this.namespace)?.size ?? 0;
  }

  getTask(id: string): TaskRow | undefined {
    this.subscribe(TOPICS.task(id));
    return this.view.tasks.get(id);
  }

  listTasks(serviceId: string): readonly TaskRow[] {
    this.subscribe(TOPICS.tasksOfService(serviceId));
    return this.view.tasksOfService(serviceId);
  }

  getService(id: string): ServiceRow | undefined {
    this.subscribe(TOPICS.service(id));
    return this.view.services.get(id);
  }

  /** Reads a node without subscribing to its spec, which the caller must not use. */
  getNode(id: string): NodeRow | undefined {
    if (id === "") return undefined;
    this.subscribe(TOPICS.node(id));
    return this.view.nodes.get(id);
  }

  getNodeName(id: string): string | undefined {
    return this.getNode(id) && this.index.getNodeName(id);
  }

  getLoadBalancerStatus(): LoadBalancerStatus {
    this.subscribe(TOPICS.loadBalancerStatus);
    return this.index.loadBalancerStatus;
  }

  /** Returns the rows that were generated from this object, or from a predecessor of its name. */
  listOwned<T extends OwnedTable>(table: T, ownerId = this.id): readonly WorkloadRows[T][] {
    const key = ROW_INDEXES.owned(table, ownerId);
    if (ownerId !== this.id) this.subscribe(key);
    const rows = [...this.index.members.get(key)].sort().map((id) => this.view[table].get(id));
    return rows as WorkloadRows[T][];
  }

  /** Stages a change to a row that is not a Kubernetes object, such as a service or volume. */
  write(change: WorkloadChange): void {
    if (!this.batch.stageRow(change)) this.scheduleAt(0);
  }

  /** Creates or updates the object's row in `table`. Without `spec`, deletes the row. */
  syncRow<T extends DerivedTable>(table: T, spec: WorkloadRows[T]["spec"] | undefined): void {
    const [row] = this.listOwned(table);
    if (spec === undefined) {
      if (row !== undefined) this.write({ table, seen: row.modifyIndex, delete: row.id });
    } else if (!deepEqual(row?.spec, spec)) {
      const put = { id: row?.id ?? generateSwarmId(this.random), spec };
      this.write({ table, seen: row?.modifyIndex ?? 0, put } as WorkloadChange);
    }
  }

  scheduleAt(time: number): void {
    if (time < this.due) this.due = time;
  }

  /**
   * Reports whether the pass must leave further changes to the next pass, and if so schedules that
   * pass. `total` is the number of items that each pass reads. The limit grows with it, so that the
   * cost of all passes together is linear.
   */
  deferIfFull(total = 0): boolean {
    const limit = Math.max(MAX_CHANGES_PER_BATCH, total / MAX_PASSES_PER_OWNER);
    const isFull = this.batch.size - this.#initialSize >= limit;
    if (isFull) this.scheduleAt(0);
    return isFull;
  }

  *#iterate<K extends Kind>(keys: readonly IndexKey<K>[]): Iterable<KubeObjectOfKind<K>> {
    const ids = new Set<string>();
    for (const key of keys) {
      for (const id of this.index.members.get(key)) if (!this.batch.isStaged(id)) ids.add(id);
      for (const id of this.batch.listStagedMembers(key)) ids.add(id);
    }
    for (const id of [...ids].sort()) {
      const object = this.batch.get(id);
      if (object !== undefined) yield object as KubeObjectOfKind<K>;
    }
  }
}
