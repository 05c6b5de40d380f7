import {
  boolSetting,
  durationSetting,
  intSetting,
  type SettingDefinition,
  stringListSetting,
  stringMapSetting,
  stringSetting,
  uint32Setting,
} from "./entry.ts";

export const DNS_SETTINGS = {
  allowStale: boolSetting(
    "dns_config.allow_stale",
    "Allows any server, not only the leader, to serve the data for DNS queries.",
    { default: true, reloads: true, shown: "DNSAllowStale" },
  ),
  maxStaleMs: durationSetting(
    "dns_config.max_stale",
    "Maximum staleness of a result. Older results are fetched again from the leader.",
    { default: "87600h", reloads: true, shown: "DNSMaxStale" },
  ),
  onlyPassing: boolSetting(
    "dns_config.only_passing",
    "Excludes instances with warning checks, in addition to those with critical checks.",
    { reloads: true, shown: "DNSOnlyPassing" },
  ),
  failOpen: boolSetting(
    "dns_config.fail_open",
    "If a service has no healthy instance, returns all instances that are not in maintenance mode.",
    { reloads: true, own: true },
  ),
  enableTruncate: boolSetting(
    "dns_config.enable_truncate",
    "Sets the truncated (TC) flag on truncated responses, so that clients retry over TCP.",
    {
      reloads: true,
      shown: "DNSEnableTruncate",
    },
  ),
  disableCompression: boolSetting(
    "dns_config.disable_compression",
    "Disables name compression in DNS responses.",
    { reloads: true, shown: "DNSDisableCompression" },
  ),
  aRecordLimit: intSetting(
    "dns_config.a_record_limit",
    "Maximum number of addresses in a response, or 0 for no limit.",
    { default: 0, reloads: true, shown: "DNSARecordLimit" },
  ),
  udpAnswerLimit: intSetting(
    "dns_config.udp_answer_limit",
    "Maximum number of records in a UDP response without EDNS.",
    { default: 3, reloads: true, shown: "DNSUDPAnswerLimit" },
  ),
  nodeMetaTxt: boolSetting(
    "dns_config.enable_additional_node_meta_txt",
    "Includes node metadata in responses as TXT records.",
    {
      default: true,
      reloads: true,
      shown: "DNSNodeMetaTXT",
    },
  ),
  useCache: boolSetting(
    "dns_config.use_cache",
    "Briefly reuses the answers whose changes no server reports, such as those of another datacenter.",
    {
      reloads: true,
      shown: "DNSUseCache",
    },
  ),
  cacheMaxAgeMs: durationSetting(
    "dns_config.cache_max_age",
    "With `use_cache`, how long such an answer is reused (1 s if unset), and the maximum age of a last answer.",
    {
      reloads: true,
      shown: "DNSCacheMaxAge",
    },
  ),
  recursorTimeoutMs: durationSetting(
    "dns_config.recursor_timeout",
    "Timeout for a query to each upstream DNS server.",
    {
      default: "2s",
      reloads: true,
      shown: "DNSRecursorTimeout",
    },
  ),
  recursorStrategy: stringSetting(
    "dns_config.recursor_strategy",
    "Order in which the recursors are tried: sequential or random.",
    { default: "sequential", reloads: true, later: true },
  ),
  translateWanAddrs: boolSetting(
    "translate_wan_addrs",
    "Returns WAN addresses for nodes and services in other datacenters.",
    { shown: "TranslateWANAddrs" },
  ),
};

export const DNS_SOA_SETTINGS = {
  refresh: uint32Setting("dns_config.soa.refresh", "Refresh interval in the SOA record.", {
    default: 3600,
    unit: "seconds",
    reloads: true,
    shown: "DNSSOA.Refresh",
  }),
  retry: uint32Setting("dns_config.soa.retry", "Retry interval in the SOA record.", {
    default: 600,
    unit: "seconds",
    reloads: true,
    shown: "DNSSOA.Retry",
  }),
  expire: uint32Setting("dns_config.soa.expire", "Expire time in the SOA record.", {
    default: 86_400,
    unit: "seconds",
    reloads: true,
    shown: "DNSSOA.Expire",
  }),
  minTtl: uint32Setting(
    "dns_config.soa.min_ttl",
    "Minimum TTL in the SOA record, which controls how long clients cache negative responses.",
    {
      unit: "seconds",
      default: 0,
      reloads: true,
      shown: "DNSSOA.Minttl",
    },
  ),
};

/** Settings that are converted before they are stored in `DnsConfig`. */
export const RAW_DNS_SETTINGS: readonly SettingDefinition[] = [
  stringSetting("domain", "Domain to serve DNS queries for. Defaults to `consul.`.", {
    flag: "domain",
  }),
  stringSetting("alt_domain", "Additional domain to serve DNS queries for.", {
    flag: "alt-domain",
  }),
  durationSetting("dns_config.node_ttl", "TTL for node lookups.", { default: "0s", reloads: true }),
  stringMapSetting(
    "dns_config.service_ttl",
    "TTL for service lookups, by service name. `*` matches all other services.",
    { reloads: true },
  ),
  stringListSetting("recursors", "Upstream DNS server for names outside the domain.", {
    flag: "recursor",
    reloads: true,
    shown: "DNSRecursors",
  }),
];
