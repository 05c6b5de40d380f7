import { Resolver } from "node:dns/promises";
import type { AuthoritativeZone } from "../../../api/dns/index.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { EndpointDnsResolver } from "../../agent/network/proxy/index.ts";

/**
 * Timeout for the DNS lookup of an endpoint's external name. It is shorter than the 5 s after which
 * DNS clients retry.
 */
const EXTERNAL_NAME_LOOKUP_TIMEOUT_MS = 2_000;

/** Creates the zone `cluster.local`, whose external names the host's name servers resolve. */
export function createEndpointZone(scope: Scope, names: EndpointDnsResolver): AuthoritativeZone {
  const resolver = new Resolver({ timeout: EXTERNAL_NAME_LOOKUP_TIMEOUT_MS, tries: 1 });
  scope.defer(() => resolver.cancel());
  return {
    find: (name) => names.find(name),
    resolveExternal: (name, version) =>
      (version === 4 ? resolver.resolve4(name) : resolver.resolve6(name)).catch(() => []),
  };
}
