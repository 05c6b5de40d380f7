import { KvorumError } from "../../../lib/util/errors.ts";
import { type AclChange, type AclFound, MANAGEMENT_POLICY_ID } from "../../../model/index.ts";
import type { ServerContext } from "../../context.ts";
import { oneRow } from "./read.ts";
import { newIds } from "./tokens.ts";
import { writeAcl } from "./write.ts";

/** Consul api-docs, ACL: bootstrap. Once, or again when the file that resets it names the index of the last time. */
export async function bootstrap(context: ServerContext): Promise<AclFound> {
  const { state, settings } = context;
  const last = state.acl.bootstrapIndex;
  const reset = settings.access?.reset;
  if (last !== 0 && (await reset?.read()) !== last) throw noLongerAllowed(last);
  const ids = newIds(context);
  try {
    await writeAcl(context, [managementToken(ids, "Bootstrap Token (Global Management)"), ...onlyOne(context)]);
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== "conflict") throw error;
    throw noLongerAllowed(state.acl.bootstrapIndex);
  }
  await reset?.remove();
  return oneRow(state, "aclTokens", ids.id);
}

function noLongerAllowed(last: number): KvorumError {
  return new KvorumError("permission-denied", `Permission denied: ACL bootstrap no longer allowed (reset index: ${last})`);
}

/** Of two who ask at the same moment the later one finds this row changed. */
function onlyOne({ state }: ServerContext): readonly AclChange[] {
  const policy = state.acl.get("aclPolicies", MANAGEMENT_POLICY_ID).value;
  if (policy === undefined) throw new KvorumError("unavailable", "Access control is not ready yet: ask again");
  const { createIndex, modifyIndex, createdAt, updatedAt, ...put } = policy;
  return [{ table: "aclPolicies", seen: modifyIndex, put }];
}

export function managementToken(ids: { readonly id: string; readonly secretId: string }, description: string): AclChange {
  const nothing = { serviceIdentities: [], nodeIdentities: [], roles: [], local: false, authMethod: "", expiresAt: undefined, legacyRules: "" };
  return { table: "aclTokens", seen: 0, put: { ...ids, ...nothing, description, policies: [{ id: MANAGEMENT_POLICY_ID }], legacyType: "management" } };
}
