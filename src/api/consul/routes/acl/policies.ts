import { TimeSlicer } from "../../../../lib/platform/index.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import { findRuleMistakes, formatRuleMistakes } from "../../../../model/acl/index.ts";
import {
  type AclPolicyRow,
  type AclRoleInput,
  decodePolicy,
  decodeRole,
  type RowInput,
  writePolicy,
  writeRole,
} from "../../../../model/index.ts";
import { createBadRequestError } from "../../errors.ts";
import { parseReadOptions, readFromBackend } from "../../reads.ts";
import type { HttpApiRequest } from "../../request.ts";
import { pathParam, queryParam, type Route, type RouteContext } from "../../route.ts";
import {
  type AclTableCodec,
  createAclDeleteRoute,
  createAclListRoute,
  createAclReadRoute,
  createAclWriteRoute,
} from "./shared.ts";

const ID = pathParam("id", "The ID of the policy or role");
const NAME = pathParam("name", "The name of the policy or role");
const CHECK = queryParam(
  "check",
  "text",
  "Refuse rules that cannot match: `all`, or `keywords` to accept every name. A Kvorum extension",
);
const policies: AclTableCodec<"aclPolicies", RowInput<AclPolicyRow>> = {
  table: "aclPolicies",
  decode: decodePolicy,
  errorPrefix: "Policy decoding failed: ",
  write: writePolicy,
  fields: "Name, Description, Rules, Datacenters",
  validate: checkRules,
};
const roles: AclTableCodec<"aclRoles", AclRoleInput> = {
  table: "aclRoles",
  decode: decodeRole,
  errorPrefix: "Role decoding failed: ",
  write: writeRole,
  fields: "Name, Description, Policies, ServiceIdentities, NodeIdentities",
};

export const policyRoutes: readonly Route[] = [
  createAclListRoute(
    "/v1/acl/policies",
    "List the policies, without their rules",
    "aclPolicies",
    (policy, encodeContext) => writePolicy(policy, encodeContext, true),
  ),
  createAclWriteRoute(
    { path: "/v1/acl/policy", description: "Create a policy", parameters: [CHECK] },
    policies,
    (policy) => {
      if (policy.id !== "")
        throw createBadRequestError("Cannot specify the ID when creating a new policy");
      return { kind: "policy", policy };
    },
  ),
  createAclReadRoute("/v1/acl/policy/*id", "Read a policy", ID, "id", {
    ...policies,
    none: 403,
    missing: "policy ID",
  }),
  createAclWriteRoute(
    { path: "/v1/acl/policy/*id", description: "Update a policy", parameters: [ID, CHECK] },
    policies,
    (policy, call) => {
      if (policy.id !== "" && policy.id !== call.name)
        throw createBadRequestError("Policy ID in URL and payload do not match");
      return { kind: "policy", policy: { ...policy, id: call.name } };
    },
  ),
  createAclDeleteRoute(
    "/v1/acl/policy/*id",
    "Delete a policy and all links to it",
    "aclPolicies",
    "policy ID",
  ),
  createAclReadRoute("/v1/acl/policy/name/*name", "Read a policy by its name", NAME, "name", {
    ...policies,
    none: 403,
    missing: "policy Name",
  }),
];

export const roleRoutes: readonly Route[] = [
  createAclListRoute("/v1/acl/roles", "List the roles", "aclRoles", writeRole, [
    { ...queryParam("policy", "text", "Only roles linked to this policy ID"), by: "policy" },
  ]),
  createAclWriteRoute({ path: "/v1/acl/role", description: "Create a role" }, roles, (role) => {
    if (role.id !== "")
      throw createBadRequestError("Cannot specify the ID when creating a new role");
    return { kind: "role", role };
  }),
  createAclReadRoute("/v1/acl/role/name/*name", "Read a role by its name", NAME, "name", {
    ...roles,
    none: 404,
    missing: "role Name",
  }),
  createAclReadRoute("/v1/acl/role/*id", "Read a role", ID, "id", {
    ...roles,
    none: 404,
    missing: "role ID",
  }),
  createAclWriteRoute(
    { path: "/v1/acl/role/*id", description: "Update a role", parameters: [ID] },
    roles,
    (role, call) => {
      if (role.id !== "" && role.id !== call.name)
        throw createBadRequestError("Role ID in URL and payload do not match");
      return { kind: "role", role: { ...role, id: call.name } };
    },
  ),
  createAclDeleteRoute(
    "/v1/acl/role/*id",
    "Delete a role and all links to it",
    "aclRoles",
    "role ID",
  ),
];

/** Rejects with `BadRequestError` if the request asks for a check that its rules fail. */
async function checkRules(
  { name, rules }: RowInput<AclPolicyRow>,
  call: HttpApiRequest,
  context: RouteContext,
): Promise<void> {
  if (!call.query.has("check")) return;
  const scope = call.query.get("check");
  if (scope !== "all" && scope !== "keywords")
    throw new BadRequestError("check must be all or keywords");
  // Long rules are expensive to parse, so a read first proves that the caller has access to ACLs.
  const query = { table: "aclPolicies", by: "name", of: name } as const;
  const options = parseReadOptions(call, context);
  await readFromBackend(call, context, "Acl.Read", { ...query, options });
  const found = await new TimeSlicer(context.platform.clock).drive(findRuleMistakes(rules));
  const mistakes = found.filter(({ kind }) => scope === "all" || kind === "keyword");
  if (mistakes.length > 0) throw new BadRequestError(formatRuleMistakes(mistakes));
}
