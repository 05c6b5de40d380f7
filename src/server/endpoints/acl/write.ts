import { KvorumError } from "../../../lib/util/errors.ts";
import {
  ACL_CONFLICT_MESSAGE,
  type AclChange,
  type AclQueryResult,
  type AclTable,
  DATA_WRITE,
  labelUpkeep,
  MANAGEMENT_POLICY_ID,
  SAFE_TO_REPEAT,
  type WriteLabel,
  type WriteOrigin,
} from "../../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../../context.ts";
import { MAX_ACL_BATCH_CHANGES, MAX_ACL_BATCH_RULE_LENGTH } from "../../limits.ts";
import { readAclRow } from "./read.ts";

/** A deletion fails after this many of its batches have conflicted with concurrent edits. */
const MAX_ACL_DELETE_CONFLICTS = 16;

/**
 * Applies the changes atomically. Throws an error with code `conflict` if a row was modified
 * concurrently.
 */
export async function writeAcl(
  context: ServerContext,
  origin: WriteOrigin,
  changes: readonly AclChange[],
): Promise<void> {
  if (!(await tryWriteAcl(context, origin, changes))) throw createConflictError();
}

async function tryWriteAcl(
  context: ServerContext,
  origin: WriteOrigin,
  changes: readonly AclChange[],
): Promise<boolean> {
  const at = context.platform.clock.wall();
  const labels = changes.map((change) => labelChange(context, change));
  const outcome = await propose(context, "acl.write", { changes, whole: true, at }, origin, labels);
  return unwrapWriteOutcome(outcome).conflicts.length === 0;
}

/** A node needs its token to join, and an operator must be able to stop a writer and delete data. */
function labelChange({ state }: ServerContext, change: AclChange): WriteLabel {
  if ("delete" in change) return DATA_WRITE;
  const exists = state.tables.objects.rows[change.table].get(change.put.id) !== undefined;
  if (exists) return labelUpkeep("edits", "", change.table);
  if (change.table !== "aclTokens") return DATA_WRITE;
  const { swarmNode, policies } = change.put;
  const isUpkeep =
    swarmNode !== undefined || policies.some(({ id }) => id === MANAGEMENT_POLICY_ID);
  return isUpkeep ? labelUpkeep("cluster", change.table) : DATA_WRITE;
}

/** Throws an error with code `conflict` if the caller has seen another version of a row. */
export function checkExpectedIndex(
  { expectedIndex }: WriteOrigin,
  index: number | undefined,
): void {
  if (expectedIndex !== undefined && expectedIndex !== (index ?? 0))
    throw new KvorumError("conflict", ACL_CONFLICT_MESSAGE);
}

function createConflictError(): KvorumError {
  return new KvorumError("conflict", "The ACL data was modified concurrently; try again");
}

/**
 * Applies any number of changes in order, in small atomic batches of which one is in flight. Stops
 * when `signal` aborts. Throws like `writeAcl`, and earlier batches then remain applied.
 */
export async function writeAclInBatches(
  context: ServerContext,
  changes: readonly AclChange[],
  signal: AbortSignal,
): Promise<void> {
  let batch: AclChange[] = [];
  let ruleLength = 0;
  for (const [at, change] of changes.entries()) {
    batch.push(change);
    if ("put" in change && "rules" in change.put) ruleLength += change.put.rules.length;
    const isFull =
      batch.length === MAX_ACL_BATCH_CHANGES || ruleLength >= MAX_ACL_BATCH_RULE_LENGTH;
    if (!isFull && at < changes.length - 1) continue;
    if (signal.aborted) return;
    await writeAcl(context, SAFE_TO_REPEAT, batch);
    batch = [];
    ruleLength = 0;
  }
}

export type AclPut = Extract<AclChange, { readonly put: unknown }>;

/** Writes one row and returns it as stored. */
export async function writeAclRow(
  context: ServerContext,
  origin: WriteOrigin,
  change: AclPut,
): Promise<AclQueryResult> {
  const subject = { table: change.table, id: change.put.id };
  checkExpectedIndex(origin, change.seen);
  await writeAcl(context, origin.withNote({ subject }), [change]);
  return readAclRow(context.state, change.table, change.put.id);
}

/**
 * Deletes a row, after the changes to the rows that depend on it. A missing row is not an error.
 *
 * `listDependentChanges` returns the changes that remain, up to `limit` for each table. They are
 * written in batches, and the last batch deletes the row. After a failure the row therefore still
 * exists, and repeating the request completes the deletion.
 */
export async function deleteAclRow(
  context: ServerContext,
  origin: WriteOrigin,
  table: AclTable,
  id: string,
  listDependentChanges: (limit: number) => readonly AclChange[] = () => [],
): Promise<void> {
  for (let conflicts = 0; conflicts < MAX_ACL_DELETE_CONFLICTS; ) {
    const row = context.state.acl.get(table, id).value;
    if (row !== undefined) checkExpectedIndex(origin, row.modifyIndex);
    const seen = row && origin.expectedIndex;
    const changes = listDependentChanges(MAX_ACL_BATCH_CHANGES);
    const isLast = changes.length < MAX_ACL_BATCH_CHANGES;
    const batch = isLast ? [{ table, seen, delete: id }, ...changes] : changes;
    const batchOrigin = isLast ? origin.withNote({ response: undefined }) : SAFE_TO_REPEAT;
    if (!(await tryWriteAcl(context, batchOrigin, batch))) conflicts += 1;
    else if (isLast) return;
  }
  throw createConflictError();
}

/** Throws an `internal` error, because Consul reports ACL validation failures with status 500. */
export function rejectAclRequest(text: string): never {
  throw new KvorumError("internal", text);
}

export { isUuid } from "../../../lib/util/uuid.ts";
