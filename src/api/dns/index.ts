export type { AuthoritativeZone } from "./client-zone.ts";
export type { EmptyLookup, EmptyLookupExplainer } from "./interfaces.ts";
export { createDnsMetrics } from "./metrics.ts";
export { decodeQuestion } from "./question.ts";
export { type DnsOptions, type DnsServer, startDnsServer } from "./server.ts";
export type { DnsSettings } from "./settings.ts";
export { listenDnsUdp } from "./udp-listener.ts";
