import type { LogLevel } from "../../lib/platform/index.ts";
import { accessConfig } from "./access.ts";
import { expandAddressLists } from "./address-lists.ts";
import { type AddressHost, readAddresses, readPorts } from "./addresses.ts";
import { agentSettings } from "./agent.ts";
import { auditSinks } from "./audit.ts";
import { autoConfig, checkAutoConfig } from "./auto-config.ts";
import { ConfigError, listErrors } from "./decode.ts";
import { DEFAULTS, DEV_DEFAULTS } from "./defaults.ts";
import { dnsConfig } from "./dns.ts";
import { keysWithEffect } from "./effects.ts";
import { engineSettings } from "./engine.ts";
import { gossipSettings } from "./gossip.ts";
import { joinHostPort } from "./ip.ts";
import { mergeSettings } from "./merge.ts";
import { ConfigReader } from "./reader.ts";
import type { HttpSettings, LogSettings, RuntimeConfig } from "./runtime.ts";
import type { Definition } from "./settings.ts";
import { AUTOPILOT, JOIN, RAFT } from "./table/cluster.ts";
import { readSettings } from "./table/entry.ts";
import { HTTP, LIMITS, UI, UNIX_SOCKETS } from "./table/http.ts";
import { LOG, TELEMETRY } from "./table/log.ts";
import { GENERAL } from "./table/node.ts";
import { tlsSettings } from "./tls.ts";
import {
  checkDistinctAddresses,
  checkOpenFiles,
  checkServerPort,
  getStartupWarnings,
  validate,
} from "./validate.ts";

/** Information about the host that is needed to build a configuration. */
export interface Host extends AddressHost {
  readonly hostName: () => string;
  /** Returns the process's open file limit, or `undefined` if it is unknown. */
  readonly openFilesMax?: () => number | undefined;
}

const LOG_LEVELS: Readonly<Record<string, LogLevel>> = {
  trace: "trace",
  debug: "debug",
  info: "info",
  warn: "warn",
  err: "error",
  error: "error",
};

/**
 * Builds the agent's configuration by merging the sources in order, with later ones taking
 * precedence. Throws a `ConfigError` that lists all problems, using Consul's messages where they
 * exist.
 */
export function buildConfig({
  settings,
  devMode,
  host,
}: {
  readonly settings: readonly Definition[];
  readonly devMode: boolean;
  readonly host: Host;
}): RuntimeConfig {
  const explicit = mergeSettings(settings);
  const emptyLists: string[] = [];
  const merged = expandAddressLists(
    mergeSettings([DEFAULTS, ...(devMode ? [DEV_DEFAULTS] : []), explicit]),
    host.interfaces,
    (text) => emptyLists.push(text),
  );
  const from = new ConfigReader(merged);
  const nodeName =
    from.has("node_name") && from.string("node_name") !== ""
      ? from.string("node_name")
      : host.hostName();
  const datacenter = from.string("datacenter").toLowerCase();
  const contentPath = `/${from.string("ui_content_path").replace(/^\/+|\/+$/g, "")}/`.replace(
    "//",
    "/",
  );
  const ports = readPorts(from);
  const addresses = readAddresses(from, ports, host);
  const gossip = gossipSettings(from, {
    ports,
    places: addresses,
    interfaces: host.interfaces,
    devMode,
    server: from.bool("server"),
  });
  const config = assemble(from, {
    devMode,
    nodeName,
    datacenter,
    contentPath,
    ports,
    addresses,
    gossip,
  });
  validate(from, { devMode, nodeName, datacenter, contentPath });
  if (from.errors.length > 0) throw new ConfigError(listErrors(from.errors));
  checkServerPort(config.server, ports);
  checkAutoConfig(config);
  checkOpenFiles(config.limits.httpMaxConnsPerClient, host.openFilesMax?.());
  checkDistinctAddresses({ addresses, config });
  return deepFreeze({
    ...config,
    warnings: [
      ...emptyLists,
      ...from.warnings,
      ...getStartupWarnings(from, nodeName),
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
}

function assemble(
  from: ConfigReader,
  { devMode, nodeName, datacenter, contentPath, ports, addresses, gossip }: ResolvedSettings,
): RuntimeConfig {
  const expect = from.number("bootstrap_expect", 0);
  return {
    ...readSettings(from, GENERAL),
    devMode,
    server: from.bool("server"),
    datacenter,
    primaryDatacenter: from.string("primary_datacenter", datacenter).toLowerCase(),
    nodeName,
    nodeId: from.string("node_id").toLowerCase(),
    dataDir: devMode ? "" : from.string("data_dir"),
    bootstrap: from.bool("bootstrap") || expect === 1,
    bootstrapExpect: expect === 1 ? 0 : expect,
    bindAddr: addresses.bindAddr,
    advertiseAddr: addresses.advertiseAddr,
    advertiseAddrWan: addresses.advertiseAddrWan,
    clientAddrs: addresses.clientAddrs,
    ports,
    rpcBind: joinHostPort(addresses.bindAddr, ports.server),
    rpcAdvertise: joinHostPort(addresses.advertiseAddr, ports.server),
    taggedAddresses: addresses.taggedAddresses,
    gossip,
    raft: readSettings(from, RAFT),
    autopilot: readSettings(from, AUTOPILOT),
    limits: readSettings(from, LIMITS),
    http: httpSettings(from, addresses),
    tls: tlsSettings(from),
    autoConfig: autoConfig(from),
    dns: dnsConfig(from, addresses.dnsListen),
    log: logSettings(from),
    audit: auditSinks(from),
    telemetry: readSettings(from, TELEMETRY),
    join: readSettings(from, JOIN),
    ui: { ...readSettings(from, UI), contentPath },
    access: accessConfig(from),
    agent: agentSettings(from),
    engine: engineSettings(from),
    leaveOnTerminate: from.bool("leave_on_terminate", !from.bool("server")),
    skipLeaveOnInterrupt: from.bool("skip_leave_on_interrupt", from.bool("server")),
    services: [...from.trees("services"), ...from.trees("service")],
    checks: [...from.trees("checks"), ...from.trees("check")],
    watches: from.trees("watches"),
    warnings: [],
    merged: from.settings,
  };
}

function httpSettings(
  from: ConfigReader,
  { httpListen, httpsListen }: ReturnType<typeof readAddresses>,
): HttpSettings {
  return {
    ...readSettings(from, HTTP),
    listen: httpListen,
    secureListen: httpsListen,
    unixSocket: readSettings(from, UNIX_SOCKETS),
  };
}

function logSettings(from: ConfigReader): LogSettings {
  const level = LOG_LEVELS[from.string("log_level").toLowerCase()];
  if (level === undefined)
    from.errors.push(
      `Invalid log level: ${from.string("log_level")}. Valid log levels are: TRACE, DEBUG, INFO, WARN, ERR`,
    );
  return { ...readSettings(from, LOG), level: level ?? "info" };
}

function getIgnoredKeyWarnings(explicit: Definition): readonly string[] {
  const keys = keysWithEffect(explicit, "none");
  return keys.length === 0
    ? []
    : [`These settings have no effect in this version: ${keys.join(", ")}`];
}

function deepFreeze<T extends object>(value: T): T {
  for (const part of Object.values(value))
    if (typeof part === "object" && part !== null && !Object.isFrozen(part)) deepFreeze(part);
  return Object.freeze(value);
}
