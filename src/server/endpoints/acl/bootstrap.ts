import { KvorumError } from "../../../lib/util/errors.ts";
import {
  type AclChange,
  type AclQueryResult,
  MANAGEMENT_POLICY_ID,
  type WriteOrigin,
} from "../../../model/index.ts";
import type { ServerContext } from "../../context.ts";
import { readAclRow } from "./read.ts";
import { allocateTokenIds } from "./tokens.ts";
import { writeAcl } from "./write.ts";

/**
 * Creates the initial management token. Succeeds only once, unless the reset file contains the
 * index of the previous bootstrap. Generates the secret if `secretId` is empty.
 */
export async function bootstrapAcl(
  context: ServerContext,
  origin: WriteOrigin,
  secretId = "",
): Promise<AclQueryResult> {
  const { state, settings } = context;
  const last = state.acl.bootstrapIndex;
  const reset = settings.access?.reset;
  if (last !== 0 && (await reset?.read()) !== last) throw bootstrapNotAllowedError(last);
  const ids = allocateTokenIds(context, { accessorId: "", secretId });
  try {
    const changes = [
      buildManagementToken(ids, "Bootstrap Token (Global Management)"),
      ...buildConflictGuard(context),
    ];
    const subject = { table: "aclTokens", id: ids.id };
    await writeAcl(context, origin.withNote({ subject }), changes);
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== "conflict") throw error;
    throw bootstrapNotAllowedError(state.acl.bootstrapIndex);
  }
  await reset?.remove();
  return readAclRow(state, "aclTokens", ids.id);
}

function bootstrapNotAllowedError(last: number): KvorumError {
  return new KvorumError(
    "permission-denied",
    `Permission denied: ACL bootstrap no longer allowed (reset index: ${last})`,
  );
}

/**
 * Returns a no-op write to the management policy, so that if two bootstraps run concurrently, the
 * second fails with a conflict.
 */
function buildConflictGuard({ state }: ServerContext): readonly AclChange[] {
  const policy = state.acl.get("aclPolicies", MANAGEMENT_POLICY_ID).value;
  if (policy === undefined)
    throw new KvorumError("unavailable", "The ACL system is not initialized yet; try again");
  const { createIndex, modifyIndex, createdAt, updatedAt, ...put } = policy;
  return [{ table: "aclPolicies", seen: modifyIndex, put }];
}

export function buildManagementToken(
  ids: { readonly id: string; readonly secretId: string },
  description: string,
): AclChange {
  const defaults = {
    serviceIdentities: [],
    nodeIdentities: [],
    roles: [],
    local: false,
    authMethod: "",
    expiresAt: undefined,
    legacyRules: "",
  };
  return {
    table: "aclTokens",
    seen: 0,
    put: {
      ...ids,
      ...defaults,
      description,
      policies: [{ id: MANAGEMENT_POLICY_ID }],
      legacyType: "management",
    },
  };
}
