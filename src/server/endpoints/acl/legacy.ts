import { BadRequestError } from "../../../lib/util/errors.ts";
import type {
  AclQueryResult,
  AclTokenRow,
  LegacyTokenInput,
  RowInput,
} from "../../../model/index.ts";
import { throwPermissionDenied } from "../../access/authorization.ts";
import type { ServerContext } from "../../context.ts";
import { allocateTokenIds } from "./tokens.ts";
import { validateRules } from "./validate-rules.ts";
import { rejectAclRequest, writeAclRow } from "./write.ts";

/**
 * Creates or updates a legacy token from before Consul 1.4. Such a token uses its secret as its ID
 * and contains its own rules.
 */
export async function writeLegacyToken(
  context: ServerContext,
  { id, name, type, rules }: LegacyTokenInput,
  caller: string,
): Promise<AclQueryResult> {
  if (type !== "client" && type !== "management") rejectAclRequest("Invalid ACL Type");
  await validateRules(context.platform.clock, caller, rules);
  const found = id === "" ? undefined : context.state.acl.getByName("aclTokens", id).value;
  if (id === "anonymous" && found === undefined)
    throw new BadRequestError("The anonymous token does not exist yet");
  const ids = found ?? { ...allocateTokenIds(context), ...(id === "" ? {} : { secretId: id }) };
  const put: RowInput<AclTokenRow> = {
    ...(found === undefined ? TOKEN_DEFAULTS : omitStoredFields(found)),
    id: ids.id,
    secretId: ids.secretId,
    description: name,
    legacyType: type,
    legacyRules: rules,
  };
  return writeAclRow(context, { table: "aclTokens", seen: found?.modifyIndex ?? 0, put });
}

export async function cloneLegacyToken(
  context: ServerContext,
  secretId: string,
): Promise<AclQueryResult> {
  const source = context.state.acl.getByName("aclTokens", secretId).value;
  if (source === undefined || source.legacyType === "") return throwPermissionDenied();
  return writeAclRow(context, {
    table: "aclTokens",
    seen: 0,
    put: { ...omitStoredFields(source), ...allocateTokenIds(context) },
  });
}

const TOKEN_DEFAULTS = {
  policies: [],
  serviceIdentities: [],
  nodeIdentities: [],
  roles: [],
  local: false,
  authMethod: "",
  expiresAt: undefined,
};

function omitStoredFields({
  createIndex,
  modifyIndex,
  createdAt,
  updatedAt,
  ...token
}: AclTokenRow): RowInput<AclTokenRow> {
  return token;
}
