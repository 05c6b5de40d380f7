export type { PerClientNameResolver } from "./client-names.ts";
export type { AuthoritativeZone } from "./client-zone.ts";
export type { DnsLocalReadResult, DnsLocalStateReader, DnsReadMethod } from "./interfaces.ts";
export { type DnsOptions, type DnsServer, startDnsServer } from "./server.ts";
export type { DnsIdentity, DnsSettings } from "./settings.ts";
