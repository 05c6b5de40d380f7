import { DurationError, parseDurationMs } from "../../../lib/util/duration.ts";
import type { Labels } from "../../../model/index.ts";
import { DRAIN_MS } from "./limits.ts";
import type { ProxyProtocol } from "./proxy-header.ts";

/** How long a task that is to stop may go on answering what it was asked. */
const DRAIN_LABEL = "kvorum.publish.drain";
/** `v1` or `v2`: tasks are told the client's address by the PROXY protocol. */
const PROXY_PROTOCOL_LABEL = "kvorum.publish.proxy-protocol";
/** `true`: ports are open only on nodes with a task, and lead to it alone. */
const LOCAL_LABEL = "kvorum.publish.local";

export function drainMsOf(labels: Labels): number {
  const text = labels[DRAIN_LABEL];
  if (text === undefined) return DRAIN_MS;
  try {
    return Math.max(0, parseDurationMs(text));
  } catch (error) {
    if (error instanceof DurationError) return DRAIN_MS;
    throw error;
  }
}

export function proxyProtocolOf(labels: Labels): ProxyProtocol | undefined {
  const version = labels[PROXY_PROTOCOL_LABEL]?.trim().toLowerCase();
  return version === "v1" || version === "v2" ? version : undefined;
}

export function isLocal(labels: Labels): boolean {
  return labels[LOCAL_LABEL]?.trim().toLowerCase() === "true";
}
