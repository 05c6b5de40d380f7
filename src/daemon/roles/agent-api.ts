import {
  type AgentService,
  type LocalAgent,
  type RemoteExec,
  toAgentMember,
  UserEventManager,
} from "../../agent/discovery/index.ts";
import type { AgentApi } from "../../api/consul/index.ts";
import {
  formatWanNodeName,
  type GossipService,
  type PoolMember,
} from "../../cluster/gossip/index.ts";
import {
  type Clock,
  type MetricsReader,
  parseAddress,
  waitAtMost,
} from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import { type AgentMember, READINESS_TIMEOUT_MS, type ReadinessChecks } from "../../model/index.ts";
import { buildDebugConfig, type RuntimeConfig } from "../config/index.ts";
import { initializeBackupDirectory } from "./backups/start-backups.ts";
import { awaitForceLeave } from "./membership/member-source.ts";
import type { NodeOptions, RunningClient, RunningServer } from "./options.ts";
import { buildAgentStats } from "./stats.ts";
import { CONSUL_VERSION } from "./version.ts";

/** Serf's numeric member status codes. */
const SERF_STATUS = { alive: 1, leaving: 2, left: 3, failed: 4 } as const;

/**
 * Creates the service behind the HTTP agent endpoints: self, members and lifecycle. The caller
 * passes LAN pool events to `receive`.
 */
export function createAgentApi(
  agent: RunningServer | RunningClient,
  { config, platform, swarm }: NodeOptions,
  {
    local,
    remoteExec,
    backups,
  }: Pick<AgentApi, "backups"> & {
    readonly local: LocalAgent;
    readonly remoteExec: RemoteExec | undefined;
  },
): AgentApi & Pick<UserEventManager, "receive"> {
  const { name: nodeName, backend, pools } = agent;
  const events = new UserEventManager({
    nodeName,
    services: () => listFilterableServices(local),
    backend,
    random: platform.random,
    ...(remoteExec === undefined ? {} : { remoteExec: (event) => remoteExec.handleEvent(event) }),
    logger: platform.log.logger.named("agent"),
  });
  return {
    self: async () => describeSelf(agent, agent.config, platform.machine?.runtime()),
    checkReadiness: () =>
      "raft" in agent ? agent.checkReadiness() : checkClientReadiness(agent, platform.clock),
    members: async ({ wan }) => listMembers(agent, config, wan),
    suspicions: ({ wan }) => {
      const now = platform.clock.now();
      const accused = (wan ? pools?.wan : pools?.lan)?.accusations() ?? [];
      return accused.map(({ name, sinceMs, accusers }) => ({
        name,
        forMs: now - sinceMs,
        accusers,
      }));
    },
    join: (addresses, { wan }) => requirePool(agent, wan).join(addresses),
    forceLeave: async (name, options) => {
      const leftWan = await awaitForceLeave(
        pools?.wan?.forceLeave(toWanName(name, config.datacenter), options),
      );
      const leftLan = await awaitForceLeave(
        requirePool(agent, false).forceLeave(toLanName(name, config.datacenter), options),
      );
      // As in Consul, a name without a datacenter suffix refers to a LAN member. If the LAN pool
      // has no such member, report an error even if the WAN pool has one.
      if (!leftLan && !(leftWan && name.includes(".")))
        throw new KvorumError("not-found", `No member is named "${name}"`);
    },
    events,
    local,
    swarm,
    backupDirectory: {
      location: config.backup.directory,
      isContinuous: config.backup.isContinuous,
      initialize: () => initializeBackupDirectory({ config, platform }),
    },
    backups,
    host: async () => (await platform.machine?.report()) ?? {},
    profiler: config.http.debug ? platform.profiler : undefined,
    receive: (event) => events.receive(event),
    issuingCas: () => agent.issuingCas,
    reload: () => agent.reload(),
    leave: () => agent.leave(),
    metrics: platform.metricsView ?? NO_METRICS,
  };
}

/** Checks that a client agent reaches a server that knows a leader. */
async function checkClientReadiness(
  { backend }: RunningClient,
  clock: Clock,
): Promise<ReadinessChecks> {
  const fetchLeader = async (): Promise<string> =>
    backend.call("Status.Leader", { datacenter: "" });
  const query = fetchLeader().catch(crashOnBug);
  return { leader: Boolean(await waitAtMost(clock, READINESS_TIMEOUT_MS, query)) };
}

/** Returns the names and tags of the local services, which are used to filter user events. */
function listFilterableServices(local: LocalAgent): readonly AgentService[] {
  return local.services().map(({ service, tags }) => ({ name: service, tags: tags ?? [] }));
}

/** Used on platforms without metrics. */
const NO_METRICS: MetricsReader = {
  report: () => ({ Timestamp: "", Gauges: [], Points: [], Counters: [], Samples: [] }),
  prometheus: async () => ({ contentType: "text/plain; version=0.0.4; charset=utf-8", text: "" }),
};

function requirePool({ pools }: RunningServer | RunningClient, wan: boolean): GossipService {
  const pool = wan ? pools?.wan : pools?.lan;
  if (pool === undefined)
    throw new KvorumError(
      "internal",
      wan && pools !== undefined ? "Must be a server to join WAN cluster" : "Gossip is off",
    );
  return pool;
}

function toWanName(name: string, datacenter: string): string {
  return name.includes(".") ? name : formatWanNodeName(name, datacenter);
}

function toLanName(name: string, datacenter: string): string {
  return name.endsWith(`.${datacenter}`) ? name.slice(0, -datacenter.length - 1) : name;
}

function listMembers(
  agent: RunningServer | RunningClient,
  config: RuntimeConfig,
  wan: boolean,
): readonly AgentMember[] {
  const { pools } = agent;
  if (pools !== undefined)
    return ((wan ? pools.wan : pools.lan)?.members() ?? []).map(toAgentMember);
  if (!("raft" in agent)) return [];
  return agent.members().map((member) => raftServerToMember(member, config));
}

/** Describes a Raft server as a pool member, for use when gossip is disabled. */
function raftServerToMember(
  member: ReturnType<RunningServer["members"]>[number],
  config: RuntimeConfig,
): AgentMember {
  const { host, port } = parseAddress(member.address);
  return {
    name: member.name,
    address: host,
    port: config.ports.serfLan,
    tags: {
      dc: config.datacenter,
      id: member.id,
      port: String(port),
      role: "consul",
      segment: "",
      vsn: "2",
      build: `${CONSUL_VERSION}:`,
    },
    status: SERF_STATUS[member.status],
    protocolMin: 1,
    protocolMax: 5,
    protocolCur: 2,
    delegateMin: 2,
    delegateMax: 5,
    delegateCur: 4,
  };
}

function describeSelf(
  agent: RunningServer | RunningClient,
  config: RuntimeConfig,
  runtime: Readonly<Record<string, string>> | undefined,
): JsonValue {
  const own: PoolMember | undefined = agent.pools?.lan.localMember();
  const member =
    own === undefined
      ? listMembers(agent, config, false).find(({ name }) => name === agent.name)
      : toAgentMember(own);
  const coordinate = agent.pools?.lan.coordinate();
  return {
    Config: {
      Datacenter: config.datacenter,
      NodeName: config.nodeName,
      NodeID: agent.id,
      Revision: "",
      Server: config.server,
      Version: CONSUL_VERSION,
    },
    // Expose only settings that are safe to publish. Any client can read this response, and the raw
    // configuration contains secrets.
    DebugConfig: buildDebugConfig(config, { nodeId: agent.id, version: CONSUL_VERSION }),
    Coord: {
      Vec: [...(coordinate?.vec ?? [0, 0, 0, 0, 0, 0, 0, 0])],
      Error: coordinate?.error ?? 1.5,
      Adjustment: coordinate?.adjustment ?? 0,
      Height: coordinate?.height ?? 0.00001,
    },
    Member: member === undefined ? null : memberJson(member),
    Stats: {
      ...buildAgentStats(agent, runtime),
      // Report the engine's address so that the CLI can use the same engine to build images and
      // resolve tags.
      ...(config.engine.host === "" ? {} : { engine: { address: config.engine.host } }),
    },
    Meta: { ...config.nodeMeta, "consul-network-segment": "" },
  };
}

function memberJson(member: AgentMember): JsonValue {
  return {
    Name: member.name,
    Addr: member.address,
    Port: member.port,
    Tags: { ...member.tags },
    Status: member.status,
    ProtocolMin: member.protocolMin,
    ProtocolMax: member.protocolMax,
    ProtocolCur: member.protocolCur,
    DelegateMin: member.delegateMin,
    DelegateMax: member.delegateMax,
    DelegateCur: member.delegateCur,
  };
}
