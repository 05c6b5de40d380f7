import type { AclAuthMethodRow, AclBindingRuleRow, AclFound, BindingRuleInput, Unstored } from "../../../model/index.ts";
import { interpolate } from "../../access/interpolate.ts";
import type { ServerContext } from "../../context.ts";
import { newUuid } from "../../uuid.ts";
import { isValidIdentityName } from "./grants.ts";
import { deleteRow, isUuid, refuse, writeRow } from "./write.ts";

const METHOD_NAME = /^[A-Za-z0-9\-_]{1,128}$/;
const TYPES = ["jwt", "kubernetes"] as const;
/** Consul docs: what a login makes may live no shorter and no longer. */
const MIN_TOKEN_TTL_NS = 60e9;
const MAX_TOKEN_TTL_NS = 86_400e9;

/** Consul api-docs, ACL auth methods. Throws `internal` with Consul's texts. */
export async function writeMethod(context: ServerContext, method: Unstored<AclAuthMethodRow>): Promise<AclFound> {
  const { id: name, type, tokenLocality, maxTokenTtlNs } = method;
  if (name === "") refuse("Invalid Auth Method: no Name is set");
  if (!METHOD_NAME.test(name)) refuse("Invalid Auth Method: invalid Name. Only alphanumeric characters, '-' and '_' are allowed");
  const found = context.state.acl.get("aclAuthMethods", name).value;
  if (found !== undefined && type !== "" && found.type !== type) refuse(`Changing an auth method's type is not permitted: ${found.type} -> ${type}`);
  const put = { ...method, type: type || (found?.type ?? ""), tokenLocality: tokenLocality || "local" };
  if (!TYPES.some((known) => known === put.type)) refuse("Invalid Auth Method: Type should be one of: [jwt kubernetes]");
  if (maxTokenTtlNs !== 0 && maxTokenTtlNs < MIN_TOKEN_TTL_NS) refuse("MaxTokenTTL cannot be less than 1m0s");
  if (maxTokenTtlNs > MAX_TOKEN_TTL_NS) refuse("MaxTokenTTL cannot be more than 24h0m0s");
  if (put.tokenLocality !== "local" && put.tokenLocality !== "global") {
    refuse(`Invalid Auth Method: TokenLocality should be one of 'local' or 'global' but was ${JSON.stringify(put.tokenLocality)}`);
  }
  await context.logins.check(put);
  return writeRow(context, { table: "aclAuthMethods", seen: found?.modifyIndex ?? 0, put: { ...put, tokenLocality } });
}

/** With the method go its rules and all tokens that it made. */
export async function deleteMethod(context: ServerContext, name: string): Promise<void> {
  const { acl } = context.state;
  if (acl.get("aclAuthMethods", name).value === undefined) return;
  const rules = acl.linkedTo("aclBindingRules", "method", name).map(({ id }) => ({ table: "aclBindingRules", seen: undefined, delete: id }) as const);
  const tokens = acl.linkedTo("aclTokens", "method", name).map(({ id }) => ({ table: "aclTokens", seen: undefined, delete: id }) as const);
  await deleteRow(context, "aclAuthMethods", name, [...rules, ...tokens]);
}

/** Consul api-docs, ACL binding rules. Throws `internal` with Consul's texts, in its order. */
export async function writeRule(context: ServerContext, input: BindingRuleInput): Promise<AclFound> {
  const { acl } = context.state;
  if (input.id !== "" && !isUuid(input.id)) refuse("Binding Rule ID invalid UUID");
  const found = input.id === "" ? undefined : (acl.get("aclBindingRules", input.id).value ?? refuse(`cannot find binding rule ${input.id}`));
  const authMethod = input.authMethod || (found?.authMethod ?? "");
  if (found !== undefined && authMethod !== found.authMethod) refuse("the AuthMethod field of an Binding Rule is immutable");
  if (authMethod === "") refuse("Invalid Binding Rule: no AuthMethod is set");
  const method = acl.get("aclAuthMethods", authMethod).value ?? refuse(`cannot find auth method with name ${JSON.stringify(authMethod)}`);
  context.logins.checkSelector(method, input.selector);
  const bindType = bindTypeOf(input.bindType);
  if (input.bindName === "") refuse("Invalid Binding Rule: no BindName is set");
  const sampleName = interpolate(input.bindName, context.logins.variables(method));
  if (sampleName === undefined || (bindType !== "role" && !isValidIdentityName(sampleName))) refuse("Invalid Binding Rule: invalid BindName");
  const put = { ...input, authMethod, bindType, id: found?.id ?? newUuid(context.platform.random) };
  return writeRow(context, { table: "aclBindingRules", seen: found?.modifyIndex ?? 0, put });
}

function bindTypeOf(said: string): AclBindingRuleRow["bindType"] {
  if (said === "service" || said === "role" || said === "node") return said;
  return refuse(`Invalid Binding Rule: ${said === "" ? "no BindType is set" : `unknown BindType ${JSON.stringify(said)}`}`);
}
