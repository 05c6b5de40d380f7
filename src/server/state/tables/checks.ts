import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { STABLE_SHAPE } from "../../../lib/util/stable-shape.ts";
import type { Check, JournalPayload } from "../../../model/index.ts";
import { MAX_EVENT_OUTPUT_LENGTH } from "../limits.ts";
import { CommandRejectedError } from "../outcome.ts";
import { TOPIC } from "../read-source.ts";
import type { WriteTx } from "../tx.ts";
import { compoundKey, foldName } from "./keys.ts";
import { bumpNodeIndex } from "./node-index.ts";
import { clearRemoval } from "./removals.ts";
import { bumpNodeServiceIndexes, bumpServiceIndex } from "./service-index.ts";
import { endSessionsOfCheck } from "./sessions.ts";
import type { Tables } from "./tables.ts";

/**
 * The check statuses that have their own blocking query index. Custom statuses get no index, so
 * that the index table stays bounded.
 */
const STATUSES: ReadonlySet<string> = new Set(["passing", "warning", "critical"]);
const stateIndexName = (status: string): string => `checks.${status}`;

export type CatalogCheckInput = Omit<Check, "createIndex" | "modifyIndex">;

export function findCheck(tables: Tables, node: string, checkId: string): Check | undefined {
  return tables.checks.rows.get(compoundKey(foldName(node), foldName(checkId)));
}

/**
 * Creates or updates a node or service check. A critical status invalidates the sessions bound to
 * the check, even if it was already critical. A node check advances the index of all services on
 * the node. An identical write advances only the table index. Throws `CommandRejectedError`.
 */
export function ensureCheck(tx: WriteTx, input: CatalogCheckInput): void {
  const { tables } = tx;
  const old = findCheck(tables, input.node, input.checkId);
  if (tables.nodes.rows.get(foldName(input.node)) === undefined)
    throw new CommandRejectedError("Missing node registration");
  const service =
    input.serviceId === ""
      ? undefined
      : tables.services.rows.get(compoundKey(foldName(input.node), foldName(input.serviceId)));
  if (input.serviceId !== "" && service === undefined)
    throw new CommandRejectedError("Missing service registration", "unknown-service");
  if (input.checkId === "")
    throw new CommandRejectedError("failed inserting check: object missing primary index");
  clearRemoval(tx, { node: input.node, serviceId: "", checkId: input.checkId });

  const check: Check = {
    ...STABLE_SHAPE,
    ...input,
    status: input.status === "" ? "critical" : input.status,
    serviceName: service === undefined ? input.serviceName : service.service,
    serviceTags: service === undefined ? input.serviceTags : (service.tags ?? []),
    createIndex: old?.createIndex ?? tx.index,
    modifyIndex: tx.index,
  };
  const modified = old === undefined || !sameCheck(old, check);
  if (modified && service !== undefined) bumpServiceIndex(tx, service, "checks");
  if (modified && service === undefined) bumpNodeServiceIndexes(tx, input.node, "checks");
  if (check.status === "critical") endSessionsOfCheck(tx, input.node, input.checkId);
  if (!modified) {
    // Advance the table's index without waking watchers. This matches Consul, which rewrites a
    // check even if it is unchanged.
    tx.bump("checks");
    return;
  }
  if (old !== undefined) recordChange(tx, old);
  tables.checks.put(check);
  recordChange(tx, check);
  if (check.status !== (old?.status ?? "passing"))
    tx.emit({ kind: "happened", what: toCheckEvent(check, old?.status ?? "") });
}

/**
 * Builds a status change event. Keeps only the first line of output, because the journal retains
 * events for hours.
 */
function toCheckEvent(check: Check, before: string): JournalPayload {
  const output =
    check.output.trimStart().split("\n", 1)[0]?.slice(0, MAX_EVENT_OUTPUT_LENGTH) ?? "";
  return {
    kind: "check",
    node: check.node,
    check: check.checkId,
    name: check.name,
    service: check.serviceName,
    status: check.status,
    before,
    output,
  };
}

/** Deletes a check, if it exists, and invalidates the sessions bound to it. */
export function deleteCheck(tx: WriteTx, node: string, checkId: string): void {
  const { tables } = tx;
  const check = findCheck(tables, node, checkId);
  if (check === undefined) return;
  const service =
    check.serviceId === ""
      ? undefined
      : tables.services.rows.get(compoundKey(foldName(node), foldName(check.serviceId)));
  if (service !== undefined) bumpServiceIndex(tx, service, "checks");
  else if (check.serviceId === "") {
    bumpNodeServiceIndexes(tx, node, "checks");
    tx.bump("services"); // Consul advances this index even though no service changed.
  }
  tables.checks.remove(compoundKey(foldName(node), foldName(checkId)));
  recordChange(tx, check);
  endSessionsOfCheck(tx, node, checkId);
}

/**
 * Returns the blocking query index for the checks with this status. Unlike in Consul, changes to
 * checks with another status do not advance the index.
 */
export function getCheckStatusIndex(tables: Tables, status: string): number {
  return tables.indexes.rows.get(stateIndexName(status)) ?? tables.indexOf("checks");
}

function recordChange(tx: WriteTx, check: Check): void {
  tx.bump("checks");
  bumpNodeIndex(tx, "node-checks", check.node);
  if (STATUSES.has(check.status))
    tx.tables.indexes.rows.set(stateIndexName(check.status), tx.index);
  tx.changedTopic(TOPIC.checks);
  tx.changedTopic(TOPIC.checksOfNode(foldName(check.node)));
  tx.changedTopic(TOPIC.checksInState(check.status));
  if (check.serviceName !== "") tx.changedTopic(TOPIC.checksOfService(foldName(check.serviceName)));
}

/** Compares two checks, ignoring their indexes and, as Consul does, their type. */
function sameCheck(a: Check, b: Check): boolean {
  return deepEqual(
    { ...a, type: "", createIndex: 0, modifyIndex: 0 },
    { ...b, type: "", createIndex: 0, modifyIndex: 0 },
  );
}
