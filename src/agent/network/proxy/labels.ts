import { getServiceOptions, type Labels } from "../../../model/workload/index.ts";
import type { ProxyProtocol } from "./proxy-header.ts";

/** Default drain timeout for a stopping task. It equals the default stop grace period. */
const DEFAULT_DRAIN_TIMEOUT_MS = 10_000;

export function getDrainTimeoutMs(labels: Labels): number {
  return getServiceOptions(labels).drainMs ?? DEFAULT_DRAIN_TIMEOUT_MS;
}

export function getProxyProtocol(labels: Labels): ProxyProtocol | undefined {
  return getServiceOptions(labels).proxyProtocol;
}

export function isPublishedLocally(labels: Labels): boolean {
  return getServiceOptions(labels).publishLocally === true;
}
