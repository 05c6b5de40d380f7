import type { AclBindingRuleRow, AclFound, Grants, RequestOf } from "../../../model/index.ts";
import { deny, unknownToken } from "../../access/gate.ts";
import { interpolate } from "../../access/interpolate.ts";
import type { ServerContext } from "../../context.ts";
import type { Identity } from "../../logins-port.ts";
import { isValidIdentityName } from "./grants.ts";
import { newIds } from "./tokens.ts";
import { deleteRow, refuse, writeRow } from "./write.ts";

/** Consul api-docs, ACL: login. What the binding rules of the method say becomes a token of its own. */
export async function login(context: ServerContext, { authMethod, bearerToken, meta }: RequestOf<"Acl.Login">): Promise<AclFound> {
  const { acl } = context.state;
  const method = acl.get("aclAuthMethods", authMethod).value;
  if (method === undefined) throw unknownToken();
  const who = await context.logins.authenticate(method, bearerToken);
  const rules = acl.linkedTo("aclBindingRules", "method", authMethod).filter(({ selector }) => selector === "" || who.matches(selector));
  const grants = grantsOf(context, rules, who);
  if (grants.roles.length + grants.serviceIdentities.length + grants.nodeIdentities.length === 0) deny();
  const said = Object.keys(meta).length === 0 ? "" : `: ${JSON.stringify(meta)}`;
  const expiresAt = method.maxTokenTtlNs === 0 ? undefined : context.platform.clock.wall() + method.maxTokenTtlNs / 1e6;
  const put = {
    ...newIds(context),
    ...grants,
    description: `token created via login${said}`,
    local: method.tokenLocality !== "global",
    authMethod,
    expiresAt,
    legacyType: "",
    legacyRules: "",
  } as const;
  return writeRow(context, { table: "aclTokens", seen: 0, put });
}

export async function logout(context: ServerContext, { options }: RequestOf<"Acl.Logout">): Promise<void> {
  const token = options.token === "" ? undefined : context.state.acl.named("aclTokens", options.token).value;
  if (token === undefined) throw unknownToken();
  if (token.authMethod === "" && token.swarmNode === undefined) deny();
  await deleteRow(context, "aclTokens", token.id);
}

/** Roles that are not there are passed over. */
function grantsOf({ state, settings }: ServerContext, rules: readonly AclBindingRuleRow[], who: Identity): Grants & { readonly roles: Grants["policies"] } {
  const variables = Object.fromEntries(Object.entries(who.variables).map(([name, value]) => [name, value.toLowerCase()]));
  const named = (type: AclBindingRuleRow["bindType"]): readonly string[] => {
    const names = rules.filter(({ bindType }) => bindType === type).flatMap(({ bindName }) => interpolate(bindName, variables) ?? []);
    // Claims come from outside, and an identity's name ends up in the text of a policy.
    const invalid = type === "role" ? undefined : names.find((name) => !isValidIdentityName(name));
    if (invalid !== undefined) refuse(`computed ${JSON.stringify(type)} bind name for bind target is invalid: ${JSON.stringify(invalid)}`);
    return [...new Set(names)];
  };
  return {
    policies: [],
    roles: named("role").flatMap((name) => {
      const role = state.acl.named("aclRoles", name).value;
      return role === undefined ? [] : [{ id: role.id }];
    }),
    serviceIdentities: named("service").map((serviceName) => ({ serviceName, datacenters: [] })),
    nodeIdentities: named("node").map((nodeName) => ({ nodeName, datacenter: settings.datacenter })),
  };
}
