import type { RandomSource } from "../../../lib/platform/index.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { buildResourceId, getResourceId, listResources } from "../../../model/index.ts";
import {
  type AnyKubeObject,
  type BuiltInKind,
  DEFINITION_FINALIZER,
  formatTime,
  getApiVersion,
  getResourceInfo,
  type Kind,
  type KubeObject,
  type KubeObjectOfKind,
  type ObjectMeta,
} from "../../../model/kubernetes/index.ts";
import { generateUuid } from "../../../server/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import type { ChangeBatch } from "./change-batch.ts";
import { MAX_TERMINATION_GRACE_SECONDS } from "./limits.ts";
import { PERMANENT_NAMESPACES, withFinalizer, withMetadata } from "./objects.ts";

/** Reads the objects of one namespace by name, and stages changes to them. It performs no I/O. */
export class ObjectEditor {
  readonly batch: ChangeBatch;
  readonly view: WorkloadStateView;
  readonly namespace: string;
  /** Unix time in milliseconds. */
  readonly now: number;
  /** Unix time of the last large jump of the wall clock, if any. */
  readonly jumpedAt: number | undefined;
  readonly random: RandomSource;

  constructor(batch: ChangeBatch, namespace: string) {
    this.batch = batch;
    this.view = batch.view;
    this.namespace = namespace;
    this.now = batch.now;
    this.jumpedAt = batch.jumpedAt;
    this.random = batch.random;
  }

  get<K extends Kind>(kind: K, name: string): KubeObjectOfKind<K> | undefined {
    return this.peek(kind, name);
  }

  /** Reads an object like `get`, but never subscribes to its changes. */
  peek<K extends Kind>(kind: K, name: string): KubeObjectOfKind<K> | undefined {
    return this.batch.get(this.getId(kind, name)) as KubeObjectOfKind<K> | undefined;
  }

  getId(kind: Kind, name: string): string {
    return buildResourceId(kind, getResourceInfo(kind).namespaced ? this.namespace : "", name);
  }

  /** Reports whether an object is in the store. The creation of a staged one can still fail. */
  isStored(object: KubeObject): boolean {
    const stored = this.view.resources.get(getResourceId(object))?.object;
    return stored?.metadata.uid === object.metadata.uid;
  }

  /** Returns the number of stored events in the namespace. */
  countEvents(): number {
    return listResources(this.view.resources, "Event", this.namespace).length;
  }

  /** Returns the existing object, or else a new one that has only its type and metadata. */
  getOrCreate<K extends BuiltInKind>(
    kind: K,
    name: string,
    fields: Partial<ObjectMeta> = {},
  ): KubeObject<K> {
    const existing: KubeObject | undefined = this.get(kind, name);
    return (existing as KubeObject<K> | undefined) ?? this.buildHeader(kind, name, fields);
  }

  /** Returns a new object that has only its kind, API version and metadata. */
  buildHeader<K extends BuiltInKind>(
    kind: K,
    name: string,
    fields: Partial<ObjectMeta> = {},
  ): KubeObject<K> {
    const metadata = {
      name,
      ...(getResourceInfo(kind).namespaced && { namespace: this.namespace }),
      uid: generateUuid(this.random),
      creationTimestamp: formatTime(this.now),
      ...fields,
    };
    return { apiVersion: getApiVersion(kind), kind, metadata };
  }

  /** Stages an object, unless it is unchanged. */
  put(object: AnyKubeObject): void {
    const id = getResourceId(object);
    if (!deepEqual(this.batch.get(id), object)) this.batch.stageObject(id, object);
  }

  /** Removes an object immediately. */
  remove(object: KubeObject): void {
    this.batch.stageObject(getResourceId(object), undefined);
  }

  /**
   * Deletes an object as the API does: pods, namespaces, definitions and objects with finalizers
   * only start terminating.
   */
  delete(stored: AnyKubeObject): void {
    const object =
      stored.kind === "CustomResourceDefinition"
        ? withFinalizer(stored, DEFINITION_FINALIZER)
        : stored;
    const { name, finalizers = [], deletionTimestamp } = object.metadata;
    if (object.kind === "Namespace") {
      if (deletionTimestamp !== undefined || PERMANENT_NAMESPACES.includes(name)) return;
      const marked = withMetadata(object, { deletionTimestamp: formatTime(this.now) });
      this.put({ ...marked, status: { phase: "Terminating" } });
    } else if (object.kind !== "Pod" && finalizers.length === 0) this.remove(object);
    else if (deletionTimestamp === undefined) {
      const wanted = object.kind === "Pod" ? object.spec.terminationGracePeriodSeconds : 0;
      const grace = Math.min(wanted, MAX_TERMINATION_GRACE_SECONDS);
      const end = formatTime(this.now + grace * 1000);
      this.put(withMetadata(object, { deletionTimestamp: end, deletionGracePeriodSeconds: grace }));
    }
  }
}
