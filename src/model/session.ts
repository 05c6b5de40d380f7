/** What happens to a session's locks when it ends. */
export type SessionBehavior = "release" | "delete";

/** A request to create a session, which the leader validates. */
export interface SessionRequest extends Omit<Session, "behavior" | "createIndex" | "modifyIndex"> {
  /** A `SessionBehavior`, or empty for `release`. */
  readonly behavior: string;
}

/** A session, as defined by Consul's session API. */
export interface Session {
  readonly id: string;
  readonly name: string;
  readonly node: string;
  /** Lock delay in nanoseconds, as in the API. At most 60 seconds. */
  readonly lockDelayNs: number;
  readonly behavior: SessionBehavior;
  /** The TTL as submitted, in Go duration format, or empty for none. */
  readonly ttl: string;
  readonly nodeChecks: readonly string[];
  readonly serviceChecks:
    | readonly { readonly id: string; readonly namespace: string }[]
    | undefined;
  /**
   * Legacy check list from older clients. It acts like `nodeChecks` and is returned only if it was
   * set.
   */
  readonly checks?: readonly string[];
  readonly createIndex: number;
  readonly modifyIndex: number;
}
