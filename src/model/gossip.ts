/** An operation on the cluster's gossip keyring. */
export type KeyringOperation = "list" | "install" | "use" | "remove";

/** The aggregated response of one gossip pool to a keyring operation. */
export interface KeyringPoolResponse {
  readonly wan: boolean;
  readonly datacenter: string;
  readonly segment: string;
  /** Messages from members, keyed by member name. */
  readonly messages: Readonly<Record<string, string>>;
  /** Base64 keys and how many members hold them; filled by `list`. */
  readonly keys: Readonly<Record<string, number>>;
  /** Base64 primary keys and how many members use them; filled by `list`. */
  readonly primaryKeys: Readonly<Record<string, number>>;
  readonly nodes: number;
  /** Why the operation failed on some members, or empty on success. */
  readonly error: string;
}

/**
 * A cluster member, as known from gossip or, until gossip is available, from the Raft
 * configuration.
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
