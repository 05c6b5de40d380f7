// Keeps a plan from taking away the access that its caller needs in order to apply another.
import { TimeSlicer } from "../../../lib/platform/index.ts";
import type { AclBindingRuleRow, AclTokenRow } from "../../../model/index.ts";
import { resolveTokenPermissions } from "../../access/grants.ts";
import type { ServerContext } from "../../context.ts";
import type { StateStore } from "../../state/index.ts";

/** Reports whether a token has `acl:write` before a change, but lacks it or its login afterward. */
export async function wouldLockOut(
  context: ServerContext,
  before: StateStore,
  after: StateStore,
  secret: string,
): Promise<boolean> {
  const caller = context.access.tokens.token(secret);
  if (caller === undefined || !(await mayWriteAcls(context, before, caller))) return false;
  if (!(await mayWriteAcls(context, after, caller))) return true;
  return (
    (await canLogInToWrite(context, before, caller)) &&
    !(await canLogInToWrite(context, after, caller))
  );
}

async function mayWriteAcls(
  { access, platform }: ServerContext,
  state: StateStore,
  token: AclTokenRow,
): Promise<boolean> {
  const permissions = resolveTokenPermissions(state, token, access.settings.datacenter);
  await new TimeSlicer(platform.clock).drive(access.tokens.precompile(permissions.rules));
  return access.tokens.createAuthorizer(permissions).allowsGlobal("acl", "write");
}

/** Reports whether the caller's auth method has a binding rule that grants `acl:write`. */
async function canLogInToWrite(
  context: ServerContext,
  state: StateStore,
  caller: AclTokenRow,
): Promise<boolean> {
  if (caller.authMethod === "") return false;
  for (const rule of state.acl.linkedTo("aclBindingRules", "method", caller.authMethod))
    if (await mayWriteAcls(context, state, bindRule(state, rule, caller))) return true;
  return false;
}

/**
 * Returns the token that a rule would give. The caller's claims are unknown, so any selector
 * counts, and a name with a variable stands for the caller's own grants.
 */
function bindRule(
  { acl }: StateStore,
  { bindType, bindName }: AclBindingRuleRow,
  caller: AclTokenRow,
): AclTokenRow {
  if (bindName.includes("${")) return caller;
  const policy = bindType === "policy" ? acl.getByName("aclPolicies", bindName).value : undefined;
  const role = bindType === "role" ? acl.getByName("aclRoles", bindName).value : undefined;
  const template = { templateName: bindName, name: "", datacenters: [] };
  return {
    ...caller,
    policies: policy ? [policy] : [],
    roles: role ? [role] : [],
    templatedPolicies: bindType === "templated-policy" ? [template] : [],
  };
}
