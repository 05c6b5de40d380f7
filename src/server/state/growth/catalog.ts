import type { CatalogRegistration, TxnOp } from "../../../model/index.ts";
import { FREE_CHECK_OUTPUT_LENGTH, FREE_TAGS, MAX_UPKEEP_NOTES_LENGTH } from "../limits.ts";
import { measureValue } from "../size.ts";
import { type CatalogCheckInput, findCheck } from "../tables/checks.ts";
import { normalizeNameCase } from "../tables/keys.ts";
import { type CatalogNodeInput, findNode } from "../tables/nodes.ts";
import { type CatalogServiceInput, findService } from "../tables/services.ts";
import type { Table } from "../tables/table.ts";
import type { StateTables } from "../tables/tables.ts";
import {
  createGrowth,
  type Growth,
  type GrowthPriority,
  NO_GROWTH,
  sumGrowth,
  type WriteOrigin,
} from "./growth.ts";

interface RowIndexes {
  readonly createIndex: number;
  readonly modifyIndex: number;
}

/** Returns how many bytes a row adds to its table. The result is negative for a smaller row. */
export function estimateRowGrowth<Row extends RowIndexes, By extends string>(
  table: Table<Row, By>,
  input: Omit<Row, keyof RowIndexes>,
): number {
  const old = table.findReplaced(input as Row);
  const { createIndex = 0, modifyIndex = 0 } = old ?? {};
  return table.measure({ ...input, createIndex, modifyIndex } as Row) - table.measure(old);
}

export function estimateRegistrationGrowth(
  tables: StateTables,
  { node, skipNodeUpdate, service, checks }: CatalogRegistration,
  origin: WriteOrigin,
): Growth {
  const keepsNode = skipNodeUpdate && findNode(tables, node.node) !== undefined;
  const instance = service && { ...service, node: node.node };
  return sumGrowth([
    keepsNode ? NO_GROWTH : estimateNodeGrowth(tables, node, origin),
    instance === undefined ? NO_GROWTH : estimateServiceGrowth(tables, instance, origin),
    ...checks.map((check) => estimateCheckGrowth(tables, check, origin, instance)),
  ]);
}

/** Lets any update use the reserve, because an agent adds its metadata after it has joined. */
export function estimateNodeGrowth(
  tables: StateTables,
  node: CatalogNodeInput,
  origin: WriteOrigin,
): Growth {
  const isNew = findNode(tables, node.node) === undefined;
  return createGrowth(
    estimateRowGrowth(tables.nodes, node),
    isNew ? classifyRegistration(origin) : "registration",
  );
}

export function estimateServiceGrowth(
  tables: StateTables,
  service: CatalogServiceInput,
  origin: WriteOrigin,
): Growth {
  const old = findService(tables, service.node, service.id);
  const freeBytes = old ? measureFreeTags(service.tags) - measureFreeTags(old.tags) : 0;
  const bytes = estimateRowGrowth(tables.services, service) - freeBytes;
  return createGrowth(
    bytes,
    isTaskId(tables, service.id) ? "upkeep" : classifyRegistration(origin),
  );
}

/**
 * Returns the size of the tags that need no room. Programs such as Vault publish their role in a
 * short tag, so refusing the change would keep DNS pointing at the previous leader.
 */
function measureFreeTags(tags: readonly string[] | null | undefined): number {
  if (!tags) return 0;
  const short = tags.filter(({ length }) => length <= FREE_TAGS.length);
  return measureValue(short.sort((a, b) => b.length - a.length).slice(0, FREE_TAGS.count));
}

/**
 * Estimates the growth of a check. A new status with a short output adds nothing. `registered` is
 * the service that the same command writes, if any.
 */
function estimateCheckGrowth(
  tables: StateTables,
  input: CatalogCheckInput,
  origin: WriteOrigin,
  registered?: CatalogServiceInput,
): Growth {
  const service =
    registered !== undefined && isCheckOf(input, registered)
      ? registered
      : findService(tables, input.node, input.serviceId);
  // The store copies the service's name and tags into each of its checks.
  const check =
    service === undefined
      ? input
      : { ...input, serviceName: service.service, serviceTags: service.tags ?? [] };
  const old = findCheck(tables, input.node, input.checkId);
  const hasLongOutput = check.output.length > FREE_CHECK_OUTPUT_LENGTH;
  // A long output has a low priority, because the server can store the status without it.
  const addsOutput = hasLongOutput && check.output.length > (old?.output.length ?? 0);
  if (old === undefined) {
    const isUpkeep =
      isTaskId(tables, input.serviceId) || (origin === "agent" && isMaintenance(input));
    const priority = isUpkeep ? "upkeep" : classifyRegistration(origin);
    const bytes = estimateRowGrowth(tables.checks, check);
    return createGrowth(bytes, addsOutput && priority !== "data" ? "generated" : priority);
  }
  const status = check.status.length <= "critical".length ? old.status : check.status;
  const output = hasLongOutput ? check.output : old.output;
  const freeBytes = measureFreeTags(check.serviceTags) - measureFreeTags(old.serviceTags);
  const bytes = estimateRowGrowth(tables.checks, { ...check, status, output }) - freeBytes;
  return createGrowth(bytes, addsOutput ? "generated" : "registration");
}

/**
 * Estimates the growth of a check in a transaction that may also write its service. Returns the
 * largest estimate, because conditions decide which version of the service the check copies.
 */
export function estimateTxnCheckGrowth(
  tables: StateTables,
  check: CatalogCheckInput,
  ops: readonly TxnOp[],
): Growth {
  let largest = estimateCheckGrowth(tables, check, "client");
  for (const op of ops) {
    if (op.kind !== "service" || (op.verb !== "set" && op.verb !== "cas")) continue;
    if (!isCheckOf(check, op.service)) continue;
    const growth = estimateCheckGrowth(tables, check, "client", op.service);
    if (growth.bytes > largest.bytes) largest = growth;
  }
  return largest;
}

/** Reports whether a check belongs to an instance. Ignores case, as the store does. */
function isCheckOf(check: CatalogCheckInput, service: CatalogServiceInput): boolean {
  return (
    normalizeNameCase(check.serviceId) === normalizeNameCase(service.id) &&
    normalizeNameCase(check.node) === normalizeNameCase(service.node)
  );
}

/** Lets agents use the reserve, because a restarted agent must register its services again. */
function classifyRegistration(origin: WriteOrigin): GrowthPriority {
  return origin === "agent" ? "registration" : "data";
}

/** Reports whether a check puts a node or service into maintenance, with a short reason. */
function isMaintenance({ type, notes }: CatalogCheckInput): boolean {
  return type === "maintenance" && notes.length <= MAX_UPKEEP_NOTES_LENGTH;
}

/**
 * Reports whether a service instance is a task's, which its agent registers under the task's ID.
 */
function isTaskId({ objects }: StateTables, serviceId: string): boolean {
  return objects.rows.tasks.get(serviceId) !== undefined;
}
