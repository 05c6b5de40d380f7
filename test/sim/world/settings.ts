import {
  type ConfigOverride,
  loadConfig,
  type NetInterface,
  type RuntimeConfig,
} from "../../../src/daemon/config/index.ts";
import { SimRandom } from "../engine/random.ts";
import { CALLER_HOST } from "../sandbox/socket-network.ts";
import type { Settings, World, WorldAgent } from "./interfaces.ts";

export const PORTS = { http: 8500, dns: 8600, kubernetes: 6443 } as const;

/** Returns an agent's main configuration file. Most timeouts are those of production. */
export function buildSettings(world: World, agent: WorldAgent): Settings {
  const { plan, managementToken: token } = world;
  const random = new SimRandom(plan.seed, "settings");
  return {
    node_name: agent.name,
    data_dir: agent.disk.dataDir,
    bind_addr: agent.host,
    client_addr: agent.host,
    ports: { ...PORTS, kubelet: -1, serf_wan: random.chance(0.3) ? 8302 : -1 },
    engine: "none",
    http_config: { allow_admin_from: [`${CALLER_HOST}/32`] },
    leave_on_terminate: false,
    ...(!plan.usesDefaults && {
      performance: { raft_multiplier: random.pick([1, 2, 5]) },
      raft_snapshot_threshold: world.has("small-logs") ? 24 : 120,
      raft_trailing_logs: world.has("small-logs") ? 2 : 30,
      session_ttl_min: "1s",
    }),
    ...(plan.quotaBytes !== undefined && { limits: { store_quota_bytes: plan.quotaBytes } }),
    ...(sharesManagementToken(world) && { acl: { tokens: { dns: token } } }),
    ...(!plan.swarm && buildClusterSettings(world, agent, random)),
  };
}

/** Returns the settings that init and join would otherwise provide. */
function buildClusterSettings(world: World, agent: WorldAgent, random: SimRandom): Settings {
  const { plan, managementToken: token } = world;
  const servers = world.agents.slice(0, plan.servers);
  const isUnrelated = hasOperator(world) && !world.agents.includes(agent);
  const peers = isUnrelated ? [] : servers.filter((server) => server !== agent);
  const tokens = sharesManagementToken(world) ? { master: token, agent: token, dns: token } : {};
  return {
    ...(servers.some(({ name }) => name === agent.name) && {
      server: true,
      bootstrap_expect: plan.servers,
    }),
    retry_join: peers.map(({ host }) => host),
    retry_interval: "2s",
    // Without a gossip key, ACLs and workloads need this.
    ...(!hasOperator(world) && { serf_lan_allowed_cidrs: ["10.0.0.0/8"] }),
    ...(!plan.usesDefaults && {
      autopilot: { cleanup_dead_servers: random.chance(0.5), server_stabilization_time: "1s" },
    }),
    ...(plan.acls && { acl: { enabled: true, default_policy: "deny", tokens } }),
  };
}

/** Returns whether the agents use the management token, instead of tokens that a feature sets. */
function sharesManagementToken(world: World): boolean {
  return world.plan.acls && !hasOperator(world);
}

/** Returns whether a simulated operator chooses the security settings and the tokens. */
function hasOperator(world: World): boolean {
  return world.has("year") || world.plan.chain !== undefined;
}

export function listInterfaces({ host: address }: WorldAgent): readonly NetInterface[] {
  return [
    { name: "eth0", address, family: 4, prefixLength: 24, loopback: false, defaultRoute: true },
  ];
}

/**
 * Loads configuration files with the product's loader. Later files take precedence, and a top-level
 * `null` removes a key from all files, because the loader would concatenate lists.
 */
export function loadSettings(
  agent: WorldAgent,
  files: readonly Settings[],
  override: ConfigOverride | undefined,
): Promise<RuntimeConfig> {
  const format = (file: Settings): string => {
    const kept = Object.entries(file).filter(([key]) => files.every((each) => each[key] !== null));
    return JSON.stringify(Object.fromEntries(kept));
  };
  const texts = new Map(files.map((file, at) => [`/etc/${at}.json`, format(file)]));
  return loadConfig({
    flags: new Map([["config-file", [...texts.keys()]]]),
    files: {
      kind: async (path) => (texts.has(path) ? "file" : "none"),
      read: async (path) => Buffer.from(texts.get(path) ?? ""),
      list: async () => [],
    },
    host: { hostName: () => agent.name, interfaces: () => listInterfaces(agent) },
    override,
  });
}
