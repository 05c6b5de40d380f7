import { bool, duration, int, type SettingEntry, text, textMap, texts, uint32 } from "./entry.ts";

export const DNS = {
  allowStale: bool("dns_config.allow_stale", "Any server may answer, not only the leader.", { default: true, reloads: true, shown: "DNSAllowStale" }),
  maxStaleMs: duration("dns_config.max_stale", "Data older than this is asked of the leader.", { default: "87600h", reloads: true, shown: "DNSMaxStale" }),
  onlyPassing: bool("dns_config.only_passing", "Leaves out instances with warnings, not only critical ones.", { reloads: true, shown: "DNSOnlyPassing" }),
  enableTruncate: bool("dns_config.enable_truncate", "Says so when an answer was cut, so that clients ask again over TCP.", {
    reloads: true,
    shown: "DNSEnableTruncate",
  }),
  disableCompression: bool("dns_config.disable_compression", "Writes names in full.", { reloads: true, shown: "DNSDisableCompression" }),
  aRecordLimit: int("dns_config.a_record_limit", "Most addresses in an answer. 0: no limit.", { default: 0, reloads: true, shown: "DNSARecordLimit" }),
  udpAnswerLimit: int("dns_config.udp_answer_limit", "Most records over UDP without EDNS.", { default: 3, reloads: true, shown: "DNSUDPAnswerLimit" }),
  nodeMetaTxt: bool("dns_config.enable_additional_node_meta_txt", "Adds the metadata of nodes as TXT records.", {
    default: true,
    reloads: true,
    shown: "DNSNodeMetaTXT",
  }),
  useCache: bool("dns_config.use_cache", "Answers from the agent's cache.", { reloads: true, shown: "DNSUseCache" }),
  cacheMaxAgeMs: duration("dns_config.cache_max_age", "Oldest answer that is taken from the agent's cache, with `use_cache`.", {
    reloads: true,
    shown: "DNSCacheMaxAge",
  }),
  recursorTimeoutMs: duration("dns_config.recursor_timeout", "How long one recursor is waited for.", {
    default: "2s",
    reloads: true,
    shown: "DNSRecursorTimeout",
  }),
  translateWanAddrs: bool("translate_wan_addrs", "Gives what is in another datacenter by its WAN address.", { shown: "TranslateWANAddrs" }),
};

export const SOA = {
  refresh: uint32("dns_config.soa.refresh", "Field of the SOA record.", { default: 3600, unit: "seconds", reloads: true, shown: "DNSSOA.Refresh" }),
  retry: uint32("dns_config.soa.retry", "Field of the SOA record.", { default: 600, unit: "seconds", reloads: true, shown: "DNSSOA.Retry" }),
  expire: uint32("dns_config.soa.expire", "Field of the SOA record.", { default: 86_400, unit: "seconds", reloads: true, shown: "DNSSOA.Expire" }),
  minTtl: uint32("dns_config.soa.min_ttl", "How long clients may remember that a name is not there.", {
    unit: "seconds",
    default: 0,
    reloads: true,
    shown: "DNSSOA.Minttl",
  }),
};

/** Those that become something else: `DnsConfig`. */
export const DNS_OTHERS: readonly SettingEntry[] = [
  text("domain", "Domain of the names in DNS; consul. when not given.", { flag: "domain" }),
  text("alt_domain", "A second domain for DNS.", { flag: "alt-domain" }),
  duration("dns_config.node_ttl", "How long clients may keep the address of a node.", { default: "0s", reloads: true }),
  textMap("dns_config.service_ttl", "How long clients may keep the answer for a service, by its name; `*` for all others.", { reloads: true }),
  texts("recursors", "DNS server for names outside the domain.", { flag: "recursor", reloads: true, shown: "DNSRecursors" }),
];
