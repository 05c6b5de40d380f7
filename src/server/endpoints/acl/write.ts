import { KvorumError } from "../../../lib/util/errors.ts";
import type { AclChange, AclQueryResult, AclTable } from "../../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../../context.ts";
import { readAclRow } from "./read.ts";

/**
 * Applies the changes atomically. Throws an error with code `conflict` if a row was modified
 * concurrently.
 */
export async function writeAcl(
  context: ServerContext,
  changes: readonly AclChange[],
): Promise<void> {
  const { conflicts } = unwrapWriteOutcome(
    await propose(context, "acl.write", {
      changes,
      whole: true,
      at: context.platform.clock.wall(),
    }),
  );
  if (conflicts.length > 0)
    throw new KvorumError("conflict", "The ACL data was modified concurrently; try again");
}

/** Writes one row and returns it as stored. */
export async function writeAclRow(
  context: ServerContext,
  change: Extract<AclChange, { readonly put: unknown }>,
): Promise<AclQueryResult> {
  await writeAcl(context, [change]);
  return readAclRow(context.state, change.table, change.put.id);
}

/** Deletes a row and applies related changes in the same write. A missing row is not an error. */
export async function deleteAclRow(
  context: ServerContext,
  table: AclTable,
  id: string,
  relatedChanges: readonly AclChange[] = [],
): Promise<void> {
  await writeAcl(context, [{ table, seen: undefined, delete: id }, ...relatedChanges]);
}

const internal = (text: string): KvorumError => new KvorumError("internal", text);
/** Throws an `internal` error, because Consul reports ACL validation failures with status 500. */
export function rejectAclRequest(text: string): never {
  throw internal(text);
}

export { isUuid } from "../../../lib/util/uuid.ts";
