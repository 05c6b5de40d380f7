import {
  type AdvertisedAddresses,
  type CatalogNode,
  getEffectivePort,
  getNodeAddresses,
  getServiceAddresses,
  type ServiceInstance,
} from "../../model/index.ts";
import { RECORD_TYPE } from "./codes.ts";
import type { DnsIdentity } from "./settings.ts";

/**
 * Returns a node's address for the query type: an IP address, a host name, or empty if it has none.
 */
export function selectNodeAddress(
  node: CatalogNode,
  type: number,
  datacenter: string,
  identity: DnsIdentity,
): string {
  return selectAddress(type, getNodeAddresses(node, usesWanAddress(datacenter, identity)));
}

/** Returns a service's address for the query type, or empty if it has no address of its own. */
export function selectServiceAddress(
  service: ServiceInstance,
  type: number,
  datacenter: string,
  identity: DnsIdentity,
): string {
  return selectAddress(type, getServiceAddresses(service, usesWanAddress(datacenter, identity)));
}

/** Returns the port that corresponds to the service's address. */
export function selectServicePort(
  service: ServiceInstance,
  datacenter: string,
  identity: DnsIdentity,
): number {
  return getEffectivePort(service, usesWanAddress(datacenter, identity));
}

function usesWanAddress(datacenter: string, identity: DnsIdentity): boolean {
  return identity.translateWanAddrs && datacenter !== identity.datacenter;
}

/**
 * Selects an address as Consul does: the tagged IPv4 address for A queries, the tagged IPv6 address
 * for AAAA queries, and IPv6 before IPv4 for other types.
 *
 * Without a suitable tagged address, returns the default address. If that address has the wrong IP
 * family, the response has no record, and a service does not fall back to its node's address.
 */
function selectAddress(type: number, { usual, v4, v6 }: AdvertisedAddresses): string {
  if (type !== RECORD_TYPE.A && v6 !== "") return v6;
  if (type !== RECORD_TYPE.AAAA && v4 !== "") return v4;
  return usual;
}
