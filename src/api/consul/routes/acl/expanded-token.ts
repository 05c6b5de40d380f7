import { writeJson } from "../../../../lib/util/json.ts";
import {
  type AclLink,
  type AclPermissions,
  type AclRows,
  type AclTokenRow,
  writePolicy,
  writeRole,
} from "../../../../model/index.ts";
import { parseReadOptions, readFromBackend } from "../../reads.ts";
import type { HttpApiRequest } from "../../request.ts";
import type { RouteContext } from "../../route.ts";
import { type AclRowSerializer, createAclEncodeContext, getAclRows } from "./shared.ts";
import { describeSyntheticPolicy } from "./templates.ts";

interface LinkedRow<T extends keyof AclRows> {
  readonly row: AclRows[T];
  readonly json: string;
}

/**
 * Returns the fields that `?expanded` adds to a token, as JSON without the enclosing braces: its
 * roles, and every policy that it has directly, through a role or through an identity.
 */
export async function encodeExpandedTokenFields(
  token: AclTokenRow,
  call: HttpApiRequest,
  context: RouteContext,
): Promise<string> {
  const options = { ...parseReadOptions(call, context), minIndex: 0 };
  async function readLinked<T extends "aclRoles" | "aclPolicies">(
    table: T,
    links: readonly AclLink[],
    write: AclRowSerializer<T>,
  ): Promise<LinkedRow<T>[]> {
    const linked: LinkedRow<T>[] = [];
    for (const id of new Set(links.map((link) => link.id))) {
      const query = { table, by: "id", of: id, options } as const;
      const { value } = await readFromBackend(call, context, "Acl.Read", query);
      for (const row of getAclRows(value, table))
        linked.push({ row, json: write(row, createAclEncodeContext(value)) });
    }
    return linked;
  }

  const roles = await readLinked("aclRoles", token.roles, writeRole);
  const grants: readonly AclPermissions[] = [token, ...roles.map(({ row }) => row)];
  const policyLinks = grants.flatMap(({ policies }) => policies);
  const stored = await readLinked("aclPolicies", policyLinks, writePolicy);
  const policies = new Set([...stored.map(({ json }) => json), ...grants.flatMap(writeIdentities)]);
  const agent = writeJson({
    AgentACLDefaultPolicy: context.config.aclPolicies?.default,
    AgentACLDownPolicy: context.config.aclPolicies?.down,
    ResolvedByAgent: context.config.nodeName,
  });
  const expandedRoles = roles.map(({ json }) => json).join(",");
  return `"ExpandedPolicies":[${[...policies].join(",")}],"ExpandedRoles":[${expandedRoles}],${agent.slice(1, -1)}`;
}

/**
 * Encodes the policies that are generated from service identities, node identities and policy
 * templates.
 */
function writeIdentities(grants: AclPermissions): readonly string[] {
  return [
    ...grants.serviceIdentities.map(({ serviceName, datacenters }) => ({
      templateName: "builtin/service",
      name: serviceName,
      datacenters,
    })),
    ...grants.nodeIdentities.map(({ nodeName, datacenter }) => ({
      templateName: "builtin/node",
      name: nodeName,
      datacenters: [datacenter],
    })),
    ...(grants.templatedPolicies ?? []),
  ].map((policy) => writeJson(describeSyntheticPolicy(policy)));
}
