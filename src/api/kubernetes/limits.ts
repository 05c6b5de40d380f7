/** Maximum size of a request body or of a patched object, as in Kubernetes. */
export const MAX_BODY_BYTES = 3 * 1024 * 1024;
/** Maximum nesting of a body. The deepest real objects, with `managedFields`, have about 16. */
export const MAX_BODY_DEPTH = 40;
/** Maximum number of items in one list of a body, which bounds the work of a merge. */
export const MAX_LIST_ITEMS = 10_000;
/** A YAML body is parsed much more slowly than JSON, which all known clients send. */
export const MAX_YAML_BYTES = 256 * 1024;
/** Attempts at a patch that loses against concurrent writes, before the client gets a conflict. */
export const MAX_PATCH_ATTEMPTS = 32;
/** Managers that an object records for plain updates. The oldest are dropped first. */
export const MAX_UPDATE_MANAGERS = 10;
export const MAX_MANAGER_LENGTH = 128;
/** Warnings and unknown fields that one response lists, and the length of each. */
export const MAX_WARNINGS = 20;
export const MAX_WARNING_LENGTH = 256;
/** Open connections and concurrent watches per server. Each watch needs a connection. */
export const MAX_CONNECTIONS = 2_048;
export const MAX_WATCHES = 1_024;
/** A watch ends after this time at the latest, and the client resumes it. */
export const MAX_WATCH_MS = 30 * 60_000;
/** An idle watch checks its token again and sends a bookmark at this interval. */
export const WATCH_POLL_MS = 60_000;
export const WATCH_RETRY_MS = 250;
/** A server serves watches from its own state while it has heard from the leader this recently. */
export const MAX_WATCH_STALENESS_MS = 5_000;
/** Time in which a client must complete the TLS handshake, and then send a request. */
export const HANDSHAKE_TIMEOUT_MS = 10_000;
export const REQUEST_TIMEOUT_MS = 60_000;
