/** Maximum frame size before the handshake has completed. */
export const MAX_HELLO_BYTES = 4 * 1024;
/** Handshake timeout. Comparable to Consul's. */
export const HELLO_TIMEOUT_MS = 5_000;
/**
 * Maximum TLS handshakes of agents in progress. Their second messages may all arrive in one tick.
 * With a round trip of 40 ms, it still allows more handshakes than a core can compute.
 */
export const MAX_CONCURRENT_HANDSHAKES = 32;
/** A handshake counts toward that limit for this long, so that silent peers cannot block others. */
export const HANDSHAKE_SLOT_MS = 250;
/** How long handshakes may pause while new connections keep arriving. */
export const MAX_HANDSHAKE_PAUSE_MS = 20;
/** Maximum bytes buffered from a peer whose TLS handshake is queued. It exceeds one TLS record. */
export const MAX_WAITING_HANDSHAKE_BYTES = 32 * 1024;
/**
 * Dial timeout. Consul uses 10 s, but for Raft a server that does not respond within 2 s is
 * effectively down.
 */
export const RPC_CONNECT_TIMEOUT_MS = 2_000;
/**
 * Maximum frame size. Larger messages are split into several frames, so that a Raft message never
 * waits behind more than one frame of a large message.
 */
export const MAX_FRAME_BYTES = 64 * 1024;
/** Up to this size, copying a buffer into Node's pool costs less than sending it separately. */
export const MAX_COPIED_BYTES = 2 * 1024;
/**
 * Maximum size of a reassembled message, such as the response to a recursive read of a large
 * prefix. A call whose response exceeds this size fails with an error.
 */
export const MAX_RPC_MESSAGE_BYTES = 256 * 1024 * 1024;
/** Maximum total size of the incomplete messages on one connection. */
export const MAX_REASSEMBLY_BUFFER_BYTES: number = 2 * MAX_RPC_MESSAGE_BYTES;
/**
 * Maximum number of incomplete messages on one connection. A well-behaved peer sends full-size
 * parts and reaches `MAX_REASSEMBLY_BUFFER_BYTES` first, so this limit only guards against tiny
 * parts.
 */
export const MAX_PARTIAL_MESSAGES: number = MAX_REASSEMBLY_BUFFER_BYTES / MAX_FRAME_BYTES;
/**
 * Maximum pending calls per connection and direction. Allows 10,000 blocking queries through one
 * follower, with headroom.
 */
export const MAX_CALLS_IN_FLIGHT = 65_536;
/** Blocking queries that may be on their way to the peer. It starts that many in about 20 ms. */
export const WATCH_WINDOW_CALLS = 512;
/**
 * Maximum size of the requests queued for one server. Further calls fail with code `unavailable`.
 */
export const MAX_QUEUED_CALL_BYTES = 64 * 1024 * 1024;
/**
 * Maximum size of the responses queued for one peer. A peer that falls further behind is
 * disconnected.
 */
export const MAX_QUEUED_REPLY_BYTES: number = 2 * MAX_RPC_MESSAGE_BYTES;
/**
 * Maximum size of the Raft messages queued for one server. Further messages are dropped, since Raft
 * retransmits.
 */
export const MAX_QUEUED_RAFT_BYTES = 16 * 1024 * 1024;
/** Maximum number of Raft messages buffered while dialing. */
export const MAX_RAFT_MESSAGES_WHILE_DIALING = 64;
/**
 * Flow-control window of a stream. The sender may have this many bytes in flight before it must
 * wait for credit from the reader.
 */
export const STREAM_WINDOW_BYTES = 1024 * 1024;
/** Pages of a large response that may be in flight before the sender must wait for the reader. */
export const PAGE_WINDOW = 3;
/** Size of a connection's send queue above which pages wait instead of joining the queue. */
export const MAX_PAGE_BACKLOG_BYTES = 256 * 1024;
/**
 * Initial and maximum reconnect backoff. The delay doubles after each failure, with up to 50%
 * jitter.
 */
export const MIN_DIAL_BACKOFF_MS = 25;
export const MAX_DIAL_BACKOFF_MS = 1_000;
/**
 * After a failed dial, a client waits for a random time of up to this much for each member of its
 * pool. A returning server therefore gets about 1,000 dials a second from a fleet of any size.
 */
export const REDIAL_SPREAD_PER_MEMBER_MS = 2;
/** A shorter spread is omitted, because callers pause for this long between their retries. */
export const MIN_REDIAL_SPREAD_MS = 100;
/** Idle time after which a connection is pinged. */
export const IDLE_PING_INTERVAL_MS = 2_000;
/** Idle time after which the peer is considered dead and the connection is closed. */
export const PEER_IDLE_TIMEOUT_MS: number = 4 * IDLE_PING_INTERVAL_MS;
/** Idle time after which a client's connection is pinged if nothing on it waits for the peer. */
export const UNUSED_PING_INTERVAL_MS = 60_000;
/** Leaves a client time to move its watches within a second of its server's failure. */
export const HEARTBEAT_TICK_MS = 500;
/** Limits a server's heartbeats to about 4% of a core. More subscribers get theirs less often. */
export const MAX_HEARTBEATS_PER_TICK = 500;
/** A subscription to heartbeats outlasts the pause between one blocking query and the next. */
export const UNUSED_HEARTBEAT_TIMEOUT_MS = 5_000;
/** Maximum number of servers in the address book. A cluster has a few dozen at most. */
export const MAX_ADDRESS_BOOK_ENTRIES = 256;
/**
 * Maximum number of open connections, including those that have not completed the handshake. A
 * client agent has at most one to each server. Other servers may exceed the limit.
 */
export const MAX_RPC_CONNECTIONS = 8_192;
/**
 * Rate limits for logging protocol errors. Each host is logged at most once per interval, and at
 * most `PROTOCOL_ERROR_LOG_MAX_HOSTS` hosts are tracked.
 */
export const PROTOCOL_ERROR_LOG_INTERVAL_MS = 60_000;
export const PROTOCOL_ERROR_LOG_MAX_HOSTS = 256;

/** Maximum deadlines that fire in one event-loop tick, so that a mass expiry is not a stall. */
export const MAX_DEADLINES_PER_TICK = 256;

/** A smaller reply is decoded at once, so that the reply to a write never waits behind lists. */
export const MIN_DEFERRED_REPLY_BYTES = 16 * 1024;
/** Size of a connection's send queue at which large read responses wait before being encoded. */
export const REPLY_WINDOW_BYTES = 1024 * 1024;
/**
 * Maximum size of a reply whose decoded value is reused. It covers any list that is not streamed.
 * The encoder caches only one frame, because a server has a connection from every client agent.
 */
export const MAX_REUSED_REPLY_BYTES = 2 * 1024 * 1024;
/** How long a stopping server lets large replies finish. Docker kills a container after 10 s. */
export const STREAM_DRAIN_TIMEOUT_MS = 7_000;
export const STREAM_DRAIN_POLL_MS = 20;
