/** Bytes of a request's line and headers. Long keys stand in the line: Consul's Go allows 1 MiB, the longest keys seen in the field are below 2 KiB. */
export const MAX_HEAD_BYTES = 256 * 1024;

/** How long the head of a request may take to come. A connection that has sent nothing at all may be silent for ever: clients keep spare ones. */
export const HEAD_TIMEOUT_MS = 60_000;

/** How long a whole request may take to come, its body included; does not count while it is being answered. A snapshot of some gigabytes must get through. */
export const REQUEST_TIMEOUT_MS = 30 * 60_000;

/** How often the two above are looked at. */
export const TIMEOUT_CHECK_MS = 5_000;

/**
 * When a client that has ended its sending side is asked whether it still listens, each time after the one before. It takes two to know: the first makes its system
 * refuse, the second hears of that, if it was on its way for no longer than the time between them.
 */
export const HALF_OPEN_ASKS_MS = [20, 10, 100, 1_000, 10_000, 60_000] as const;

/** A JSON body: more than any registration or query needs, little enough to be parsed in one turn of the loop. */
export const MAX_JSON_BYTES = 2 * 1024 * 1024;

/** A value whose length was not announced (chunked) may exceed the KV limit, as in Consul, but not by more than this factor: all of it is held in memory. */
export const UNANNOUNCED_FACTOR = 4;

/** What is read and thrown away of a body that is refused, so that the client sees the answer and not a reset; then the connection ends. Go does the same with 256 KiB. */
export const MAX_DRAIN_BYTES = 4 * 1024 * 1024;

/** From this size on a body is compressed beside the loop: compressing 16 KiB takes about 0.3 ms. */
export const SYNC_GZIP_BYTES = 16 * 1024;

/** How often the bytes of a client's connections are counted, where they are limited. */
export const COUNT_BYTES_MS = 100;

/** How often clients are looked for that have gone. */
export const FORGET_CLIENTS_MS = 10_000;

/** Unsent bytes that a live stream holds for a slow client, besides its largest pending write. */
export const MAX_STREAM_BACKLOG_BYTES = 512 * 1024;
/** How often `agent/monitor` tries to report dropped lines to a client that is behind. */
export const DROPPED_LINES_RETRY_MS = 1_000;
/** Pipelined requests that may wait on one connection before the server stops reading from it. */
export const MAX_PIPELINED_REQUESTS = 128;
/** Default time for a TLS handshake, which is also Node's. */
export const DEFAULT_HANDSHAKE_TIMEOUT_MS = 120_000;

/** How long open requests get to end when the server closes, before their connections are cut. */
export const CLOSE_GRACE_MS = 1_000;

/** Memory of the cache of key lists, including compressed copies: about ten lists of 1,000 keys. */
export const KEPT_LISTS_BYTES = 8 * 1024 * 1024;

/** What one look at a connection reads at most: as much as libuv asks for. */
export const SHARED_READ_BYTES = 64 * 1024;
/** A head that is answered without node:http: those of programs that ask often are a few hundred bytes. */
export const EXPRESS_HEAD_BYTES = 4096;
/** Answers that a client has not read before it is not asked for more. */
export const EXPRESS_BACKLOG_BYTES = 1024 * 1024;

/** The payload of an event that is still read: gossip itself refuses more than some 400 bytes, with Consul's words. */
export const MAX_EVENT_BODY_BYTES = 512 * 1024;

/** How long a processor profile is sampled that says nothing about it (Go's number), and at most: it is held in memory. */
export const PROFILE_DEFAULT_S = 30;
export const PROFILE_MAX_S = 120;

/** Events that one answer of the journal has when nothing is said, and at most. */
export const JOURNAL_EVENTS = 200;
export const JOURNAL_EVENTS_MAX = 5_000;
/** Page size for a follower: more than a journal holds, because a full page omits the oldest events. */
export const JOURNAL_FOLLOW_EVENTS = 1_000_000;
/** A stream that has nothing to tell says so after this, so that readers know that the agent is there. */
export const JOURNAL_BEAT_MS = 5_000;
/** Reads that one stream follows: their names must fit into the head of a request. */
export const STREAM_WATCHES_MAX = 4_096;
/** Characters of events that go out together. Thousands of large answers would not fit into one string. */
export const STREAM_EVENTS_MAX = 256 * 1024 * 1024;
/** Up to so many of them each event has an id, which holds an index for each. */
export const RESUMED_WATCHES = 32;
/** A followed read that has ended without news is repeated after this, and after the other when it failed, as all do while nobody leads. */
export const WATCH_AGAIN_MS = 100;
export const WATCH_FAILED_MS = 1_000;
/** How long a trace waits for a write when nothing is said. */
export const TRACE_WAIT_MS = 2_000;
/** Rows that one answer for the web pages has when nothing is said, and at most: some screens full. */
export const LIST_ROWS = 100;
export const LIST_ROWS_MAX = 1_000;
