import { DurationError, durationToMs, parseDuration } from "../../lib/util/duration.ts";
import { ipFamily, joinHostPort, type ListenAddress, stripIpBrackets } from "./ip.ts";
import type { ConfigReader } from "./reader.ts";
import { DNS, SOA } from "./table/dns.ts";
import { readSettings, type SettingValues } from "./table/entry.ts";

/**
 * DNS settings (Consul's `dns_config`). Durations are in milliseconds, except TTLs, which are in
 * seconds.
 */
export interface DnsConfig extends SettingValues<typeof DNS> {
  /** The `ip:port` addresses to listen on over UDP and TCP. Empty if DNS is disabled. */
  readonly listen: readonly ListenAddress[];
  /** Lowercase, without leading or trailing dots. `altDomain` is empty if it is not set. */
  readonly domain: string;
  readonly altDomain: string;
  readonly nodeTtlS: number;
  readonly serviceTtlS: Readonly<Record<string, number>>;
  readonly soa: SettingValues<typeof SOA>;
  /** Upstream servers as `host:port`, in query order. */
  readonly recursors: readonly string[];
}

export function dnsConfig(from: ConfigReader, listen: readonly ListenAddress[]): DnsConfig {
  return {
    ...readSettings(from, DNS),
    listen,
    domain: normalizeDomain(from.string("domain", "consul.")),
    altDomain: normalizeDomain(from.string("alt_domain")),
    nodeTtlS: seconds(from.duration("dns_config.node_ttl", 0)),
    serviceTtlS: serviceTtls(from),
    soa: readSettings(from, SOA),
    recursors: from.strings("recursors").map(withPort),
  };
}

function normalizeDomain(text: string): string {
  return text.toLowerCase().replace(/^\.+|\.+$/g, "");
}

function serviceTtls(from: ConfigReader): Readonly<Record<string, number>> {
  return Object.fromEntries(
    Object.entries(from.stringMap("dns_config.service_ttl")).map(([service, text]) => [
      service,
      seconds(ttlMs(text)),
    ]),
  );
}

/** Parses a TTL. Returns 0 for an invalid duration, which `section-rules.ts` reports. */
function ttlMs(text: string): number {
  try {
    return durationToMs(parseDuration(text));
  } catch (error) {
    if (error instanceof DurationError) return 0;
    throw error;
  }
}

/** Converts milliseconds to whole seconds, clamped to the range of a DNS TTL. */
function seconds(ms: number): number {
  return Math.min(0xffff_ffff, Math.max(0, Math.floor(ms / 1000)));
}

/** Appends port 53 to an IP address or host name that has no port. */
function withPort(recursor: string): string {
  if (ipFamily(recursor) !== undefined) return joinHostPort(stripIpBrackets(recursor), 53);
  return /:\d{1,5}$/.test(recursor) ? recursor : `${recursor}:53`;
}
