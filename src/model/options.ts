import type { ListEdit } from "../lib/util/list-edits.ts";
import type { PageStream } from "../lib/util/page-stream.ts";
import type { CallerKey, WriteId } from "./writes/ids.ts";

/** The consistency mode of a read, as defined by Consul. */
export type ConsistencyMode = "default" | "stale" | "consistent";

/** Asks a server to tell the agent when the result of a read changes. See `reads/answers.ts`. */
export interface AnswerTracking {
  readonly tracker: string;
  /** The agent's number for the answer. */
  readonly id: number;
}

/** The copy of a list that an agent holds. See `lib/platform/list-versions.ts`. */
export interface HeldVersion {
  readonly version: string;
  /** The joined hashes of its rows, for a server that does not know the version. */
  readonly rowHashes?: string | undefined;
}

/** Says how a result differs from the list that the agent holds. */
interface ListChanges {
  /** The version of the result. */
  readonly version: string;
  /** In ascending order. Absent if the agent must repeat the read with its `rowHashes`. */
  readonly edits?: readonly ListEdit[] | undefined;
}

/** Options common to all reads. */
export interface ReadOptions {
  /** Empty for the local datacenter. */
  readonly datacenter: string;
  readonly token: string;
  readonly consistency: ConsistencyMode;
  /**
   * A server forwards a `stale` read to the leader if the server's data is older than this limit.
   * `undefined` means no limit.
   */
  readonly maxStaleMs: number | undefined;
  /**
   * Blocks until the index exceeds this value; 0 returns immediately. Values above 2^53 are clamped
   * to the largest safe integer.
   */
  readonly minIndex: number;
  /**
   * The index that a server must have applied to serve the read. Agents set it to keep their reads
   * monotonic.
   */
  readonly minAppliedIndex?: number | undefined;
  /** The epoch of `minAppliedIndex`, if known. */
  readonly floorEpoch?: string | undefined;
  /** Maximum time to block. 0 selects the default of 5 minutes. */
  readonly maxWaitMs: number;
  /** A filter expression, or empty for none. */
  readonly filter: string;
  /**
   * Set by a caller that reads `more` from the response. Other callers receive the whole result,
   * which is gathered in time slices.
   */
  readonly acceptsPages?: boolean;
  readonly tracking?: AnswerTracking | undefined;
  /** Lets the server respond with `ReadMeta.changes`. */
  readonly held?: HeldVersion | undefined;
}

export interface WriteOptions {
  /** As in `ReadOptions`. It applies to the leader's paged methods. */
  readonly acceptsPages?: boolean;
  readonly datacenter: string;
  readonly token: string;
  /** The caller's reason for a change of keys, which their history keeps. */
  readonly message?: string | undefined;
  /** The index that an ACL object must have for it to be replaced or deleted. */
  readonly expectedIndex?: number | undefined;
  /** Set by the agent that first receives the write. */
  readonly writeId?: WriteId | undefined;
  /** Tells that agent to derive the identity from the caller's key. It is never sent. */
  readonly callerKey?: CallerKey | undefined;
}

/** The options of a write to the local datacenter that carries no token of its own. */
export const LOCAL_WRITE = { datacenter: "", token: "" } as const;

/** Metadata returned with every read. */
export interface ReadMeta {
  readonly index: number;
  /** The index that the result depends on, if that is above `index`, as for a prepared query. */
  readonly dataIndex?: number;
  /** The epoch of the indexes. */
  readonly epoch?: string | undefined;
  /** Milliseconds since the responding server last heard from the leader, or 0 on the leader. */
  readonly lastContactMs: number;
  readonly knownLeader: boolean;
  /** Set if ACLs removed rows from the result. */
  readonly filteredByAcls?: true;
  /** Set if the server has accepted the request's `tracking`. */
  readonly isTracked?: true;
  /** If set, the response has only the rows that the held list lacks. */
  readonly changes?: ListChanges;
  /**
   * For a key listing that is sent in pages and reaches its `limit`: the key of the row before the
   * last. The caller needs it for a header before the last page arrives.
   */
  readonly penultimateKey?: string;
}

/** The result of a read. */
export interface ReadResponse<T> {
  readonly value: T;
  readonly meta: ReadMeta;
  /**
   * The remaining pages of a large result, if the request has `acceptsPages`. `value` is then the
   * first page. All pages have rows and come from one version of the state.
   */
  readonly more?: PageStream<T>;
}

/**
 * The client's `Cache-Control` directives. They do not apply to cache entries that are refreshed in
 * the background.
 */
export interface CacheControl {
  /** A cache entry that is older than this is fetched again. `undefined` means no limit. */
  readonly maxAgeMs: number | undefined;
  /** If refreshing a cache entry fails, the stale entry may still be served up to this age. */
  readonly staleIfErrorMs: number;
  readonly mustRevalidate: boolean;
}

export interface MaintenanceRequest {
  readonly enable: boolean;
  /** If empty, Consul's default text is used. */
  readonly reason: string;
  readonly token: string;
}
