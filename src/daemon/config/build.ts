import type { LogLevel } from "../../lib/platform/index.ts";
import { accessConfig } from "./access.ts";
import { fillAddressLists } from "./address-lists.ts";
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
import { Reader } from "./reader.ts";
import type { HttpSettings, LogSettings, RuntimeConfig } from "./runtime.ts";
import type { Definition } from "./settings.ts";
import { AUTOPILOT, JOIN, RAFT } from "./table/cluster.ts";
import { valuesOf } from "./table/entry.ts";
import { HTTP, LIMITS, UI, UNIX_SOCKETS } from "./table/http.ts";
import { LOG, TELEMETRY } from "./table/log.ts";
import { GENERAL } from "./table/node.ts";
import { tlsSettings } from "./tls.ts";
import { checkDistinct, checkOpenFiles, checkServerPort, remarks, validate } from "./validate.ts";

/** What a configuration needs to know of the machine. */
export interface Host extends AddressHost {
  readonly hostName: () => string;
  /** Files that this process may have open at once; `undefined`: not known. */
  readonly openFilesMax?: () => number | undefined;
}

const LOG_LEVELS: Readonly<Record<string, LogLevel>> = { trace: "trace", debug: "debug", info: "info", warn: "warn", err: "error", error: "error" };

/**
 * Makes the configuration of an agent out of what its sources said, in the order in which they count.
 * Throws `ConfigError` with everything that is wrong, in Consul's words where it has them.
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
  const said = mergeSettings(settings);
  const emptyLists: string[] = [];
  const merged = fillAddressLists(mergeSettings([DEFAULTS, ...(devMode ? [DEV_DEFAULTS] : []), said]), host.interfaces, (text) => emptyLists.push(text));
  const from = new Reader(merged);
  const nodeName = from.has("node_name") && from.string("node_name") !== "" ? from.string("node_name") : host.hostName();
  const datacenter = from.string("datacenter").toLowerCase();
  const contentPath = `/${from.string("ui_content_path").replace(/^\/+|\/+$/g, "")}/`.replace("//", "/");
  const ports = readPorts(from);
  const addresses = readAddresses(from, ports, host);
  const gossip = gossipSettings(from, { ports, places: addresses, interfaces: host.interfaces, devMode, server: from.bool("server") });
  const config = assemble(from, { devMode, nodeName, datacenter, contentPath, ports, addresses, gossip });
  validate(from, { devMode, nodeName, datacenter, contentPath });
  if (from.errors.length > 0) throw new ConfigError(listErrors(from.errors));
  checkServerPort(config.server, ports);
  checkAutoConfig(config);
  checkOpenFiles(config.limits.httpMaxConnsPerClient, host.openFilesMax?.());
  checkDistinct({ addresses, config });
  return frozen({ ...config, warnings: [...emptyLists, ...from.warnings, ...remarks(from, nodeName), ...effectless(said)] });
}

interface Settled {
  readonly devMode: boolean;
  readonly nodeName: string;
  readonly datacenter: string;
  readonly contentPath: string;
  readonly ports: RuntimeConfig["ports"];
  readonly addresses: ReturnType<typeof readAddresses>;
  readonly gossip: RuntimeConfig["gossip"];
}

function assemble(from: Reader, { devMode, nodeName, datacenter, contentPath, ports, addresses, gossip }: Settled): RuntimeConfig {
  const expect = from.number("bootstrap_expect", 0);
  return {
    ...valuesOf(from, GENERAL),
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
    raft: valuesOf(from, RAFT),
    autopilot: valuesOf(from, AUTOPILOT),
    limits: valuesOf(from, LIMITS),
    http: httpSettings(from, addresses),
    tls: tlsSettings(from),
    autoConfig: autoConfig(from),
    dns: dnsConfig(from, addresses.dnsListen),
    log: logSettings(from),
    audit: auditSinks(from),
    telemetry: valuesOf(from, TELEMETRY),
    join: valuesOf(from, JOIN),
    ui: { ...valuesOf(from, UI), contentPath },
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

function httpSettings(from: Reader, { httpListen, httpsListen }: ReturnType<typeof readAddresses>): HttpSettings {
  return { ...valuesOf(from, HTTP), listen: httpListen, secureListen: httpsListen, unixSocket: valuesOf(from, UNIX_SOCKETS) };
}

function logSettings(from: Reader): LogSettings {
  const level = LOG_LEVELS[from.string("log_level").toLowerCase()];
  if (level === undefined) from.errors.push(`Invalid log level: ${from.string("log_level")}. Valid log levels are: TRACE, DEBUG, INFO, WARN, ERR`);
  return { ...valuesOf(from, LOG), level: level ?? "info" };
}

function effectless(said: Definition): readonly string[] {
  const keys = keysWithEffect(said, "none");
  return keys.length === 0 ? [] : [`These settings have no effect in this version: ${keys.join(", ")}`];
}

function frozen<T extends object>(value: T): T {
  for (const part of Object.values(value)) if (typeof part === "object" && part !== null && !Object.isFrozen(part)) frozen(part);
  return Object.freeze(value);
}
