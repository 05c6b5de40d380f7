import { DurationError, durationToMs, parseDuration } from "../../lib/util/duration.ts";
import { bare, ipFamily, joinHostPort, type ListenAddress } from "./ip.ts";
import type { Reader } from "./reader.ts";
import { DNS, SOA } from "./table/dns.ts";
import { type ValuesOf, valuesOf } from "./table/entry.ts";

/** DNS. Durations in milliseconds, but TTLs, which the wire has in seconds. Consul configuration docs, `dns_config`. */
export interface DnsConfig extends ValuesOf<typeof DNS> {
  /** `ip:port` each, for UDP and TCP; empty: off. */
  readonly listen: readonly ListenAddress[];
  /** Lower case, without dots at either end; the second empty when there is none. */
  readonly domain: string;
  readonly altDomain: string;
  readonly nodeTtlS: number;
  readonly serviceTtlS: Readonly<Record<string, number>>;
  readonly soa: ValuesOf<typeof SOA>;
  /** `host:port`, in the order in which they are asked. */
  readonly recursors: readonly string[];
}

export function dnsConfig(from: Reader, listen: readonly ListenAddress[]): DnsConfig {
  return {
    ...valuesOf(from, DNS),
    listen,
    domain: domainOf(from.string("domain", "consul.")),
    altDomain: domainOf(from.string("alt_domain")),
    nodeTtlS: seconds(from.duration("dns_config.node_ttl", 0)),
    serviceTtlS: serviceTtls(from),
    soa: valuesOf(from, SOA),
    recursors: from.strings("recursors").map(withPort),
  };
}

function domainOf(text: string): string {
  return text.toLowerCase().replace(/^\.+|\.+$/g, "");
}

function serviceTtls(from: Reader): Readonly<Record<string, number>> {
  return Object.fromEntries(Object.entries(from.stringMap("dns_config.service_ttl")).map(([service, text]) => [service, seconds(ttlMs(text))]));
}

/** What is no duration has been told of already (`section-rules.ts`). */
function ttlMs(text: string): number {
  try {
    return durationToMs(parseDuration(text));
  } catch (error) {
    if (error instanceof DurationError) return 0;
    throw error;
  }
}

/** Whole seconds, as many as a record can say. */
function seconds(ms: number): number {
  return Math.min(0xffff_ffff, Math.max(0, Math.floor(ms / 1000)));
}

/** An IP or a name, with port 53 where it has none. */
function withPort(recursor: string): string {
  if (ipFamily(recursor) !== undefined) return joinHostPort(bare(recursor), 53);
  return /:\d{1,5}$/.test(recursor) ? recursor : `${recursor}:53`;
}
