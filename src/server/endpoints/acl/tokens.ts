import { formatDuration } from "../../../lib/util/duration.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import {
  type AclQueryResult,
  type AclTokenInput,
  type AclTokenRow,
  ANONYMOUS_TOKEN_ID,
  type LegacyTokenInput,
  type MethodRequest,
  type RowInput,
  type WriteOrigin,
} from "../../../model/index.ts";
import { createUnknownTokenError, throwPermissionDenied } from "../../access/authorization.ts";
import type { ServerContext } from "../../context.ts";
import { generateUuid } from "../../uuid.ts";
import { resolveAclLinks, validateAclPermissions } from "./grants.ts";
import { validateRules } from "./policies.ts";
import { deleteAclRow, isUuid, rejectAclRequest, writeAclRow } from "./write.ts";

/** Consul's minimum TTL of a token. */
const MIN_TTL_MS = 60_000;
const NS_PER_MS = 1_000_000;

/**
 * Updates a token, or creates one if `isNew` is set or there is no accessor ID. Validates in
 * Consul's order and throws an error with code `internal` with Consul's messages.
 */
export async function writeToken(
  context: ServerContext,
  origin: WriteOrigin,
  input: AclTokenInput,
  isNew: boolean,
): Promise<AclQueryResult> {
  const { state } = context;
  const found = isNew || input.accessorId === "" ? undefined : getTokenForUpdate(context, input);
  const ids = found ?? allocateTokenIds(context, input);
  const expiresAt = found === undefined ? computeExpiry(context, input) : found.expiresAt;
  const grants = validateAclPermissions(state, input, "token", input.local);
  const put = {
    id: ids.id,
    secretId: ids.secretId,
    description: input.description,
    ...grants,
    roles: resolveAclLinks(state, "aclRoles", input.roles),
    local: input.local,
    authMethod: found?.authMethod ?? "",
    expiresAt,
    legacyType: "",
    legacyRules: "",
    ...(found?.swarmNode === undefined ? {} : { swarmNode: found.swarmNode }),
    ...(found?.loginIdentity === undefined ? {} : { loginIdentity: found.loginIdentity }),
  } as const;
  return writeAclRow(context, origin, { table: "aclTokens", seen: found?.modifyIndex ?? 0, put });
}

/** Creates a new token with the same permissions. */
export async function cloneToken(
  context: ServerContext,
  origin: WriteOrigin,
  accessorId: string,
  description: string,
): Promise<AclQueryResult> {
  const source = context.state.acl.get("aclTokens", accessorId).value;
  if (source === undefined) throw createUnknownTokenError();
  if (source.authMethod !== "")
    rejectAclRequest("Cannot clone a token created from an auth method");
  if (source.legacyRules !== "") rejectAclRequest("Cannot clone a legacy ACL with this endpoint");
  const { createIndex, modifyIndex, createdAt, updatedAt, swarmNode, ...row } = source;
  const put = {
    ...row,
    ...allocateTokenIds(context),
    description: description === "" ? source.description : description,
  };
  return writeAclRow(context, origin, { table: "aclTokens", seen: 0, put });
}

export async function deleteToken(
  context: ServerContext,
  origin: WriteOrigin,
  { id, options }: MethodRequest<"Acl.Delete">,
): Promise<void> {
  if (!isUuid(id)) rejectAclRequest("Accessor ID is missing or an invalid UUID");
  if (id === ANONYMOUS_TOKEN_ID)
    rejectAclRequest("Delete operation not permitted on the anonymous token");
  const token = context.state.acl.get("aclTokens", id).value;
  if (token === undefined) return;
  if (token.secretId === options.token)
    rejectAclRequest("Deletion of the request's authorization token is not permitted");
  await deleteAclRow(context, origin, "aclTokens", token.id);
}

/**
 * Validates the requested accessor and secret IDs, and generates unused ones for any that are
 * empty.
 */
export function allocateTokenIds(
  { state, platform }: ServerContext,
  input = { accessorId: "", secretId: "" },
): { readonly id: string; readonly secretId: string } {
  const generateId = (isTaken: (id: string) => boolean): string => {
    let id = generateUuid(platform.random);
    while (isTaken(id)) id = generateUuid(platform.random);
    return id;
  };
  const hasAccessor = (id: string): boolean => state.acl.get("aclTokens", id).value !== undefined;
  const hasSecret = (secret: string): boolean =>
    state.acl.getByName("aclTokens", secret).value !== undefined;
  if (input.accessorId !== "") {
    if (input.accessorId.length !== 36)
      rejectAclRequest(
        "Failed acl token lookup by accessor: failed acl token lookup: index error: UUID must be 36 characters",
      );
    if (!isUuid(input.accessorId))
      rejectAclRequest("Invalid Token: AccessorID is not a valid UUID");
    if (hasAccessor(input.accessorId))
      rejectAclRequest("Invalid Token: AccessorID is already in use");
  }
  if (input.secretId !== "") {
    if (!isUuid(input.secretId)) rejectAclRequest("Invalid Token: SecretID is not a valid UUID");
    if (hasSecret(input.secretId)) rejectAclRequest("Invalid Token: SecretID is already in use");
  }
  return {
    id: input.accessorId || generateId(hasAccessor),
    secretId: input.secretId || generateId(hasSecret),
  };
}

/** Returns the token to update, after checking that its immutable fields are unchanged. */
function getTokenForUpdate({ state }: ServerContext, input: AclTokenInput): AclTokenRow {
  const { accessorId } = input;
  if (!isUuid(accessorId)) rejectAclRequest("AccessorID is not a valid UUID");
  const found =
    state.acl.get("aclTokens", accessorId).value ??
    rejectAclRequest(`Cannot find token ${JSON.stringify(accessorId)}`);
  if (input.secretId !== "" && input.secretId !== found.secretId)
    rejectAclRequest("Changing a tokens SecretID is not permitted");
  if (input.local !== found.local) rejectAclRequest(`cannot toggle local mode of ${accessorId}`);
  if (
    input.expirationTtlNs !== 0 ||
    (input.expiresAt !== undefined && input.expiresAt !== found.expiresAt)
  )
    rejectAclRequest(`Cannot change expiration time of ${accessorId}`);
  return found;
}

function computeExpiry(
  { platform }: ServerContext,
  { expiresAt, expirationTtlNs }: AclTokenInput,
): number | undefined {
  const now = platform.clock.wall();
  const text = (ms: number): string => formatDuration(BigInt(Math.round(ms)) * BigInt(NS_PER_MS));
  if (expirationTtlNs < 0)
    rejectAclRequest(`Token Expiration TTL '${text(expirationTtlNs / NS_PER_MS)}' should be > 0`);
  if (expirationTtlNs > 0 && expiresAt !== undefined)
    rejectAclRequest("Token Expiration TTL and Expiration Time cannot both be set");
  const at = expirationTtlNs > 0 ? now + expirationTtlNs / NS_PER_MS : expiresAt;
  if (at === undefined) return undefined;
  const left = at - now;
  if (left < 0) rejectAclRequest("ExpirationTime cannot be before CreateTime");
  if (left < MIN_TTL_MS)
    rejectAclRequest(
      `ExpirationTime cannot be less than ${text(MIN_TTL_MS)} in the future (was ${text(left)})`,
    );
  return Math.round(at);
}

/**
 * Creates or updates a legacy token from before Consul 1.4. Such a token uses its secret as its ID
 * and contains its own rules.
 */
export async function writeLegacyToken(
  context: ServerContext,
  origin: WriteOrigin,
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
  return writeAclRow(context, origin, { table: "aclTokens", seen: found?.modifyIndex ?? 0, put });
}

export async function cloneLegacyToken(
  context: ServerContext,
  origin: WriteOrigin,
  secretId: string,
): Promise<AclQueryResult> {
  const source = context.state.acl.getByName("aclTokens", secretId).value;
  if (source === undefined || source.legacyType === "") return throwPermissionDenied();
  return writeAclRow(context, origin, {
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
