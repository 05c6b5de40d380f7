import type { Metrics } from "../lib/platform/index.ts";

/** Server metrics, under Consul's telemetry names. */
export type ServerMetrics = Readonly<ReturnType<typeof createServerMetrics>>;

export function createServerMetrics(metrics: Metrics) {
  return {
    query: metrics.counter("rpc.query", "Read requests handled by this server"),
    blocking: metrics.gauge(
      "rpc.queries_blocking",
      "Blocking queries currently waiting on this server",
    ),
    streaming: metrics.gauge(
      "rpc.queries_streaming",
      "Large reads that this server is currently sending in pages",
    ),
    kvApply: metrics.histogram("kvs.apply", "Time to apply a KV write, in milliseconds"),
    txnApply: metrics.histogram("txn.apply", "Time to apply a write transaction, in milliseconds"),
    txnRead: metrics.histogram("txn.read", "Time to run a read-only transaction, in milliseconds"),
    sessionApply: metrics.histogram(
      "session.apply",
      "Time to create or destroy a session, in milliseconds",
    ),
    sessionRenew: metrics.histogram("session.renew", "Time to renew a session, in milliseconds"),
    sessionInvalidate: metrics.histogram(
      "session_ttl.invalidate",
      "Time to invalidate an expired session, in milliseconds",
    ),
    sessionActive: metrics.gauge(
      "session_ttl.active",
      "Sessions with an active TTL timer on this leader",
    ),
    catalogRegister: metrics.histogram(
      "catalog.register",
      "Time to apply a catalog registration, in milliseconds",
    ),
    catalogDeregister: metrics.histogram(
      "catalog.deregister",
      "Time to apply a catalog deregistration, in milliseconds",
    ),
    queryApply: metrics.histogram(
      "prepared-query.apply",
      "Time to write or delete a prepared query, in milliseconds",
    ),
    queryExecute: metrics.histogram(
      "prepared-query.execute",
      "Time to execute a prepared query, including failover, in milliseconds",
    ),
    consistentRead: metrics.histogram(
      "rpc.consistentRead",
      "Time to confirm leadership before a read, in milliseconds",
    ),
    crossForward: metrics.counter("rpc.forward", "Calls forwarded to the leader"),
    barrier: metrics.histogram(
      "leader.barrier",
      "Time a new leader waits for its first entry to be applied, in milliseconds",
    ),
    reconcile: metrics.histogram(
      "leader.reconcile",
      "Time to reconcile all members with the catalog, in milliseconds",
    ),
    reconcileMember: metrics.histogram(
      "leader.reconcileMember",
      "Time to reconcile one member with the catalog, in milliseconds",
    ),
    heldBack: metrics.counter(
      "leader.reconcile.held_back",
      "Failed members whose critical status was deferred during a mass failure",
    ),
    reap: metrics.histogram("leader.reapTombstones", "Time to reap tombstones, in milliseconds"),
    historyEvicted: metrics.counter(
      "kv.history.evicted",
      "Changes deleted from history before their maximum age, for lack of room",
    ),
    autopilotHealthy: metrics.gauge("autopilot.healthy", "1 when all servers are healthy, else 0"),
    autopilotTolerance: metrics.gauge(
      "autopilot.failure_tolerance",
      "Voters that may fail before the quorum is lost",
    ),
    isLeader: metrics.gauge("server.isLeader", "1 on the leader, else 0"),
  };
}
