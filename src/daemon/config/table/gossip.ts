import {
  boolSetting,
  durationSetting,
  floatSetting,
  intSetting,
  type SettingDefinition,
  stringListSetting,
  stringSetting,
} from "./entry.ts";

/** The `gossip_lan` settings. */
export const LAN_TIMING_SETTINGS = {
  gossipIntervalMs: durationSetting(
    "gossip_lan.gossip_interval",
    "Interval between gossip rounds.",
    {
      default: "200ms",
      inDev: "100ms",
      shown: "GossipLANGossipInterval",
    },
  ),
  gossipNodes: intSetting(
    "gossip_lan.gossip_nodes",
    "Number of members to gossip to in each round.",
    {
      default: 3,
      shown: "GossipLANGossipNodes",
    },
  ),
  probeIntervalMs: durationSetting(
    "gossip_lan.probe_interval",
    "Interval between failure detection probes.",
    { default: "1s", inDev: "100ms", shown: "GossipLANProbeInterval" },
  ),
  probeTimeoutMs: durationSetting(
    "gossip_lan.probe_timeout",
    "How long to wait for a probe response before falling back to indirect probes.",
    {
      default: "500ms",
      inDev: "100ms",
      shown: "GossipLANProbeTimeout",
    },
  ),
  suspicionMult: intSetting(
    "gossip_lan.suspicion_mult",
    "Multiplier for how long an unresponsive member is suspected before it is declared failed. Higher values slow detection but reduce false positives.",
    {
      default: 4,
      inDev: 3,
      shown: "GossipLANSuspicionMult",
    },
  ),
  retransmitMult: intSetting(
    "gossip_lan.retransmit_mult",
    "Multiplier for gossip retransmissions. Each message is sent this many times the logarithm of the pool size.",
    {
      default: 4,
      shown: "GossipLANRetransmitMult",
    },
  ),
};

/** The `gossip_wan` settings. */
export const WAN_TIMING_SETTINGS = {
  gossipIntervalMs: durationSetting(
    "gossip_wan.gossip_interval",
    "Like `gossip_lan.gossip_interval`, but for the WAN pool.",
    {
      default: "500ms",
      inDev: "100ms",
      shown: "GossipWANGossipInterval",
    },
  ),
  gossipNodes: intSetting(
    "gossip_wan.gossip_nodes",
    "Like `gossip_lan.gossip_nodes`, but for the WAN pool.",
    { default: 3, shown: "GossipWANGossipNodes" },
  ),
  probeIntervalMs: durationSetting(
    "gossip_wan.probe_interval",
    "Like `gossip_lan.probe_interval`, but for the WAN pool.",
    {
      default: "5s",
      inDev: "100ms",
      shown: "GossipWANProbeInterval",
    },
  ),
  probeTimeoutMs: durationSetting(
    "gossip_wan.probe_timeout",
    "Like `gossip_lan.probe_timeout`, but for the WAN pool.",
    {
      default: "3s",
      inDev: "100ms",
      shown: "GossipWANProbeTimeout",
    },
  ),
  suspicionMult: intSetting(
    "gossip_wan.suspicion_mult",
    "Like `gossip_lan.suspicion_mult`, but for the WAN pool.",
    {
      default: 6,
      inDev: 3,
      shown: "GossipWANSuspicionMult",
    },
  ),
  retransmitMult: intSetting(
    "gossip_wan.retransmit_mult",
    "Like `gossip_lan.retransmit_mult`, but for the WAN pool.",
    { default: 4, shown: "GossipWANRetransmitMult" },
  ),
};

/** Reconnect timeouts, in milliseconds. */
export const RECONNECT_SETTINGS = {
  lan: durationSetting(
    "reconnect_timeout",
    "Time after which a failed member is removed from the pool. Must be at least 8h.",
    { zero: "72h", shown: "ReconnectTimeoutLAN" },
  ),
  wan: durationSetting(
    "reconnect_timeout_wan",
    "Like `reconnect_timeout`, but for servers in other datacenters.",
    { zero: "72h", shown: "ReconnectTimeoutWAN" },
  ),
};

/** Controls how agents report their network coordinates to the servers. */
export const COORDINATE_SETTINGS = {
  ratePerSecond: floatSetting(
    "sync_coordinate_rate_target",
    "Target number of coordinate updates per second across the whole pool.",
    {
      default: 64,
      shown: "SyncCoordinateRateTarget",
    },
  ),
  intervalMinMs: durationSetting(
    "sync_coordinate_interval_min",
    "Minimum interval between coordinate updates from one node.",
    {
      default: "15s",
      shown: "SyncCoordinateIntervalMin",
    },
  ),
  flushMs: durationSetting(
    "consul.coordinate.update_period",
    "Interval between batched writes of coordinate updates.",
    {
      default: "5s",
      inDev: "100ms",
      shown: "ConsulCoordinateUpdatePeriod",
    },
  ),
};

export const GOSSIP_SETTINGS: readonly SettingDefinition[] = [
  stringSetting("serf_lan", "Address to listen on for gossip within the datacenter.", {
    flag: "serf-lan-bind",
  }),
  stringSetting("serf_wan", "Address to listen on for gossip between datacenters.", {
    flag: "serf-wan-bind",
  }),
  stringListSetting(
    "serf_lan_allowed_cidrs",
    "Network (CIDR) that members may join from. Without a gossip key or certificates, you trust every machine in it.",
    {
      flag: "serf-lan-allowed-cidrs",
      shown: "SerfAllowedCIDRsLAN",
      compared: "policy",
    },
  ),
  stringListSetting(
    "serf_wan_allowed_cidrs",
    "Network (CIDR) that servers in other datacenters may join from. Without a gossip key or certificates, the default is serf_lan_allowed_cidrs.",
    {
      flag: "serf-wan-allowed-cidrs",
      shown: "SerfAllowedCIDRsWAN",
      compared: "policy",
    },
  ),
  stringSetting(
    "encrypt",
    "Key that authenticates and encrypts gossip, and RPC unless that uses certificates. Generate it with kvorum keygen.",
    {
      flag: "encrypt",
      shown: "EncryptKey",
      secret: true,
      compared: "access",
    },
  ),
  boolSetting(
    "encrypt_verify_incoming",
    "Rejects unencrypted gossip. Set to false while migrating a running cluster to encryption.",
    {
      default: true,
      shown: "EncryptVerifyIncoming",
      compared: "access",
      comparedWith: "encrypt",
    },
  ),
  boolSetting("encrypt_verify_outgoing", "Encrypts outgoing gossip.", {
    default: true,
    shown: "EncryptVerifyOutgoing",
    compared: "policy",
    comparedWith: "encrypt",
  }),
  boolSetting("disable_keyring_file", "Does not store the gossip keys in the data directory.", {
    flag: "disable-keyring-file",
  }),
  boolSetting(
    "disable_coordinates",
    "Disables network coordinates, which `near=` and `rtt` need to estimate distances between nodes.",
    { shown: "DisableCoordinates" },
  ),
];
