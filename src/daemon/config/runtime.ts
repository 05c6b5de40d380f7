import type { LogLevel } from "../../lib/platform/index.ts";
import type { AccessConfig } from "./access.ts";
import type { AgentSettings } from "./agent.ts";
import type { AuditSink } from "./audit.ts";
import type { AutoConfig } from "./auto-config.ts";
import type { DnsConfig } from "./dns.ts";
import type { ListenAddress } from "./ip.ts";
import type { Definition } from "./settings.ts";
import type { AUTOPILOT, JOIN, RAFT } from "./table/cluster.ts";
import type { ValuesOf } from "./table/entry.ts";
import type { COORDINATES, LAN_TIMING } from "./table/gossip.ts";
import type { HTTP, LIMITS, UI, UNIX_SOCKETS } from "./table/http.ts";
import type { LOG, TELEMETRY } from "./table/log.ts";
import type { GENERAL } from "./table/node.ts";
import type { TlsSettings } from "./tls.ts";

/** Ports; -1 is off. Consul configuration docs, `ports`. */
export interface Ports {
  readonly server: number;
  readonly http: number;
  readonly https: number;
  readonly dns: number;
  readonly grpc: number;
  readonly serfLan: number;
  readonly serfWan: number;
}

export type AutopilotSettings = ValuesOf<typeof AUTOPILOT>;

/** `multiplier` scales every raft timeout. */
export type RaftSettings = ValuesOf<typeof RAFT>;

export type LimitSettings = ValuesOf<typeof LIMITS>;

export interface HttpSettings extends ValuesOf<typeof HTTP> {
  readonly listen: readonly ListenAddress[];
  /** Where HTTPS is spoken; empty: nowhere. */
  readonly secureListen: readonly ListenAddress[];
  /** Owner, group and octal mode of unix sockets; empty: as they come. */
  readonly unixSocket: ValuesOf<typeof UNIX_SOCKETS>;
}

export interface LogSettings extends ValuesOf<typeof LOG> {
  readonly level: LogLevel;
}

export type TelemetrySettings = ValuesOf<typeof TELEMETRY>;

export type JoinSettings = ValuesOf<typeof JOIN>;

/** One gossip pool of this agent. */
export interface PoolSettings {
  /** `ip:port` to listen on, UDP and TCP, and how others reach it. */
  readonly bind: ListenAddress;
  readonly advertise: ListenAddress;
  /** Networks in CIDR form that members may come from; empty: all. */
  readonly allowedNetworks: readonly string[];
  /** A failed member is forgotten after this. */
  readonly reconnectTimeoutMs: number;
  /** `gossip_lan` or `gossip_wan`; `undefined` leaves a knob as it is. */
  readonly timing: { readonly [K in keyof typeof LAN_TIMING]: number | undefined };
}

export interface GossipSettings {
  /** `undefined`: off (`ports.serf_lan` of -1); such an agent finds nobody by itself. */
  readonly lan: PoolSettings | undefined;
  /** `undefined` on clients, and where `ports.serf_wan` is -1. */
  readonly wan: PoolSettings | undefined;
  /** A key in base64; empty: none. What is in a keyring file counts more. */
  readonly encrypt: string;
  readonly verifyIncoming: boolean;
  readonly verifyOutgoing: boolean;
  /** Keys are kept in the data directory. */
  readonly keyringFile: boolean;
  /** How agents tell the servers where they are in the network. */
  readonly coordinates: ValuesOf<typeof COORDINATES> & { readonly enabled: boolean };
}

/** `contentPath` begins and ends with a slash. */
export type UiSettings = ValuesOf<typeof UI>;

/** How this agent meets Docker's Engine API. */
export interface EngineSettings {
  /** The engine that runs containers here, `unix://PATH` or `tcp://HOST:PORT`; `none`: no containers run here; empty: wherever there is one. */
  readonly host: string;
  /** Where the API is served for the whole cluster, in the same form; empty: nowhere of its own. */
  readonly api: string;
  /** Whether tasks may run as plain processes here: those whose image is `process`. A dev agent does unless told otherwise. */
  readonly processes: boolean;
  /** Containers kept ready, each with a network for a task. */
  readonly spareSandboxes: number;
  /** Who brings connections from published ports to tasks. */
  readonly publishPath: "auto" | "agent" | "kernel";
  /** CIDR blocks that may connect to the node ports of tasks, in addition to the cluster's nodes. */
  readonly taskPortAllowedCidrs: readonly string[];
}

/** The whole configuration of one agent, merged, checked and frozen. Every duration is in milliseconds. */
export interface RuntimeConfig extends ValuesOf<typeof GENERAL> {
  readonly devMode: boolean;
  readonly server: boolean;
  readonly datacenter: string;
  readonly primaryDatacenter: string;
  readonly nodeName: string;
  /** UUID text; empty: the one in the data directory, or a new one. */
  readonly nodeId: string;
  /** Empty with -dev: everything is kept in memory. */
  readonly dataDir: string;

  /** May elect itself with nobody else there. */
  readonly bootstrap: boolean;
  /** Number of servers to wait for before the first election; 0: none. Never 1 (that is `bootstrap`). */
  readonly bootstrapExpect: number;

  /** An IP; `0.0.0.0` and `::` are possible. */
  readonly bindAddr: string;
  /** The IP that others reach this agent by; never `0.0.0.0`. */
  readonly advertiseAddr: string;
  readonly advertiseAddrWan: string;
  /** IPs for client access. */
  readonly clientAddrs: readonly string[];
  readonly ports: Ports;
  /** `ip:port` of the server RPC listener and how other servers reach it. */
  readonly rpcBind: ListenAddress;
  readonly rpcAdvertise: ListenAddress;
  readonly taggedAddresses: Readonly<Record<string, string>>;
  readonly gossip: GossipSettings;

  readonly raft: RaftSettings;
  readonly autopilot: AutopilotSettings;
  readonly limits: LimitSettings;
  readonly http: HttpSettings;
  readonly tls: TlsSettings;
  readonly autoConfig: AutoConfig;
  readonly dns: DnsConfig;
  readonly log: LogSettings;
  /** Files that tell who changed what. */
  readonly audit: readonly AuditSink[];
  readonly telemetry: TelemetrySettings;
  readonly join: JoinSettings;
  readonly ui: UiSettings;
  readonly access: AccessConfig;
  readonly agent: AgentSettings;
  readonly engine: EngineSettings;

  readonly leaveOnTerminate: boolean;
  readonly skipLeaveOnInterrupt: boolean;

  /** Services and checks from the configuration, as written: the agent registers them. */
  readonly services: readonly Definition[];
  readonly checks: readonly Definition[];
  /** Watches with their handlers, as written: the agent runs them. */
  readonly watches: readonly Definition[];
  /** What to tell the operator at the start, in order: Consul's own remarks, then settings that have no effect yet. */
  readonly warnings: readonly string[];
  /** The merged settings by their configuration keys, for `agent/self` and for whatever has no field above yet. */
  readonly merged: Definition;
}
