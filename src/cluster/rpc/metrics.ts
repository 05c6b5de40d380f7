import type { Metrics } from "../../lib/platform/index.ts";

/** The RPC module's metrics, under Consul's telemetry names. */
export type RpcMetrics = Readonly<ReturnType<typeof createRpcMetrics>>;

export function createRpcMetrics(metrics: Metrics) {
  return {
    request: metrics.counter("rpc.request", "RPC requests received from other agents"),
    requestError: metrics.counter(
      "rpc.request_error",
      "Malformed requests and frames, and requests that failed with an internal error",
    ),
    acceptConn: metrics.counter("rpc.accept_conn", "Connections accepted on the server port"),
    refusedConn: metrics.counter(
      "rpc.refused_conn",
      "Connections rejected on the server port by limits.rpc_max_conns_per_client",
    ),
    refusedTls: metrics.counter(
      "rpc.refused_tls",
      "Connections closed on the server port for lack of a trusted certificate, key or address",
    ),
    tlsLinks: metrics.gauge("rpc.connections", "Open connections to other agents", {
      transport: "tls",
    }),
    plainLinks: metrics.gauge("rpc.connections", "Open connections to other agents", {
      transport: "plain",
    }),
    raftHandoff: metrics.counter("rpc.raft_handoff", "Raft messages received from other servers"),
    raftDropped: metrics.counter(
      "rpc.raft_dropped",
      "Raft messages dropped because there was no connection or the queue was full",
    ),
  };
}
