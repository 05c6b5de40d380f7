// The statuses and response headers that routes share.

/** Statuses that any route can return. */
export const COMMON_STATUSES = {
  400: "A parameter or the body is malformed",
  403: "The token is unknown or lacks a permission, or the agent's `http_config` blocks the request",
  413: "The body is too large",
  429: "A rate limit was reached, or a queue is full. Try again later",
  500: "There is no leader, a server failed, or the servers rejected a value, such as a filter or `dc`",
  507: "The write would exceed a quota",
} as const;

/** Statuses of the routes that accept `Idempotency-Key`. */
export const IDEMPOTENCY_STATUSES = {
  412: "`Idempotency-Since` is too old, or precedes a restore. This attempt did nothing",
  422: "The `Idempotency-Key` was already used for a different request",
} as const;

const QUERY_BACKEND = "blocking-query";

export const HEADERS = {
  "X-Consul-Index": "The index of the result. Pass it as `index` to wait for a change",
  "X-Consul-KnownLeader": "`true` if the responding server has a leader",
  "X-Consul-LastContact": "The age of that server's data in milliseconds, or 0 on the leader",
  "X-Consul-Effective-Consistency":
    "The mode of a catalog or health read: `leader`, `consistent` or `stale`",
  "X-Consul-Query-Backend": `Always \`${QUERY_BACKEND}\``,
  "X-Consul-Results-Filtered-By-ACLs":
    "`true` if the token may not read some results. Not sent to callers without a token",
  "X-Consul-Default-ACL-Policy": "`allow` or `deny`: what applies if no ACL rule matches",
  "X-Consul-Translate-Addresses":
    "`true` if `translate_wan_addrs` is set, so results from other datacenters have WAN addresses",
  "X-Consul-ContentHash":
    "The hash of an instance's definition. Pass it as `hash` to wait for a change",
  "X-Consul-Reason": "The health status, or why the service was not found",
  "X-Cache": "With `cached`: `HIT` or `MISS`",
  Age: "With a cache hit: the number of seconds by which the result may be out of date",
  "Retry-After": "With status 429 from a client's rate limit: the number of seconds to wait",
  "X-Kvorum-Index":
    "The index of a successful write. After a `PUT` of a key, this is its `ModifyIndex`",
  "X-Kvorum-Next": "Present if another page follows. Pass it unchanged as `after`",
  "X-Kvorum-Total": "The number of matching instances on all pages",
  "X-Kvorum-Warning":
    "The change succeeded, but may not last: the node has a running agent that can undo it, a token will not survive a restart, or members that are down have missed a gossip key",
  "X-Kvorum-Missing-Permission": "With status 403: the permission that the token lacks",
  "X-Kvorum-Outcome": "With status 500: `unknown` if a write may have taken effect",
} as const;

export type HeaderName = keyof typeof HEADERS;

/** The values of the headers that never vary. */
export const CONSTANT_HEADERS: Readonly<Record<string, string>> = {
  "X-Consul-Query-Backend": QUERY_BACKEND,
};

export const COMMON_HEADERS: readonly HeaderName[] = [
  "X-Consul-Default-ACL-Policy",
  "X-Consul-Translate-Addresses",
];
export const READ_HEADERS: readonly HeaderName[] = [
  "X-Consul-Index",
  "X-Consul-KnownLeader",
  "X-Consul-LastContact",
  "X-Consul-Effective-Consistency",
  "X-Consul-Query-Backend",
  "X-Consul-Results-Filtered-By-ACLs",
];
export const CACHE_HEADERS: readonly HeaderName[] = ["X-Cache", "Age"];
export const ERROR_HEADERS: readonly HeaderName[] = [
  "Retry-After",
  "X-Kvorum-Missing-Permission",
  "X-Kvorum-Outcome",
];
