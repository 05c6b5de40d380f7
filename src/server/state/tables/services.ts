import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { V8_SPREAD_WORKAROUND } from "../../../lib/util/stable-shape.ts";
import {
  getServiceMetaError,
  type InstanceEventChange,
  isManagedInstance,
  type RemovalCause,
  type ServiceInstance,
} from "../../../model/index.ts";
import { CommandRejectedError } from "../outcome.ts";
import { WATCH_TOPICS } from "../read-context.ts";
import type { Steps } from "../steps.ts";
import type { WriteTx } from "../tx.ts";
import { clearCatalogTombstone } from "./catalog-tombstones.ts";
import { deleteCheck } from "./checks.ts";
import { getConnectServiceName } from "./definitions.ts";
import { buildCompoundKey, buildCompoundKeyPrefix, normalizeNameCase } from "./keys.ts";
import { clearServiceLoss } from "./lost-services.ts";
import { resumeInstanceMaintenance } from "./maintenance.ts";
import { bumpNodeIndex } from "./node-index.ts";
import { bumpServiceIndex, bumpServiceListIndex, dropServiceIndexes } from "./service-index.ts";
import type { StateTables } from "./tables.ts";

export type CatalogServiceInput = Omit<ServiceInstance, "createIndex" | "modifyIndex">;

export function findService(
  tables: StateTables,
  node: string,
  id: string,
): ServiceInstance | undefined {
  return tables.services.rows.get(buildCompoundKey(normalizeNameCase(node), normalizeNameCase(id)));
}

/**
 * Creates or updates a service instance. An identical write advances no index. Throws
 * `CommandRejectedError`.
 */
export function ensureService(tx: WriteTx, input: CatalogServiceInput): void {
  const { tables } = tx;
  if (tables.nodes.rows.get(normalizeNameCase(input.node)) === undefined)
    throw new CommandRejectedError("Missing node registration");
  const old = findService(tables, input.node, input.id);
  const problem = getServiceMetaError(input.meta, input.kind);
  if (problem !== undefined)
    throw new CommandRejectedError(
      `Invalid Service Meta for node ${input.node} and serviceID ${input.id}: ${problem}`,
    );
  if (input.id === "")
    throw new CommandRejectedError("failed inserting service: object missing primary index");
  clearCatalogTombstone(tx, { node: input.node, serviceId: input.id, checkId: "" });
  const instance: ServiceInstance = {
    ...V8_SPREAD_WORKAROUND,
    ...input,
    createIndex: old?.createIndex ?? tx.index,
    modifyIndex: tx.index,
  };
  if (old !== undefined && deepEqual({ ...old, modifyIndex: 0 }, { ...instance, modifyIndex: 0 }))
    return;
  tables.services.put(instance);
  if (old !== undefined) {
    tx.touchInstance(old);
    // Renaming an instance removes it from its old service. Consul 1.8.7 fails to advance that
    // service's index.
    if (normalizeNameCase(old.service) !== normalizeNameCase(instance.service))
      onInstanceRemoved(tx, old);
    else if (getConnectServiceName(old) !== getConnectServiceName(instance))
      bumpServiceIndex(tx, old);
  }
  if (old?.service !== instance.service) {
    clearServiceLoss(tables.lostServices, instance.service);
    if (old !== undefined) emitInstanceEvent(tx, old, "deregistered");
    emitInstanceEvent(tx, instance, "registered");
  }
  recordChange(tx, instance);
  if (old?.service !== instance.service || !deepEqual(old.tags, instance.tags))
    bumpServiceListIndex(tx);
  bumpServiceIndex(tx, instance);
  if (old === undefined) resumeInstanceMaintenance(tx, instance);
}

/** Deletes an instance, if it exists, and its checks. */
export function* deleteService(tx: WriteTx, node: string, id: string, cause?: RemovalCause): Steps {
  const { tables } = tx;
  const instance = findService(tables, node, id);
  if (instance === undefined) return;
  for (const check of tables.checks.by.instance.valuesUnder(
    buildCompoundKeyPrefix(normalizeNameCase(node), normalizeNameCase(id)),
  )) {
    deleteCheck(tx, node, check.checkId);
    yield 1;
  }
  tx.bump("checks");
  tables.services.remove(buildCompoundKey(normalizeNameCase(node), normalizeNameCase(id)));
  recordChange(tx, instance);
  bumpServiceListIndex(tx);
  onInstanceRemoved(tx, instance);
  emitInstanceEvent(tx, instance, cause ?? "deregistered");
  yield 1;
}

/** Reports whether the catalog has an instance of a service. */
export function hasInstances(tables: StateTables, service: string): boolean {
  const prefix = buildCompoundKeyPrefix(normalizeNameCase(service));
  return tables.services.by.name.ceiling(prefix)?.startsWith(prefix) === true;
}

function emitInstanceEvent(
  tx: WriteTx,
  instance: ServiceInstance,
  change: InstanceEventChange,
): void {
  if (isManagedInstance(instance)) return;
  const { node, service, id } = instance;
  tx.emit({ kind: "happened", what: { kind: "instance", node, service, instance: id, change } });
}

function onInstanceRemoved(tx: WriteTx, instance: ServiceInstance): void {
  if (hasInstances(tx.tables, instance.service)) bumpServiceIndex(tx, instance);
  else dropServiceIndexes(tx, instance);
}

function recordChange(tx: WriteTx, instance: ServiceInstance): void {
  tx.bump("services");
  bumpNodeIndex(tx, "node", instance.node);
  tx.changedTopic(WATCH_TOPICS.services);
  tx.changedTopic(WATCH_TOPICS.node(normalizeNameCase(instance.node)));
}
