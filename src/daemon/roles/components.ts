import { ConsumerRegistry } from "../../agent/consumers/index.ts";
import { CoordinateReporter, type LocalAgent, RemoteExec } from "../../agent/discovery/index.ts";
import type { WatchManager } from "../../agent/watch/index.ts";
import { type HttpServer, startHttpServer, startTaskEndpoint } from "../../api/consul/index.ts";
import type { DnsServer } from "../../api/dns/index.ts";
import type { RpcTransport } from "../../cluster/rpc/index.ts";
import type { CertificateKeyPair } from "../../lib/pki/index.ts";
import { createStallLogger } from "../../lib/platform/index.ts";
import type { Scope } from "../../lib/util/scope.ts";
import {
  formatServingFault,
  RELOAD_FAILURE_TAG,
  type RpcBackend,
  SERVING_FAULT_TAG,
} from "../../model/index.ts";
import type { AgentTokens } from "../config/index.ts";
import { createDnsDenialExplainer } from "./access/dns-denials.ts";
import { type AgentAcls, openAgentAcls } from "./access/open.ts";
import { createAgentApi } from "./agent-api.ts";
import type { AgentTlsManager } from "./agent-security.ts";
import { runAutoReload } from "./auto-reload.ts";
import type { AgentBackends } from "./backends.ts";
import { runHttpsIssuer } from "./certificates/https-certificate.ts";
import { startDnsIfConfigured } from "./dns.ts";
import { startHostMetrics } from "./host-metrics.ts";
import { buildHttpConfig } from "./http-config.ts";
import {
  getConfiguredCertificate,
  getPendingCertificate,
  loadHttpsCredentials,
  loadHttpsOptions,
  MISSING_CERTIFICATE_MESSAGE,
} from "./https.ts";
import { startInodeCheck } from "./jobs/inode-check.ts";
import { startKeyCheck } from "./jobs/key-check.ts";
import { startVitalChecks } from "./jobs/vital-checks.ts";
import { startLocalAgent } from "./local-agent.ts";
import type {
  HostAccessAuthorizer,
  NodeOptions,
  RunningAgent,
  RunningClient,
  RunningServer,
} from "./options.ts";
import { setTag } from "./self-reports.ts";
import { ServingMonitor } from "./serving-monitor.ts";
import { startWatches } from "./watches.ts";

/**
 * An agent's local components: its services and checks and, if configured, HTTP, DNS and watches.
 */
export interface AgentComponents {
  readonly consumers: ConsumerRegistry;
  readonly local: LocalAgent;
  readonly http: HttpServer | undefined;
  readonly access: HostAccessAuthorizer | undefined;
  reloadTokens(configured: AgentTokens): Promise<void>;
  /** The running watches, or `undefined` if the HTTP API that they query is disabled. */
  readonly watches: WatchManager | undefined;
  readonly dns: DnsServer | undefined;
  /** Tells the servers whether the last reload of the configuration has failed. */
  readonly reportReload: (hasFailed: boolean) => void;
  readonly openTaskEndpoint: RunningAgent["openTaskEndpoint"];
}

/**
 * Starts the components common to servers and clients: local services and checks, gossip event
 * handling and the listeners.
 */
export async function startAgentComponents(
  agent: RunningServer | RunningClient,
  options: NodeOptions,
  scope: Scope,
  {
    backends,
    security,
    rpc,
  }: {
    readonly rpc?: Pick<RpcTransport, "onRefusal">;
    readonly security: AgentTlsManager;
    readonly backends: AgentBackends;
  },
): Promise<AgentComponents> {
  const { config, platform } = options;
  const { pools, tokens } = agent;
  const { relay, isOutage } = backends;
  const acls = await openAgentAcls({ backend: agent.backend, isOutage, tokens, config, platform });
  let startChecks = (): void => {};
  const listening = new Promise<void>((resolve) => {
    startChecks = resolve;
  });
  const local = await startLocalAgent(agent, { backend: backends.own, listening }, options, scope);
  const backups =
    config.backup.repository === ""
      ? undefined
      : await import("../../workloads/daemon/backup-repository.ts");
  const store = backups?.createBackupStore(
    backups.openRepository(config, platform),
    platform.clock,
    scope.signal,
  );
  const agentApi = createAgentApi(agent, options, {
    local,
    backups: store,
    remoteExec: config.agent.remoteExec
      ? scope.use(remoteExec(agent, backends.own, options))
      : undefined,
  });
  if (pools !== undefined) {
    const { lan } = pools;
    scope.use(lan.onEvent((event) => agentApi.receive(event)));
    if (config.gossip.coordinates.enabled)
      scope.use(
        new CoordinateReporter({
          nodeName: config.nodeName,
          coordinate: () => lan.coordinate(),
          members: () => lan.members().length,
          intervalMinMs: config.gossip.coordinates.intervalMinMs,
          ratePerSecond: config.gossip.coordinates.ratePerSecond,
          backend: backends.own,
          platform,
          logger: platform.log.logger.named("agent"),
        }),
      );
  }
  startOptionalTasks(agent, options, scope);
  const monitor = scope.use(startServingMonitor(agent, options));
  const { access } = acls;
  const dns = await startDns(agent, { backends, access, local, monitor }, options, scope);
  security.ownHttpsCertificate = getPendingCertificate(options);
  const secure = await loadHttpsOptions(config, platform.files, security.issuedForHttps);
  security.httpsCertificate = getConfiguredCertificate(config, secure?.credentials);
  if (config.http.secureListen.length > 0 && secure === undefined)
    platform.log.logger.named("agent").warn(`HTTPS is off: ${MISSING_CERTIFICATE_MESSAGE}`);
  if (rpc !== undefined) rpc.onRefusal = (detail) => monitor.recordRefusal(detail);
  const common = { outcomes: monitor, agent: agentApi, config: buildHttpConfig(config), platform };
  const openEndpoint: RunningAgent["openTaskEndpoint"] = (address, namespace) =>
    startTaskEndpoint({ ...common, backend: agent.backend, listenAddresses: [address], namespace });
  const openTaskEndpoint = relay === undefined ? openEndpoint : undefined;
  const reportReload = (hasFailed: boolean): void =>
    pools && setTag(pools.lan, RELOAD_FAILURE_TAG, hasFailed ? "1" : undefined);
  const consumers = scope.use(
    new ConsumerRegistry({
      nodeName: config.nodeName,
      backend: backends.own,
      platform,
      logger: platform.log.logger.named("agent"),
    }),
  );
  const components = {
    consumers,
    reportReload,
    reloadTokens: acls.reloadTokens,
    local,
    access,
    dns,
    openTaskEndpoint,
  };
  if (config.http.listen.length === 0 && secure === undefined) {
    startChecks();
    return { ...components, http: undefined, watches: undefined };
  }
  const cache = config.http.useCache ? backends.cache : undefined;
  const registry = relay === undefined ? consumers : undefined;
  const http = scope.use(
    await startHttpServer({
      ...common,
      backend: backends.createHttp(local),
      access,
      callers: agent.callers,
      cache,
      consumers: registry,
      listenAddresses: config.http.listen,
      secure,
      replaceRoutes: relay && ((context) => relay.start(context, () => tokens.forRequests)),
    }),
  );
  if (security.ownHttpsCertificate !== undefined && "raft" in agent)
    startHttpsIssuer(agent, { http, security }, options, scope);
  startChecks();
  const watches =
    http.addresses.length > 0 ? await startWatches(http, registry, options, scope) : undefined;
  scope.use(tokens.onChange(() => watches?.retryNow()));
  return { ...components, http, watches };
}

interface DnsDeps {
  readonly backends: AgentBackends;
  readonly access: AgentAcls["access"];
  readonly local: LocalAgent;
  readonly monitor: ServingMonitor;
}

/** Starts DNS, whose answers follow its token and the permissions of that token. */
async function startDns(
  { pools, tokens }: RunningServer | RunningClient,
  { backends, access, local, monitor }: DnsDeps,
  options: NodeOptions,
  scope: Scope,
): Promise<DnsServer | undefined> {
  const { config, platform } = options;
  const { answers } = backends;
  const dns = await startDnsIfConfigured({
    options,
    outcomes: monitor,
    explainEmptyLookup:
      access &&
      createDnsDenialExplainer({
        platform,
        resolveDnsToken: () => access.authorizer(tokens.forDns),
        listNodeNames: () => pools?.lan.members().map(({ name }) => name) ?? [],
      }),
    backend: backends.common,
    getToken: () => (config.access.enabled ? tokens.forDns : ""),
    answers,
    members: pools?.lan,
    registrations: local,
    scope,
  });
  if (dns === undefined || !config.access.enabled) return dns;
  let dnsToken = tokens.forDns;
  scope.use(
    tokens.onChange(() => {
      if (tokens.forDns !== dnsToken) dns.clearCache();
      dnsToken = tokens.forDns;
    }),
  );
  return dns;
}

function startHttpsIssuer(
  agent: RunningServer,
  { http, security }: { readonly http: HttpServer; readonly security: AgentTlsManager },
  { config, platform }: NodeOptions,
  scope: Scope,
): void {
  const getCluster = () => agent.state.workloads.cluster().value;
  const install = async (pair: CertificateKeyPair): Promise<void> => {
    security.ownHttpsCertificate = pair;
    const current = { ...config, tls: security.settings };
    http.changeCredentials(await loadHttpsCredentials(current, platform.files, pair));
  };
  scope.spawn("HTTPS certificate", (signal) =>
    runHttpsIssuer(
      { config, ownNames: agent.callers.ownNames, platform, getCluster, install },
      signal,
    ),
  );
}

function startServingMonitor(
  agent: RunningServer | RunningClient,
  { platform }: NodeOptions,
): ServingMonitor {
  const lan = agent.pools?.lan;
  return new ServingMonitor({
    platform,
    isOutOfDescriptors: () => platform.machine?.isOutOfDescriptors() ?? false,
    getDiskWriteMs: () => ("raft" in agent ? agent.raft.status().diskWriteMs : 0),
    report: (fault) => lan && setTag(lan, SERVING_FAULT_TAG, fault && formatServingFault(fault)),
  });
}

function startOptionalTasks(
  agent: RunningServer | RunningClient,
  { config, platform, readConfig, encryption }: NodeOptions,
  scope: Scope,
): void {
  if (encryption !== undefined) scope.use(startKeyCheck(encryption, platform, () => agent.config));
  const logStall = createStallLogger(platform.log.logger.named("runtime"), platform.clock);
  if (platform.loopLag !== undefined) scope.use(platform.loopLag.onStall(logStall));
  if (platform.machine !== undefined)
    scope.use(startVitalChecks(platform, platform.machine, agent.pools?.lan.address));
  if (config.dataDir !== "" && platform.machine !== undefined)
    startInodeCheck(platform, config.dataDir, scope);
  if (config.hostMetrics && platform.machine !== undefined)
    scope.use(startHostMetrics(platform.machine, platform));
  if (config.autoReload && readConfig !== undefined)
    scope.spawn("automatic reload", (signal) =>
      runAutoReload({ platform, readConfig, reload: () => agent.reload() }, signal),
    );
}

function remoteExec(
  agent: RunningServer | RunningClient,
  backend: RpcBackend,
  { config, platform }: NodeOptions,
): RemoteExec {
  const { clock, processes, log } = platform;
  return new RemoteExec({
    nodeName: config.nodeName,
    backend,
    clock,
    processes,
    checkMayRun: agent.checkMayRunWorkloads,
    logger: log.logger.named("agent"),
  });
}
