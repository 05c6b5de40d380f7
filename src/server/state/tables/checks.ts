import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { V8_SPREAD_WORKAROUND } from "../../../lib/util/stable-shape.ts";
import { type Check, isMaintenanceCheck, type JournalPayload } from "../../../model/index.ts";
import { MAX_EVENT_OUTPUT_LENGTH } from "../limits.ts";
import { CommandRejectedError } from "../outcome.ts";
import { WATCH_TOPICS } from "../read-context.ts";
import { REPLAY_RULES } from "../replay-rules.ts";
import type { WriteTx } from "../tx.ts";
import { clearCatalogTombstone } from "./catalog-tombstones.ts";
import { buildCompoundKey, normalizeNameCase } from "./keys.ts";
import { onCheckDeleted, onCheckWritten } from "./maintenance-rows.ts";
import { bumpNodeIndex } from "./node-index.ts";
import {
  bumpNodeServiceIndexes,
  bumpServiceChecksIndex,
  bumpServiceIndex,
} from "./service-index.ts";
import { invalidateCheckSessions } from "./sessions.ts";
import type { StateTables } from "./tables.ts";

/**
 * The check statuses that have their own blocking query index. Custom statuses get no index, so
 * that the index table stays bounded.
 */
const STATUSES: ReadonlySet<string> = new Set(["passing", "warning", "critical"]);
const stateIndexName = (status: string): string => `checks.${status}`;

export type CatalogCheckInput = Omit<Check, "createIndex" | "modifyIndex">;

export function findCheck(tables: StateTables, node: string, checkId: string): Check | undefined {
  return tables.checks.rows.get(
    buildCompoundKey(normalizeNameCase(node), normalizeNameCase(checkId)),
  );
}

/**
 * Creates or updates a node or service check. A critical status invalidates the sessions bound to
 * the check, even if it was already critical. A node check advances the index of all services on
 * the node. An identical write advances only the table index. Throws `CommandRejectedError`.
 */
export function ensureCheck(tx: WriteTx, input: CatalogCheckInput): void {
  const { tables } = tx;
  const old = findCheck(tables, input.node, input.checkId);
  if (tables.nodes.rows.get(normalizeNameCase(input.node)) === undefined)
    throw new CommandRejectedError("Missing node registration");
  const service =
    input.serviceId === ""
      ? undefined
      : tables.services.rows.get(
          buildCompoundKey(normalizeNameCase(input.node), normalizeNameCase(input.serviceId)),
        );
  if (input.serviceId !== "" && service === undefined)
    throw new CommandRejectedError("Missing service registration", "unknown-service");
  if (input.checkId === "")
    throw new CommandRejectedError("failed inserting check: object missing primary index");
  clearCatalogTombstone(tx, { node: input.node, serviceId: "", checkId: input.checkId });

  const check: Check = {
    ...V8_SPREAD_WORKAROUND,
    ...input,
    status: input.status === "" ? "critical" : input.status,
    serviceName: service === undefined ? input.serviceName : service.service,
    serviceTags: service === undefined ? input.serviceTags : (service.tags ?? []),
    createIndex: old?.createIndex ?? tx.index,
    modifyIndex: tx.index,
  };
  const modified = old === undefined || !sameCheck(old, check);
  if (modified) bumpOwnerIndexes(tx, check);
  const isMoved = old !== undefined && old.serviceId !== check.serviceId;
  if (isMoved && tx.recordedVersion >= REPLAY_RULES.movedCheckIndex) bumpOwnerIndexes(tx, old);
  if (check.status === "critical") invalidateCheckSessions(tx, input.node, input.checkId);
  if (!modified) {
    // Advance the table's index without waking watchers. This matches Consul, which rewrites a
    // check even if it is unchanged.
    tx.bump("checks");
    return;
  }
  if (old !== undefined) recordChange(tx, old);
  tables.checks.put(check);
  onCheckWritten(tx, check);
  recordChange(tx, check);
  if (check.status !== (old?.status ?? "passing"))
    tx.emit({ kind: "happened", what: toCheckEvent(check, old?.status ?? "") });
}

/**
 * Builds a status change event. Keeps only the first line of output, because the journal retains
 * events for hours. For maintenance, that is the reason.
 */
function toCheckEvent(check: CatalogCheckInput, before: string): JournalPayload {
  const text = isMaintenanceCheck(check.checkId) ? check.notes : check.output;
  const output = text.trimStart().split("\n", 1)[0]?.slice(0, MAX_EVENT_OUTPUT_LENGTH) ?? "";
  return {
    kind: "check",
    node: check.node,
    check: check.checkId,
    name: check.name,
    service: check.serviceName,
    instance: check.serviceId,
    status: check.status,
    before,
    output,
  };
}

/** Tells the journal of a maintenance. It shows the end as the recovery of the check. */
export function emitMaintenanceEvent(
  tx: WriteTx,
  check: CatalogCheckInput,
  isStart: boolean,
): void {
  const ended = { ...check, status: "passing", notes: "" };
  const what = isStart ? toCheckEvent(check, "") : toCheckEvent(ended, check.status);
  tx.emit({ kind: "happened", what });
}

/** Deletes a check, if it exists, and invalidates the sessions bound to it. */
export function deleteCheck(tx: WriteTx, node: string, checkId: string): void {
  const { tables } = tx;
  const check = findCheck(tables, node, checkId);
  if (check === undefined) return;
  bumpOwnerIndexes(tx, check);
  // Advance the services table's index to match Consul, even though no service changed.
  if (check.serviceId === "") tx.bump("services");
  tables.checks.remove(buildCompoundKey(normalizeNameCase(node), normalizeNameCase(checkId)));
  recordChange(tx, check);
  const lasts = onCheckDeleted(tx, check);
  if (isMaintenanceCheck(check.checkId) && !lasts) emitMaintenanceEvent(tx, check, false);
  invalidateCheckSessions(tx, node, checkId);
}

/**
 * Returns the blocking query index for the checks with this status. Unlike in Consul, changes to
 * checks with another status do not advance the index.
 */
export function getCheckStatusIndex(tables: StateTables, status: string): number {
  if (!STATUSES.has(status)) return tables.indexOf("checks");
  return tables.indexes.rows.get(stateIndexName(status)) ?? 0;
}

/** Advances the index of the check's service, or of all services on the node for a node check. */
function bumpOwnerIndexes(tx: WriteTx, { node, serviceId }: Check): void {
  if (serviceId === "") return bumpNodeServiceIndexes(tx, node, "checks");
  const key = buildCompoundKey(normalizeNameCase(node), normalizeNameCase(serviceId));
  const service = tx.tables.services.rows.get(key);
  if (service !== undefined) bumpServiceIndex(tx, service, "checks");
}

function recordChange(tx: WriteTx, check: Check): void {
  tx.bump("checks");
  bumpNodeIndex(tx, "node-checks", check.node);
  if (STATUSES.has(check.status))
    tx.tables.indexes.rows.set(stateIndexName(check.status), tx.index);
  tx.changedTopic(WATCH_TOPICS.checks);
  tx.changedTopic(WATCH_TOPICS.checksOfNode(normalizeNameCase(check.node)));
  tx.changedTopic(WATCH_TOPICS.checksInState(check.status));
  if (check.serviceName === "") return;
  tx.changedTopic(WATCH_TOPICS.checksOfService(normalizeNameCase(check.serviceName)));
  if (tx.recordedVersion >= REPLAY_RULES.movedCheckIndex)
    bumpServiceChecksIndex(tx, check.serviceName);
}

/** Compares two checks, ignoring their indexes and, as Consul does, their type. */
function sameCheck(a: Check, b: Check): boolean {
  return deepEqual(
    { ...a, type: "", createIndex: 0, modifyIndex: 0 },
    { ...b, type: "", createIndex: 0, modifyIndex: 0 },
  );
}
