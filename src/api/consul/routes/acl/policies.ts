import { type AclPolicyRow, type AclRoleInput, decodePolicy, decodeRole, type Unstored, writePolicy, writeRole } from "../../../../model/index.ts";
import { badRequest } from "../../errors.ts";
import { READ_PARAMETERS } from "../../reads.ts";
import { asked, NO_BODY, pathPart, type Route } from "../../route.ts";
import { aclRoute, deleteRoute, listRoute, readOne, type Writing, writeRoute } from "./shared.ts";

const ID = pathPart("id", "Its ID");
const NAME = pathPart("name", "Its name");
const policies: Writing<"aclPolicies", Unstored<AclPolicyRow>> = {
  table: "aclPolicies",
  decode: decodePolicy,
  complaint: "Policy decoding failed: ",
  write: writePolicy,
  fields: "Name, Description, Rules, Datacenters",
};
const roles: Writing<"aclRoles", AclRoleInput> = {
  table: "aclRoles",
  decode: decodeRole,
  complaint: "Role decoding failed: ",
  write: writeRole,
  fields: "Name, Description, Policies, ServiceIdentities, NodeIdentities",
};

/** Consul api-docs, ACL policies. */
export const policyRoutes: readonly Route[] = [
  listRoute("/v1/acl/policies", "List the policies, without their rules", "aclPolicies", (policy, shapes) => writePolicy(policy, shapes, true)),
  writeRoute({ method: "PUT", path: "/v1/acl/policy", about: "Make a policy" }, policies, (policy) => {
    if (policy.id !== "") throw badRequest("Cannot specify the ID when creating a new policy");
    return { kind: "policy", policy };
  }),
  reading("/v1/acl/policy/*id", "Read a policy", ID, "id", { ...policies, none: 403, missing: "policy ID" }),
  writeRoute({ method: "PUT", path: "/v1/acl/policy/*id", about: "Write a policy anew", parameters: [ID] }, policies, (policy, call) => {
    if (policy.id !== "" && policy.id !== call.name) throw badRequest("Policy ID in URL and payload do not match");
    return { kind: "policy", policy: { ...policy, id: call.name } };
  }),
  deleteRoute("/v1/acl/policy/*id", "Remove a policy, and its links with it", "aclPolicies", "policy ID"),
  reading("/v1/acl/policy/name/*name", "Read a policy by its name", NAME, "name", { ...policies, none: 403, missing: "policy Name" }),
];

/** Consul api-docs, ACL roles. */
export const roleRoutes: readonly Route[] = [
  listRoute("/v1/acl/roles", "List the roles", "aclRoles", writeRole, [{ ...asked("policy", "text", "Only roles with this policy, by its ID"), by: "policy" }]),
  writeRoute({ method: "PUT", path: "/v1/acl/role", about: "Make a role" }, roles, (role) => {
    if (role.id !== "") throw badRequest("Cannot specify the ID when creating a new role");
    return { kind: "role", role };
  }),
  reading("/v1/acl/role/name/*name", "Read a role by its name", NAME, "name", { ...roles, none: 404, missing: "role Name" }),
  reading("/v1/acl/role/*id", "Read a role", ID, "id", { ...roles, none: 404, missing: "role ID" }),
  writeRoute({ method: "PUT", path: "/v1/acl/role/*id", about: "Write a role anew", parameters: [ID] }, roles, (role, call) => {
    if (role.id !== "" && role.id !== call.name) throw badRequest("Role ID in URL and payload do not match");
    return { kind: "role", role: { ...role, id: call.name } };
  }),
  deleteRoute("/v1/acl/role/*id", "Remove a role, and its links with it", "aclRoles", "role ID"),
];

function reading<T extends "aclPolicies" | "aclRoles">(
  path: Route["path"],
  about: string,
  part: Route["parameters"][number],
  by: "id" | "name",
  how: Pick<Writing<T, unknown>, "table" | "write"> & { readonly none: 403 | 404; readonly missing: string },
): Route {
  return aclRoute({
    method: "GET",
    path,
    about,
    parameters: [part, ...READ_PARAMETERS],
    body: NO_BODY,
    answers: { 200: "It", [how.none]: "There is none" },
    handle: (call, context) => readOne(call, context, { table: how.table, by, of: call.name }, how),
  });
}
