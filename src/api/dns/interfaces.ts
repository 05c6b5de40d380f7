import type {
  CacheControl,
  MethodName,
  MethodRequest,
  MethodResponse,
  ReadMeta,
  ReadResponse,
  RpcBackend,
  ServiceInstance,
} from "../../model/index.ts";

/** The read methods used by the DNS server. */
export type DnsReadMethod = Extract<
  MethodName,
  "Catalog.Nodes" | "Catalog.NodeServices" | "Health.ServiceNodes" | "Internal.Services"
>;

/** The result of reading local state. */
export interface DnsLocalReadResult<M extends DnsReadMethod> {
  readonly value: MethodResponse<M> extends ReadResponse<infer V> ? V : never;
  readonly meta: ReadMeta;
  /** Calls `changed` once when the result changes. Must be called in the same tick as the read. */
  watch(changed: () => void): Disposable;
}

/**
 * Synchronous, possibly stale access to the state of the server in this process. Implemented by
 * `daemon`.
 */
export interface DnsLocalStateReader {
  /** Returns `undefined` if the read needs an RPC, for example because its result is large. */
  read<M extends DnsReadMethod>(
    method: M,
    request: MethodRequest<M>,
  ): DnsLocalReadResult<M> | undefined;
  /** Calls `changed` once when the tables of a list change, without reading the whole list. */
  watchList?<M extends DnsReadMethod>(
    method: M,
    request: MethodRequest<M>,
    changed: () => void,
  ): Disposable;
  /**
   * Returns whether this server knows a leader, and the time since its last contact with the
   * leader.
   */
  contact(): Omit<ReadMeta, "index">;
  /**
   * Executes a prepared query locally. Returns `undefined` if it needs an RPC. Throws an error with
   * code `not-found`.
   */
  execute(request: MethodRequest<"Query.Execute">): LocalPreparedQueryResult | undefined;
  /** Reports whether the server may answer from its state, or from a cache of it, right now. */
  canServeCatalog(maxStaleMs: number): boolean;
  /** Whether ACLs filter the results. Defaults to false. */
  readonly isGuarded?: boolean;
}

/** The result of executing a prepared query against local state. */
export interface LocalPreparedQueryResult {
  readonly execution: MethodResponse<"Query.Execute">;
  /**
   * True if the caller must shuffle the instances. If false, they are already ordered for this
   * client, and the result cannot be watched.
   */
  readonly needsShuffle: boolean;
  watch(changed: () => void): Disposable;
}

/**
 * The RPC backend. It is used when local state is unavailable or too stale, or when the query is
 * for another datacenter.
 */
export type DnsRpcBackend = Pick<RpcBackend, "call">;

/** The agent cache. Implemented by `daemon`. */
export interface DnsAgentCache {
  get<M extends "Health.ServiceNodes" | "Query.Execute">(
    method: M,
    request: MethodRequest<M>,
    options: CacheControl,
    onCancel: (cancel: () => void) => void,
  ): Promise<{ readonly response: MethodResponse<M> }>;
}

/** The LAN gossip pool. */
export interface DnsMemberList {
  member(name: string): { readonly status: string } | undefined;
}

/** The agent's own services and checks, which it knows without the servers. */
export interface DnsRegistrations {
  services(): readonly Pick<ServiceInstance, "service" | "tags">[];
  /** Returns the checks of an instance and of the node. */
  checksOf(serviceId: string): readonly { readonly checkId: string; readonly status: string }[];
}

/** A lookup in this datacenter that found nothing, as happens if ACLs hide the name. */
export interface EmptyLookup {
  readonly resource: "node" | "service";
  readonly name: string;
  /** Whether the server said that it has hidden rows, which it never tells an anonymous caller. */
  readonly isFiltered: boolean;
}

/** Returns the reason if a lookup is empty because the agent's token lacks a permission. */
export type EmptyLookupExplainer = (lookup: EmptyLookup) => string | undefined;
