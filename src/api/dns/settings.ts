/**
 * Settings from `dns_config`. Durations sent on the wire are in seconds; others are in
 * milliseconds.
 */
export interface DnsSettings {
  readonly allowStale: boolean;
  /** Maximum staleness of an answer. If a server's state is older, the query goes to the leader. */
  readonly maxStaleMs: number;
  readonly nodeTtlS: number;
  /**
   * TTL by service name. A key ending in `*` matches by prefix. An exact match wins, then the
   * longest prefix.
   */
  readonly serviceTtlS: Readonly<Record<string, number>>;
  readonly onlyPassing: boolean;
  /** Whether a service without healthy instances resolves to those that are not in maintenance. */
  readonly failOpen?: boolean;
  readonly enableTruncate: boolean;
  /** Whether no TCP listener exists, so that a client could not retry a truncated response. */
  readonly isUdpOnly?: boolean;
  readonly disableCompression: boolean;
  /** Maximum addresses in A, AAAA and ANY responses, or 0 for no limit. */
  readonly aRecordLimit: number;
  readonly udpAnswerLimit: number;
  /** Whether to add node metadata as additional TXT records. */
  readonly nodeMetaTxt: boolean;
  readonly soa: {
    readonly refresh: number;
    readonly retry: number;
    readonly expire: number;
    readonly minTtl: number;
  };
  /** Whether answers that no server tracks are reused, for up to `cacheMaxAgeMs` if that is set. */
  readonly useCache: boolean;
  readonly cacheMaxAgeMs: number;
  /** Upstream servers as `ip:port`, tried in order. */
  readonly recursors: readonly string[];
  /** `random` shuffles the recursors for each query. */
  readonly recursorStrategy?: string;
  readonly recursorTimeoutMs: number;
}

/** The DNS server's node, datacenter and domains. These cannot be reloaded. */
export interface DnsIdentity {
  /** Lowercase, without the trailing dot. */
  readonly domain: string;
  /** Same format as `domain`, or empty if unset. */
  readonly altDomain: string;
  readonly datacenter: string;
  readonly nodeName: string;
  /** Whether to return WAN addresses for other datacenters (`translate_wan_addrs`). */
  readonly translateWanAddrs: boolean;
}

/** Returns the TTL for a service's records, in seconds. */
export function getServiceTtlSeconds(
  { serviceTtlS }: Pick<DnsSettings, "serviceTtlS">,
  service: string,
): number {
  // Check own properties only: a service may be named "constructor".
  if (Object.hasOwn(serviceTtlS, service) && !service.endsWith("*"))
    return serviceTtlS[service] ?? 0;
  let longest = -1;
  let ttl = 0;
  for (const key in serviceTtlS) {
    if (!key.endsWith("*") || key.length - 1 <= longest || !service.startsWith(key.slice(0, -1)))
      continue;
    longest = key.length - 1;
    ttl = serviceTtlS[key] ?? 0;
  }
  return ttl;
}
