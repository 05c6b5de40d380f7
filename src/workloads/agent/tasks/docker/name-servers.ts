import { type ContainerSpec, ENDPOINT_DOMAIN } from "../../../../model/workload/index.ts";
import { MAX_NAME_SERVERS } from "../limits.ts";

/**
 * Returns a container's DNS servers, or `undefined` for the engine's default. `resolvers` are the
 * agent's. The engine tries the next server if one times out or refuses the query.
 */
export function chooseNameServers(
  resolvers: readonly string[],
  nodeServers: readonly string[],
  { Nameservers: own = [], Search = [] }: ContainerSpec["DNSConfig"] = {},
): readonly string[] | undefined {
  if (resolvers.length === 0) return own.length > 0 ? own : undefined;
  // A pod's own servers follow the cluster's DNS, which includes the names that the node knows.
  const inherited = Search.includes(ENDPOINT_DOMAIN) ? nodeServers.slice(0, 1) : [];
  const others = own.length > 0 ? [...inherited, ...own] : nodeServers;
  const first = resolvers.slice(0, Math.max(1, MAX_NAME_SERVERS - others.length));
  return [...first, ...others].slice(0, MAX_NAME_SERVERS);
}
