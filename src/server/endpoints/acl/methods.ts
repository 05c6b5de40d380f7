import type {
  AclAuthMethodRow,
  AclBindingRuleRow,
  AclQueryResult,
  BindingRuleInput,
  RowInput,
} from "../../../model/index.ts";
import { interpolateVariables } from "../../access/interpolate.ts";
import type { ServerContext } from "../../context.ts";
import { newUuid } from "../../uuid.ts";
import { isValidIdentityName } from "./grants.ts";
import { deleteAclRow, isUuid, rejectAclRequest, writeAclRow } from "./write.ts";

const METHOD_NAME = /^[A-Za-z0-9\-_]{1,128}$/;
const TYPES = ["jwt", "kubernetes"] as const;
/** Consul's bounds on the TTL of tokens created by a login. */
const MIN_TOKEN_TTL_NS = 60e9;
const MAX_TOKEN_TTL_NS = 86_400e9;

/** Creates or updates an auth method. Throws `internal` with Consul's messages. */
export async function writeAuthMethod(
  context: ServerContext,
  method: RowInput<AclAuthMethodRow>,
): Promise<AclQueryResult> {
  const { id: name, type, tokenLocality, maxTokenTtlNs } = method;
  if (name === "") rejectAclRequest("Invalid Auth Method: no Name is set");
  if (!METHOD_NAME.test(name))
    rejectAclRequest(
      "Invalid Auth Method: invalid Name. Only alphanumeric characters, '-' and '_' are allowed",
    );
  const found = context.state.acl.get("aclAuthMethods", name).value;
  if (found !== undefined && type !== "" && found.type !== type)
    rejectAclRequest(`Changing an auth method's type is not permitted: ${found.type} -> ${type}`);
  const put = {
    ...method,
    type: type || (found?.type ?? ""),
    tokenLocality: tokenLocality || "local",
  };
  if (!TYPES.some((known) => known === put.type))
    rejectAclRequest("Invalid Auth Method: Type should be one of: [jwt kubernetes]");
  if (maxTokenTtlNs !== 0 && maxTokenTtlNs < MIN_TOKEN_TTL_NS)
    rejectAclRequest("MaxTokenTTL cannot be less than 1m0s");
  if (maxTokenTtlNs > MAX_TOKEN_TTL_NS) rejectAclRequest("MaxTokenTTL cannot be more than 24h0m0s");
  if (put.tokenLocality !== "local" && put.tokenLocality !== "global") {
    rejectAclRequest(
      `Invalid Auth Method: TokenLocality should be one of 'local' or 'global' but was ${JSON.stringify(put.tokenLocality)}`,
    );
  }
  await context.logins.check(put);
  return writeAclRow(context, {
    table: "aclAuthMethods",
    seen: found?.modifyIndex ?? 0,
    put: { ...put, tokenLocality },
  });
}

/** Deletes an auth method along with its binding rules and the tokens it created. */
export async function deleteAuthMethod(context: ServerContext, name: string): Promise<void> {
  const { acl } = context.state;
  if (acl.get("aclAuthMethods", name).value === undefined) return;
  const rules = acl
    .linkedTo("aclBindingRules", "method", name)
    .map(({ id }) => ({ table: "aclBindingRules", seen: undefined, delete: id }) as const);
  const tokens = acl
    .linkedTo("aclTokens", "method", name)
    .map(({ id }) => ({ table: "aclTokens", seen: undefined, delete: id }) as const);
  await deleteAclRow(context, "aclAuthMethods", name, [...rules, ...tokens]);
}

/**
 * Creates or updates a binding rule. Validates in Consul's order and throws `internal` with
 * Consul's messages.
 */
export async function writeBindingRule(
  context: ServerContext,
  input: BindingRuleInput,
): Promise<AclQueryResult> {
  const { acl } = context.state;
  if (input.id !== "" && !isUuid(input.id)) rejectAclRequest("Binding Rule ID invalid UUID");
  const found =
    input.id === ""
      ? undefined
      : (acl.get("aclBindingRules", input.id).value ??
        rejectAclRequest(`cannot find binding rule ${input.id}`));
  const authMethod = input.authMethod || (found?.authMethod ?? "");
  if (found !== undefined && authMethod !== found.authMethod)
    rejectAclRequest("the AuthMethod field of an Binding Rule is immutable");
  if (authMethod === "") rejectAclRequest("Invalid Binding Rule: no AuthMethod is set");
  const method =
    acl.get("aclAuthMethods", authMethod).value ??
    rejectAclRequest(`cannot find auth method with name ${JSON.stringify(authMethod)}`);
  context.logins.checkSelector(method, input.selector);
  const bindType = parseBindType(input.bindType);
  if (input.bindName === "") rejectAclRequest("Invalid Binding Rule: no BindName is set");
  const sampleName = interpolateVariables(input.bindName, context.logins.variables(method));
  if (sampleName === undefined || (bindType !== "role" && !isValidIdentityName(sampleName)))
    rejectAclRequest("Invalid Binding Rule: invalid BindName");
  const put = { ...input, authMethod, bindType, id: found?.id ?? newUuid(context.platform.random) };
  return writeAclRow(context, { table: "aclBindingRules", seen: found?.modifyIndex ?? 0, put });
}

function parseBindType(raw: string): AclBindingRuleRow["bindType"] {
  if (raw === "service" || raw === "role" || raw === "node") return raw;
  return rejectAclRequest(
    `Invalid Binding Rule: ${raw === "" ? "no BindType is set" : `unknown BindType ${JSON.stringify(raw)}`}`,
  );
}
