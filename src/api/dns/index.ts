export type { AuthoritativeZone } from "./client-zone.ts";
export type { DnsLocalStateReader } from "./interfaces.ts";
export { type DnsOptions, type DnsServer, startDnsServer } from "./server.ts";
export type { DnsSettings } from "./settings.ts";
