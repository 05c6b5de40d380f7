import type { HttpConfig } from "../../api/consul/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { CONSUL_VERSION } from "./version.ts";

/** Returns the limits that apply per client address. */
export function getHttpClientLimits({ limits }: RuntimeConfig): HttpConfig["clientLimits"] {
  return {
    connections: limits.httpMaxConnsPerClient,
    requests: limits.httpMaxRequestsPerClient,
    bytes: limits.httpMaxBytesPerClient,
  };
}

/** Extracts the HTTP module's settings from the runtime configuration. */
export function buildHttpConfig(config: RuntimeConfig): HttpConfig {
  return {
    datacenter: config.datacenter,
    nodeName: config.nodeName,
    accessControl: config.access.enabled,
    copiesAcls: !["", config.datacenter].includes(config.primaryDatacenter),
    aclPolicies: {
      default: config.access.enabled ? config.access.defaultPolicy : "allow",
      down: config.access.downPolicy,
    },
    version: CONSUL_VERSION,
    ui: config.ui.enabled,
    uiContentPath: config.ui.contentPath,
    alwaysPretty: config.devMode,
    responseHeaders: config.http.responseHeaders,
    blockEndpoints: config.http.blockEndpoints,
    allowWriteHttpFrom: config.http.allowWriteHttpFrom,
    clientLimits: getHttpClientLimits(config),
    connectionLimits: config.http.connectionLimits,
    kvMaxValueBytes: config.limits.kvMaxValueBytes,
    txnMaxBytes: config.limits.txnMaxReqBytes,
    defaultQueryTimeMs: config.defaultQueryTimeMs,
    maxQueryTimeMs: config.maxQueryTimeMs,
    unixSocket: config.http.unixSocket,
    disableUnprintableCharFilter: config.http.disableUnprintableCharFilter,
    translateWanAddrs: config.dns.translateWanAddrs,
    discoveryMaxStaleMs: config.discoveryMaxStaleMs,
  };
}
