import { bool, duration, int, text, texts, uint } from "./entry.ts";

export const JOIN = {
  startJoin: texts("start_join", "Address of a member to join at the start.", { flag: "join", shown: "StartJoinAddrsLAN" }),
  retryJoin: texts("retry_join", "Address of a member to join, retried until it succeeds.", { flag: "retry-join", shown: "RetryJoinLAN" }),
  retryIntervalMs: duration("retry_interval", "Time between attempts to join.", { default: "30s", flag: "retry-interval", shown: "RetryJoinIntervalLAN" }),
  retryMax: int("retry_max", "Attempts to join before the agent gives up; 0: no limit.", { flag: "retry-max", shown: "RetryJoinMaxAttemptsLAN" }),
  startJoinWan: texts("start_join_wan", "Address of a server of another datacenter to join at the start.", { flag: "join-wan", shown: "StartJoinAddrsWAN" }),
  retryJoinWan: texts("retry_join_wan", "Address of a server of another datacenter to join, retried until it succeeds.", {
    flag: "retry-join-wan",
    shown: "RetryJoinWAN",
  }),
  retryIntervalWanMs: duration("retry_interval_wan", "Time between attempts to join another datacenter.", {
    default: "30s",
    flag: "retry-interval-wan",
    shown: "RetryJoinIntervalWAN",
  }),
  retryMaxWan: int("retry_max_wan", "Attempts to join another datacenter before the agent gives up; 0: no limit.", {
    flag: "retry-max-wan",
    shown: "RetryJoinMaxAttemptsWAN",
  }),
  rejoinAfterLeave: bool("rejoin_after_leave", "Rejoins the cluster after the agent has left it.", { flag: "rejoin", shown: "RejoinAfterLeave" }),
};

export const RAFT = {
  multiplier: int(
    "performance.raft_multiplier",
    "Scales all election times, 1 to 10. At 1 fail-over takes about a second; for machines that are not overloaded.",
    { default: 5, inDev: 1 },
  ),
  snapshotThreshold: int("raft_snapshot_threshold", "Log entries after which a snapshot is taken, once they have half the size of the last one.", {
    zero: 16_384,
    shown: "RaftSnapshotThreshold",
  }),
  snapshotIntervalMs: duration("raft_snapshot_interval", "", { zero: "30s", shown: "RaftSnapshotInterval", effect: "none" }),
  trailingLogs: int("raft_trailing_logs", "Log entries kept behind a snapshot for slow followers.", { zero: 10_240, shown: "RaftTrailingLogs" }),
};

export const AUTOPILOT = {
  cleanupDeadServers: bool("autopilot.cleanup_dead_servers", "Removes failed servers from the cluster as long as a quorum stays.", {
    default: true,
    shown: "AutopilotCleanupDeadServers",
  }),
  lastContactThresholdMs: duration("autopilot.last_contact_threshold", "A server that the leader has not heard from for this long is unhealthy.", {
    default: "200ms",
    shown: "AutopilotLastContactThreshold",
  }),
  maxTrailingLogs: int("autopilot.max_trailing_logs", "A server that is this many log entries behind is unhealthy.", {
    default: 250,
    shown: "AutopilotMaxTrailingLogs",
  }),
  minQuorum: uint("autopilot.min_quorum", "Dead servers are removed only while this many remain.", { default: 0, shown: "AutopilotMinQuorum" }),
  serverStabilizationTimeMs: duration("autopilot.server_stabilization_time", "How long a new server must be healthy before it votes.", {
    default: "10s",
    shown: "AutopilotServerStabilizationTime",
  }),
  redundancyZoneTag: text("autopilot.redundancy_zone_tag", "", { shown: "AutopilotRedundancyZoneTag", effect: "enterprise" }),
  disableUpgradeMigration: bool("autopilot.disable_upgrade_migration", "", { shown: "AutopilotDisableUpgradeMigration", effect: "enterprise" }),
  upgradeVersionTag: text("autopilot.upgrade_version_tag", "", { shown: "AutopilotUpgradeVersionTag", effect: "enterprise" }),
};
