import { bool, duration, int, type SettingEntry, text, texts } from "./entry.ts";

export const LOG = {
  json: bool("log_json", "Writes the log as JSON.", { flag: "log-json", shown: "Logging.LogJSON" }),
  file: text("log_file", "Also writes the log to this file.", { flag: "log-file", shown: "Logging.LogFilePath" }),
  rotateBytes: int("log_rotate_bytes", "Size at which a new log file is started.", {
    unit: "bytes",
    flag: "log-rotate-bytes",
    shown: "Logging.LogRotateBytes",
  }),
  rotateMs: duration("log_rotate_duration", "Age at which a new log file is started.", {
    zero: "24h",
    flag: "log-rotate-duration",
    shown: "Logging.LogRotateDuration",
  }),
  rotateMaxFiles: int("log_rotate_max_files", "Number of old log files to keep; 0: all, -1: none.", {
    flag: "log-rotate-max-files",
    shown: "Logging.LogRotateMaxFiles",
  }),
  syslog: bool("enable_syslog", "Also sends the log to syslog, through `/dev/log`. Linux only.", { flag: "syslog", shown: "Logging.EnableSyslog" }),
  syslogFacility: text("syslog_facility", "Facility of the messages sent to syslog.", { default: "LOCAL0", shown: "Logging.SyslogFacility" }),
};

export const TELEMETRY = {
  disableHostname: bool("telemetry.disable_hostname", "Leaves the host name out of the names of metrics.", { shown: "Telemetry.DisableHostname" }),
  metricsPrefix: text("telemetry.metrics_prefix", "What the names of metrics begin with.", { default: "consul", shown: "Telemetry.MetricsPrefix" }),
  prometheusRetentionMs: duration("telemetry.prometheus_retention_time", "Not needed: metrics are there for Prometheus in any case.", {
    shown: "Telemetry.PrometheusRetentionTime",
  }),
  filterDefault: bool("telemetry.filter_default", "Whether metrics are shown that no rule of `prefix_filter` names.", {
    default: true,
    reloads: true,
    shown: "Telemetry.FilterDefault",
  }),
  prefixFilter: texts("telemetry.prefix_filter", "Beginnings of names, `+` before those to show and `-` before those to leave out.", { reloads: true }),
  statsdAddress: text("telemetry.statsd_address", "Where metrics are sent as to StatsD, `host:port`.", { shown: "Telemetry.StatsdAddr" }),
  statsiteAddress: text("telemetry.statsite_address", "Where metrics are sent as to statsite, `host:port`.", { shown: "Telemetry.StatsiteAddr" }),
  dogstatsdAddress: text("telemetry.dogstatsd_addr", "Where metrics are sent as to DogStatsD, `host:port`.", { shown: "Telemetry.DogstatsdAddr" }),
  dogstatsdTags: texts("telemetry.dogstatsd_tags", "Tags that go along, `name:value`.", { shown: "Telemetry.DogstatsdTags" }),
};

/** Becomes a level of the log. */
export const LOG_OTHERS: readonly SettingEntry[] = [
  text("log_level", "Lowest level that is logged: trace, debug, info, warn or err.", {
    default: "INFO",
    inDev: "DEBUG",
    flag: "log-level",
    reloads: true,
  }),
];
