import type { ServiceInstance } from "../../../model/index.ts";
import { WATCH_TOPICS } from "../read-context.ts";
import { REPLAY_RULES } from "../replay-rules.ts";
import type { Steps } from "../steps.ts";
import type { WriteTx } from "../tx.ts";
import { getConnectServiceName } from "./definitions.ts";
import { buildCompoundKeyPrefix, normalizeNameCase } from "./keys.ts";
import type { StateTables, TableName } from "./tables.ts";

/**
 * Name of the index that records the most recent removal of a service, which happens when its last
 * instance is deregistered.
 */
const EXTINCTION = "service_last_extinction";
/** Name of the index that records when a service name or instance tag was last added or removed. */
const NAMES = "service_names";
/** Name of the index that records the last change to any instance, its node or its checks. */
const INSTANCES = "service_instances";
const instancesName = (service: string): string => `instances.${normalizeNameCase(service)}`;
const indexName = (service: string): string => `service.${normalizeNameCase(service)}`;
const connectIndexName = (service: string): string => `connect.${normalizeNameCase(service)}`;

/** Advances the index of the service list, after a change to service names or tags. */
export function bumpServiceListIndex(tx: WriteTx): void {
  tx.tables.indexes.rows.set(NAMES, tx.index);
  tx.changedTopic(WATCH_TOPICS.serviceNames);
}

/**
 * Returns the index of the service list. Unlike in Consul, changes to other instance fields do not
 * advance it.
 */
export function getServiceListIndex(tables: StateTables): number {
  return tables.indexes.rows.get(NAMES) ?? tables.indexOf("services");
}

/**
 * Specifies what changed in a service. `instances` covers its instances and their nodes, and
 * `checks` means that only health checks changed.
 */
type Part = "instances" | "checks";

/** Advances a service's index after a change to its instances, their nodes or their checks. */
export function bumpServiceIndex(
  tx: WriteTx,
  instance: ServiceInstance,
  part: Part = "instances",
): void {
  tx.tables.indexes.rows.set(indexName(instance.service), tx.index);
  if (part === "instances") tx.tables.indexes.rows.set(instancesName(instance.service), tx.index);
  recordServiceChange(tx, instance, part);
}

/**
 * Advances the index of the checks that carry this service name. A check keeps the name after its
 * instance is renamed, so the service may no longer exist.
 */
export function bumpServiceChecksIndex(tx: WriteTx, service: string): void {
  const { rows } = tx.tables.indexes;
  const name = indexName(service);
  rows.set(rows.get(name) === undefined ? EXTINCTION : name, tx.index);
}

/** Returns the index at which a service last lost its last instance, or 0. */
export function getServiceExtinctionIndex(tables: StateTables): number {
  return tables.indexes.rows.get(EXTINCTION) ?? 0;
}

/**
 * Deletes the indexes of a service that lost its last instance, and advances the shared index for
 * missing services.
 */
export function dropServiceIndexes(tx: WriteTx, instance: ServiceInstance): void {
  tx.tables.indexes.rows.delete(indexName(instance.service));
  tx.tables.indexes.rows.delete(instancesName(instance.service));
  tx.tables.indexes.rows.set(EXTINCTION, tx.index);
  // A scan is redundant only while all the indexes that it wrote still exist.
  tx.serviceScans = undefined;
  recordServiceChange(tx, instance, "instances");
}

/**
 * Advances the index of every service on a node, because their results include the node and its
 * checks. This is deferred work. An instance that the command changes or deletes in the meantime
 * advances its service's index by itself.
 */
export function bumpNodeServiceIndexes(tx: WriteTx, node: string, part: Part = "instances"): void {
  tx.defer(bumpServiceIndexesUnder(tx, buildCompoundKeyPrefix(normalizeNameCase(node)), part));
}

function* bumpServiceIndexesUnder(tx: WriteTx, prefix: string, part: Part): Steps {
  // Each changed node check requests a scan, which would cost checks times instances.
  const scan = `${part}.${prefix}`;
  tx.serviceScans ??= new Set();
  if (tx.serviceScans.has(scan)) return;
  tx.serviceScans.add(scan);
  const bumpedNames = new Set<string>();
  for (const instance of tx.tables.services.rows.valuesUnder(prefix)) {
    if (bumpedNames.has(instance.service) && getConnectServiceName(instance) === undefined)
      tx.touchInstance(instance);
    else bumpServiceIndex(tx, instance, part);
    bumpedNames.add(instance.service);
    yield 1;
  }
}

/**
 * Returns a service's blocking query index, which never decreases. For a service without instances,
 * returns the index of the last service removal, or the catalog's index if no service was ever
 * removed. Changes to other services do not advance an existing service's index.
 */
export function getServiceIndex(
  tables: StateTables,
  service: string,
  found: boolean,
  wholeCatalog: readonly TableName[],
): number {
  const extinct = found ? undefined : tables.indexes.rows.get(EXTINCTION);
  return extinct ?? tables.indexes.rows.get(indexName(service)) ?? tables.indexOf(...wholeCatalog);
}

/**
 * Returns the blocking query index of a service's instances. Unlike in Consul, health check changes
 * do not advance this index.
 */
export function getServiceInstancesIndex(
  tables: StateTables,
  service: string,
  found: boolean,
  wholeCatalog: readonly TableName[],
): number {
  if (!found) return getServiceExtinctionIndex(tables);
  const own = tables.indexes.rows.get(instancesName(service));
  return own ?? getServiceIndex(tables, service, found, wholeCatalog);
}

/**
 * Returns the blocking query index for all service instances and their checks. Changes to nodes
 * that have no services do not advance this index.
 */
export function getAllInstancesIndex(tables: StateTables): number {
  return tables.indexes.rows.get(INSTANCES) ?? tables.indexOf("nodes", "services", "checks");
}

/**
 * Returns the blocking query index for a service's checks, which equals the service's index. Unlike
 * in Consul, unrelated checks do not advance it.
 */
export function getServiceChecksIndex(tables: StateTables, service: string): number {
  return getServiceIndex(
    tables,
    service,
    tables.indexes.rows.get(indexName(service)) !== undefined,
    ["nodes", "services", "checks"],
  );
}

/**
 * Returns the blocking query index for a service's Connect instances, including proxies registered
 * under other names. If the service has none, returns the index used for nonexistent services.
 */
export function getConnectServiceIndex(
  tables: StateTables,
  service: string,
  wholeCatalog: readonly TableName[],
): number {
  return (
    tables.indexes.rows.get(connectIndexName(service)) ??
    getServiceIndex(tables, service, false, wholeCatalog)
  );
}

function recordServiceChange(tx: WriteTx, instance: ServiceInstance, part: Part): void {
  tx.touchInstance(instance);
  tx.tables.indexes.rows.set(INSTANCES, tx.index);
  tx.changedTopic(WATCH_TOPICS.allInstances);
  tx.changedTopic(WATCH_TOPICS.service(normalizeNameCase(instance.service)));
  if (part === "instances")
    tx.changedTopic(WATCH_TOPICS.instances(normalizeNameCase(instance.service)));
  const connect = getConnectServiceName(instance);
  if (connect === undefined) return;
  const { indexes, services } = tx.tables;
  const prefix = buildCompoundKeyPrefix(normalizeNameCase(connect));
  const isExtinct = services.by.connect.ceiling(prefix)?.startsWith(prefix) !== true;
  if (isExtinct && tx.recordedVersion >= REPLAY_RULES.connectIndexRemoval) {
    indexes.rows.delete(connectIndexName(connect));
    indexes.rows.set(EXTINCTION, tx.index);
  } else indexes.rows.set(connectIndexName(connect), tx.index);
  tx.changedTopic(WATCH_TOPICS.connect(normalizeNameCase(connect)));
}
