import { KvorumError } from "../../../lib/util/errors.ts";
import type { AclChange, AclFound, AclTable } from "../../../model/index.ts";
import { done, propose, type ServerContext } from "../../context.ts";
import { oneRow } from "./read.ts";

/** Writes all changes or none. Throws `conflict` when somebody else has changed one of the rows meanwhile. */
export async function writeAcl(context: ServerContext, changes: readonly AclChange[]): Promise<void> {
  const { conflicts } = done(await propose(context, "acl.write", { changes, whole: true, at: context.platform.clock.wall() }));
  if (conflicts.length > 0) throw new KvorumError("conflict", "Someone else changed the same rows at the same time: try again");
}

/** Writes one row and gives it as the state has it. */
export async function writeRow(context: ServerContext, change: Extract<AclChange, { readonly put: unknown }>): Promise<AclFound> {
  await writeAcl(context, [change]);
  return oneRow(context.state, change.table, change.put.id);
}

/** Removes a row, and with it what only stood for it. Of what is not there nothing is said. */
export async function deleteRow(context: ServerContext, table: AclTable, id: string, more: readonly AclChange[] = []): Promise<void> {
  await writeAcl(context, [{ table, seen: undefined, delete: id }, ...more]);
}

const internal = (text: string): KvorumError => new KvorumError("internal", text);
/** Refuses with Consul's text, and its status of 500. */
export function refuse(text: string): never {
  throw internal(text);
}

export { isUuid } from "../../../lib/util/uuid.ts";
