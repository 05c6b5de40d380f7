import { bool, duration, float, int, type SettingEntry, text, texts } from "./entry.ts";

/** `gossip_lan`. */
export const LAN_TIMING = {
  gossipIntervalMs: duration("gossip_lan.gossip_interval", "Time between rounds of gossip.", {
    default: "200ms",
    inDev: "100ms",
    shown: "GossipLANGossipInterval",
  }),
  gossipNodes: int("gossip_lan.gossip_nodes", "Members told in each round.", { default: 3, shown: "GossipLANGossipNodes" }),
  probeIntervalMs: duration("gossip_lan.probe_interval", "Time between probes.", { default: "1s", inDev: "100ms", shown: "GossipLANProbeInterval" }),
  probeTimeoutMs: duration("gossip_lan.probe_timeout", "How long a probe is waited for before others are asked.", {
    default: "500ms",
    inDev: "100ms",
    shown: "GossipLANProbeTimeout",
  }),
  suspicionMult: int("gossip_lan.suspicion_mult", "How long a silent member is suspected before it has failed: higher is later and surer.", {
    default: 4,
    inDev: 3,
    shown: "GossipLANSuspicionMult",
  }),
  retransmitMult: int("gossip_lan.retransmit_mult", "How often news is passed on: this times the logarithm of the pool's size.", {
    default: 4,
    shown: "GossipLANRetransmitMult",
  }),
};

/** `gossip_wan`. */
export const WAN_TIMING = {
  gossipIntervalMs: duration("gossip_wan.gossip_interval", "As `gossip_lan.gossip_interval`, between datacenters.", {
    default: "500ms",
    inDev: "100ms",
    shown: "GossipWANGossipInterval",
  }),
  gossipNodes: int("gossip_wan.gossip_nodes", "As `gossip_lan.gossip_nodes`, between datacenters.", { default: 3, shown: "GossipWANGossipNodes" }),
  probeIntervalMs: duration("gossip_wan.probe_interval", "As `gossip_lan.probe_interval`, between datacenters.", {
    default: "5s",
    inDev: "100ms",
    shown: "GossipWANProbeInterval",
  }),
  probeTimeoutMs: duration("gossip_wan.probe_timeout", "As `gossip_lan.probe_timeout`, between datacenters.", {
    default: "3s",
    inDev: "100ms",
    shown: "GossipWANProbeTimeout",
  }),
  suspicionMult: int("gossip_wan.suspicion_mult", "As `gossip_lan.suspicion_mult`, between datacenters.", {
    default: 6,
    inDev: 3,
    shown: "GossipWANSuspicionMult",
  }),
  retransmitMult: int("gossip_wan.retransmit_mult", "As `gossip_lan.retransmit_mult`, between datacenters.", { default: 4, shown: "GossipWANRetransmitMult" }),
};

/** Milliseconds. */
export const RECONNECT = {
  lan: duration("reconnect_timeout", "A failed member is forgotten after this time. 8h at least.", { zero: "72h", shown: "ReconnectTimeoutLAN" }),
  wan: duration("reconnect_timeout_wan", "As `reconnect_timeout`, for servers of other datacenters.", { zero: "72h", shown: "ReconnectTimeoutWAN" }),
};

/** How agents tell the servers where they are in the network. */
export const COORDINATES = {
  ratePerSecond: float("sync_coordinate_rate_target", "Reports of coordinates a second, over the whole pool.", {
    default: 64,
    shown: "SyncCoordinateRateTarget",
  }),
  intervalMinMs: duration("sync_coordinate_interval_min", "Shortest time between two reports of a node's coordinate.", {
    default: "15s",
    shown: "SyncCoordinateIntervalMin",
  }),
  flushMs: duration("consul.coordinate.update_period", "Time between writes of coordinates.", {
    default: "5s",
    inDev: "100ms",
    shown: "ConsulCoordinateUpdatePeriod",
  }),
};

export const GOSSIP: readonly SettingEntry[] = [
  text("serf_lan", "Address to listen on for gossip within the datacenter.", { flag: "serf-lan-bind" }),
  text("serf_wan", "Address to listen on for gossip between datacenters.", { flag: "serf-wan-bind" }),
  texts("serf_lan_allowed_cidrs", "Network (CIDR) that members may join from.", { flag: "serf-lan-allowed-cidrs", shown: "SerfAllowedCIDRsLAN" }),
  texts("serf_wan_allowed_cidrs", "Network (CIDR) that servers of other datacenters may join from.", {
    flag: "serf-wan-allowed-cidrs",
    shown: "SerfAllowedCIDRsWAN",
  }),
  text("encrypt", "Key for gossip encryption, as kvorum keygen prints it.", { flag: "encrypt", shown: "EncryptKey", secret: true }),
  bool("encrypt_verify_incoming", "Refuses gossip that is not encrypted. False while a running pool is changed over.", {
    default: true,
    shown: "EncryptVerifyIncoming",
  }),
  bool("encrypt_verify_outgoing", "Encrypts what is sent.", { default: true, shown: "EncryptVerifyOutgoing" }),
  bool("disable_keyring_file", "Does not store the gossip keys in the data directory.", { flag: "disable-keyring-file" }),
  bool("disable_coordinates", "Does not measure distances between nodes: `near=` and `rtt` have nothing to go by.", { shown: "DisableCoordinates" }),
];
