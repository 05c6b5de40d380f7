/** What happens to a session's locks when it ends. */
export type SessionBehavior = "release" | "delete";

/** A request to create a session, which the leader validates. */
export interface SessionRequest
  extends Omit<Session, "behavior" | "taskId" | "createIndex" | "modifyIndex"> {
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
  /**
   * Makes the session expire one lock delay after its last renewal, whatever its TTL. Its locks are
   * then free at once.
   */
  readonly isLease?: boolean;
  /** The task whose token created the session. `TaskSessions` decides whether both end together. */
  readonly taskId?: string;
  readonly nodeChecks: readonly string[];
  readonly serviceChecks:
    | readonly { readonly id: string; readonly namespace: string }[]
    | undefined;
  /**
   * The legacy list of checks that older clients send. The list has the same effect as
   * `nodeChecks`. Responses include it only if the client set it.
   */
  readonly checks?: readonly string[];
  readonly createIndex: number;
  readonly modifyIndex: number;
}
