import type { Connection } from "../../lib/platform/index.ts";
import type { Coordinate } from "../../lib/util/net/network-coordinate.ts";
import type { GossipTiming, LamportTime, SerfStatus } from "./core/index.ts";

/** The supported and current versions of a protocol. */
export interface VersionRange {
  readonly min: number;
  readonly max: number;
  readonly current: number;
}

/** A Serf pool member. */
export interface PoolMember {
  readonly name: string;
  /** IPv4 or IPv6, as text. */
  readonly ip: string;
  readonly port: number;
  readonly tags: ReadonlyMap<string, string>;
  readonly status: SerfStatus;
  /** The memberlist protocol versions. */
  readonly protocol: VersionRange;
  /** The Serf protocol versions. */
  readonly delegate: VersionRange;
  /** Monotonic time at which the member failed or left, or `undefined` while it is in the pool. */
  readonly goneSinceMs: number | undefined;
}

export type MemberChange = "join" | "leave" | "failed" | "update" | "reap";

export interface MemberEvent {
  readonly change: MemberChange;
  readonly member: PoolMember;
}

export interface GossipUserEvent {
  readonly name: string;
  readonly payload: Uint8Array;
  readonly ltime: LamportTime;
  readonly coalesce: boolean;
}

/** A node that a merge guard is asked to admit. */
export interface MergeCandidate {
  readonly name: string;
  readonly ip: string;
  readonly port: number;
  readonly tags: ReadonlyMap<string, string>;
  /** True if the node is listed as dead or left. Such a node cannot conflict with other members. */
  readonly gone: boolean;
}

/**
 * Decides which nodes may join a pool. Each method returns a rejection reason, or `undefined` to
 * accept. The methods are called often, so they must be fast and must not throw.
 */
export interface MergeGuard {
  /** Called for every node that is reported alive, unless the report repeats what is known. */
  refuse(node: MergeCandidate): string | undefined;
  /**
   * Validates the complete member list received during a join. It is called after `refuse` has
   * accepted every member.
   */
  refuseList?(nodes: readonly MergeCandidate[]): string | undefined;
  /** Called for an accepted node that stays out, because a member at another address has its name. */
  onNameTaken?(node: MergeCandidate): void;
}

export interface EncryptionSettings {
  /** Encryption keys of 16, 24 or 32 bytes each, primary key first. At least one is required. */
  readonly keys: readonly Uint8Array[];
  /**
   * Path of the keyring file, a JSON array of base64 keys with the primary key first. The pool
   * rewrites the file when keys change, but the caller must load the initial keys into `keys`.
   */
  readonly file?: string;
  /** Reject unencrypted messages (`encrypt_verify_incoming`). Defaults to true. */
  readonly verifyIncoming?: boolean;
  /** Encrypt outgoing messages (`encrypt_verify_outgoing`). Defaults to true. */
  readonly verifyOutgoing?: boolean;
  /** Called with the keys, primary first, as soon as they have changed. */
  readonly onChange?: (keys: readonly Uint8Array[]) => void;
}

export interface GossipSettings {
  /** This member's name, unique in the pool. */
  readonly name: string;
  /** `ip:port` for both UDP and TCP. Port 0 picks a free port. */
  readonly bind: string;
  /**
   * `ip:port` to advertise, where port 0 means the bound port. Defaults to the bound address;
   * required when binding 0.0.0.0.
   */
  readonly advertise?: string;
  /** This member's tags, at most 512 bytes when encoded. */
  readonly tags: ReadonlyMap<string, string>;
  readonly timing: GossipTiming;
  readonly encryption?: EncryptionSettings | undefined;
  readonly guard?: MergeGuard | undefined;
  /** Returns why the messages from an IP address are dropped, or `undefined` to accept them. */
  readonly findSourceRefusal?: ((ip: string) => string | undefined) | undefined;
  /**
   * Resolves to the reason to refuse the owner of a stream's other end, if there is one. Returns no
   * promise if the owner does not matter.
   */
  readonly findOwnerRefusal?:
    | ((connection: Connection) => Promise<string | undefined> | undefined)
    | undefined;
  /** Path of the Serf snapshot used for automatic rejoin. If unset, no state is saved. */
  readonly snapshotFile?: string | undefined;
  /** Rejoin even after a graceful leave (`rejoin_after_leave`). */
  readonly rejoinAfterLeave?: boolean;
  /** How long until a failed member is reaped. Defaults to 72 h. */
  readonly reconnectTimeoutMs?: number;
  /**
   * How long to wait after broadcasting a leave. Defaults to the estimated convergence time, at
   * most 3 s.
   */
  readonly leavePropagateMs?: number;
  /** Suffix of the logger name `gossip.<label>`, e.g. `lan`. */
  readonly label: string;
}

export interface JoinResult {
  /** Number of addresses joined successfully. */
  readonly joined: number;
  readonly errors: readonly JoinFailure[];
}

/** A failed attempt to join an address. */
export interface JoinFailure {
  readonly address: string;
  readonly message: string;
  /** Whether name resolution succeeded. */
  readonly resolved: boolean;
}

export interface QueryOptions {
  readonly name: string;
  readonly payload?: Uint8Array;
  /** Number of other members that also relay each response, 0 to 5. */
  readonly relayFactor?: number;
}

export interface GossipQueryResponse {
  readonly from: string;
  readonly payload: Uint8Array;
}

export interface KeyQueryResult {
  /** Number of live members when the query was sent, including this node. */
  readonly nodes: number;
  readonly responseCount: number;
  readonly errors: number;
  /** Error and truncation messages, by member name. */
  readonly messages: ReadonlyMap<string, string>;
  /**
   * Maps each base64 key to the number of members that have it installed. Only `list` populates
   * this field.
   */
  readonly keys: ReadonlyMap<string, number>;
  /**
   * Maps each base64 key to the number of members that use it as their primary key. Only `list`
   * populates this field.
   */
  readonly primaryKeys: ReadonlyMap<string, number>;
}

export interface KeyQueryOptions {
  readonly relayFactor?: number;
}

/**
 * Pool-wide keyring operations. Each queries all members and waits for all responses or the
 * timeout. Throws an error with code `bad-request` for an invalid key.
 */
export interface KeyringOperations {
  list(options?: KeyQueryOptions): Promise<KeyQueryResult>;
  install(key: Uint8Array, options?: KeyQueryOptions): Promise<KeyQueryResult>;
  use(key: Uint8Array, options?: KeyQueryOptions): Promise<KeyQueryResult>;
  remove(key: Uint8Array, options?: KeyQueryOptions): Promise<KeyQueryResult>;
}

export interface SuspectedMemberInfo {
  readonly name: string;
  readonly sinceMs: number;
  /** Members that reported the suspicion, in order. */
  readonly accusers: readonly string[];
}

/**
 * This process's membership in a gossip pool. Call `leave` to depart gracefully. Disposing the
 * object stops gossip without notifying peers, so they see the node as failed.
 */
export interface GossipService extends AsyncDisposable {
  readonly name: string;
  /** The advertised `ip:port`. */
  readonly address: string;
  readonly encrypted: boolean;
  /** The current encryption key in base64, which joining nodes need. Empty if encryption is off. */
  readonly primaryKey: string;
  /** This node's keys in base64, primary first. */
  readonly ownKeys: readonly string[];
  /**
   * Replaces and saves the keys of this node alone. Does nothing if gossip is unencrypted or `keys`
   * is empty. Rejects with code `bad-request` or `disk`.
   */
  replaceOwnKeys(keys: readonly string[]): Promise<void>;
  /**
   * Returns all members sorted by name, including failed and departed ones that are not yet reaped.
   * Returns the same array, in constant time, until a member changes.
   */
  members(): readonly PoolMember[];
  member(name: string): PoolMember | undefined;
  /**
   * Returns whether a name that is not in the member list left or was reaped in the last five
   * minutes. Any other unlisted member may just be unknown to this node.
   */
  hasDeparted(name: string): boolean;
  localMember(): PoolMember;
  /**
   * Returns the members that are suspected of having failed, each with the members that reported
   * the suspicion.
   */
  accusations(): readonly SuspectedMemberInfo[];
  /**
   * Joins the pool through the specified addresses. Each is `ip`, `ip:port`, `host` or `host:port`,
   * with an optional `name/` prefix. The join succeeds if at least one address responds. Never
   * rejects.
   */
  join(addresses: readonly string[]): Promise<JoinResult>;
  /** Broadcasts a leave, waits for it to propagate, and stops. */
  leave(): Promise<void>;
  /**
   * Marks a failed member as left; `prune` also removes it. Rejects with code `not-found` for an
   * unknown member.
   */
  forceLeave(name: string, options?: { readonly prune?: boolean }): Promise<void>;
  /**
   * Pings a member of any status over UDP, over TCP and through relays. Resolves with false if it
   * is unknown or does not respond within the probe timeout. A response starts `exchangeWith`, so
   * that the member can refute an outdated status. Never rejects.
   */
  probe(name: string): Promise<boolean>;
  /** Returns the error of the last TCP ping or reconnect, unless the member has answered since. */
  getContactError?(name: string): Error | undefined;
  /** Exchanges member lists with a member. Resolves with whether that succeeded. */
  exchangeWith(name: string): Promise<boolean>;
  /** Marks a member as failed without waiting for probes. A member that is running refutes it. */
  declareDead(name: string): void;
  /**
   * Replaces this node's tags. Throws an error with code `bad-request` if they exceed 512 bytes.
   */
  setTags(tags: ReadonlyMap<string, string>): void;
  /**
   * Broadcasts a user event. Throws an error with code `bad-request` if the name and payload are
   * too large.
   */
  fireEvent(name: string, payload: Uint8Array): void;
  readonly keys: KeyringOperations;
  /** Returns a member's last known coordinate, or this node's if `name` is omitted. */
  coordinate(name?: string): Coordinate | undefined;
  /** Returns the shortest of the last few probes of a member, or `undefined` before the first. */
  getRoundTripMs(name: string): number | undefined;
  /**
   * Subscribes to member events. Events are delivered in order, and each listener call is awaited
   * before the next one. Listeners must not throw.
   */
  onMember(listener: (event: MemberEvent) => void | Promise<void>): Disposable;
  /** Subscribes to new suspicions, whether raised locally or by a peer. */
  onSuspicion(
    listener: (suspicion: Omit<SuspectedMemberInfo, "sinceMs">) => void | Promise<void>,
  ): Disposable;
  onEvent(listener: (event: GossipUserEvent) => void | Promise<void>): Disposable;
  /** Reports each successful `join`, which drops the user events that were still on their way. */
  onJoined(listener: () => void): Disposable;
  /** Returns statistics with Serf's key names, for `Stats.serf_lan` in `agent/self`. */
  stats(): Readonly<Record<string, string>>;
  /** True after leaving or disposal. */
  readonly stopped: boolean;
}
