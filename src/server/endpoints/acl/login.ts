import { KvorumError } from "../../../lib/util/errors.ts";
import { mapValues } from "../../../lib/util/objects.ts";
import { isValidIdentityName } from "../../../model/acl/index.ts";
import {
  type AclBindingRuleRow,
  type AclPermissions,
  type AclQueryResult,
  type MethodRequest,
  shortenName,
  type WriteOrigin,
} from "../../../model/index.ts";
import { createUnknownTokenError, throwPermissionDenied } from "../../access/authorization.ts";
import { interpolateVariables } from "../../access/interpolate.ts";
import type { LoginIdentity } from "../../auth-method-service.ts";
import type { ServerContext } from "../../context.ts";
import { checkTemplatedPolicies } from "./grants.ts";
import { allocateTokenIds } from "./tokens.ts";
import { deleteAclRow, rejectAclRequest, writeAclRow } from "./write.ts";

/** Maximum length of a login's bearer token. Tokens with many group claims reach tens of kB. */
const MAX_BEARER_TOKEN_LENGTH = 256 * 1024;

/**
 * Authenticates the bearer token and creates an ACL token from the auth method's matching binding
 * rules.
 */
export async function login(
  context: ServerContext,
  origin: WriteOrigin,
  { authMethod, bearerToken, meta }: MethodRequest<"Acl.Login">,
): Promise<AclQueryResult> {
  const { acl } = context.state;
  const method = acl.get("aclAuthMethods", authMethod).value;
  if (method === undefined) throw createUnknownTokenError();
  if (bearerToken.length > MAX_BEARER_TOKEN_LENGTH)
    throw new KvorumError(
      "too-large",
      `The bearer token is longer than ${MAX_BEARER_TOKEN_LENGTH} characters`,
    );
  const identity = await context.logins.authenticate(method, bearerToken);
  const rules = acl
    .linkedTo("aclBindingRules", "method", authMethod)
    .filter(({ selector }) => selector === "" || identity.matches(selector));
  const grants = applyBindingRules(context, rules, identity);
  if (Object.values(grants).every((list) => list.length === 0)) throwPermissionDenied();
  const metaSuffix = Object.keys(meta).length === 0 ? "" : `: ${JSON.stringify(meta)}`;
  const expiresAt =
    method.maxTokenTtlNs === 0
      ? undefined
      : context.platform.clock.wall() + method.maxTokenTtlNs / 1e6;
  const put = {
    ...allocateTokenIds(context),
    ...grants,
    description: `token created via login${metaSuffix}`,
    local: method.tokenLocality !== "global",
    authMethod,
    ...(identity.name !== "" && { loginIdentity: shortenName(identity.name) }),
    expiresAt,
    legacyType: "",
    legacyRules: "",
  } as const;
  return writeAclRow(context, origin, { table: "aclTokens", seen: 0, put });
}

export async function logout(
  context: ServerContext,
  origin: WriteOrigin,
  { options }: MethodRequest<"Acl.Logout">,
): Promise<void> {
  const token =
    options.token === ""
      ? undefined
      : context.state.acl.getByName("aclTokens", options.token).value;
  if (token === undefined) throw createUnknownTokenError();
  if (token.authMethod === "" && token.swarmNode === undefined) throwPermissionDenied();
  await deleteAclRow(context, origin, "aclTokens", token.id);
}

/**
 * Returns the permissions that the binding rules grant. Ignores roles and policies that do not
 * exist.
 */
function applyBindingRules(
  { state, settings }: ServerContext,
  rules: readonly AclBindingRuleRow[],
  identity: LoginIdentity,
): AclPermissions & { readonly roles: AclPermissions["policies"] } {
  const variables = mapValues(identity.variables, (value) => value.toLowerCase());
  const getBindNames = (type: AclBindingRuleRow["bindType"]): readonly string[] => {
    const names = rules
      .filter(({ bindType }) => bindType === type)
      .flatMap(({ bindName }) => interpolateVariables(bindName, variables) ?? []);
    // Validate identity names, because claims are untrusted input and the names are interpolated
    // into policy text.
    const invalid =
      type === "role" || type === "policy"
        ? undefined
        : names.find((name) => !isValidIdentityName(name));
    if (invalid !== undefined)
      rejectAclRequest(
        `computed ${JSON.stringify(type)} bind name for bind target is invalid: ${JSON.stringify(invalid)}`,
      );
    return [...new Set(names)];
  };
  const toLinks = (table: "aclPolicies" | "aclRoles", names: readonly string[]) =>
    names.flatMap((name) => {
      const row = state.acl.getByName(table, name).value;
      return row === undefined ? [] : [{ id: row.id }];
    });
  const templated = rules
    .filter(({ bindType }) => bindType === "templated-policy")
    .flatMap(({ bindName, bindVariable = "" }) => {
      const templateName = interpolateVariables(bindName, variables);
      const name = interpolateVariables(bindVariable, variables);
      return templateName === undefined || name === undefined
        ? []
        : [{ templateName, name, datacenters: [] }];
    });
  return {
    policies: toLinks("aclPolicies", getBindNames("policy")),
    roles: toLinks("aclRoles", getBindNames("role")),
    ...checkTemplatedPolicies(templated, false),
    serviceIdentities: getBindNames("service").map((serviceName) => ({
      serviceName,
      datacenters: [],
    })),
    nodeIdentities: getBindNames("node").map((nodeName) => ({
      nodeName,
      datacenter: settings.datacenter,
    })),
  };
}
