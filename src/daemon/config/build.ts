import { findLogLevel } from "../../lib/platform/index.ts";
import { writeJson } from "../../lib/util/json.ts";
import {
  type ConfigEntryInput,
  decodeConfigEntry,
  formatErrorList,
  JsonDecodeError,
  validateConfigEntry,
} from "../../model/index.ts";
import { readAclConfig } from "./acl.ts";
import { readAcmeSettings } from "./acme.ts";
import { expandAddressLists, type HostNetworkInfo, readAddresses, readPorts } from "./addresses.ts";
import { readAgentSettings } from "./agent.ts";
import { readAuditSinks } from "./audit.ts";
import { checkAutoConfig, readAutoConfigSettings } from "./auto-config.ts";
import { type AutoJoin, removeLookups, restoreLookups } from "./auto-join.ts";
import { readBackupSettings } from "./backup.ts";
import { ConfigError } from "./decode.ts";
import { readDnsConfig } from "./dns.ts";
import { findConfigKeysByEffect } from "./effects.ts";
import { readEngineSettings } from "./engine.ts";
import { readGossipSettings } from "./gossip.ts";
import { joinHostPort } from "./ip.ts";
import { mergeSettings } from "./merge.ts";
import { readMigrationSettings } from "./migration.ts";
import { validateNewerConsulSettings } from "./newer-consul-rules.ts";
import { ConfigReader } from "./reader.ts";
import { readResponseHeaders } from "./response-headers.ts";
import type { HttpSettings, LogSettings, RuntimeConfig } from "./runtime.ts";
import { buildSettingsTree, getSetting, type SettingsTree, type SettingValue } from "./settings.ts";
import { AUTOPILOT_SETTINGS, JOIN_SETTINGS, RAFT_SETTINGS } from "./table/cluster.ts";
import { readSettings } from "./table/entry.ts";
import { HTTP_SETTINGS, LIMIT_SETTINGS, UI_SETTINGS, UNIX_SOCKET_SETTINGS } from "./table/http.ts";
import { ALL_SETTINGS } from "./table/index.ts";
import { LOG_SETTINGS, TELEMETRY_SETTINGS } from "./table/log.ts";
import {
  HTTP_CONNECTION_SETTINGS,
  NEWER_CONSUL_SETTINGS,
  REQUEST_LIMIT_SETTINGS,
} from "./table/newer-consul.ts";
import { GENERAL_SETTINGS } from "./table/node.ts";
import { readTlsSettings } from "./tls.ts";
import {
  checkDistinctAddresses,
  checkOpenFileLimit,
  checkServerPort,
  getStartupWarnings,
  validateSettings,
} from "./validate.ts";

/**
 * The default values of settings. Settings that also have a legacy key are omitted, because their
 * default would override a value set under the legacy key.
 */
const DEFAULT_SETTINGS: SettingsTree = buildDefaults("default");
/** Defaults for `-dev` mode. Files and flags override them. */
const DEV_DEFAULT_SETTINGS: SettingsTree = buildDefaults("inDev");

const ENTRIES_KEY = "config_entries.bootstrap";

/** Information about the host that is needed to build a configuration. */
export interface HostInfo extends HostNetworkInfo {
  readonly hostName: () => string;
  /** Returns the process's open file limit, or `undefined` if it is unknown. */
  readonly openFilesMax?: () => number | undefined;
}

/**
 * Builds the agent's configuration by merging the sources in order, with later ones taking
 * precedence. Throws a `ConfigError` that lists all problems, using Consul's messages where they
 * exist.
 */
export function buildConfig({
  settings,
  autoJoin,
  devMode,
  host,
}: {
  readonly settings: readonly SettingsTree[];
  readonly autoJoin: AutoJoin;
  readonly devMode: boolean;
  readonly host: HostInfo;
}): RuntimeConfig {
  const addressWarnings = [...autoJoin.warnings];
  const explicit = removeLookups(mergeSettings(settings));
  const merged = expandAddressLists(
    mergeSettings([DEFAULT_SETTINGS, ...(devMode ? [DEV_DEFAULT_SETTINGS] : []), explicit]),
    host.interfaces,
    (text) => addressWarnings.push(text),
  );
  const reader = new ConfigReader(merged);
  const nodeName =
    reader.has("node_name") && reader.string("node_name") !== ""
      ? reader.string("node_name")
      : host.hostName();
  const datacenter = reader.string("datacenter").toLowerCase();
  const contentPath = `/${reader.string("ui_content_path").replace(/^\/+|\/+$/g, "")}/`.replace(
    "//",
    "/",
  );
  const ports = readPorts(reader);
  const addresses = readAddresses(reader, ports, host);
  const gossip = readGossipSettings(reader, {
    ports,
    addresses,
    interfaces: host.interfaces,
    devMode,
    server: reader.bool("server"),
  });
  const config = assemble(reader, {
    devMode,
    nodeName,
    datacenter,
    contentPath,
    ports,
    addresses,
    gossip,
    autoJoin,
    explicit,
  });
  if (
    getSetting(explicit, "backup.continuous") === true &&
    reader.string("backup.directory") === ""
  )
    reader.errors.push("backup.continuous needs backup.directory");
  if (gossip.lan === undefined && autoJoin.lan.length > 0)
    reader.warn("retry_join: auto-join needs gossip, and is ignored while ports.serf_lan is off");
  validateSettings(reader, { devMode, nodeName, datacenter, contentPath });
  validateNewerConsulSettings(reader);
  if (reader.errors.length > 0) throw new ConfigError(formatErrorList(reader.errors));
  checkServerPort(config.server, ports);
  checkAutoConfig(config);
  checkOpenFileLimit(config.limits.httpMaxConnsPerClient, host.openFilesMax?.());
  checkDistinctAddresses({ addresses, config });
  return deepFreeze({
    ...config,
    merged: restoreLookups(config.merged, autoJoin),
    warnings: [
      ...addressWarnings,
      ...reader.warnings,
      ...getStartupWarnings(reader, nodeName),
      ...getIgnoredKeyWarnings(explicit),
    ],
  });
}

interface ResolvedSettings {
  readonly devMode: boolean;
  readonly nodeName: string;
  readonly datacenter: string;
  readonly contentPath: string;
  readonly ports: RuntimeConfig["ports"];
  readonly addresses: ReturnType<typeof readAddresses>;
  readonly gossip: RuntimeConfig["gossip"];
  readonly autoJoin: AutoJoin;
  readonly explicit: SettingsTree;
}

function assemble(
  reader: ConfigReader,
  {
    devMode,
    nodeName,
    datacenter,
    contentPath,
    ports,
    addresses,
    gossip,
    autoJoin,
    explicit,
  }: ResolvedSettings,
): RuntimeConfig {
  const expect = reader.number("bootstrap_expect", 0);
  return {
    ...readSettings(reader, GENERAL_SETTINGS),
    ...readSettings(reader, NEWER_CONSUL_SETTINGS),
    requestLimits: readSettings(reader, REQUEST_LIMIT_SETTINGS),
    devMode,
    server: reader.bool("server"),
    datacenter,
    primaryDatacenter: reader.string("primary_datacenter", datacenter).toLowerCase(),
    nodeName,
    nodeId: reader.string("node_id").toLowerCase(),
    dataDir: devMode ? "" : reader.string("data_dir"),
    bootstrap: reader.bool("bootstrap") || expect === 1,
    bootstrapExpect: expect === 1 ? 0 : expect,
    bindAddr: addresses.bindAddr,
    kubernetes: { address: addresses.kubernetesAddr, port: ports.kubernetes },
    advertiseAddr: addresses.advertiseAddr,
    advertiseAddrWan: addresses.advertiseAddrWan,
    clientAddrs: addresses.clientAddrs,
    ports,
    rpcBind: joinHostPort(addresses.bindAddr, ports.server),
    rpcAdvertise: joinHostPort(addresses.advertiseAddr, ports.server),
    taggedAddresses: addresses.taggedAddresses,
    gossip,
    raft: readSettings(reader, RAFT_SETTINGS),
    autopilot: readSettings(reader, AUTOPILOT_SETTINGS),
    limits: readSettings(reader, LIMIT_SETTINGS),
    http: httpSettings(reader, addresses),
    tls: readTlsSettings(reader),
    autoConfig: readAutoConfigSettings(reader),
    dns: readDnsConfig(reader, addresses.dnsListen),
    log: logSettings(reader),
    migration: readMigrationSettings(reader),
    backup: readBackupSettings(reader),
    acme: readAcmeSettings(reader),
    bootstrapConfigEntries: readBootstrapConfigEntries(reader),
    audit: readAuditSinks(reader),
    telemetry: readSettings(reader, TELEMETRY_SETTINGS),
    join: {
      ...readSettings(reader, JOIN_SETTINGS),
      lookups: autoJoin.lan,
      lookupsWan: autoJoin.wan,
    },
    ui: { ...readSettings(reader, UI_SETTINGS), contentPath },
    access: readAclConfig(reader),
    agent: readAgentSettings(reader),
    engine: readEngineSettings(reader),
    leaveOnTerminate: reader.bool("leave_on_terminate", !reader.bool("server")),
    skipLeaveOnInterrupt: reader.bool("skip_leave_on_interrupt", reader.bool("server")),
    services: [...reader.trees("services"), ...reader.trees("service")],
    checks: [...reader.trees("checks"), ...reader.trees("check")],
    watches: reader.trees("watches"),
    warnings: [],
    merged: reader.settings,
    explicit,
  };
}

function httpSettings(
  reader: ConfigReader,
  { httpListen, httpsListen }: ReturnType<typeof readAddresses>,
): HttpSettings {
  return {
    ...readSettings(reader, HTTP_SETTINGS),
    responseHeaders: readResponseHeaders(reader),
    connectionLimits: readSettings(reader, HTTP_CONNECTION_SETTINGS),
    listen: httpListen,
    secureListen: httpsListen,
    unixSocket: readSettings(reader, UNIX_SOCKET_SETTINGS),
  };
}

function logSettings(reader: ConfigReader): LogSettings {
  const level = findLogLevel(reader.string("log_level"));
  if (level === undefined)
    reader.errors.push(
      `Invalid log level: ${reader.string("log_level")}. Valid log levels are: TRACE, DEBUG, INFO, WARN, ERR`,
    );
  return { ...readSettings(reader, LOG_SETTINGS), level: level ?? "info" };
}

function getIgnoredKeyWarnings(explicit: SettingsTree): readonly string[] {
  const keys = findConfigKeysByEffect(explicit, "none");
  return keys.length === 0
    ? []
    : [`These settings have no effect in this version: ${keys.join(", ")}`];
}

function deepFreeze<T extends object>(value: T): T {
  for (const part of Object.values(value))
    if (typeof part === "object" && part !== null && !Object.isFrozen(part)) deepFreeze(part);
  return Object.freeze(value);
}

function buildDefaults(which: "default" | "inDev"): SettingsTree {
  return buildSettingsTree(
    ALL_SETTINGS.flatMap((entry): [string, SettingValue][] => {
      const value = entry[which];
      return value === undefined || entry.legacyKey !== undefined ? [] : [[entry.key, value]];
    }),
  );
}

/** Reads `config_entries.bootstrap`, and skips with a warning each entry that the API rejects. */
function readBootstrapConfigEntries(reader: ConfigReader): readonly ConfigEntryInput[] {
  const trees = reader.trees(ENTRIES_KEY);
  if (trees.length > 0)
    reader.warn(
      `${ENTRIES_KEY}: config entries have no effect, because Kvorum has no service mesh`,
    );
  return trees.flatMap((tree, index) => {
    const entry = parseConfigEntry(tree);
    if (typeof entry !== "string") return [entry];
    reader.warn(`${ENTRIES_KEY}[${index}] is skipped and has no effect: ${entry}`);
    return [];
  });
}

/** Returns the entry, or the reason why it cannot be stored. */
function parseConfigEntry(tree: SettingsTree): ConfigEntryInput | string {
  try {
    const { kind, name, fields } = decodeConfigEntry(tree);
    return validateConfigEntry(kind, name, fields) ?? { kind, name, fields: writeJson(fields) };
  } catch (error) {
    if (error instanceof JsonDecodeError) return error.message;
    throw error;
  }
}
