import {
  boolSetting,
  durationSetting,
  intSetting,
  type SettingDefinition,
  stringListSetting,
  stringSetting,
} from "./entry.ts";

export const LOG_SETTINGS = {
  json: boolSetting("log_json", "Writes the log as JSON.", {
    flag: "log-json",
    shown: "Logging.LogJSON",
  }),
  file: stringSetting("log_file", "Also writes the log to this file.", {
    flag: "log-file",
    shown: "Logging.LogFilePath",
  }),
  rotateBytes: intSetting("log_rotate_bytes", "Size at which a new log file is started.", {
    unit: "bytes",
    flag: "log-rotate-bytes",
    shown: "Logging.LogRotateBytes",
  }),
  rotateMs: durationSetting("log_rotate_duration", "Age at which a new log file is started.", {
    zero: "24h",
    flag: "log-rotate-duration",
    shown: "Logging.LogRotateDuration",
  }),
  rotateMaxFiles: intSetting(
    "log_rotate_max_files",
    "Number of rotated log files to keep: 0 keeps all, and -1 keeps none.",
    {
      flag: "log-rotate-max-files",
      shown: "Logging.LogRotateMaxFiles",
    },
  ),
  syslog: boolSetting(
    "enable_syslog",
    "Also sends the log to syslog, through `/dev/log`. Linux only.",
    {
      flag: "syslog",
      shown: "Logging.EnableSyslog",
    },
  ),
  syslogFacility: stringSetting("syslog_facility", "Facility of the messages sent to syslog.", {
    default: "LOCAL0",
    shown: "Logging.SyslogFacility",
  }),
};

export const TELEMETRY_SETTINGS = {
  disableHostname: boolSetting(
    "telemetry.disable_hostname",
    "Omits the host name from metric names.",
    {
      shown: "Telemetry.DisableHostname",
    },
  ),
  metricsPrefix: stringSetting("telemetry.metrics_prefix", "Prefix for all metric names.", {
    default: "consul",
    shown: "Telemetry.MetricsPrefix",
  }),
  prometheusRetentionMs: durationSetting(
    "telemetry.prometheus_retention_time",
    "Accepted for compatibility. Prometheus metrics are always available.",
    {
      shown: "Telemetry.PrometheusRetentionTime",
    },
  ),
  filterDefault: boolSetting(
    "telemetry.filter_default",
    "Whether to report metrics that match no `prefix_filter` rule.",
    {
      default: true,
      reloads: true,
      shown: "Telemetry.FilterDefault",
    },
  ),
  prefixFilter: stringListSetting(
    "telemetry.prefix_filter",
    "Metric name prefixes to allow (starting with `+`) or block (starting with `-`).",
    { reloads: true },
  ),
  statsdAddress: stringSetting(
    "telemetry.statsd_address",
    "Address (`host:port`) of a StatsD server to send metrics to.",
    { shown: "Telemetry.StatsdAddr" },
  ),
  statsiteAddress: stringSetting(
    "telemetry.statsite_address",
    "Address (`host:port`) of a statsite server to send metrics to.",
    { shown: "Telemetry.StatsiteAddr" },
  ),
  dogstatsdAddress: stringSetting(
    "telemetry.dogstatsd_addr",
    "Address (`host:port`) of a DogStatsD server to send metrics to.",
    { shown: "Telemetry.DogstatsdAddr" },
  ),
  dogstatsdTags: stringListSetting(
    "telemetry.dogstatsd_tags",
    "Tags (`name:value`) to add to all DogStatsD metrics.",
    { shown: "Telemetry.DogstatsdTags" },
  ),
};

/** Settings that are converted before they are stored in `LogSettings`. */
export const RAW_LOG_SETTINGS: readonly SettingDefinition[] = [
  stringSetting("log_level", "Minimum log level: trace, debug, info, warn or err.", {
    default: "INFO",
    inDev: "DEBUG",
    flag: "log-level",
    reloads: true,
  }),
];
