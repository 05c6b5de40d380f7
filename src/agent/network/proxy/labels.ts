import { DurationError, parseDurationMs } from "../../../lib/util/duration.ts";
import type { Labels } from "../../../model/index.ts";
import { DEFAULT_DRAIN_MS } from "./limits.ts";
import type { ProxyProtocol } from "./proxy-header.ts";

/** How long a stopping task may take to finish in-flight requests. */
const DRAIN_LABEL = "kvorum.publish.drain";
/** `v1` or `v2`: send the client's address to tasks with the PROXY protocol. */
const PROXY_PROTOCOL_LABEL = "kvorum.publish.proxy-protocol";
/** `true`: open the ports only on nodes that run a task, and forward only to local tasks. */
const LOCAL_LABEL = "kvorum.publish.local";

export function getDrainTimeoutMs(labels: Labels): number {
  const text = labels[DRAIN_LABEL];
  if (text === undefined) return DEFAULT_DRAIN_MS;
  try {
    return Math.max(0, parseDurationMs(text));
  } catch (error) {
    if (error instanceof DurationError) return DEFAULT_DRAIN_MS;
    throw error;
  }
}

export function getProxyProtocol(labels: Labels): ProxyProtocol | undefined {
  const version = labels[PROXY_PROTOCOL_LABEL]?.trim().toLowerCase();
  return version === "v1" || version === "v2" ? version : undefined;
}

export function isPublishedLocally(labels: Labels): boolean {
  return labels[LOCAL_LABEL]?.trim().toLowerCase() === "true";
}
