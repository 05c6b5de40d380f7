import type { NamedRule, PolicyRules } from "./rules.ts";

const rule = (
  resource: NamedRule["resource"],
  name: string,
  isPrefix: boolean,
  access: NamedRule["access"],
): NamedRule => ({
  resource,
  name,
  isPrefix,
  access,
});

/**
 * Returns the rules of a service identity. They allow registering the service and its sidecar
 * proxy, and discovering other services.
 */
export function buildServiceIdentityRules(service: string): PolicyRules {
  return {
    named: [
      rule("service", service, false, "write"),
      rule("service", `${service}-sidecar-proxy`, false, "write"),
      rule("service", "", true, "read"),
      rule("node", "", true, "read"),
    ],
    global: {},
  };
}

/**
 * Returns the rules of a node identity. They allow registering the node and discovering services.
 */
export function buildNodeIdentityRules(node: string): PolicyRules {
  return {
    named: [rule("node", node, false, "write"), rule("service", "", true, "read")],
    global: {},
  };
}
