/**
 * Returns the uint64 index of an event list, computed from the ID of its last event. As in Consul,
 * the index is the XOR of the two halves of the UUID. Returns 1 if the ID is not a UUID.
 */
export function computeEventIndex(id: string): bigint {
  const digits = id.replaceAll("-", "");
  if (!/^[0-9a-fA-F]{32}$/.test(digits)) return 1n;
  return BigInt(`0x${digits.slice(0, 16)}`) ^ BigInt(`0x${digits.slice(16)}`);
}

/** Prefix added to the names of user events in the gossip pool. */
export const USER_EVENT_PREFIX = "consul:event:";

/** LAN gossip event that notifies nodes that a client has requested their tasks' logs. */
export const TASK_LOG_REQUEST_EVENT = "kvorum:logs";

/** LAN gossip event that tells a node to poll for new streams. The payload is the node's ID. */
export const TASK_STREAM_REQUEST_EVENT = "kvorum:streams";

/** LAN gossip event that asks the agents of a store-only cluster for one usage sample. */
export const USAGE_REQUEST_EVENT = "kvorum:usage";

/** LAN gossip event that asks the agents of a store-only cluster to call `Usage.Describe`. */
export const DESCRIPTION_REQUEST_EVENT = "kvorum:describe";

/** LAN gossip event that asks nodes which deliveries they have. The payload lists their IDs. */
export const DELIVERY_REQUEST_EVENT = "kvorum:deliveries";

/** LAN gossip event that tells nodes to call `Delivery.Keep`. The payload lists their IDs. */
export const SPARE_COPY_EVENT = "kvorum:copies";

/** Name of the user event that triggers remote execution. Matches Consul. */
export const REMOTE_EXEC_EVENT = "_rexec";
