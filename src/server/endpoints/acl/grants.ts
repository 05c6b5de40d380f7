import type { AclLink, AclLinkInput, Grants, GrantsInput } from "../../../model/index.ts";
import type { StateStore } from "../../state/index.ts";
import { refuse } from "./write.ts";

const IDENTITY_NAME = /^[a-z0-9]([a-z0-9\-_]*[a-z0-9])?$/;
const MAX_IDENTITY_NAME = 256;
export const isValidIdentityName = (name: string): boolean => name.length <= MAX_IDENTITY_NAME && IDENTITY_NAME.test(name);

/** What a token or role shall grant, with names turned into ids. `on`: what it stands on, for messages. Throws `internal` with Consul's texts. */
export function checkGrants(state: StateStore, input: GrantsInput, on: "token" | "role", isLocal: boolean): Grants {
  const policies = linksOf(state, "aclPolicies", input.policies);
  for (const { serviceName, datacenters } of input.serviceIdentities) {
    if (serviceName === "") refuse(`Service identity is missing the service name field on this ${on}`);
    if (isLocal && datacenters.length > 0) refuse(`Service identity ${JSON.stringify(serviceName)} cannot specify a list of datacenters on a local token`);
    if (!isValidIdentityName(serviceName)) {
      refuse(`Service identity ${JSON.stringify(serviceName)} has an invalid name. Only alphanumeric characters, '-' and '_' are allowed`);
    }
  }
  for (const { nodeName, datacenter } of input.nodeIdentities) {
    if (nodeName === "") refuse(`Node identity is missing the node name field on this ${on}`);
    if (datacenter === "") refuse(`Node identity is missing the datacenter field on this ${on}`);
    if (!isValidIdentityName(nodeName)) refuse("Node identity has an invalid name. Only alphanumeric characters, '-' and '_' are allowed");
  }
  return {
    policies,
    serviceIdentities: once(input.serviceIdentities, ({ serviceName, datacenters }) => `${serviceName} ${datacenters.join()}`),
    nodeIdentities: once(input.nodeIdentities, ({ nodeName, datacenter }) => `${nodeName} ${datacenter}`),
  };
}

/** Policies or roles by id or name, each once. Throws `internal` for one that is not there. */
export function linksOf(state: StateStore, table: "aclPolicies" | "aclRoles", given: readonly AclLinkInput[]): readonly AclLink[] {
  const kind = table === "aclPolicies" ? "policy" : "role";
  const links = given.map(({ id, name }) => {
    const found = id === "" ? state.acl.named(table, name).value : state.acl.get(table, id).value;
    return { id: found?.id ?? refuse(`No such ACL ${kind} with ${id === "" ? `name ${JSON.stringify(name)}` : `ID ${JSON.stringify(id)}`}`) };
  });
  return once(links, ({ id }) => id);
}

function once<T>(items: readonly T[], keyOf: (item: T) => string): readonly T[] {
  return [...new Map(items.map((item) => [keyOf(item), item])).values()];
}
