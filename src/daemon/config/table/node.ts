import { CHECK, SERVICE } from "../schema/services.ts";
import { bool, definitions, duration, int, type SettingEntry, text, textMap, texts } from "./entry.ts";

export const NODE: readonly SettingEntry[] = [
  text("datacenter", "Datacenter of this agent.", { default: "dc1", flag: "datacenter" }),
  text("primary_datacenter", "Datacenter that others take tokens and settings from."),
  text("node_name", "Name of this node, unique in its cluster. The host name when not given.", { flag: "node" }),
  text("node_id", "Permanent id of this node, a UUID. Created and kept in the data directory when not given.", { flag: "node-id" }),
  text("data_dir", "Folder for the data of this agent.", { flag: "data-dir" }),
  bool("server", "Makes this agent a server.", { inDev: true, flag: "server", shown: "ServerMode" }),
  bool("bootstrap", "Lets this server start a cluster on its own.", { flag: "bootstrap" }),
  int("bootstrap_expect", "Number of servers to wait for before the first election.", { flag: "bootstrap-expect" }),
  bool("disable_host_node_id", "Creates a random node id. This is always so.", { default: true, flag: "disable-host-node-id", shown: "DisableHostNodeID" }),
  bool("disable_anonymous_signature", "Nothing is sent to anybody in any case.", { inDev: true, shown: "DisableAnonymousSignature" }),
  bool("disable_update_check", "Nobody is asked for updates in any case.", { shown: "DisableUpdateCheck" }),
  int("protocol", "Version of the member protocol.", { default: 2, flag: "protocol", shown: "RPCProtocol" }),
  int("raft_protocol", "Version of the Raft protocol.", { flag: "raft-protocol", shown: "RaftProtocol" }),
  bool("leave_on_terminate", "Leaves the cluster on SIGTERM. True by default for clients, false for servers."),
  bool("skip_leave_on_interrupt", "Does not leave the cluster on SIGINT. True by default for servers, false for clients."),
];

export const GENERAL = {
  nodeMeta: textMap("node_meta", "A key:value pair that describes this node.", { flag: "node-meta", reloads: true, shown: "NodeMeta" }),
  dataKeyFile: text("data_key_file", "File with the key that encrypts the data directory. See [security](security.md#encrypted-storage).", {
    own: true,
    reloads: true,
  }),
  pidFile: text("pid_file", "File to write the process id to.", { flag: "pid-file", shown: "PidFile" }),
  shutdownTimeoutMs: duration("shutdown_timeout", "Time that the agent has to stop after a signal. Then it exits with status 1, whatever it is waiting for.", {
    default: "60s",
    zero: "60s",
    own: true,
  }),
  sessionTtlMinMs: duration("session_ttl_min", "Shortest TTL of a session.", { zero: "10s", shown: "SessionTTLMin" }),
  defaultQueryTimeMs: duration("default_query_time", "How long a blocking query waits if it does not say.", {
    default: "300s",
    flag: "default-query-time",
    shown: "DefaultQueryTime",
  }),
  maxQueryTimeMs: duration("max_query_time", "Maximum time that a blocking query may wait.", {
    default: "600s",
    flag: "max-query-time",
    shown: "MaxQueryTime",
  }),
  discoveryMaxStaleMs: duration(
    "discovery_max_stale",
    "Reads of catalog and health may be answered by any server with data up to this old. 0s: by the leader.",
    { default: "0s", shown: "DiscoveryMaxStale" },
  ),
  leaveDrainTimeMs: duration("performance.leave_drain_time", "How long an agent that leaves still answers.", { default: "5s", shown: "LeaveDrainTime" }),
  rpcHoldTimeoutMs: duration("performance.rpc_hold_timeout", "How long a request waits for a leader.", { default: "7s", shown: "RPCHoldTimeout" }),
};

export const DEFINITIONS: readonly SettingEntry[] = [
  definitions("service", "A service of this agent. See [services](services.md).", { of: () => SERVICE, reloads: true }),
  definitions("services", "Services, as a list.", { of: () => SERVICE, list: true, reloads: true }),
  definitions("check", "A check of this node. See [services](services.md).", { of: () => CHECK, reloads: true }),
  definitions("checks", "Checks, as a list.", { of: () => CHECK, list: true, reloads: true }),
  definitions("watches", "Programs or HTTP calls that run when something changes. See [services](services.md#watches).", { list: true, reloads: true }),
  definitions("snapshot_agent", "Belongs to another program; not read."),
];

export const ENGINE: readonly SettingEntry[] = [
  text("engine", "Docker engine that runs containers, unix://PATH, tcp://HOST:PORT or none; DOCKER_HOST or its usual socket when not given.", {
    flag: "engine",
    own: true,
  }),
  text(
    "publish_path",
    "Who brings connections from published ports to tasks: `agent`, `kernel` where it can, or `auto`, which chooses for each port. See [services](orchestrator.md#published-ports).",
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
  text("engine_api", "Where the Docker Engine API is served for the whole cluster: unix://PATH or tcp://IP:PORT.", { flag: "engine-api", own: true }),
  int("spare_sandboxes", "Containers kept ready, each with a network for a task: tasks without ports or networks start faster.", {
    flag: "spare-sandboxes",
    own: true,
  }),
  bool("enable_process_tasks", "Lets tasks whose image is `process` run as plain processes here. On with -dev.", {
    inDev: true,
    flag: "enable-process-tasks",
    own: true,
  }),
];

export const AGENT = {
  checkUpdateIntervalMs: duration("check_update_interval", "How late a new output of a check may reach the catalog when its status is the same. 0s: at once.", {
    default: "5m",
    shown: "CheckUpdateInterval",
  }),
  checkOutputMaxBytes: int("check_output_max_size", "Maximum bytes kept of a check's output; 4096 when not given.", {
    unit: "bytes",
    default: 4096,
    flag: "check_output_max_size",
    shown: "CheckOutputMaxSize",
  }),
  discardCheckOutput: bool("discard_check_output", "Keeps the output of checks out of the catalog.", { reloads: true, shown: "DiscardCheckOutput" }),
  deregisterMinMs: duration("check_deregister_interval_min", "Shortest `deregister_critical_service_after` that is followed.", {
    default: "1m",
    shown: "CheckDeregisterIntervalMin",
  }),
  reapIntervalMs: duration("check_reap_interval", "How often services are looked for that have been critical for too long.", {
    default: "30s",
    shown: "CheckReapInterval",
  }),
  fullSyncIntervalMs: duration("ae_interval", "Time between full comparisons of the agent's services with the catalog; longer in large pools.", {
    default: "1m",
    shown: "AEInterval",
  }),
  remotePrograms: bool("enable_script_checks", "Allows script checks, also those registered over HTTP.", {
    flag: "enable-script-checks",
    shown: "EnableRemoteScriptChecks",
  }),
};

/** Those that become something else: `AgentSettings`. */
export const AGENT_OTHERS: readonly SettingEntry[] = [
  bool("enable_local_script_checks", "Allows script checks from configuration files.", { flag: "enable-local-script-checks" }),
  bool("disable_remote_exec", "Refuses `kvorum exec`.", { default: true, shown: "DisableRemoteExec" }),
  int("ports.sidecar_min_port", "First port given to sidecars.", { default: 21_000, shown: "ConnectSidecarMinPort" }),
  int("ports.sidecar_max_port", "Last port given to sidecars.", { default: 21_255, shown: "ConnectSidecarMaxPort" }),
];
