export {
  JSON_CONTAINER_BYTES,
  MAX_BODY_BYTES,
  MAX_BODY_DEPTH,
} from "../../../model/kubernetes/schema/index.ts";

/** Maximum number of items in any list in a request body. This limit bounds the cost of a merge. */
export const MAX_LIST_ITEMS = 10_000;
/** Maximum number of fields and list items in a protobuf body, at all levels together. */
export const MAX_PROTOBUF_VALUES = 100_000;
/**
 * Maximum size of a YAML body. The limit is lower than for JSON because YAML is much slower to
 * parse, and all known clients send JSON.
 */
export const MAX_YAML_BYTES = 256 * 1024;
/**
 * Maximum number of attempts to apply a patch that conflicts with concurrent writes. After that,
 * the client gets a conflict error.
 */
export const MAX_PATCH_ATTEMPTS = 32;
/**
 * Maximum number of `managedFields` entries for Update operations per object. The oldest entries
 * are dropped first.
 */
export const MAX_UPDATE_FIELD_MANAGERS = 10;
export const MAX_FIELD_MANAGER_LENGTH = 128;
/**
 * Maximum number of warnings and unknown fields listed in one response, and the maximum length of
 * each.
 */
export const MAX_WARNINGS = 20;
export const MAX_WARNING_LENGTH = 256;
/**
 * Maximum numbers of open connections and concurrent watches per server. Each watch uses one
 * connection.
 */
export const MAX_CONNECTIONS = 2_048;
export const MAX_WATCHES = 1_024;
/** A page of watch events with a larger estimated size counts against `MAX_UNSENT_WATCH_BYTES`. */
export const MAX_SMALL_WATCH_PAGE_BYTES = 64 * 1024;
/** Maximum total size of the large pages that are waiting for clients to read them. */
export const MAX_UNSENT_WATCH_BYTES = 32 * 1024 * 1024;
/** At that limit, a watch is closed once its page has been waiting for this long. */
export const MAX_WATCH_BLOCKED_MS = 2_000;
export const WATCH_ROOM_POLL_MS = 20;
/** Maximum duration of a watch. The client must then start a new watch. */
export const MAX_WATCH_DURATION_MS = 30 * 60_000;
/** A busy watch sends at most one bookmark in this time. */
export const MIN_BOOKMARK_INTERVAL_MS = 5_000;
/** Timeout for the whole response of a node's kubelet port. */
export const NODE_PROXY_TIMEOUT_MS = 30_000;
export const WATCH_RETRY_MS = 250;
/** Timeouts for a client to complete the TLS handshake and to send a request. */
export const HANDSHAKE_TIMEOUT_MS = 10_000;
export const REQUEST_TIMEOUT_MS = 60_000;
/** Clients reuse an idle connection for as long as kube-apiserver keeps it open. */
export const IDLE_TIMEOUT_MS = 90_000;

/** How often an open watch or stream of a service account is authorized again. */
export const ACCESS_RECHECK_MS = 1_000;
/** How long a server waits to catch up with the leader before an access decision. */
export const CATCH_UP_TIMEOUT_MS = 5_000;
export const CATCH_UP_POLL_MS = 10;
/** How long a stopping server waits for the writes in flight. */
export const SHUTDOWN_GRACE_PERIOD_MS = 1_000;
export const SHUTDOWN_POLL_MS = 10;
