export type { ClientNames } from "./client-names.ts";
export type { ClientZone } from "./client-zone.ts";
export type { LocalMethod, LocalRead, LocalReads } from "./interfaces.ts";
export { type DnsOptions, type DnsServer, startDns } from "./server.ts";
export type { DnsIdentity, DnsSettings } from "./settings.ts";
