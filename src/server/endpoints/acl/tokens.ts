import { formatDuration } from "../../../lib/util/duration.ts";
import { type AclFound, type AclTokenInput, type AclTokenRow, ANONYMOUS_TOKEN_ID, type RequestOf } from "../../../model/index.ts";
import { unknownToken } from "../../access/gate.ts";
import type { ServerContext } from "../../context.ts";
import { newUuid } from "../../uuid.ts";
import { checkGrants, linksOf } from "./grants.ts";
import { deleteRow, isUuid, refuse, writeRow } from "./write.ts";

/** How soon and how late a token may expire. Consul docs, `acl.tokens`. */
const MIN_TTL_MS = 60_000;
const MAX_TTL_MS = 86_400_000;
const NS_PER_MS = 1_000_000;

/** Consul api-docs, ACL tokens. A new one has no accessor of its own, or `isNew`. Throws `internal` with Consul's texts, in its order. */
export async function writeToken(context: ServerContext, input: AclTokenInput, isNew: boolean): Promise<AclFound> {
  const { state } = context;
  const found = isNew || input.accessorId === "" ? undefined : existing(context, input);
  const ids = found ?? newIds(context, input);
  const expiresAt = found === undefined ? expiryOf(context, input) : found.expiresAt;
  const grants = checkGrants(state, input, "token", input.local);
  const put = {
    id: ids.id,
    secretId: ids.secretId,
    description: input.description,
    ...grants,
    roles: linksOf(state, "aclRoles", input.roles),
    local: input.local,
    authMethod: found?.authMethod ?? "",
    expiresAt,
    legacyType: "",
    legacyRules: "",
    ...(found?.swarmNode === undefined ? {} : { swarmNode: found.swarmNode }),
  } as const;
  return writeRow(context, { table: "aclTokens", seen: found?.modifyIndex ?? 0, put });
}

/** A new token that may do the same. */
export async function cloneToken(context: ServerContext, accessorId: string, description: string): Promise<AclFound> {
  const source = context.state.acl.get("aclTokens", accessorId).value;
  if (source === undefined) throw unknownToken();
  if (source.authMethod !== "") refuse("Cannot clone a token created from an auth method");
  if (source.legacyRules !== "") refuse("Cannot clone a legacy ACL with this endpoint");
  const { createIndex, modifyIndex, createdAt, updatedAt, swarmNode, ...row } = source;
  const put = { ...row, ...newIds(context), description: description === "" ? source.description : description };
  return writeRow(context, { table: "aclTokens", seen: 0, put });
}

export async function deleteToken(context: ServerContext, { id, options }: RequestOf<"Acl.Delete">): Promise<void> {
  if (!isUuid(id)) refuse("Accessor ID is missing or an invalid UUID");
  if (id === ANONYMOUS_TOKEN_ID) refuse("Delete operation not permitted on the anonymous token");
  const token = context.state.acl.get("aclTokens", id).value;
  if (token === undefined) return;
  if (token.secretId === options.token) refuse("Deletion of the request's authorization token is not permitted");
  await deleteRow(context, "aclTokens", token.id);
}

/** Ids that nobody has yet, or those that were asked for. */
export function newIds({ state, platform }: ServerContext, input = { accessorId: "", secretId: "" }): { readonly id: string; readonly secretId: string } {
  const fresh = (isTaken: (id: string) => boolean): string => {
    let id = newUuid(platform.random);
    while (isTaken(id)) id = newUuid(platform.random);
    return id;
  };
  const hasAccessor = (id: string): boolean => state.acl.get("aclTokens", id).value !== undefined;
  const hasSecret = (secret: string): boolean => state.acl.named("aclTokens", secret).value !== undefined;
  if (input.accessorId !== "") {
    if (input.accessorId.length !== 36) refuse("Failed acl token lookup by accessor: failed acl token lookup: index error: UUID must be 36 characters");
    if (!isUuid(input.accessorId)) refuse("Invalid Token: AccessorID is not a valid UUID");
    if (hasAccessor(input.accessorId)) refuse("Invalid Token: AccessorID is already in use");
  }
  if (input.secretId !== "") {
    if (!isUuid(input.secretId)) refuse("Invalid Token: SecretID is not a valid UUID");
    if (hasSecret(input.secretId)) refuse("Invalid Token: SecretID is already in use");
  }
  return { id: input.accessorId || fresh(hasAccessor), secretId: input.secretId || fresh(hasSecret) };
}

/** The token that is to be changed; what may not change must be as it was. */
function existing({ state }: ServerContext, input: AclTokenInput): AclTokenRow {
  const { accessorId } = input;
  if (!isUuid(accessorId)) refuse("AccessorID is not a valid UUID");
  const found = state.acl.get("aclTokens", accessorId).value ?? refuse(`Cannot find token ${JSON.stringify(accessorId)}`);
  if (input.secretId !== "" && input.secretId !== found.secretId) refuse("Changing a tokens SecretID is not permitted");
  if (input.local !== found.local) refuse(`cannot toggle local mode of ${accessorId}`);
  if (input.expirationTtlNs !== 0 || (input.expiresAt !== undefined && input.expiresAt !== found.expiresAt))
    refuse(`Cannot change expiration time of ${accessorId}`);
  return found;
}

function expiryOf({ platform }: ServerContext, { expiresAt, expirationTtlNs }: AclTokenInput): number | undefined {
  const now = platform.clock.wall();
  const text = (ms: number): string => formatDuration(BigInt(Math.round(ms)) * BigInt(NS_PER_MS));
  if (expirationTtlNs < 0) refuse(`Token Expiration TTL '${text(expirationTtlNs / NS_PER_MS)}' should be > 0`);
  if (expirationTtlNs > 0 && expiresAt !== undefined) refuse("Token Expiration TTL and Expiration Time cannot both be set");
  const at = expirationTtlNs > 0 ? now + expirationTtlNs / NS_PER_MS : expiresAt;
  if (at === undefined) return undefined;
  const left = at - now;
  if (left < 0) refuse("ExpirationTime cannot be before CreateTime");
  if (left > MAX_TTL_MS) refuse(`ExpirationTime cannot be more than ${text(MAX_TTL_MS)} in the future (was ${text(left)})`);
  if (left < MIN_TTL_MS) refuse(`ExpirationTime cannot be less than ${text(MIN_TTL_MS)} in the future (was ${text(left)})`);
  return Math.round(at);
}
