import { createConfigObjectSchema } from "../schema/kinds.ts";
import {
  boolSetting,
  durationSetting,
  floatSetting,
  intSetting,
  objectSetting,
  type SettingDefinition,
  stringListSetting,
  stringMapSetting,
  stringSetting,
} from "./entry.ts";

// Settings that Consul added after 1.8.7. A zero value keeps the behavior of 1.8.7.

export const NEWER_CONSUL_SETTINGS = {
  autoReload: boolSetting(
    "auto_reload_config",
    "Reloads the configuration when its files, or the TLS files that it names, change.",
    { flag: "auto-reload-config", later: true },
  ),
  advertiseReconnectTimeoutMs: durationSetting(
    "advertise_reconnect_timeout",
    "How long other members keep this client agent after it fails, instead of their `reconnect_timeout`.",
    { later: true },
  ),
  serverRejoinAgeMaxMs: durationSetting(
    "server_rejoin_age_max",
    "Refuses to start a server that has been stopped for longer than this, at least 6h. There is no limit by default.",
    { later: true },
  ),
  rpcClientTimeoutMs: durationSetting(
    "limits.rpc_client_timeout",
    "Timeout for a request from a client agent to a server, in addition to the wait of a blocking query. Defaults to 30s.",
    { later: true },
  ),
  hostMetrics: boolSetting(
    "telemetry.enable_host_metrics",
    "Reports the host's memory, root disk and uptime as `host.*` metrics.",
    { later: true },
  ),
};

export const REQUEST_LIMIT_SETTINGS = {
  mode: stringSetting(
    "limits.request_limits.mode",
    "What a server does with requests above its rates: `disabled` ignores the rates, `permissive` logs and counts the requests, and `enforcing` also rejects them.",
    { default: "disabled", reloads: true, later: true, compared: "policy" },
  ),
  readRate: floatSetting(
    "limits.request_limits.read_rate",
    "Maximum number of reads per second on a server, or -1 for no limit.",
    { default: -1, reloads: true, later: true },
  ),
  writeRate: floatSetting(
    "limits.request_limits.write_rate",
    "Maximum number of writes per second on a server, or -1 for no limit.",
    { default: -1, reloads: true, later: true },
  ),
};

export const HTTP_CONNECTION_SETTINGS = {
  maxHeaderBytes: intSetting(
    "http_config.max_header_bytes",
    "Maximum size of a request's headers. Defaults to 256 KiB.",
    { unit: "bytes", later: true },
  ),
  readHeaderTimeoutMs: durationSetting(
    "http_config.read_header_timeout",
    "Timeout for receiving a request's headers. Defaults to 1m.",
    { later: true },
  ),
  readTimeoutMs: durationSetting(
    "http_config.read_timeout",
    "Timeout for receiving a whole request. Defaults to 30m.",
    { later: true },
  ),
  writeTimeoutMs: durationSetting(
    "http_config.write_timeout",
    "Timeout for a whole response, including the wait of a blocking query. There is none by default.",
    { later: true },
  ),
  idleTimeoutMs: durationSetting(
    "http_config.idle_timeout",
    "Closes a connection that has been idle for this long after a request. There is none by default.",
    { later: true },
  ),
};

const IGNORED = { effect: "none", later: true } as const;
const ENTERPRISE = { effect: "enterprise", later: true } as const;

/**
 * Defines settings that are accepted but ignored. `keys` is a space-separated list of their keys.
 */
function ignore(
  define: (key: string, description: string, options: typeof IGNORED) => SettingDefinition,
  keys: string,
): readonly SettingDefinition[] {
  return keys
    .trim()
    .split(/\s+/)
    .map((key) => define(key, "", IGNORED));
}

/**
 * Settings from later Consul versions that Kvorum ignores, because the feature is either missing or
 * not configurable.
 */
export const IGNORED_NEWER_CONSUL_SETTINGS: readonly SettingDefinition[] = [
  ...ignore(
    stringSetting,
    `addresses.grpc_tls build_date version_metadata locality.region locality.zone
    cloud.resource_id cloud.client_id cloud.client_secret cloud.hostname cloud.auth_url
    cloud.scada_address performance.grpc_keepalive_interval performance.grpc_keepalive_timeout
    raft_logstore.backend raft_logstore.verification.interval telemetry.certificate.cache_duration
    ui_config.metrics_provider ui_config.metrics_provider_options_json
    ui_config.metrics_proxy.base_url license_poll_base_time license_poll_max_time
    license_update_base_time license_update_max_time reporting.snapshot_retention_time`,
  ),
  ...ignore(
    boolSetting,
    `peering.enabled peering.test_allow_peer_registrations disable_kv_key_validation
    raft_prevote_disabled raft_boltdb.nofreelistsync raft_logstore.disable_log_cache
    raft_logstore.verification.enabled raft_logstore.boltdb.no_freelist_sync
    performance.enable_xds_load_balancing enable_xds_load_balancing reporting.license.enabled
    telemetry.retry_failed_connection 
    telemetry.disable_per_tenancy_usage_metrics telemetry.certificate.enabled
    telemetry.certificate.exclude_auto_renewable ui_config.hcp_enabled
    tls.https.use_auto_cert tls.internal_rpc.use_auto_cert tls.grpc.verify_outgoing
    tls.grpc.verify_server_hostname`,
  ),
  ...ignore(
    intSetting,
    `raft_logstore.wal.segment_size_mb telemetry.certificate.critical_threshold_days
    telemetry.certificate.warning_threshold_days telemetry.certificate.info_threshold_days`,
  ),
  ...ignore(floatSetting, "xds.update_max_per_second"),
  ...ignore(
    stringListSetting,
    "experiments ui_config.metrics_provider_files ui_config.metrics_proxy.path_allowlist",
  ),
  ...ignore(stringMapSetting, "log_sublevels ui_config.dashboard_url_templates"),
  objectSetting("ui_config.metrics_proxy.add_headers", "", {
    of: () => createConfigObjectSchema({ string: "name value" }),
    list: true,
    ...IGNORED,
  }),
  intSetting("ports.grpc_tls", "Port for the gRPC API over TLS.", {
    flag: "grpc-tls-port",
    ...IGNORED,
  }),
  stringSetting("license_path", "", ENTERPRISE),
  boolSetting("read_replica", "Read replicas are a Consul Enterprise feature.", {
    flag: "read-replica",
    ...ENTERPRISE,
  }),
  // These settings have no effect. Validation rejects any value that would restrict access in
  // Consul.
  ...ignore(stringSetting, "partition default_intention_policy"),
];
