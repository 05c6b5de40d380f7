import type { ConsumerSubject } from "../../../lib/util/consumers.ts";
import type { JsonValue } from "../../../lib/util/json.ts";
import type { WatchOutputSchema } from "./schema.ts";

/** The HTTP query that a watch repeats. */
export interface WatchQuery {
  readonly path: string;
  readonly query: Readonly<Record<string, string | boolean | readonly string[] | undefined>>;
  /** Whether the query blocks on an index or on a content hash. */
  readonly blocking: "index" | "hash";
  /** Whether a 404 is a valid result. */
  readonly mayBeAbsent: boolean;
  /** What the query lists. If ACLs hide all of it, the query fails instead of being empty. */
  readonly subject?: { readonly prefix: string } | { readonly service: string };
  /** For a route that does not block, the pause after an unchanged result. */
  readonly pollMs?: number;
}

/** A parsed watch: its query and the schema of the handler's input. */
export interface WatchPlan {
  readonly type: string;
  readonly question: WatchQuery;
  /** The ACL token for the query. If it is empty, the agent's token is used. */
  readonly token: string;
  readonly schema: WatchOutputSchema;
  /** The key, prefix or service of which the handler is a consumer. */
  readonly input?: ConsumerSubject;
}

/** The versions that answers have carried. Each is `undefined` until there is such a result. */
export interface WatchVersions {
  /** The last result that the handler has accepted, or an equal one. */
  readonly inUse: number | undefined;
  readonly seen: number | undefined;
  /** The last result with which the handler has failed, until it succeeds again. */
  readonly rejected: number | undefined;
}

/** The last handled result of a watch, which may be persisted across restarts. */
export interface WatchCheckpoint {
  /** Digest of the last handler input, or empty if there was none or the handler failed. */
  readonly digest: string;
  /** For `event` watches, the ID of the last handled event, or empty if none. */
  readonly event: string;
}

/** An input to the watch state machine. */
export type WatchEvent =
  | { readonly kind: "begin" }
  /** `value` is `null` if the resource does not exist. */
  | {
      readonly kind: "answered";
      readonly index: string;
      readonly value: JsonValue;
      readonly version?: number;
    }
  | { readonly kind: "failed" }
  | { readonly kind: "handled" }
  /**
   * The handler has failed. With `retriesHandler`, the caller sends `retry` later, unless a newer
   * result comes first.
   */
  | { readonly kind: "rejected" }
  | { readonly kind: "retry" }
  | { readonly kind: "waited" };

/**
 * An action that the state machine returns for its caller to perform. The caller performs the
 * actions in order, and passes the last action's result back as the next event.
 */
export type WatchEffect =
  /** Run the query, without blocking if `index` is `undefined`. */
  | { readonly kind: "ask"; readonly index: string | undefined }
  /** Run the handler. `text` is `value` as compact JSON. */
  | {
      readonly kind: "handle";
      readonly index: string;
      readonly value: JsonValue;
      readonly text: string;
    }
  | { readonly kind: "remember"; readonly seen: WatchCheckpoint }
  /**
   * Wait for `ms` milliseconds. If `failed` is true, the caller should also report that the query
   * failed.
   */
  | { readonly kind: "wait"; readonly ms: number; readonly failed: boolean };
