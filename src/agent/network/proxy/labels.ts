import { getServiceOptions, type Labels } from "../../../model/workload/index.ts";
import { DEFAULT_DRAIN_TIMEOUT_MS } from "./limits.ts";
import type { ProxyProtocol } from "./proxy-header.ts";

export function getDrainTimeoutMs(labels: Labels): number {
  return getServiceOptions(labels).drainMs ?? DEFAULT_DRAIN_TIMEOUT_MS;
}

export function getProxyProtocol(labels: Labels): ProxyProtocol | undefined {
  return getServiceOptions(labels).proxyProtocol;
}

export function isPublishedLocally(labels: Labels): boolean {
  return getServiceOptions(labels).publishLocally === true;
}
