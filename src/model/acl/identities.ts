import type { NamedRule, PolicyRules } from "./rules.ts";

const rule = (resource: NamedRule["resource"], name: string, isPrefix: boolean, access: NamedRule["access"]): NamedRule => ({
  resource,
  name,
  isPrefix,
  access,
});

/** What a service identity grants: to register the service and its sidecar, and to find others. Consul docs, ACL service identities. */
export function serviceIdentityRules(service: string): PolicyRules {
  return {
    named: [
      rule("service", service, false, "write"),
      rule("service", `${service}-sidecar-proxy`, false, "write"),
      rule("service", "", true, "read"),
      rule("node", "", true, "read"),
    ],
    whole: {},
  };
}

/** What a node identity grants: an agent registers its node and finds services. Consul docs, ACL node identities. */
export function nodeIdentityRules(node: string): PolicyRules {
  return { named: [rule("node", node, false, "write"), rule("service", "", true, "read")], whole: {} };
}
