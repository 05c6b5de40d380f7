import type { CatalogNode, ServiceInstance } from "./catalog.ts";

/** The addresses at which a node or service can be reached. Each may be empty. */
export interface AdvertisedAddresses {
  /** The default address: an IP address or a host name. */
  readonly usual: string;
  readonly v4: string;
  readonly v6: string;
}

/**
 * Returns a node's addresses. `useWan` selects the WAN addresses for a caller in another datacenter
 * (`translate_wan_addrs`). If the node has no tagged WAN address for an IP family, the tagged LAN
 * address is used. There is no fallback for a tag that is present but has an empty address. This
 * behavior matches Consul 1.8.7 for both HTTP and DNS.
 */
export function getNodeAddresses(
  { address, taggedAddresses }: Pick<CatalogNode, "address" | "taggedAddresses">,
  useWan: boolean,
): AdvertisedAddresses {
  return selectAddresses(address, (tag) => taggedAddresses?.[tag], useWan);
}

/** Returns a service's addresses, using the same rules as `getNodeAddresses`. */
export function getServiceAddresses(
  { address, taggedAddresses }: Pick<ServiceInstance, "address" | "taggedAddresses">,
  useWan: boolean,
): AdvertisedAddresses {
  return selectAddresses(address, (tag) => taggedAddresses?.[tag]?.address, useWan);
}

/**
 * Returns a service's port. Only the `wan` tagged address can override it, and only with a non-zero
 * port.
 */
export function getEffectivePort(
  { port, taggedAddresses }: Pick<ServiceInstance, "port" | "taggedAddresses">,
  useWan: boolean,
): number {
  return (useWan && taggedAddresses?.["wan"]?.port) || port;
}

/** Picks the address for a query that accepts any family: IPv6, then IPv4, then the default. */
export function getPreferredAddress({ usual, v4, v6 }: AdvertisedAddresses): string {
  return v6 || v4 || usual;
}

function selectAddresses(
  defaultAddress: string,
  tagged: (tag: string) => string | undefined,
  useWan: boolean,
): AdvertisedAddresses {
  const of = (tag: string): string | undefined =>
    (useWan ? tagged(`wan${tag}`) : undefined) ??
    (tag === "" ? defaultAddress : tagged(`lan${tag}`));
  return { usual: of("") ?? "", v4: of("_ipv4") ?? "", v6: of("_ipv6") ?? "" };
}
