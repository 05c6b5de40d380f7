import { tryParseDurationMs } from "../../lib/util/duration.ts";
import { mapValues } from "../../lib/util/objects.ts";
import { getIpFamily, joinHostPort, type ListenAddress, stripIpBrackets } from "./ip.ts";
import type { ConfigReader } from "./reader.ts";
import { DNS_SETTINGS, DNS_SOA_SETTINGS } from "./table/dns.ts";
import { readSettings, type SettingValues } from "./table/entry.ts";

/**
 * DNS settings (Consul's `dns_config`). Durations are in milliseconds, except TTLs, which are in
 * seconds.
 */
export interface DnsConfig extends SettingValues<typeof DNS_SETTINGS> {
  /** The `ip:port` addresses to listen on over UDP and TCP. Empty if DNS is disabled. */
  readonly listen: readonly ListenAddress[];
  /** Lowercase, without leading or trailing dots. `altDomain` is empty if it is not set. */
  readonly domain: string;
  readonly altDomain: string;
  readonly nodeTtlS: number;
  readonly serviceTtlS: Readonly<Record<string, number>>;
  readonly soa: SettingValues<typeof DNS_SOA_SETTINGS>;
  /** Upstream servers as `host:port`, in query order. */
  readonly recursors: readonly string[];
}

export function readDnsConfig(reader: ConfigReader, listen: readonly ListenAddress[]): DnsConfig {
  return {
    ...readSettings(reader, DNS_SETTINGS),
    listen,
    domain: normalizeDomain(reader.string("domain", "consul.")),
    altDomain: normalizeDomain(reader.string("alt_domain")),
    nodeTtlS: seconds(reader.duration("dns_config.node_ttl", 0)),
    serviceTtlS: serviceTtls(reader),
    soa: readSettings(reader, DNS_SOA_SETTINGS),
    recursors: reader.strings("recursors").map(withPort),
  };
}

function normalizeDomain(text: string): string {
  return text.toLowerCase().replace(/^\.+|\.+$/g, "");
}

function serviceTtls(reader: ConfigReader): Readonly<Record<string, number>> {
  return mapValues(reader.stringMap("dns_config.service_ttl"), (text) => seconds(ttlMs(text)));
}

/**
 * Parses a TTL. Returns 0 for an invalid duration; the validation in `validate.ts` reports
 * that error.
 */
function ttlMs(text: string): number {
  return tryParseDurationMs(text) ?? 0;
}

/** Converts milliseconds to whole seconds, clamped to the range of a DNS TTL. */
function seconds(ms: number): number {
  return Math.min(0xffff_ffff, Math.max(0, Math.floor(ms / 1000)));
}

/** Appends port 53 to an IP address or host name that has no port. */
function withPort(recursor: string): string {
  if (getIpFamily(recursor) !== undefined) return joinHostPort(stripIpBrackets(recursor), 53);
  return /:\d{1,5}$/.test(recursor) ? recursor : `${recursor}:53`;
}
