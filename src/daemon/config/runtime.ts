import type { LogLevel } from "../../lib/platform/index.ts";
import type { ConfigEntryInput } from "../../model/index.ts";
import type { AcmeSettings } from "../../model/workload/index.ts";
import type { AclConfig } from "./acl.ts";
import type { AgentSettings } from "./agent.ts";
import type { AuditSink } from "./audit.ts";
import type { AutoConfig } from "./auto-config.ts";
import type { BackupSettings } from "./backup.ts";
import type { DnsConfig } from "./dns.ts";
import type { ListenAddress } from "./ip.ts";
import type { JoinLookup } from "./join-lookup.ts";
import type { MigrationSettings } from "./migration.ts";
import type { SettingsTree } from "./settings.ts";
import type { AUTOPILOT_SETTINGS, JOIN_SETTINGS, RAFT_SETTINGS } from "./table/cluster.ts";
import type { SettingValues } from "./table/entry.ts";
import type { COORDINATE_SETTINGS, LAN_TIMING_SETTINGS } from "./table/gossip.ts";
import type {
  HTTP_SETTINGS,
  LIMIT_SETTINGS,
  UI_SETTINGS,
  UNIX_SOCKET_SETTINGS,
} from "./table/http.ts";
import type { LOG_SETTINGS, TELEMETRY_SETTINGS } from "./table/log.ts";
import type {
  HTTP_CONNECTION_SETTINGS,
  NEWER_CONSUL_SETTINGS,
  REQUEST_LIMIT_SETTINGS,
} from "./table/newer-consul.ts";
import type { GENERAL_SETTINGS } from "./table/node.ts";
import type { TlsSettings } from "./tls.ts";

/** The `ports` settings. -1 disables a port. */
export interface PortSettings {
  readonly server: number;
  readonly http: number;
  readonly https: number;
  readonly dns: number;
  readonly grpc: number;
  readonly kubernetes: number;
  readonly kubelet: number;
  readonly serfLan: number;
  readonly serfWan: number;
}

type AutopilotSettings = SettingValues<typeof AUTOPILOT_SETTINGS>;

/** Raft settings. `multiplier` scales all Raft timeouts. */
type RaftSettings = SettingValues<typeof RAFT_SETTINGS>;

type LimitSettings = SettingValues<typeof LIMIT_SETTINGS>;

export interface HttpSettings extends SettingValues<typeof HTTP_SETTINGS> {
  readonly connectionLimits: SettingValues<typeof HTTP_CONNECTION_SETTINGS>;
  readonly listen: readonly ListenAddress[];
  /** HTTPS listen addresses. Empty if HTTPS is disabled. */
  readonly secureListen: readonly ListenAddress[];
  /** Owner, group and octal mode of Unix sockets. An empty value keeps the system default. */
  readonly unixSocket: SettingValues<typeof UNIX_SOCKET_SETTINGS>;
}

export interface LogSettings extends SettingValues<typeof LOG_SETTINGS> {
  readonly level: LogLevel;
}

type TelemetrySettings = SettingValues<typeof TELEMETRY_SETTINGS>;

interface JoinSettings extends SettingValues<typeof JOIN_SETTINGS> {
  /** The auto-join entries of `retry_join`. `retryJoin` holds only its addresses. */
  readonly lookups: readonly JoinLookup[];
  readonly lookupsWan: readonly JoinLookup[];
}

/** One gossip pool of this agent. */
export interface GossipPoolSettings {
  /** The `ip:port` to listen on over UDP and TCP, and the one advertised to other members. */
  readonly bind: ListenAddress;
  readonly advertise: ListenAddress;
  /** Time after which a failed member is removed. */
  readonly reconnectTimeoutMs: number;
  /** Overrides from `gossip_lan` or `gossip_wan`. `undefined` keeps the default. */
  readonly timing: { readonly [K in keyof typeof LAN_TIMING_SETTINGS]: number | undefined };
}

export interface GossipSettings {
  /**
   * The LAN pool's settings, or `undefined` if `ports.serf_lan` is -1, in which case the agent
   * cannot discover other members.
   */
  readonly lan: GossipPoolSettings | undefined;
  /** The WAN pool's settings, or `undefined` on a client or if `ports.serf_wan` is -1. */
  readonly wan: GossipPoolSettings | undefined;
  /** The CIDR blocks that the operator has named for the peers of each pool. */
  readonly allowedNetworks: Readonly<Record<"lan" | "wan", readonly string[]>>;
  /** The CIDR blocks of this machine's interfaces. */
  readonly hostNetworks: readonly string[];
  /** The base64 gossip encryption key, or empty for none. A keyring file takes precedence. */
  readonly encrypt: string;
  readonly verifyIncoming: boolean;
  readonly verifyOutgoing: boolean;
  /** Whether the keyring is persisted in the data directory. */
  readonly keyringFile: boolean;
  /** Controls how agents report their network coordinates to the servers. */
  readonly coordinates: SettingValues<typeof COORDINATE_SETTINGS> & { readonly enabled: boolean };
}

/** Web UI settings. `contentPath` begins and ends with a slash. */
type UiSettings = SettingValues<typeof UI_SETTINGS>;

/** Settings for using and serving the Docker Engine API. */
export interface EngineSettings {
  /**
   * Address of the local container engine: `unix://PATH` or `tcp://HOST:PORT`. `none` disables
   * containers, and an empty string enables auto-detection.
   */
  readonly host: string;
  /**
   * Address on which to serve the cluster-wide Engine API, in the same format. If empty, there is
   * no dedicated listener.
   */
  readonly api: string;
  /**
   * Whether tasks with the image `process` may run as plain processes on this node. Enabled by
   * default in dev mode.
   */
  readonly processes: boolean;
  /** Whether the orchestrator stays off, unless the cluster already has workloads. */
  readonly isStoreOnly: boolean;
  /** Whether pods have log files even if no task on this node collects them. */
  readonly podLogFiles: boolean;
  /** Whether an idle container mounts the node's volumes, so that Docker cannot prune them. */
  readonly protectsIdleVolumes: boolean;
  /** Selects whether the agent or the kernel forwards connections from published ports to tasks. */
  readonly publishPath: "auto" | "agent" | "kernel";
  /** The ports on which this node serves HTTP routes. A port that is not positive is disabled. */
  readonly ingressPorts: { readonly http: number; readonly https: number };
  /** The networks of the proxies whose forwarding headers the ingress proxy trusts. */
  readonly ingressTrustedProxies: readonly string[];
  readonly hasIngressAccessLog: boolean;
  /** The number of processes that serve published ports and HTTP routes. */
  readonly proxyProcesses: number;
  /** How long those processes keep serving without an agent. */
  readonly proxyGracePeriodMs: number;
  /**
   * CIDR blocks that may connect to the ports that tasks expose on this node. Cluster nodes may
   * always connect.
   */
  readonly taskPortAllowedCidrs: readonly string[];
}

/**
 * The complete configuration of an agent, merged, validated and frozen. All durations are in
 * milliseconds.
 */
export interface RuntimeConfig
  extends SettingValues<typeof GENERAL_SETTINGS>,
    SettingValues<typeof NEWER_CONSUL_SETTINGS> {
  readonly devMode: boolean;
  /** Where a server listens for the Kubernetes API. A port of -1 disables it. */
  readonly kubernetes: { readonly address: string; readonly port: number };
  readonly server: boolean;
  readonly datacenter: string;
  readonly primaryDatacenter: string;
  readonly nodeName: string;
  /** A UUID. If empty, the ID is loaded from the data directory or generated. */
  readonly nodeId: string;
  /** Empty in `-dev` mode, where all state is kept in memory. */
  readonly dataDir: string;

  /** Allows the server to elect itself leader without any peers. */
  readonly bootstrap: boolean;
  /**
   * Number of servers to wait for before the first election, or 0 to disable. A configured value of
   * 1 sets `bootstrap` instead.
   */
  readonly bootstrapExpect: number;

  /** An IP address, which may be `0.0.0.0` or `::`. */
  readonly bindAddr: string;
  /** The IP address that other members use to reach this agent. Never `0.0.0.0`. */
  readonly advertiseAddr: string;
  readonly advertiseAddrWan: string;
  /** IP addresses to listen on for client requests. */
  readonly clientAddrs: readonly string[];
  readonly ports: PortSettings;
  /** The `ip:port` of the server RPC listener, and the one advertised to other servers. */
  readonly rpcBind: ListenAddress;
  readonly rpcAdvertise: ListenAddress;
  readonly taggedAddresses: Readonly<Record<string, string>>;
  readonly gossip: GossipSettings;

  readonly backup: BackupSettings;
  readonly migration: MigrationSettings;
  readonly acme: AcmeSettings;
  readonly bootstrapConfigEntries: readonly ConfigEntryInput[];
  readonly raft: RaftSettings;
  readonly autopilot: AutopilotSettings;
  readonly limits: LimitSettings;
  readonly requestLimits: SettingValues<typeof REQUEST_LIMIT_SETTINGS>;
  readonly http: HttpSettings;
  readonly tls: TlsSettings;
  readonly autoConfig: AutoConfig;
  readonly dns: DnsConfig;
  readonly log: LogSettings;
  /** Audit log files. */
  readonly audit: readonly AuditSink[];
  readonly telemetry: TelemetrySettings;
  readonly join: JoinSettings;
  readonly ui: UiSettings;
  readonly access: AclConfig;
  readonly agent: AgentSettings;
  readonly engine: EngineSettings;

  readonly leaveOnTerminate: boolean;
  readonly skipLeaveOnInterrupt: boolean;

  /** Raw service and check definitions from the configuration, which the agent registers. */
  readonly services: readonly SettingsTree[];
  readonly checks: readonly SettingsTree[];
  /** Raw watch definitions, including their handlers, which the agent runs. */
  readonly watches: readonly SettingsTree[];
  /**
   * Warnings to log at startup. Consul's warnings come first, followed by warnings about settings
   * that have no effect.
   */
  readonly warnings: readonly string[];
  /**
   * The merged settings by configuration key. Used by `agent/self` and for settings without a
   * dedicated field.
   */
  readonly merged: SettingsTree;
  /** The same without the defaults. */
  readonly explicit: SettingsTree;
}
