/** Maximum number of queued device changes. It exceeds the number of containers on a node. */
export const MAX_QUEUED_DEVICE_CHANGES = 10_000;
/** Initial retry delay after a failed request to the servers. It doubles up to `RETRY_MAX_MS`. */
export const RETRY_MIN_MS = 100;
export const RETRY_MAX_MS = 5_000;
/**
 * Time allowed for Docker Engine to move a new veth device into its container. After that, the
 * device is deleted as unused.
 */
export const VETH_ATTACH_GRACE_MS = 120_000;
