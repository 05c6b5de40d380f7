import { tmpdir } from "node:os";
import { type PoolMember, parseServerTags } from "../../cluster/gossip/index.ts";
import { type RaftNode, startRaft } from "../../cluster/raft/index.ts";
import { Rpc } from "../../cluster/rpc/index.ts";
import { DataEncryption, forgetPeersFile } from "../../cluster/storage/index.ts";
import { messageOf } from "../../lib/util/errors.ts";
import { oneAtATime } from "../../lib/util/one-at-a-time.ts";
import { Scope } from "../../lib/util/scope.ts";
import { createAuthMethods } from "../../server/auth-methods/index.ts";
import { createServer, type Server, type ServerSettings, StateHub } from "../../server/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { buildCallerPolicy } from "./access/caller-policy.ts";
import { guardPeers } from "./access/peer-guard.ts";
import { aclsDenyByDefault } from "./access/restriction.ts";
import { ownTokenOn, withToken } from "./access/tokened.ts";
import type { OwnTokens } from "./access/tokens.ts";
import { AgentSecurity, SWARM_DOMAIN } from "./agent-security.ts";
import { announceCluster, announceLeader, announceRestore } from "./announcements.ts";
import { giveCertificates } from "./certificate-signer.ts";
import { startClient } from "./client.ts";
import { Datacenters } from "./datacenters.ts";
import { openDisk } from "./disk.ts";
import { type AgentInterfaces, openInterfaces } from "./interfaces.ts";
import { Introductions } from "./introductions.ts";
import { beginJoins } from "./joins.ts";
import { leaveAsServer } from "./leave.ts";
import { LiveSettings } from "./live.ts";
import type { NodeOptions, OpenedStorage, Pools, RunningClient, RunningNode } from "./options.ts";
import { agentOf, PoolAgents } from "./pool-agents.ts";
import { openPools } from "./pools.ts";
import { preflight } from "./preflight.ts";
import { reconnect } from "./reconnecting.ts";
import { orderedConfiguration } from "./recovery.ts";
import { reload } from "./reload.ts";
import { serverPools } from "./server-pools.ts";
import { serverSettings } from "./server-settings.ts";
import { Stopping } from "./stopping.ts";
import { watchesOf } from "./watches.ts";

/**
 * Starts a server or a client, as configured. Key changes and cleanups in the data directory are
 * applied only if the start succeeds.
 */
export async function startAgent(options: NodeOptions): Promise<RunningNode | RunningClient> {
  watchesOf(options.config); // what is at fault there is told before anything has begun
  const complete = await withEncryption(options);
  const { config, encryption } = complete;
  if (encryption !== undefined && config.dataDir !== "") await preflight(complete);
  using held = encryption?.changes.hold();
  const agent = await (config.server ? startNode(complete) : startClient(complete));
  try {
    await held?.commit();
  } catch (error) {
    await agent[Symbol.asyncDispose]();
    throw error;
  }
  return agent;
}

/**
 * Starts a server: storage, server port, raft, gossip, server, HTTP, in this order; stops them in the reverse one.
 * Rejects with `disk`, `corrupt`, `config` or `unavailable` (an address that is taken) and leaves nothing running then.
 */
export async function startNode(options: NodeOptions): Promise<RunningNode> {
  const { config, platform, encryption } = options;
  const logger = platform.log.logger;
  const scope = new Scope((name, error) => logger.error("Task failed", { task: name, error: messageOf(error) }));
  const stopping = new Stopping(scope, logger);
  stopping.listen(platform.signals, config);
  try {
    const storage = scope.use(await (options.openStorage ?? openDisk)({ folder: config.dataDir, wantedId: config.nodeId, platform, encryption }));
    stopping.checkpoint();
    const { id } = storage;
    const security = await AgentSecurity.open(config, platform.files, options.identity);
    const rpc = scope.use(
      await Rpc.start({
        platform,
        id,
        name: config.nodeName,
        datacenter: config.datacenter,
        bind: config.rpcBind,
        advertise: config.rpcAdvertise,
        maxConnectionsPerHost: config.limits.rpcMaxConnsPerClient,
        helloTimeoutMs: config.limits.rpcHandshakeTimeoutMs,
        security: security.current,
      }),
    );
    stopping.checkpoint();
    const hub = new StateHub(platform);
    security.attach(rpc);
    const usesSwarmCertificates = (): boolean => security.identity !== undefined && security.current.domain === SWARM_DOMAIN;
    scope.use(guardPeers(rpc, { state: hub.state, aclsDenyByDefault: aclsDenyByDefault(config), usesSwarmCertificates }));
    const introductions = await Introductions.open(config, platform.clock);
    scope.use(giveCertificates({ config, platform, rpc, security, state: hub.state, introductions }));
    const raft = scope.use(await joinRaft(options, { storage, rpc, hub, stopping }));
    stopping.checkpoint();
    const pools = await poolsOf(options, { id, rpc, hub, raft, scope });
    stopping.checkpoint();
    const own: { tokens?: OwnTokens } = {};
    const server = scope.use(serve(options, { storage, rpc, hub, raft, pools, replicationToken: () => (own.tokens?.all ?? config.access.tokens).replication }));
    scope.defer(() => handOver(server, options));
    const joinsFirst = pools !== undefined && config.devMode && [...config.join.startJoin, ...config.join.retryJoin].length > 0;
    if (!joinsFirst) await bootstrap(config, raft, rpc);
    const node = describe(options, { storage, rpc, hub, raft, server, stopping, pools, security });
    own.tokens = node.tokens;
    introductions?.begin(node.backend, pools?.lan);
    node.opened(await openInterfaces(node, options, scope, server.local));
    stopping.checkpoint();
    if (pools !== undefined) await beginJoins({ config, platform, pools, scope, giveUp: () => stopping.begin("not-joined") });
    if (joinsFirst && !(await metServers(pools, config))) await bootstrap(config, raft, rpc);
    stopping.checkpoint();
    stopping.serves({ depart: () => node.depart(), reload: () => node.reload(), beforeStop: options.beforeStop });
    logger.named("server").info("Server started", { id, name: config.nodeName, address: rpc.address });
    return node;
  } catch (error) {
    throw await stopping.failed(error);
  }
}

/** Whoever has not opened the encryption of the data directory leaves it to the configuration. */
async function withEncryption(options: NodeOptions): Promise<NodeOptions> {
  const { config, platform, openStorage } = options;
  if (options.encryption !== undefined || openStorage !== undefined || config.dataDir === "") return options;
  const encryption = await DataEncryption.open({ platform, folder: config.dataDir, keyFile: config.dataKeyFile });
  return { ...options, encryption, platform: { ...platform, files: encryption.files } };
}

interface Parts {
  readonly storage: OpenedStorage;
  readonly rpc: Rpc;
  readonly hub: StateHub;
  readonly raft: RaftNode;
  readonly server: Server;
  readonly stopping: Stopping;
  readonly pools: Pools | undefined;
  readonly security: AgentSecurity;
}

function serve(
  { config, platform, orchestrator, identity }: NodeOptions,
  { storage, rpc, hub, raft, pools, replicationToken }: Omit<Parts, "server" | "stopping" | "security"> & { readonly replicationToken: () => string },
): Server {
  const { datacenter } = config;
  const far =
    pools === undefined
      ? undefined
      : new Datacenters({ pools, datacenter, rpc, platform, holdMs: config.rpcHoldTimeoutMs, defaultWaitMs: config.defaultQueryTimeMs });
  return createServer({
    settings: { ...serverSettings(config, { id: storage.id, files: platform.files, replicationToken }), usesSwarmCertificates: identity !== undefined },
    platform,
    raft,
    rpc,
    hub,
    joins: pools === undefined ? joinsOf(config) : [],
    spoolFolder: config.dataDir || tmpdir(),
    expect: config.bootstrapExpect,
    orchestrator,
    logins: createAuthMethods(platform.clock, platform.web),
    ...(pools === undefined || far === undefined
      ? {}
      : { members: new PoolAgents(pools, datacenter, platform.clock), datacenters: far, pools: serverPools(pools, far, datacenter) }),
  });
}

/** Opens the pools; what they tell of servers' addresses, the server port knows, and whoever leads says so in them. */
async function poolsOf(
  { config, platform }: NodeOptions,
  { id, rpc, hub, raft, scope }: Pick<Parts, "rpc" | "hub" | "raft"> & { readonly id: ServerSettings["id"]; readonly scope: Scope },
): Promise<Pools | undefined> {
  const pools = await openPools({ config, platform, id, rpcAddress: rpc.address });
  if (pools === undefined) return undefined;
  scope.defer(async () => {
    await pools.wan?.[Symbol.asyncDispose]();
    await pools.lan[Symbol.asyncDispose]();
  });
  const agents = new PoolAgents(pools, config.datacenter, platform.clock);
  const locate = (member: PoolMember): void => {
    const agent = agentOf(member, config.datacenter, platform.clock.now());
    if (agent?.server === true && agent.status === "alive") rpc.located(agent.id, agent.address);
  };
  scope.use(pools.lan.onMember(({ member }) => locate(member)));
  for (const member of pools.lan.members()) locate(member);
  scope.use(reconnect({ lan: pools.lan, agents, rpc, raft, clock: platform.clock }));
  scope.use(announceCluster(pools.lan, hub.state));
  scope.use(announceLeader(pools.lan, raft));
  scope.use(announceRestore(pools.lan, raft, hub));
  return pools;
}

async function joinRaft(
  { config, platform, machineOf }: NodeOptions,
  { storage, rpc, hub, stopping }: Omit<Parts, "raft" | "server" | "pools" | "security">,
): Promise<RaftNode> {
  const logger = platform.log.logger.named("server").named("raft");
  const ordered = await orderedConfiguration({ files: platform.files, folder: config.dataDir, storage: storage.raft });
  if (ordered !== undefined) logger.warn("Recovering from peers.json: writes that only the removed servers had are lost", { servers: ordered.servers.length });
  const raft = await startRaft({
    recover: ordered,
    id: storage.id,
    storage: storage.raft,
    transport: rpc,
    machine: machineOf?.(hub) ?? hub.state,
    clock: platform.clock,
    random: platform.random,
    log: logger,
    metrics: platform.metrics,
    raftMultiplier: config.raft.multiplier,
    snapshotEntries: config.raft.snapshotThreshold,
    tailEntries: config.raft.trailingLogs,
    onDiskFailure: (error) => {
      logger.error("The disk failed, stopping this server", { error: messageOf(error) });
      stopping.begin("disk");
    },
  });
  if (ordered !== undefined) await forgetPeersFile(platform.files, config.dataDir);
  return raft;
}

/** Whether a dev agent that was told of others has found servers: then it is taken in by them, and begins nothing of its own. */
async function metServers({ lan }: Pools, { join, datacenter }: RuntimeConfig): Promise<boolean> {
  if (join.retryJoin.length > 0) await lan.join(join.retryJoin);
  return lan.members().some((member) => member.name !== lan.name && member.status === "alive" && parseServerTags(member)?.datacenter === datacenter);
}

/** Only a server that was told so starts a cluster, and only while it has no log. */
async function bootstrap(config: RuntimeConfig, raft: RaftNode, rpc: Rpc): Promise<void> {
  const { lastLogIndex, snapshotIndex, id } = raft.status();
  if (!(config.bootstrap || config.devMode) || lastLogIndex > 0 || snapshotIndex > 0) return;
  await raft.bootstrap([{ id, address: rpc.address, name: config.nodeName, suffrage: "voter" }]);
}

/** Where other servers are said to be, as `ip:port` of their server port: people write an address alone, or one with the gossip port. */
function joinsOf({ join, ports }: RuntimeConfig): readonly string[] {
  return [...join.startJoin, ...join.retryJoin].map((hint) => {
    const [, host = hint, port] = /^(\[[^\]]+\]|[^:]+):(\d+)$/.exec(hint) ?? [];
    if (port !== undefined && Number(port) !== ports.serfLan) return hint;
    return `${host.includes(":") && !host.startsWith("[") ? `[${host}]` : host}:${ports.server}`;
  });
}

async function handOver(server: Server, { platform }: NodeOptions): Promise<void> {
  try {
    await server.handOver();
  } catch (error) {
    platform.log.logger.named("server").warn("Leadership was not handed over", { error: messageOf(error) });
  }
}

interface Described extends RunningNode {
  opened(interfaces: AgentInterfaces): void;
  /** Leaves the cluster without stopping. */
  depart(): Promise<void>;
}

function describe(options: NodeOptions, parts: Parts): Described {
  const { config, platform } = options;
  const { storage, rpc, hub, raft, server, stopping, pools, security } = parts;
  const logger = platform.log.logger.named("server");
  const live = new LiveSettings(config, platform, rpc);
  const backend = live.limited(server.backend);
  let interfaces: AgentInterfaces | undefined;
  const own = ownTokenOn(config, backend);
  const depart = (): Promise<void> =>
    leaveAsServer({
      ...{ raft, backend: withToken(server.backend, () => own.tokens.forAgent), pools, clock: platform.clock, logger },
      handOver: () => server.handOver(),
      drainMs: config.leaveDrainTimeMs,
    });
  return {
    id: storage.id,
    name: config.nodeName,
    datacenter: config.datacenter,
    get config() {
      return live.config;
    },
    backend,
    ...own,
    callers: buildCallerPolicy(options, backend, hub.state),
    pools,
    raft,
    state: hub.state,
    rpcAddress: rpc.address,
    get httpAddresses() {
      return interfaces?.http?.addresses ?? [];
    },
    get dnsAddresses() {
      return interfaces?.dns?.addresses ?? [];
    },
    get http() {
      return interfaces?.http;
    },
    get local() {
      return interfaces?.local;
    },
    get access() {
      return interfaces?.access;
    },
    opened(opened) {
      interfaces = opened;
    },
    get identity() {
      return security.identity;
    },
    identify: (identity) => security.identify(identity),
    members: () => server.members(),
    depart,
    leave: async () => {
      await options.beforeStop?.("leave");
      await depart();
      stopping.begin("left");
    },
    reload: oneAtATime(() => reload(options, { live, security, interfaces })),
    stopped: stopping.stopped,
    [Symbol.asyncDispose]: () => stopping.stop("asked"),
  };
}
