import { type PoolMember, watchSelectedMembers } from "../../cluster/gossip/index.ts";
import { RpcTransport } from "../../cluster/rpc/index.ts";
import { readEpochFile } from "../../cluster/storage/index.ts";
import { RecurringTask } from "../../lib/platform/index.ts";
import { assert } from "../../lib/util/assert.ts";
import { KvorumError, NoLeaderError } from "../../lib/util/errors.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { LanPoolMember } from "../../server/index.ts";
import { isRelaying } from "../config/index.ts";
import { buildCallerPolicy } from "./access/caller-policy.ts";
import type { PeerAdmission } from "./access/peer-admission.ts";
import { type AgentIdentity, AgentTlsManager } from "./agent-security.ts";
import { type AgentBackends, openAgentBackends } from "./backends.ts";
import { saveRenewedIdentity } from "./certificates/auto-config.ts";
import { registerRpcCertificateMetrics } from "./certificates/certificate-metrics.ts";
import { startAgentComponents } from "./components.ts";
import { ClientEpochTracker } from "./history/client-epoch.ts";
import { loadAgentId, requestAgentCertificate, runCertificateRenewal } from "./identity.ts";
import { HeldTokenWatcher } from "./jobs/held-tokens.ts";
import { reportOverdueJobs } from "./jobs/job-reports.ts";
import { reportRepeatedWarnings } from "./jobs/warning-reports.ts";
import { FaultTagLimiter } from "./membership/fault-tag-limiter.ts";
import { startConfiguredJoins } from "./membership/joins.ts";
import { leaveGossipPools } from "./membership/leave.ts";
import { toLanPoolMember } from "./membership/member-source.ts";
import { openGossipPools, openPeerAdmission } from "./membership/pools.ts";
import type { GossipPools, NodeOptions, RunningClient } from "./options.ts";
import { ReloadableSettings } from "./reloadable-settings.ts";
import { RemoteBackend } from "./remote-backend.ts";
import { type AgentHandle, createAgentHandle, createAgentScope } from "./running-agent.ts";
import {
  CallFailureReporter,
  reportCertificateExpiry,
  reportUnenforcedKey,
} from "./self-reports.ts";
import { ServerList } from "./server-list.ts";
import type { ShutdownController } from "./shutdown.ts";
import { checkClientHasGossip } from "./start-checks.ts";

/**
 * Interval and jitter for restoring the order of a client's servers, which rebalances load after an
 * outage. Matches Consul's `clientRPCMinReuseDuration`.
 */
const SERVER_REBALANCE_INTERVAL_MS = 120_000;
const SERVER_REBALANCE_JITTER_MS = 60_000;
const OTHER_HISTORY_HINT =
  " with the timeline that this agent has used. Start those servers. If they are lost, run `kvorum recover -force` on another";

/**
 * Starts a client agent, which has a node ID, a gossip pool and an HTTP API, and forwards requests
 * to the servers in the pool. Rejects with code `config` if gossip is disabled. Other errors are
 * the same as for `startServerAgent`.
 */
export async function startClient(options: NodeOptions): Promise<RunningClient> {
  const { config, platform } = options;
  const logger = platform.log.logger.named("client");
  const { scope, stopping } = createAgentScope(options, logger);
  try {
    const id = await loadAgentId(options, scope);
    stopping.checkpoint();
    const security = await AgentTlsManager.open(config, platform.files, options.identity);
    const admission = await openPeerAdmission(options, security);
    const rpc = scope.use(
      await RpcTransport.start({
        platform,
        id,
        name: config.nodeName,
        datacenter: config.datacenter,
        bind: "",
        advertise: "",
        pools: config.gossip,
        security: security.current,
        admission,
      }),
    );
    security.attach(rpc);
    admission.attachRpc(rpc);
    scope.use(registerRpcCertificateMetrics(security, platform));
    stopping.checkpoint();
    const live = new ReloadableSettings(config, platform, rpc);
    checkClientHasGossip(config);
    const pools = await openGossipPools({ ...options, id, admission, rpcAddress: undefined });
    assert(pools !== undefined, "a client has a gossip port");
    scope.use(pools.lan);
    rpc.spreadRedials(() => pools.lan.members().length);
    stopping.checkpoint();
    const servers = new ServerList(platform);
    const { clock, jobs } = platform;
    const limiter = new FaultTagLimiter(pools.lan, platform.random);
    scope.use(reportOverdueJobs(pools.lan, platform, limiter));
    const reporting = { clock, jobs, autoReload: config.autoReload };
    scope.use(reportCertificateExpiry(pools.lan, security, reporting, limiter));
    scope.use(reportUnenforcedKey(pools.lan, admission, config.gossip, platform));
    const failures = new CallFailureReporter({
      lan: pools.lan,
      limiter,
      rpc,
      servers,
      clock,
      signal: scope.signal,
    });
    const stored = await readEpochFile(platform.files, config.dataDir);
    const epochs = scope.use(
      new ClientEpochTracker(options, { lan: pools.lan, rpc, servers, stored }),
    );
    const readFloors = options.readFloors ?? new Map();
    const remote = new RemoteBackend({
      rpc,
      servers,
      platform,
      datacenter: config.datacenter,
      holdMs: config.rpcHoldTimeoutMs,
      timeoutMs: config.rpcClientTimeoutMs,
      defaultWaitMs: config.defaultQueryTimeMs,
      readFloors,
      getRoundTripMs: (name) => pools.lan.getRoundTripMs(name),
      onFailure: () => failures.recordFailure(),
      noServersError: () =>
        new KvorumError(
          "internal",
          `No known Consul servers${epochs.hasRefusedServers ? OTHER_HISTORY_HINT : ""}`,
          { cause: new NoLeaderError() },
        ),
    });
    scope.use(trackServers(pools, epochs, remote, options));
    const backends = await openAgentBackends(
      { ...options, readFloors },
      { store: remote, live, pools, scope },
    );
    const client = createRunningClient(options, {
      id,
      pools,
      servers,
      backends,
      live,
      stopping,
      security,
      admission,
      rpc,
    });
    client.opened(await startAgentComponents(client, options, scope, { backends, security }));
    stopping.checkpoint();
    const heldTokens = scope.use(new HeldTokenWatcher(client, platform));
    scope.use(reportRepeatedWarnings(client, heldTokens, platform));
    if (config.tls.autoEncrypt)
      scope.spawn("certificate", (signal) =>
        runCertificateRenewal(
          client,
          { clock, jobs, logger, store: createIdentityStore(options) },
          signal,
        ),
      );
    await startConfiguredJoins({
      config,
      platform,
      pools,
      scope,
      onExhausted: () => stopping.begin("not-joined"),
    });
    stopping.checkpoint();
    stopping.markStarted({
      depart: () => client.depart(),
      reload: () => client.reload(),
      beforeStop: options.beforeStop,
    });
    logger.info("Client started", { id, name: config.nodeName, address: pools.lan.address });
    return client;
  } catch (error) {
    throw await stopping.cleanUpFailedStart(error);
  }
}

/**
 * Keeps the server list in sync with the gossip pool. Its order is restored periodically, so that a
 * server that recovers from an outage gets its share of clients again.
 */
function trackServers(
  { lan }: GossipPools,
  epochs: ClientEpochTracker,
  remote: RemoteBackend,
  { config, platform }: NodeOptions,
): Disposable {
  const { clock, random } = platform;
  const hasRelay = isRelaying(config);
  const toServer = (member: PoolMember): LanPoolMember | undefined => {
    // Only a relay knows whether the store of migrating servers is active.
    if (!hasRelay && member.tags.get("role") !== "consul") return undefined;
    const agent = toLanPoolMember(member, config.datacenter, hasRelay);
    return agent?.server === true ? agent : undefined;
  };
  const pauseMs = (): number =>
    SERVER_REBALANCE_INTERVAL_MS + random.int(SERVER_REBALANCE_JITTER_MS);
  const rebalancing = new RecurringTask({
    clock,
    job: platform.jobs.add({ name: "server rebalancing" }),
    run: () => remote.rebalance(),
    pauseMs,
    failed: (error) => platform.log.logger.warn("Failed to rebalance the servers", { error }),
  });
  rebalancing.next(pauseMs());
  const watch = watchSelectedMembers(lan, toServer, (servers) => epochs.setMembers(servers));
  return {
    [Symbol.dispose]: () => {
      watch[Symbol.dispose]();
      rebalancing[Symbol.dispose]();
    },
  };
}

/**
 * Returns a function that persists renewed certificates, so that an `auto_config` agent restarts
 * with the latest one.
 */
function createIdentityStore({
  config,
  platform,
}: NodeOptions): (identity: AgentIdentity) => Promise<void> {
  return async (identity) => {
    if (config.autoConfig.enabled)
      await saveRenewedIdentity(platform.files, config.dataDir, identity);
  };
}

interface ClientDeps {
  readonly id: NodeId;
  readonly pools: GossipPools;
  readonly servers: ServerList;
  readonly backends: AgentBackends;
  readonly live: ReloadableSettings;
  readonly stopping: ShutdownController;
  readonly security: AgentTlsManager;
  readonly admission: PeerAdmission;
  readonly rpc: RpcTransport;
}

function createRunningClient(
  options: NodeOptions,
  { id, pools, servers, backends, live, stopping, security, admission, rpc }: ClientDeps,
): RunningClient & AgentHandle {
  const depart = (): Promise<void> => leaveGossipPools(pools);
  const deps = { id, rpc, live, security, admission, stopping, depart };
  return Object.assign(createAgentHandle(options, deps), {
    backend: backends.common,
    ownBackend: backends.own,
    answers: backends.answers,
    tokens: backends.tokens,
    callers: buildCallerPolicy(options, backends.common),
    pools,
    knownServers: () => servers.size,
    requestIdentity: () => requestAgentCertificate(rpc, servers),
  });
}
