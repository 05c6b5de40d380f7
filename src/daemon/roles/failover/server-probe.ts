import type { RpcTransport } from "../../../cluster/rpc/index.ts";
import type { Platform } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import type { KnownServer, ServerList } from "../server-list.ts";
import type { ServerHealth } from "./server-ranking.ts";

/** A server that takes longer to answer a probe is slow. */
export const SLOW_PROBE_MS = 250;
const PROBE_TIMEOUT_MS = 1_000;

/** What the mechanisms that observe the servers of one datacenter share. */
export interface ProbeOptions {
  readonly rpc: RpcTransport;
  readonly servers: ServerList;
  readonly datacenter: string;
  readonly platform: Pick<Platform, "clock">;
}

export interface ProbeResult {
  readonly health: ServerHealth;
  /** The address of the leader with which the server is in contact. */
  readonly leader?: string;
}

/** Asks a server for its leader, which needs no token. A server that fails the call is silent. */
export async function probeServer(
  { rpc, datacenter, platform }: ProbeOptions,
  { address }: KnownServer,
): Promise<ProbeResult> {
  const startedAt = platform.clock.now();
  const request = { datacenter: "", needsContact: true };
  const leader = await rpc
    .call({ address, datacenter }, "Status.Leader", request, { timeoutMs: PROBE_TIMEOUT_MS })
    .catch(crashOnBug);
  if (leader === undefined) return { health: "silent" };
  if (leader === "") return { health: "isolated" };
  const isSlow = platform.clock.now() - startedAt > SLOW_PROBE_MS;
  return { health: isSlow ? "slow" : "healthy", leader };
}
