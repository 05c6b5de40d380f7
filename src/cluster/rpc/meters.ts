import type { Counter, Gauge, Metrics } from "../../lib/platform/index.ts";

/** What the RPC room counts, under Consul's telemetry names. */
export interface RpcMeters {
  readonly request: Counter;
  readonly requestError: Counter;
  readonly acceptConn: Counter;
  readonly refusedConn: Counter;
  readonly refusedTls: Counter;
  /** Open connections, both ways. */
  readonly tlsLinks: Gauge;
  readonly plainLinks: Gauge;
  readonly raftHandoff: Counter;
  readonly raftDropped: Counter;
}

export function rpcMeters(metrics: Metrics): RpcMeters {
  return {
    request: metrics.counter("rpc.request", "Calls taken from other servers"),
    requestError: metrics.counter("rpc.request_error", "Calls and frames that could not be read, and calls that failed by a fault"),
    acceptConn: metrics.counter("rpc.accept_conn", "Connections accepted on the server port"),
    refusedConn: metrics.counter("rpc.refused_conn", "Connections refused on the server port, for their client has too many (limits.rpc_max_conns_per_client)"),
    refusedTls: metrics.counter("rpc.refused_tls", "Connections closed on the server port for want of TLS or of a certificate that is believed"),
    tlsLinks: metrics.gauge("rpc.connections", "Open connections to other agents", { transport: "tls" }),
    plainLinks: metrics.gauge("rpc.connections", "Open connections to other agents", { transport: "plain" }),
    raftHandoff: metrics.counter("rpc.raft_handoff", "Raft messages taken from other servers"),
    raftDropped: metrics.counter("rpc.raft_dropped", "Raft messages not sent for want of a connection or of room"),
  };
}
