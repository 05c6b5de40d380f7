/** An operation on the cluster's gossip keyring. */
export type KeyringOperation = "list" | "install" | "use" | "remove";

/** The aggregated response of one gossip pool to a keyring operation. */
export interface KeyringPoolResponse {
  readonly wan: boolean;
  readonly datacenter: string;
  readonly segment: string;
  /** Messages from members, keyed by member name. */
  readonly messages: Readonly<Record<string, string>>;
  /**
   * Maps each base64 key to the number of members that hold it. Only the `list` operation fills
   * this in.
   */
  readonly keys: Readonly<Record<string, number>>;
  /**
   * Maps each base64 primary key to the number of members that use it. Only the `list` operation
   * fills this in.
   */
  readonly primaryKeys: Readonly<Record<string, number>>;
  readonly nodes: number;
  /** Why the operation failed on some members, or empty on success. */
  readonly error: string;
}

/**
 * A cluster member. The data comes from gossip, or from the Raft configuration while gossip is not
 * yet available.
 */
export interface AgentMember {
  readonly name: string;
  readonly address: string;
  readonly port: number;
  readonly tags: Readonly<Record<string, string>>;
  /** Serf status code: 1 alive, 2 leaving, 3 left, 4 failed. */
  readonly status: number;
  readonly protocolMin: number;
  readonly protocolMax: number;
  readonly protocolCur: number;
  readonly delegateMin: number;
  readonly delegateMax: number;
  readonly delegateCur: number;
}

/**
 * A Consul user event (`/v1/event/fire`). Filters are regular expressions evaluated by each
 * receiver; an empty filter matches everything.
 */
export interface UserEventBody {
  /** UUID. */
  readonly id: string;
  readonly name: string;
  readonly payload: Uint8Array;
  readonly nodeFilter: string;
  readonly serviceFilter: string;
  readonly tagFilter: string;
  readonly version: number;
}

/** A user event as stored by an agent. */
export interface AgentEvent extends UserEventBody {
  /**
   * The event's Lamport timestamp, a uint64. It is 0 in the response to the request that fires the
   * event.
   */
  readonly ltime: bigint;
}

export interface FireEventRequest
  extends Pick<AgentEvent, "name" | "payload" | "nodeFilter" | "serviceFilter" | "tagFilter"> {
  /** The target datacenter, or empty for the local one. */
  readonly datacenter: string;
  readonly token: string;
}
