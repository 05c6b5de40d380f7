import type { RuntimeConfig } from "../../../src/daemon/config/index.ts";
import { createServerConfig } from "../../unit/server/cluster.ts";

const GOSSIP_PORT = 8301;
/** Fast gossip timing that marks a server as failed after about a second. */
const TIMING = {
  gossipIntervalMs: 100,
  gossipNodes: 3,
  probeIntervalMs: 300,
  probeTimeoutMs: 150,
  suspicionMult: 3,
  retransmitMult: 4,
} as const;

interface SimulatedServer {
  readonly id: string;
  readonly name: string;
  readonly host: string;
  readonly address: string;
  /** Hosts to join in the LAN pool, or `undefined` to disable gossip. */
  readonly pool: readonly string[] | undefined;
}

/**
 * Builds a simulated server's configuration, with shorter timeouts and more frequent snapshots than
 * in production.
 */
export function buildSimConfig({ id, name, host, address, pool }: SimulatedServer): RuntimeConfig {
  const base = createServerConfig(1);
  const place = `${host}:${GOSSIP_PORT}`;
  const lan =
    pool === undefined
      ? undefined
      : {
          bind: place,
          advertise: place,
          allowedNetworks: [],
          reconnectTimeoutMs: 72 * 3_600_000,
          timing: TIMING,
        };
  return {
    ...base,
    nodeId: id,
    nodeName: name,
    dataDir: "/data",
    rpcBind: address,
    rpcAdvertise: address,
    gossip: { ...base.gossip, lan },
    join: { ...base.join, retryJoin: (pool ?? []).map((other) => `${other}:${GOSSIP_PORT}`) },
    raft: { ...base.raft, multiplier: 1, snapshotThreshold: 120, trailingLogs: 30 },
    autopilot: { ...base.autopilot, cleanupDeadServers: false, serverStabilizationTimeMs: 1_000 },
    agent: { ...base.agent, fullSyncIntervalMs: 1_000 },
    sessionTtlMinMs: 100,
    defaultQueryTimeMs: 5_000,
    rpcHoldTimeoutMs: 3_000,
  };
}
