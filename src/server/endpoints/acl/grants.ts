import { getTemplatedPolicyError, isValidIdentityName } from "../../../model/acl/index.ts";
import type {
  AclLink,
  AclLinkInput,
  AclPermissions,
  AclPermissionsInput,
  TemplatedPolicy,
} from "../../../model/index.ts";
import type { StateStore } from "../../state/index.ts";
import { rejectAclRequest } from "./write.ts";

/**
 * Validates the grants of a token or role and resolves names to IDs. `owner` is used in error
 * messages. Throws an error with code `internal` with Consul's messages.
 */
export function validateAclPermissions(
  state: StateStore,
  input: AclPermissionsInput,
  owner: "token" | "role",
  isLocal: boolean,
): AclPermissions {
  const policies = resolveAclLinks(state, "aclPolicies", input.policies);
  return { policies, ...checkIdentities(input, owner, isLocal) };
}

/** Validates and deduplicates the grants that refer to no stored row. */
function checkIdentities(
  input: Omit<AclPermissionsInput, "policies">,
  owner: "token" | "role",
  isLocal: boolean,
): Omit<AclPermissions, "policies"> {
  for (const { serviceName, datacenters } of input.serviceIdentities) {
    if (serviceName === "")
      rejectAclRequest(`Service identity is missing the service name field on this ${owner}`);
    if (isLocal && datacenters.length > 0)
      rejectAclRequest(
        `Service identity ${JSON.stringify(serviceName)} cannot specify a list of datacenters on a local token`,
      );
    if (!isValidIdentityName(serviceName)) {
      rejectAclRequest(
        `Service identity ${JSON.stringify(serviceName)} has an invalid name. Only alphanumeric characters, '-' and '_' are allowed`,
      );
    }
  }
  for (const { nodeName, datacenter } of input.nodeIdentities) {
    if (nodeName === "")
      rejectAclRequest(`Node identity is missing the node name field on this ${owner}`);
    if (datacenter === "")
      rejectAclRequest(`Node identity is missing the datacenter field on this ${owner}`);
    if (!isValidIdentityName(nodeName))
      rejectAclRequest(
        "Node identity has an invalid name. Only alphanumeric characters, '-' and '_' are allowed",
      );
  }
  return {
    serviceIdentities: uniqueBy(
      input.serviceIdentities,
      ({ serviceName, datacenters }) => `${serviceName} ${datacenters.join()}`,
    ),
    nodeIdentities: uniqueBy(
      input.nodeIdentities,
      ({ nodeName, datacenter }) => `${nodeName} ${datacenter}`,
    ),
    ...checkTemplatedPolicies(input.templatedPolicies ?? [], isLocal),
  };
}

/** Validates and deduplicates templated policies. Omits the field if there are none. */
export function checkTemplatedPolicies(
  policies: readonly TemplatedPolicy[],
  isLocal: boolean,
): Pick<AclPermissions, "templatedPolicies"> {
  for (const policy of policies) {
    const error = getTemplatedPolicyError(policy);
    if (error !== undefined) rejectAclRequest(error);
    if (isLocal && policy.datacenters.length > 0)
      rejectAclRequest(
        `templated policy ${JSON.stringify(policy.templateName)} cannot specify a list of datacenters on a local token`,
      );
  }
  const templatedPolicies = uniqueBy(
    policies,
    ({ templateName, name, datacenters }) => `${templateName} ${name} ${datacenters.join()}`,
  );
  return templatedPolicies.length === 0 ? {} : { templatedPolicies };
}

/**
 * Resolves policies or roles by ID or name and removes duplicates. Throws an error with code
 * `internal` if one does not exist.
 */
export function resolveAclLinks(
  state: StateStore,
  table: "aclPolicies" | "aclRoles",
  inputs: readonly AclLinkInput[],
): readonly AclLink[] {
  const kind = table === "aclPolicies" ? "policy" : "role";
  const links = inputs.map(({ id, name }) => {
    const found =
      id === "" ? state.acl.getByName(table, name).value : state.acl.get(table, id).value;
    return {
      id:
        found?.id ??
        rejectAclRequest(
          `No such ACL ${kind} with ${id === "" ? `name ${JSON.stringify(name)}` : `ID ${JSON.stringify(id)}`}`,
        ),
    };
  });
  return uniqueBy(links, ({ id }) => id);
}

function uniqueBy<T>(items: readonly T[], getKey: (item: T) => string): readonly T[] {
  return [...new Map(items.map((item) => [getKey(item), item])).values()];
}
