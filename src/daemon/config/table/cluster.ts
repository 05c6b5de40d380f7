import {
  boolSetting,
  durationSetting,
  intSetting,
  stringListSetting,
  stringSetting,
  uintSetting,
} from "./entry.ts";

export const JOIN_SETTINGS = {
  startJoin: stringListSetting("start_join", "Address of a member to join at startup.", {
    flag: "join",
    shown: "StartJoinAddrsLAN",
  }),
  retryJoin: stringListSetting(
    "retry_join",
    "Address of a member to join, or a `provider=` or `exec=` lookup, retried until it succeeds.",
    {
      flag: "retry-join",
    },
  ),
  retryIntervalMs: durationSetting("retry_interval", "Time to wait between join attempts.", {
    default: "30s",
    flag: "retry-interval",
    shown: "RetryJoinIntervalLAN",
  }),
  retryMax: intSetting("retry_max", "Maximum number of join attempts, or 0 for no limit.", {
    flag: "retry-max",
    shown: "RetryJoinMaxAttemptsLAN",
  }),
  startJoinWan: stringListSetting(
    "start_join_wan",
    "Address of a server in another datacenter to join at startup.",
    { flag: "join-wan", shown: "StartJoinAddrsWAN" },
  ),
  retryJoinWan: stringListSetting(
    "retry_join_wan",
    "Address of a server in another datacenter to join, or a lookup, retried until it succeeds.",
    {
      flag: "retry-join-wan",
    },
  ),
  retryIntervalWanMs: durationSetting(
    "retry_interval_wan",
    "Time between attempts to join another datacenter.",
    {
      default: "30s",
      flag: "retry-interval-wan",
      shown: "RetryJoinIntervalWAN",
    },
  ),
  retryMaxWan: intSetting(
    "retry_max_wan",
    "Maximum number of attempts to join another datacenter, or 0 for no limit.",
    {
      flag: "retry-max-wan",
      shown: "RetryJoinMaxAttemptsWAN",
    },
  ),
  rejoinAfterLeave: boolSetting(
    "rejoin_after_leave",
    "Rejoins the cluster at startup even if the agent previously left it.",
    { flag: "rejoin", shown: "RejoinAfterLeave" },
  ),
};

export const RAFT_SETTINGS = {
  multiplier: intSetting(
    "performance.raft_multiplier",
    "Scales all Raft election timeouts, from 1 to 10. A silent leader is replaced after 0.5 to 0.75 seconds times this value. Raise it for machines that pause for longer. Servers may differ in it.",
    { default: 2, inDev: 1 },
  ),
  snapshotThreshold: intSetting(
    "raft_snapshot_threshold",
    "Number of new log entries that triggers a snapshot, provided that they total at least half the size of the last snapshot.",
    {
      zero: 16_384,
      shown: "RaftSnapshotThreshold",
    },
  ),
  snapshotIntervalMs: durationSetting("raft_snapshot_interval", "", {
    zero: "30s",
    shown: "RaftSnapshotInterval",
    effect: "none",
  }),
  trailingLogs: intSetting(
    "raft_trailing_logs",
    "Number of log entries retained after a snapshot so that slow followers can catch up.",
    { zero: 10_240, shown: "RaftTrailingLogs" },
  ),
};

export const AUTOPILOT_SETTINGS = {
  cleanupDeadServers: boolSetting(
    "autopilot.cleanup_dead_servers",
    "Removes failed servers from the cluster, provided that a quorum and at least three voters remain.",
    {
      default: true,
      shown: "AutopilotCleanupDeadServers",
    },
  ),
  lastContactThresholdMs: durationSetting(
    "autopilot.last_contact_threshold",
    "Maximum time without contact with the leader before a server is considered unhealthy.",
    {
      default: "200ms",
      shown: "AutopilotLastContactThreshold",
    },
  ),
  maxTrailingLogs: intSetting(
    "autopilot.max_trailing_logs",
    "Maximum number of log entries that a server can lag behind before it is considered unhealthy.",
    {
      default: 250,
      shown: "AutopilotMaxTrailingLogs",
    },
  ),
  minQuorum: uintSetting(
    "autopilot.min_quorum",
    "Minimum number of servers that must remain when dead servers are removed.",
    { default: 0, shown: "AutopilotMinQuorum" },
  ),
  serverStabilizationTimeMs: durationSetting(
    "autopilot.server_stabilization_time",
    "How long a new server must be healthy before it becomes a voter.",
    {
      default: "10s",
      shown: "AutopilotServerStabilizationTime",
    },
  ),
  redundancyZoneTag: stringSetting("autopilot.redundancy_zone_tag", "", {
    shown: "AutopilotRedundancyZoneTag",
    effect: "enterprise",
  }),
  disableUpgradeMigration: boolSetting("autopilot.disable_upgrade_migration", "", {
    shown: "AutopilotDisableUpgradeMigration",
    effect: "enterprise",
  }),
  upgradeVersionTag: stringSetting("autopilot.upgrade_version_tag", "", {
    shown: "AutopilotUpgradeVersionTag",
    effect: "enterprise",
  }),
};
