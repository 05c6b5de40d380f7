// Child process that hosts the simulated agents of the scheduling benchmark. Handles commands from
// its parent one at a time.

import { buildClientTags } from "../../../src/cluster/gossip/consul/tags.ts";
import { LAN_TIMING } from "../../../src/cluster/gossip/core/timing.ts";
import { Keyring } from "../../../src/cluster/gossip/keyring.ts";
import { encodeNodeMeta } from "../../../src/cluster/gossip/meta.ts";
import { createGossipMetrics } from "../../../src/cluster/gossip/metrics.ts";
import { GossipRateLimitedLog } from "../../../src/cluster/gossip/rate-limited-log.ts";
import { createRealPlatform } from "../../../src/lib/platform/index.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import { serveCommands } from "../crowd-process.ts";
import { SimulatedAgent } from "./agent.ts";
import { CrowdPool } from "./pool.ts";

export type CrowdCommand =
  | {
      readonly kind: "join";
      readonly agents: number;
      readonly servers: readonly { readonly name: string; readonly host: string }[];
      /** First three octets of the agents' addresses, such as `127.43.7`. */
      readonly network: string;
      readonly secret: string;
    }
  /** Kills this many of the remaining agents simultaneously. */
  | { readonly kind: "kill"; readonly agents: number }
  | { readonly kind: "count" };
export interface CrowdResponse {
  /** Number of tasks running on the remaining agents. */
  readonly running: number;
  readonly processorMs: number;
}

/** Number of agents that join concurrently. */
const JOINERS = 64;
/**
 * Last octet of the first agent's IP address. Lower values are reserved for the servers. Several
 * agents can share an address by using different ports.
 */
const FIRST_HOST = 10;
const HOSTS = 200;
const FIRST_PORT = 8_301;
const ZONES = ["a", "b", "c"] as const;

const platform = createRealPlatform(new Scope(() => undefined), {
  log: { level: "warn", write: (text) => void process.stderr.write(text) },
});
const agents = new Map<string, SimulatedAgent>();
let pool: CrowdPool | undefined;

async function join({
  agents: count,
  servers,
  network,
  secret,
}: CrowdCommand & { kind: "join" }): Promise<void> {
  const log = platform.log.logger;
  const keyring = new Keyring(undefined, {
    files: platform.files,
    nonce: () => platform.random.bytes(12),
  });
  const metrics = createGossipMetrics(platform.metrics);
  const parts = {
    platform,
    keyring,
    metrics,
    log: new GossipRateLimitedLog(log, platform.clock),
    compress: true,
    streamTimeoutMs: LAN_TIMING.streamTimeoutMs,
  };
  const crowd = new CrowdPool(parts, servers);
  pool = crowd;
  let next = 0;
  const joiner = async (): Promise<void> => {
    while (next < count) {
      const at = next++;
      const [name, id] = [`n${at}`, `10000000-0000-4000-8000-${`${at}`.padStart(12, "0")}`];
      const [host, port] = [
        `${network}.${FIRST_HOST + (at % HOSTS)}`,
        FIRST_PORT + Math.floor(at / HOSTS),
      ];
      await crowd.join({
        name,
        host,
        port,
        meta: encodeNodeMeta(buildClientTags({ datacenter: "dc1", id })),
      });
      const agent = new SimulatedAgent();
      const known = servers.map((server) => ({
        name: server.name,
        address: `${server.host}:8300`,
      }));
      await agent.start({
        name,
        id,
        host,
        zone: ZONES[at % ZONES.length] ?? "a",
        servers: known,
        secret,
        platform,
      });
      agents.set(name, agent);
    }
  };
  await Promise.all(Array.from({ length: JOINERS }, joiner));
}

async function kill(count: number): Promise<void> {
  const gone = [...agents]
    .filter((_, at) => at % Math.floor(agents.size / count) === 0)
    .slice(0, count);
  for (const [name] of gone) agents.delete(name);
  await Promise.all(gone.flatMap(([name, agent]) => [pool?.kill(name), agent.kill()]));
}

serveCommands(async (command: CrowdCommand): Promise<CrowdResponse> => {
  if (command.kind === "join") await join(command);
  if (command.kind === "kill") await kill(command.agents);
  const { user, system } = process.cpuUsage();
  const running = [...agents.values()].reduce((sum, agent) => sum + agent.running, 0);
  return { running, processorMs: (user + system) / 1000 };
});
