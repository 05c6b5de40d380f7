import { isIPv4, isIPv6 } from "node:net";
import { isJsonArray, isJsonObject, type JsonObject } from "../../lib/util/json.ts";
import type { LocalService, ServiceDefinition } from "../../model/index.ts";

/** Converts a definition to a local service, applying defaults. */
export function toLocalService(definition: ServiceDefinition, node: string): LocalService {
  const { address, port, connect } = definition;
  return {
    node,
    id: definition.id || definition.name,
    kind: definition.kind,
    service: definition.name,
    tags: definition.tags,
    address,
    taggedAddresses: withDefaultTaggedAddresses(definition.taggedAddresses, address, port),
    meta: definition.meta,
    port,
    ...(definition.ports === undefined ? {} : { ports: definition.ports }),
    ...(definition.socketPath === "" ? {} : { socketPath: definition.socketPath }),
    weights: withDefaultWeights(definition.weights),
    enableTagOverride: definition.enableTagOverride,
    proxy: withUpstreamTypes(definition.proxy),
    connect: connect?.native === true ? { Native: true } : undefined,
  };
}

/**
 * Returns a service's weights with defaults applied. Sidecar weights are not validated, so the
 * passing weight can be 0, in which case it is changed to 1.
 */
function withDefaultWeights(configured: ServiceDefinition["weights"]): LocalService["weights"] {
  return configured === undefined
    ? { passing: 1, warning: 1 }
    : { ...configured, passing: configured.passing === 0 ? 1 : configured.passing };
}

/**
 * Adds default LAN and WAN tagged addresses for the address's IP family, if it is an IP address.
 */
function withDefaultTaggedAddresses(
  configured: LocalService["taggedAddresses"],
  address: string,
  port: number,
): LocalService["taggedAddresses"] {
  const family = isIPv4(address) ? "ipv4" : isIPv6(address) ? "ipv6" : undefined;
  if (family === undefined) return configured;
  return {
    [`lan_${family}`]: { address, port },
    [`wan_${family}`]: { address, port },
    ...configured,
  };
}

function withUpstreamTypes(proxy: JsonObject | undefined): JsonObject | undefined {
  const upstreams = proxy?.["Upstreams"];
  if (proxy === undefined || !isJsonArray(upstreams)) return proxy;
  return {
    ...proxy,
    Upstreams: upstreams.map((one) =>
      isJsonObject(one) ? { ...one, DestinationType: one["DestinationType"] || "service" } : one,
    ),
  };
}
