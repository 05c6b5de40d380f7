import { intSetting, type SettingDefinition, stringMapSetting, stringSetting } from "./entry.ts";

export const ADDRESS_SETTINGS: readonly SettingDefinition[] = [
  stringSetting("advertise_addr", "Address that other cluster members use to reach this agent.", {
    flag: "advertise",
  }),
  stringSetting(
    "advertise_addr_ipv4",
    "Like `advertise_addr`, but used when `bind_addr` is an IPv4 address.",
  ),
  stringSetting(
    "advertise_addr_ipv6",
    "Like `advertise_addr`, but used when `bind_addr` is an IPv6 address.",
  ),
  stringSetting(
    "advertise_addr_wan",
    "Address that other datacenters use to reach this agent. Defaults to the -advertise address.",
    { flag: "advertise-wan" },
  ),
  stringSetting(
    "advertise_addr_wan_ipv4",
    "Like `advertise_addr_wan`, but used when the advertised address is an IPv4 address.",
  ),
  stringSetting(
    "advertise_addr_wan_ipv6",
    "Like `advertise_addr_wan`, but used when the advertised address is an IPv6 address.",
  ),
  stringSetting("bind_addr", "Address to listen on for traffic between members.", {
    default: "0.0.0.0",
    inDev: "127.0.0.1",
    flag: "bind",
  }),
  stringSetting("client_addr", "Address to listen on for clients: HTTP, HTTPS, DNS and gRPC.", {
    default: "127.0.0.1",
    flag: "client",
  }),
  stringSetting("addresses.dns", "Listen addresses for DNS. Overrides `client_addr`."),
  stringSetting(
    "addresses.http",
    "Listen addresses for the HTTP API. Overrides `client_addr`. Use `unix:///path` for a Unix socket.",
  ),
  stringSetting("addresses.https", "Listen addresses for the HTTPS API. Overrides `client_addr`."),
  stringSetting(
    "addresses.grpc",
    "Accepted for compatibility with Consul configuration files. Kvorum has no gRPC server.",
  ),
  stringSetting(
    "addresses.kubernetes",
    "Listen address for the Kubernetes API. Defaults to `bind_addr`.",
    { own: true },
  ),
  stringMapSetting(
    "tagged_addresses",
    "Additional named addresses of this node to publish in the catalog.",
  ),
  intSetting("ports.dns", "Port for the DNS server.", { default: 8600, flag: "dns-port" }),
  intSetting("ports.http", "Port for the HTTP API.", { default: 8500, flag: "http-port" }),
  intSetting(
    "ports.https",
    "Port for the HTTPS API. It needs `cert_file` and `key_file`, except on the servers of a cluster from `kvorum init`.",
    { default: -1, flag: "https-port" },
  ),
  intSetting(
    "ports.kubernetes",
    "Port for the Kubernetes API, which servers open once `kvorum kubeconfig` has turned it on.",
    { default: 6443, flag: "kubernetes-port", own: true },
  ),
  intSetting(
    "ports.kubelet",
    "Port for the kubelet's metrics, which every node opens once the Kubernetes API is turned on.",
    { default: 10250, own: true },
  ),
  intSetting("ports.serf_lan", "Port for LAN gossip within the datacenter.", {
    default: 8301,
    flag: "serf-lan-port",
  }),
  intSetting("ports.serf_wan", "Port for WAN gossip between datacenters.", {
    default: 8302,
    flag: "serf-wan-port",
  }),
  intSetting("ports.server", "Port for traffic between servers.", {
    default: 8300,
    flag: "server-port",
  }),
  intSetting("ports.grpc", "Port for the gRPC API.", {
    default: -1,
    inDev: 8502,
    flag: "grpc-port",
    effect: "none",
  }),
  intSetting("ports.proxy_min_port", "", { default: 20_000, effect: "none" }),
  intSetting("ports.proxy_max_port", "", { default: 20_255, effect: "none" }),
  intSetting("ports.expose_min_port", "", {
    default: 21_500,
    shown: "ExposeMinPort",
    effect: "none",
  }),
  intSetting("ports.expose_max_port", "", {
    default: 21_755,
    shown: "ExposeMaxPort",
    effect: "none",
  }),
];
