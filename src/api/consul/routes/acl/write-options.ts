import { BadRequestError, KvorumError } from "../../../../lib/util/errors.ts";
import {
  ACL_CONFLICT_MESSAGE,
  type AclTable,
  DEFAULT_READ_OPTIONS,
  type WriteOptions,
} from "../../../../model/index.ts";
import { IDEMPOTENCY_PARAMETERS, parseKeyedWriteOptions } from "../../idempotency.ts";
import { WRITE_PARAMETERS } from "../../reads.ts";
import type { HttpApiRequest } from "../../request.ts";
import { queryParam, type RouteContext, type RouteParameter } from "../../route.ts";

export const ACL_WRITE_PARAMETERS: readonly RouteParameter[] = [
  queryParam("cas", "integer", "Write only if the entry's ModifyIndex equals this value"),
  ...WRITE_PARAMETERS,
  ...IDEMPOTENCY_PARAMETERS,
];

/** Parses the options of a write to `target`. Throws an error with code `bad-request` or `conflict`. */
export async function parseAclWriteOptions(
  call: HttpApiRequest,
  context: RouteContext,
  target: { readonly table: AclTable; readonly id: string } | undefined,
): Promise<WriteOptions> {
  const options = parseKeyedWriteOptions(call, context);
  if (!call.query.has("cas")) return options;
  const text = call.query.get("cas");
  if (!/^\d{1,15}$/.test(text)) throw new BadRequestError("Invalid cas: expected a ModifyIndex");
  const expectedIndex = Number(text);
  const isCopy = context.config.copiesAcls === true && options.datacenter === "";
  if (!isCopy) return { ...options, expectedIndex };
  if (target === undefined || target.id === "") return options;
  // The primary datacenter has other indexes, so only this datacenter's copy can be compared.
  const { table, id: of } = target;
  const query = {
    table,
    by: "id",
    of,
    options: { ...DEFAULT_READ_OPTIONS, token: call.token },
  } as const;
  const [row] = (await context.backend.call("Acl.Read", query)).value.rows[table] ?? [];
  if (row !== undefined && row.modifyIndex !== expectedIndex)
    throw new KvorumError("conflict", ACL_CONFLICT_MESSAGE);
  return options;
}
