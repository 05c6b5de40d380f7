import { waitForTimeSlice } from "../../../lib/platform/index.ts";
import { assertNever } from "../../../lib/util/assert.ts";
import {
  type AclQueryResult,
  findAclWriteTarget,
  type MethodRequest,
  type WriteOrigin,
} from "../../../model/index.ts";
import type { ServerContext } from "../../context.ts";
import { buildBindingRuleChange, deleteAuthMethod, writeAuthMethod } from "./methods.ts";
import { buildPolicyChange, buildRoleChange, deletePolicy, deleteRole } from "./policies.ts";
import { ACL_TABLE_DISPLAY_NAMES, checkAclId } from "./read.ts";
import {
  cloneLegacyToken,
  cloneToken,
  deleteToken,
  writeLegacyToken,
  writeToken,
} from "./tokens.ts";
import { checkExpectedIndex, deleteAclRow, writeAclRow } from "./write.ts";

/** Longer rules are parsed in a time slice, so that many at once do not add up to a stall. */
const MAX_INLINE_RULE_CHARS = 1024;

export async function writeAcl(
  context: ServerContext,
  origin: WriteOrigin,
  { input, options }: MethodRequest<"Acl.Write">,
): Promise<AclQueryResult> {
  // The handlers would refuse a missing row with another error.
  const target = findAclWriteTarget(input);
  if (target !== undefined && context.state.acl.get(target.table, target.id).value === undefined)
    checkExpectedIndex(origin, undefined);
  switch (input.kind) {
    case "token":
      return writeToken(context, origin, input.token, input.isNew);
    case "token-clone":
      return cloneToken(context, origin, input.accessorId, input.description);
    case "policy":
      await waitToParse(context, input.policy.rules);
      return writeAclRow(
        context,
        origin,
        await buildPolicyChange(context, input.policy, options.token),
      );
    case "role":
      return writeAclRow(context, origin, buildRoleChange(context, input.role));
    case "method":
      return writeAuthMethod(context, origin, input.method);
    case "rule":
      return writeAclRow(context, origin, buildBindingRuleChange(context, input.rule));
    case "legacy":
      await waitToParse(context, input.token.rules);
      return writeLegacyToken(context, origin, input.token, options.token);
    case "legacy-clone":
      return cloneLegacyToken(context, origin, input.secretId);
    default:
      return assertNever(input);
  }
}

async function waitToParse({ platform }: ServerContext, rules: string): Promise<void> {
  if (rules.length > MAX_INLINE_RULE_CHARS) await waitForTimeSlice(platform.clock, "ACL rules");
}

export async function deleteAcl(
  context: ServerContext,
  origin: WriteOrigin,
  request: MethodRequest<"Acl.Delete">,
): Promise<void> {
  const { table, id } = request;
  if (table === "aclPolicies" || table === "aclRoles" || table === "aclBindingRules")
    checkAclId(ACL_TABLE_DISPLAY_NAMES[table], id);
  switch (table) {
    case "aclTokens":
      return deleteToken(context, origin, request);
    case "aclPolicies":
      return deletePolicy(context, origin, id);
    case "aclRoles":
      return deleteRole(context, origin, id);
    case "aclAuthMethods":
      return deleteAuthMethod(context, origin, id);
    case "aclBindingRules":
      return context.state.acl.get(table, id).value === undefined
        ? undefined
        : deleteAclRow(context, origin, table, id);
    default:
      return assertNever(table);
  }
}
