export { createEndpointZone } from "./endpoint-zone.ts";
export { DnsProxySupervisor } from "./supervisor.ts";
