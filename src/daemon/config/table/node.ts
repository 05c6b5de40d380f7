import { CHECK, SERVICE } from "../schema/services.ts";
import {
  bool,
  definitions,
  duration,
  int,
  type SettingEntry,
  text,
  textMap,
  texts,
} from "./entry.ts";

export const NODE: readonly SettingEntry[] = [
  text("datacenter", "Datacenter of this agent.", { default: "dc1", flag: "datacenter" }),
  text(
    "primary_datacenter",
    "The authoritative datacenter, from which other datacenters get tokens and settings.",
  ),
  text(
    "node_name",
    "Name of this node, which must be unique in the cluster. Defaults to the host name.",
    { flag: "node" },
  ),
  text(
    "node_id",
    "Permanent ID of this node, as a UUID. By default, it is generated and stored in the data directory.",
    { flag: "node-id" },
  ),
  text("data_dir", "Directory in which the agent stores its state.", { flag: "data-dir" }),
  bool("server", "Runs this agent in server mode.", {
    inDev: true,
    flag: "server",
    shown: "ServerMode",
  }),
  bool("bootstrap", "Allows this server to bootstrap a cluster by electing itself leader.", {
    flag: "bootstrap",
  }),
  int("bootstrap_expect", "Number of servers to wait for before the first election.", {
    flag: "bootstrap-expect",
  }),
  bool(
    "disable_host_node_id",
    "Accepted for compatibility. Generated node IDs are always random.",
    { default: true, flag: "disable-host-node-id", shown: "DisableHostNodeID" },
  ),
  bool(
    "disable_anonymous_signature",
    "Accepted for compatibility. Kvorum never sends an anonymous signature.",
    { inDev: true, shown: "DisableAnonymousSignature" },
  ),
  bool("disable_update_check", "Accepted for compatibility. Kvorum never checks for updates.", {
    shown: "DisableUpdateCheck",
  }),
  int("protocol", "Version of the protocol between agents.", {
    default: 2,
    flag: "protocol",
    shown: "RPCProtocol",
  }),
  int("raft_protocol", "Version of the Raft protocol.", {
    flag: "raft-protocol",
    shown: "RaftProtocol",
  }),
  bool(
    "leave_on_terminate",
    "Leaves the cluster on SIGTERM. True by default for clients, false for servers.",
  ),
  bool(
    "skip_leave_on_interrupt",
    "Does not leave the cluster on SIGINT. True by default for servers, false for clients.",
  ),
];

export const GENERAL = {
  nodeMeta: textMap("node_meta", "A key:value pair of metadata for this node.", {
    flag: "node-meta",
    reloads: true,
    shown: "NodeMeta",
  }),
  dataKeyFile: text(
    "data_key_file",
    "File with the key that encrypts the data directory. See [security](security.md#encrypted-storage).",
    {
      own: true,
      reloads: true,
    },
  ),
  pidFile: text("pid_file", "File to write the process ID to.", {
    flag: "pid-file",
    shown: "PidFile",
  }),
  shutdownTimeoutMs: duration(
    "shutdown_timeout",
    "Maximum time for a graceful shutdown after a signal. When it expires, the agent exits with status 1.",
    {
      default: "60s",
      zero: "60s",
      own: true,
    },
  ),
  sessionTtlMinMs: duration("session_ttl_min", "Minimum allowed session TTL.", {
    zero: "10s",
    shown: "SessionTTLMin",
  }),
  defaultQueryTimeMs: duration(
    "default_query_time",
    "Wait time for a blocking query that does not specify one.",
    {
      default: "300s",
      flag: "default-query-time",
      shown: "DefaultQueryTime",
    },
  ),
  maxQueryTimeMs: duration("max_query_time", "Maximum time that a blocking query may wait.", {
    default: "600s",
    flag: "max-query-time",
    shown: "MaxQueryTime",
  }),
  discoveryMaxStaleMs: duration(
    "discovery_max_stale",
    "Allows any server to serve catalog and health reads with data up to this stale. With 0s, the leader serves them.",
    { default: "0s", shown: "DiscoveryMaxStale" },
  ),
  leaveDrainTimeMs: duration(
    "performance.leave_drain_time",
    "How long an agent continues to serve requests while it leaves the cluster.",
    { default: "5s", shown: "LeaveDrainTime" },
  ),
  rpcHoldTimeoutMs: duration(
    "performance.rpc_hold_timeout",
    "How long a request waits for a leader to be elected before it fails.",
    { default: "7s", shown: "RPCHoldTimeout" },
  ),
};

export const DEFINITIONS: readonly SettingEntry[] = [
  definitions("service", "Defines a service on this agent. See [services](services.md).", {
    of: () => SERVICE,
    reloads: true,
  }),
  definitions("services", "A list of service definitions.", {
    of: () => SERVICE,
    list: true,
    reloads: true,
  }),
  definitions("check", "Defines a health check on this node. See [services](services.md).", {
    of: () => CHECK,
    reloads: true,
  }),
  definitions("checks", "A list of health check definitions.", {
    of: () => CHECK,
    list: true,
    reloads: true,
  }),
  definitions(
    "watches",
    "Watches, which run a program or call an HTTP endpoint when data changes. See [services](services.md#watches).",
    { list: true, reloads: true },
  ),
  definitions("snapshot_agent", "Configuration for Consul's separate snapshot agent. Ignored."),
];

export const ENGINE: readonly SettingEntry[] = [
  text(
    "engine",
    "Address of the Docker engine that runs containers: unix://PATH, tcp://HOST:PORT or none. Defaults to DOCKER_HOST or the standard Docker socket.",
    {
      flag: "engine",
      own: true,
    },
  ),
  text(
    "publish_path",
    "How connections to published ports are forwarded to tasks: by the `agent`, by the `kernel` where possible, or `auto` to choose per port. See [services](orchestrator.md#published-ports).",
    {
      default: "auto",
      own: true,
    },
  ),
  texts(
    "task_port_allowed_cidrs",
    "Network (CIDR) that may connect to the ports of tasks behind published ports, in addition to the cluster's nodes. See [services](orchestrator.md#task-ports).",
    { own: true },
  ),
  text(
    "engine_api",
    "Address on which to serve the cluster-wide Docker Engine API: unix://PATH or tcp://IP:PORT.",
    { flag: "engine-api", own: true },
  ),
  int(
    "spare_sandboxes",
    "Number of sandbox containers to create in advance, each with a network ready for a task. Speeds up the start of tasks that have no ports or networks.",
    {
      flag: "spare-sandboxes",
      own: true,
    },
  ),
  bool(
    "enable_process_tasks",
    "Allows tasks with the image `process` to run as plain processes on this node. Enabled by -dev.",
    {
      inDev: true,
      flag: "enable-process-tasks",
      own: true,
    },
  ),
];

export const AGENT = {
  checkUpdateIntervalMs: duration(
    "check_update_interval",
    "Maximum delay before changed check output is synced to the catalog if the status is unchanged. 0s syncs immediately.",
    {
      default: "5m",
      shown: "CheckUpdateInterval",
    },
  ),
  checkOutputMaxBytes: int(
    "check_output_max_size",
    "Maximum number of bytes of check output to store. Defaults to 4096.",
    {
      unit: "bytes",
      default: 4096,
      flag: "check_output_max_size",
      shown: "CheckOutputMaxSize",
    },
  ),
  discardCheckOutput: bool("discard_check_output", "Does not store check output in the catalog.", {
    reloads: true,
    shown: "DiscardCheckOutput",
  }),
  deregisterMinMs: duration(
    "check_deregister_interval_min",
    "Minimum effective value of `deregister_critical_service_after`.",
    {
      default: "1m",
      shown: "CheckDeregisterIntervalMin",
    },
  ),
  reapIntervalMs: duration(
    "check_reap_interval",
    "Interval between scans for services that have been critical long enough to be deregistered.",
    {
      default: "30s",
      shown: "CheckReapInterval",
    },
  ),
  fullSyncIntervalMs: duration(
    "ae_interval",
    "Interval between full anti-entropy syncs of the agent's services with the catalog. It increases in large clusters.",
    {
      default: "1m",
      shown: "AEInterval",
    },
  ),
  remotePrograms: bool(
    "enable_script_checks",
    "Allows script checks, including those registered through the HTTP API.",
    {
      flag: "enable-script-checks",
      shown: "EnableRemoteScriptChecks",
    },
  ),
};

/** Settings that are converted before they are stored in `AgentSettings`. */
export const AGENT_OTHERS: readonly SettingEntry[] = [
  bool("enable_local_script_checks", "Allows script checks from configuration files.", {
    flag: "enable-local-script-checks",
  }),
  bool("disable_remote_exec", "Disables `kvorum exec` on this agent.", {
    default: true,
    shown: "DisableRemoteExec",
  }),
  int("ports.sidecar_min_port", "Lowest port to assign to sidecar services.", {
    default: 21_000,
    shown: "ConnectSidecarMinPort",
  }),
  int("ports.sidecar_max_port", "Highest port to assign to sidecar services.", {
    default: 21_255,
    shown: "ConnectSidecarMaxPort",
  }),
];
