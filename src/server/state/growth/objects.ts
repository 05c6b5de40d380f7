import { deepEqual } from "../../../lib/util/deep-equal.ts";
import {
  buildResourcePrefix,
  MANAGEMENT_POLICY_ID,
  type ObjectRow,
  type RowInput,
} from "../../../model/index.ts";
import {
  type AnyKubeObject,
  QUOTA_REFUSAL_MESSAGE,
  TASK_ID_ANNOTATION,
} from "../../../model/kubernetes/index.ts";
import type { ServiceSpec, TaskRow, VolumeRow } from "../../../model/workload/index.ts";
import {
  FREE_ENDPOINTS_RATIO,
  FREE_MANAGED_FIELDS_BYTES,
  MAX_UPKEEP_REPLICAS,
  SMALL_EDIT_BYTES,
} from "../limits.ts";
import type { ObjectRows, ObjectTableName } from "../objects/table.ts";
import { isTaskAssigned } from "../objects/workloads.ts";
import type { ObjectChange } from "../objects/write.ts";
import { measureObjectRow, measureValue } from "../size.ts";
import type { StateTables } from "../tables/tables.ts";
import {
  createGrowth,
  type Growth,
  type GrowthPriority,
  NO_GROWTH,
  type WriteOrigin,
} from "./growth.ts";

interface BatchContext {
  readonly tables: StateTables;
  readonly origin: WriteOrigin;
  /** The slots in which the batch changes or deletes an existing task. */
  readonly changedSlots: ReadonlySet<string>;
  /** How much the batch's earlier changes add to the endpoint objects of each namespace. */
  readonly addedEndpointBytes: Map<string, number>;
}

/** Classifies the writes to one table. `undefined` means that the write is always admitted. */
interface TableRule<Row> {
  readonly create: (row: RowInput<Row>, batch: BatchContext) => GrowthPriority | undefined;
  readonly update: (
    row: RowInput<Row>,
    old: Row,
    batch: BatchContext,
  ) => GrowthPriority | undefined;
}

/** A time with as many bytes as any real one. */
const TIME = Number.MAX_SAFE_INTEGER;
/** Kinds whose objects only hold data, so that even a small edit adds data. */
const DATA_KINDS: ReadonlySet<string> = new Set(["ConfigMap", "Secret"]);
/** Kinds that controllers must create to keep workloads reachable and to roll out small edits. */
const UPKEEP_KINDS: ReadonlySet<string> = new Set([
  "Node",
  "EndpointSlice",
  "ReplicaSet",
  "ControllerRevision",
]);
const ENDPOINT_KINDS = ["EndpointSlice", "Endpoints"] as const;
/** The spec field that keeps a controller from creating more objects. */
const SUSPEND_FIELDS: ReadonlyMap<string, string> = new Map([
  ["CronJob", "suspend"],
  ["Deployment", "paused"],
  ["Job", "suspend"],
]);

const DATA: TableRule<unknown> = {
  create: (_, { origin }) => (origin === "client" ? "data" : "generated"),
  update: (_row, _old, { origin }) => (origin === "client" ? "data" : "upkeep"),
};
/** Certificates, keys and node status are bounded, and the cluster cannot work without them. */
const MEMBERSHIP: TableRule<unknown> = {
  create: () => "upkeep",
  update: (_row, _old, { origin }) => (origin === "client" ? "upkeep" : undefined),
};
/** A full store must still be able to say so. The leader limits the number of these rows. */
const NOTIFICATIONS: TableRule<unknown> = { create: () => undefined, update: () => undefined };

const TABLE_RULES: { readonly [T in ObjectTableName]: TableRule<ObjectRows[T]> } = {
  clusters: MEMBERSHIP,
  nodes: MEMBERSHIP,
  services: {
    create: DATA.create,
    update: ({ spec }, { spec: old }, { origin }) =>
      (origin === "leader" && deepEqual(spec, old)) || isServiceSuspension(spec, old)
        ? undefined
        : classifyWorkloadEdit(origin, {
            addedBytes: measureValue(spec) - measureValue(old),
            addedReplicas:
              (spec.Mode.Replicated?.Replicas ?? 0) - (old.Mode.Replicated?.Replicas ?? 0),
          }),
  },
  tasks: {
    create: (task, { tables, changedSlots }) =>
      isUpkeepTask(tables, task) || changedSlots.has(getSlotKey(task)) ? "upkeep" : "generated",
    update: () => undefined,
  },
  networks: DATA,
  secrets: DATA,
  configs: DATA,
  volumes: {
    create: (row, batch) => (isUpkeepVolume(row, batch) ? "upkeep" : DATA.create(row, batch)),
    // Bindings, transfers and backups record their progress outside the spec.
    update: (row, old, batch) =>
      deepEqual(row.spec, old.spec) ? undefined : DATA.update(row, old, batch),
  },
  endpoints: DATA,
  routes: DATA,
  certificates: {
    create: DATA.create,
    // A renewal adds only its order, until the new certificate replaces the old one.
    update: (row, old, batch) =>
      old.issued === undefined ? DATA.update(row, old, batch) : undefined,
  },
  resources: { create: classifyNewResource, update: classifyResourceEdit },
  aclTokens: {
    // A node needs its token to join, and an operator may need a management token to delete data.
    create: ({ swarmNode, policies }) =>
      swarmNode !== undefined || policies.some(({ id }) => id === MANAGEMENT_POLICY_ID)
        ? "upkeep"
        : "data",
    update: DATA.update,
  },
  aclPolicies: DATA,
  aclRoles: DATA,
  aclAuthMethods: DATA,
  aclBindingRules: DATA,
  configEntries: DATA,
  receivers: NOTIFICATIONS,
  silences: NOTIFICATIONS,
  notices: NOTIFICATIONS,
};

/** Estimates the growth of each change in a batch. Secondary index entries are not included. */
export function estimateChangesGrowth(
  tables: StateTables,
  changes: readonly ObjectChange[],
  origin: WriteOrigin,
): readonly Growth[] {
  const changedSlots = new Set<string>();
  for (const change of changes) {
    if (change.table !== "tasks") continue;
    const task = tables.objects.rows.tasks.get("put" in change ? change.put.id : change.delete);
    if (task !== undefined) changedSlots.add(getSlotKey(task));
  }
  const batch = { tables, origin, changedSlots, addedEndpointBytes: new Map<string, number>() };
  return changes.map((change) =>
    "put" in change ? estimatePutGrowth(change.table, change.put, batch) : NO_GROWTH,
  );
}

function estimatePutGrowth(
  table: ObjectTableName,
  put: RowInput<ObjectRow>,
  batch: BatchContext,
): Growth {
  const rule = TABLE_RULES[table] as TableRule<ObjectRow>;
  const old: ObjectRow | undefined = batch.tables.objects.rows[table].get(put.id);
  const priority = old === undefined ? rule.create(put, batch) : rule.update(put, old, batch);
  if (priority === undefined) return NO_GROWTH;
  const { createIndex = 0, modifyIndex = 0, createdAt = TIME, updatedAt = TIME } = old ?? {};
  const row = { ...put, createIndex, modifyIndex, createdAt, updatedAt };
  const oldBytes = old === undefined ? 0 : measureObjectRow(old.id, old);
  const bytes = measureObjectRow(put.id, row) - oldBytes;
  // More replicas add data although the row itself keeps its size.
  const scalesUp = old !== undefined && priority === "data" && isScaledUp(put, old);
  return createGrowth(scalesUp ? Math.max(bytes, oldBytes) : bytes, priority);
}

function isScaledUp(row: object, old: object): boolean {
  return countReplicas(row) > countReplicas(old);
}

/** Returns the number of replicas that a service or Kubernetes object asks for, or 0. */
function countReplicas(row: {
  readonly spec?: { readonly Mode?: { readonly Replicated?: { readonly Replicas?: number } } };
  readonly object?: { readonly kind: string; readonly spec?: unknown };
}): number {
  const { replicas } = (row.object?.spec ?? {}) as { readonly replicas?: unknown };
  return typeof replicas === "number" ? replicas : (row.spec?.Mode?.Replicated?.Replicas ?? 0);
}

/** Always admits scaling down, although the row grows by its history, because it frees memory. */
function classifyWorkloadEdit(
  origin: WriteOrigin,
  { addedBytes, addedReplicas }: { readonly addedBytes: number; readonly addedReplicas: number },
): GrowthPriority | undefined {
  if (addedReplicas < 0 && addedBytes <= 0) return undefined;
  if (origin === "leader") return "upkeep";
  return addedReplicas > 0 || addedBytes > SMALL_EDIT_BYTES ? "data" : "upkeep";
}

/** Reports whether a task is a restart, or belongs to a service of ordinary size. */
function isUpkeepTask(
  { objects }: StateTables,
  { serviceId, slot, restarts }: RowInput<TaskRow>,
): boolean {
  const replicas = objects.rows.services.get(serviceId)?.spec.Mode.Replicated?.Replicas ?? 0;
  return Math.max(slot, replicas) <= MAX_UPKEEP_REPLICAS || restarts !== undefined;
}

/** Reports whether a row records the data of a service of ordinary size. */
function isUpkeepVolume(
  { service: name = "" }: RowInput<VolumeRow>,
  { tables: { objects }, origin }: BatchContext,
): boolean {
  const service = objects.rows.services.get(objects.findId("services", name.toLowerCase()) ?? "");
  if (origin !== "leader" || service === undefined) return false;
  return (service.spec.Mode.Replicated?.Replicas ?? 0) <= MAX_UPKEEP_REPLICAS;
}

function getSlotKey({ serviceId, slot }: RowInput<TaskRow>): string {
  return `${serviceId} ${slot}`;
}

function classifyNewResource(
  { object }: { readonly object: AnyKubeObject },
  { tables, origin }: BatchContext,
): GrowthPriority | undefined {
  if (origin === "client") return "data";
  // Always admit the event that reports a quota refusal. Each workload has at most one.
  if (object.kind === "Event" && object.message === QUOTA_REFUSAL_MESSAGE) return undefined;
  if (UPKEEP_KINDS.has(object.kind)) return "upkeep";
  return object.kind === "Pod" ? classifyControllerPodWrite(tables, object) : "generated";
}

/** Always admits the Pod of a task that has a node, because the nodes can run only so many. */
function classifyControllerPodWrite(
  tables: StateTables,
  { metadata }: AnyKubeObject,
): GrowthPriority | undefined {
  const task = tables.objects.rows.tasks.get(metadata.annotations?.[TASK_ID_ANNOTATION] ?? "");
  if (task === undefined) return "generated";
  if (isTaskAssigned(task)) return undefined;
  return isUpkeepTask(tables, task) ? "upkeep" : "generated";
}

function classifyResourceEdit(
  row: { readonly object: AnyKubeObject },
  old: { readonly object: AnyKubeObject },
  batch: BatchContext,
): GrowthPriority | undefined {
  const { tables, origin } = batch;
  const { kind, metadata } = row.object;
  const wasDeleted = old.object.metadata.deletionTimestamp !== undefined;
  // A deletion first marks the object, and controllers then update it until it is gone.
  if (metadata.deletionTimestamp !== undefined && (!wasDeleted || origin === "leader"))
    return undefined;
  if (origin === "leader" && isStatusUpdate(row.object, old.object)) return undefined;
  if (origin === "leader" && kind === "Pod") return classifyControllerPodWrite(tables, row.object);
  if (origin === "leader" && claimEndpointRoom(row.object, old.object, batch)) return undefined;
  if (isSuspension(row.object, old.object)) return undefined;
  const addedBytes = measureContent(row.object) - measureContent(old.object);
  if (origin === "client" && DATA_KINDS.has(kind) && addedBytes > 0) return "data";
  const addedReplicas = countReplicas(row) - countReplicas(old);
  return classifyWorkloadEdit(origin, { addedBytes, addedReplicas });
}

/** Counts an endpoint object's edit toward its namespace's allowance, if it fits in there. */
function claimEndpointRoom(
  object: AnyKubeObject,
  old: AnyKubeObject,
  { tables, addedEndpointBytes }: BatchContext,
): boolean {
  if (!ENDPOINT_KINDS.some((kind) => kind === object.kind)) return false;
  const { namespace = "" } = object.metadata;
  const { rows, namespaceBytes } = tables.objects;
  const growthBytes = Math.max(0, measureValue(object) - measureValue(old));
  const addedBytes = (addedEndpointBytes.get(namespace) ?? 0) + growthBytes;
  const totalBytes = ENDPOINT_KINDS.reduce(
    (sum, kind) => sum + rows.resources.bytesUnder(buildResourcePrefix(kind, namespace)),
    addedBytes,
  );
  if (totalBytes > (namespaceBytes.get(namespace) ?? 0) * FREE_ENDPOINTS_RATIO) return false;
  addedEndpointBytes.set(namespace, addedBytes);
  return true;
}

function isServiceSuspension(spec: ServiceSpec, old: ServiceSpec): boolean {
  return old.Suspended !== true && deepEqual(spec, { ...old, Suspended: true });
}

/** Reports whether an edit suspends or pauses a workload, and adds nothing else. */
function isSuspension(object: AnyKubeObject, old: AnyKubeObject): boolean {
  const field = SUSPEND_FIELDS.get(object.kind);
  if (field === undefined || !("spec" in object && "spec" in old)) return false;
  const suspended = { ...old, spec: { ...old.spec, [field]: true } };
  return (
    deepEqual(object.spec, suspended.spec) && measureContent(object) <= measureContent(suspended)
  );
}

/** Reports whether an edit adds to nothing but the status. */
function isStatusUpdate(object: AnyKubeObject, old: AnyKubeObject): boolean {
  const omitted = { status: undefined, metadata: undefined };
  return (
    measureValue(object.metadata) <= measureValue(old.metadata) &&
    deepEqual({ ...object, ...omitted }, { ...old, ...omitted })
  );
}

/** Returns the size of an object without the ordinary field ownership that any write may extend. */
function measureContent(object: Pick<AnyKubeObject, "metadata">): number {
  const metadata = { ...object.metadata, managedFields: undefined, generation: undefined };
  const excessBytes = measureValue(object.metadata.managedFields) - FREE_MANAGED_FIELDS_BYTES;
  return measureValue({ ...object, metadata }) + Math.max(0, excessBytes);
}
