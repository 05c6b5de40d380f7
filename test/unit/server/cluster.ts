import { openInMemoryStorage } from "../../../src/cluster/storage/index.ts";
import type { RuntimeConfig } from "../../../src/daemon/config/index.ts";
import { readMigrationSettings } from "../../../src/daemon/config/migration.ts";
import { ConfigReader } from "../../../src/daemon/config/reader.ts";
import { readSettings } from "../../../src/daemon/config/table/entry.ts";
import {
  HTTP_CONNECTION_SETTINGS,
  NEWER_CONSUL_SETTINGS,
  REQUEST_LIMIT_SETTINGS,
} from "../../../src/daemon/config/table/newer-consul.ts";
import {
  type NodeOptions,
  type OpenedStorage,
  openNodeStorage,
  type RunningServer,
  startServerAgent,
} from "../../../src/daemon/roles/index.ts";
import { createRealPlatform } from "../../../src/lib/platform/index.ts";
import { asNodeId } from "../../../src/lib/util/ids.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import { TickingClock } from "../../support/ticking-clock.ts";
import { until } from "../../support/until.ts";

export const READ = {
  datacenter: "",
  token: "",
  consistency: "default",
  maxStaleMs: undefined,
  minIndex: 0,
  maxWaitMs: 0,
  filter: "",
} as const;
export const WRITE = { datacenter: "", token: "" } as const;

/** Returns a complete server configuration, with `changes` applied. */
export function createServerConfig(
  number: number,
  changes: Partial<RuntimeConfig> = {},
): RuntimeConfig {
  const defaults = new ConfigReader({});
  return {
    ...readSettings(defaults, NEWER_CONSUL_SETTINGS),
    requestLimits: readSettings(defaults, REQUEST_LIMIT_SETTINGS),
    devMode: false,
    server: true,
    datacenter: "dc1",
    primaryDatacenter: "dc1",
    nodeName: `s${number}`,
    nodeId: `00000000-0000-4000-8000-00000000000${number}`,
    nodeMeta: {},
    dataKeyFile: "",
    dataDir: "",
    bootstrap: false,
    bootstrapExpect: 0,
    bootstrapConfigEntries: [],
    acme: { email: "", directory: "", isLetsEncrypt: false, caFile: "", domains: [] },
    migration: readMigrationSettings(defaults),
    backup: {
      directory: "",
      repository: "",
      passwordFile: "",
      environmentFile: "",
      intervalMs: 0,
      isContinuous: false,
      retainDays: 14,
      retainMonths: 12,
      retain: 0,
    },
    engine: {
      host: "",
      api: "",
      processes: false,
      isStoreOnly: false,
      podLogFiles: false,
      protectsIdleVolumes: false,
      ingressPorts: { http: 80, https: 443 },
      publishPath: "agent",
      taskPortAllowedCidrs: [],
      hasIngressAccessLog: false,
      ingressTrustedProxies: [],
      proxyProcesses: 1,
      proxyGracePeriodMs: 0,
    },
    access: {
      enabled: false,
      defaultPolicy: "allow",
      downPolicy: "extend-cache",
      enableKeyListPolicy: false,
      enableHostPolicy: false,
      journalValues: true,
      tokenTtlMs: 30_000,
      persistTokens: false,
      replicatesTokens: false,
      tokens: {
        master: "",
        agent: "",
        agentMaster: "",
        default: "",
        replication: "",
        dns: "",
        configFileRegistration: "",
        externalChecks: "",
      },
    },
    bindAddr: "127.0.0.1",
    advertiseAddr: "127.0.0.1",
    advertiseAddrWan: "127.0.0.1",
    clientAddrs: [],
    kubernetes: { address: "127.0.0.1", port: -1 },
    ports: {
      server: 0,
      http: -1,
      https: -1,
      dns: -1,
      grpc: -1,
      kubernetes: -1,
      kubelet: -1,
      serfLan: -1,
      serfWan: -1,
    },
    rpcBind: "127.0.0.1:0",
    rpcAdvertise: "127.0.0.1:0",
    taggedAddresses: {
      lan: "127.0.0.1",
      lan_ipv4: "127.0.0.1",
      wan: "127.0.0.1",
      wan_ipv4: "127.0.0.1",
    },
    dns: {
      listen: [],
      domain: "consul",
      altDomain: "",
      allowStale: true,
      maxStaleMs: 315_360_000_000,
      nodeTtlS: 0,
      serviceTtlS: {},
      onlyPassing: false,
      failOpen: false,
      enableTruncate: false,
      disableCompression: false,
      aRecordLimit: 0,
      udpAnswerLimit: 3,
      nodeMetaTxt: true,
      soa: { refresh: 3600, retry: 600, expire: 86_400, minTtl: 0 },
      useCache: false,
      cacheMaxAgeMs: 0,
      recursors: [],
      recursorStrategy: "sequential",
      recursorTimeoutMs: 2_000,
      translateWanAddrs: false,
    },
    agent: {
      externalChecks: false,
      checkUpdateIntervalMs: 300_000,
      checkOutputMaxBytes: 0,
      discardCheckOutput: false,
      deregisterMinMs: 0,
      reapIntervalMs: 0,
      fullSyncIntervalMs: 0,
      remotePrograms: false,
      remoteExec: false,
      localPrograms: false,
      sidecarPorts: { min: 21_000, max: 21_255 },
    },
    gossip: {
      lan: undefined,
      wan: undefined,
      allowedNetworks: { lan: [], wan: [] },
      hostNetworks: [],
      encrypt: "",
      verifyIncoming: true,
      verifyOutgoing: true,
      keyringFile: false,
      coordinates: { enabled: true, ratePerSecond: 64, intervalMinMs: 15_000, flushMs: 5_000 },
    },
    audit: [],
    raft: {
      multiplier: 1,
      snapshotThreshold: 8192,
      snapshotIntervalMs: 5_000,
      trailingLogs: 1_024,
    },
    autopilot: {
      cleanupDeadServers: true,
      lastContactThresholdMs: 200,
      maxTrailingLogs: 250,
      minQuorum: 0,
      serverStabilizationTimeMs: 100,
      redundancyZoneTag: "",
      disableUpgradeMigration: false,
      upgradeVersionTag: "",
    },
    limits: {
      httpMaxConnsPerClient: 0,
      httpMaxRequestsPerClient: 0,
      httpMaxBytesPerClient: 0,
      httpsHandshakeTimeoutMs: 5_000,
      rpcHandshakeTimeoutMs: 5_000,
      rpcMaxConnsPerClient: 100,
      rpcRate: -1,
      rpcMaxBurst: 1_000,
      kvMaxValueBytes: 524_288,
      storeQuotaBytes: 0,
      kvPrefixQuotaBytes: {},
      txnMaxReqBytes: 524_288,
    },
    http: {
      connectionLimits: readSettings(defaults, HTTP_CONNECTION_SETTINGS),
      listen: [],
      secureListen: [],
      blockEndpoints: [],
      responseHeaders: {},
      allowWriteHttpFrom: [],
      allowAdminFrom: [],
      allowedHosts: [],
      useCache: true,
      unixSocket: { user: "", group: "", mode: "" },
      debug: false,
      disableUnprintableCharFilter: false,
    },
    tls: {
      certFile: "",
      keyFile: "",
      caFile: "",
      caPath: "",
      https: {
        certFile: "",
        keyFile: "",
        caFile: "",
        caPath: "",
        verifyIncoming: false,
        minVersion: "TLSv1.2",
        ciphers: "",
      },
      defaultMinVersion: "TLSv1.2",
      verifyIncoming: false,
      verifyOutgoing: false,
      verifyServerHostname: false,
      autoEncrypt: false,
      givesCertificates: false,
      minVersion: "TLSv1.2",
      ciphers: "",
      preferOurCiphers: false,
      forChecks: false,
      serverName: "",
    },
    autoConfig: {
      enabled: false,
      introToken: "",
      introTokenFile: "",
      serverAddresses: [],
      authorization: undefined,
    },
    log: {
      level: "error",
      json: false,
      file: "",
      rotateBytes: 0,
      rotateMs: 0,
      rotateMaxFiles: 0,
      syslog: false,
      syslogFacility: "",
    },
    telemetry: {
      disableHostname: true,
      metricsPrefix: "consul",
      prometheusRetentionMs: 0,
      filterDefault: true,
      prefixFilter: [],
      statsdAddress: "",
      statsiteAddress: "",
      dogstatsdAddress: "",
      dogstatsdTags: [],
    },
    join: {
      startJoin: [],
      retryJoin: [],
      retryIntervalMs: 1_000,
      retryMax: 0,
      startJoinWan: [],
      retryJoinWan: [],
      lookups: [],
      lookupsWan: [],
      retryIntervalWanMs: 1_000,
      retryMaxWan: 0,
      rejoinAfterLeave: false,
    },
    ui: { enabled: false, dir: "", contentPath: "/ui/" },
    sessionTtlMinMs: 200,
    defaultQueryTimeMs: 300_000,
    maxQueryTimeMs: 3_600_000,
    discoveryMaxStaleMs: 0,
    leaveDrainTimeMs: 0,
    rpcHoldTimeoutMs: 4_000,
    leaveOnTerminate: false,
    skipLeaveOnInterrupt: true,
    pidFile: "",
    shutdownTimeoutMs: 60_000,
    services: [],
    checks: [],
    watches: [],
    warnings: [],
    merged: {},
    explicit: {},
    ...changes,
  };
}

/** An in-process cluster with real sockets and in-memory storage. */
export class TestCluster implements AsyncDisposable {
  readonly #scope = new Scope();
  readonly nodes: RunningServer[] = [];
  /** Logged warnings, each prefixed with the server's name. */
  readonly warnings: string[] = [];
  readonly #options: Pick<NodeOptions, "orchestrator" | "logVersion">;
  #clock: TickingClock | undefined;

  constructor(options: Pick<NodeOptions, "orchestrator" | "logVersion"> = {}) {
    this.#options = options;
  }

  /** Starts a cluster of `count` voters. */
  static async start(
    count: number,
    changes: Partial<RuntimeConfig> = {},
    more: Pick<NodeOptions, "orchestrator" | "logVersion"> = {},
  ): Promise<TestCluster> {
    const cluster = new TestCluster(more);
    if (count > 1) {
      // A leader that detects a stall of its event loop transfers leadership. Hide stalls, so that
      // the leader changes only when the test causes it.
      cluster.#clock = new TickingClock();
      cluster.#scope.use(cluster.#clock.start());
    }
    const first = await cluster.add(1, { ...changes, bootstrap: true });
    await until(
      "the first server is the leader",
      () => first.raft.status().role === "leader",
      10_000,
      5,
    );
    for (let number = 2; number <= count; number++) {
      const node = await cluster.add(number, changes);
      await first.backend.call("Operator.RaftAddPeer", {
        address: node.rpcAddress,
        options: WRITE,
      });
    }
    if (count > 1) await cluster.waitForVoters(count);
    return cluster;
  }

  async add(number: number, changes: Partial<RuntimeConfig> = {}): Promise<RunningServer> {
    const debug = process.env["KVORUM_TEST_LOG"] === "debug";
    const write = (text: string): void => {
      if (text.includes("[WARN]")) this.warnings.push(`s${number} ${text}`);
      if (debug || text.includes("[ERROR]")) process.stderr.write(`s${number} ${text}`);
    };
    const platform = createRealPlatform(this.#scope, {
      log: { level: debug ? "debug" : "warn", write },
    });
    const config = createServerConfig(number, changes);
    const { signals: _signals, ...world } = platform;
    const node = await startServerAgent({
      config,
      platform: { ...world, clock: this.#clock ?? world.clock },
      ...this.#options,
      openStorage: config.dataDir === "" ? openMemoryStorage : openNodeStorage,
    });
    this.nodes.push(node);
    this.#scope.use(node);
    return node;
  }

  get leader(): RunningServer {
    const leader = this.nodes.find((node) => node.raft.status().role === "leader");
    if (leader === undefined) throw new Error("There is no leader");
    return leader;
  }

  get followers(): readonly RunningServer[] {
    return this.nodes.filter((node) => node.raft.status().role !== "leader");
  }

  /** Stops a server. A leader transfers leadership first. */
  async stop(node: RunningServer): Promise<void> {
    this.nodes.splice(this.nodes.indexOf(node), 1);
    await node[Symbol.asyncDispose]();
  }

  async waitForVoters(voters: number): Promise<void> {
    await until(
      `the cluster has ${voters} voters`,
      () =>
        this.nodes.every(
          (node) =>
            node.raft.status().configuration.servers.filter((server) => server.suffrage === "voter")
              .length === voters,
        ),
      60_000,
      10,
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scope[Symbol.asyncDispose]();
  }
}

async function openMemoryStorage({
  wantedId,
}: {
  readonly wantedId: string;
}): Promise<OpenedStorage> {
  const raft = openInMemoryStorage();
  return { id: asNodeId(wantedId), raft, [Symbol.asyncDispose]: () => raft[Symbol.asyncDispose]() };
}
