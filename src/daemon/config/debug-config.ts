import { formatDurationMs } from "../../lib/util/duration.ts";
import type { JsonObject, JsonValue } from "../../lib/util/json.ts";
import { Reader } from "./reader.ts";
import type { PoolSettings, RuntimeConfig } from "./runtime.ts";
import { type Definition, isList, isTree, type Setting } from "./settings.ts";
import { SETTINGS } from "./table/index.ts";

const SECRET_KEY = /token|secret|password|encrypt_key|private_key|authorization/i;

/**
 * What `agent/self` shows of a configuration, under Consul's names: the settings of the table that have one, and below what is made of several settings.
 * What is secret is hidden: anyone may read it.
 */
export function debugConfig(config: RuntimeConfig, known: { readonly nodeId: string; readonly version: string }): JsonObject {
  const { Telemetry, Logging, AutoConfig, ...plain } = shownSettings(new Reader(config.merged));
  const { log, telemetry } = config;
  return {
    ...plain,
    ...node(config, known),
    ...network(config),
    ...gossip(config),
    ...dns(config),
    ...raft(config),
    ...access(config),
    ...tlsOverrides(new Reader(config.merged)),
    AutoConfig: { ...(AutoConfig as JsonObject), Authorizer: NO_AUTHORIZER },
    Logging: { ...(Logging as JsonObject), LogLevel: log.level === "error" ? "ERR" : log.level.toUpperCase(), Name: "" },
    Telemetry: {
      ...(Telemetry as JsonObject),
      AllowedPrefixes: prefixes(telemetry.prefixFilter, "+"),
      BlockedPrefixes: prefixes(telemetry.prefixFilter, "-"),
      Disable: false,
    },
    ConfigEntryBootstrap: [],
    ConnectCAConfig: {},
    EnterpriseRuntimeConfig: {},
    Segments: [],
  };
}

/** The settings that have a name here; a dot in it leads into an object. */
function shownSettings(from: Reader): JsonObject {
  const all: Record<string, JsonValue> = {};
  for (const { shown, show } of SETTINGS) {
    if (shown === undefined) continue;
    const [first = "", inner] = shown.split(".");
    all[first] = inner === undefined ? show(from) : { ...(all[first] as JsonObject | undefined), [inner]: show(from) };
  }
  return all;
}

/** Returns the switches set under `tls.<interface>`, by the names of their top-level equivalents. */
function tlsOverrides(from: Reader): JsonObject {
  const keys = Object.entries({
    VerifyIncomingHTTPS: "tls.https.verify_incoming",
    VerifyIncomingRPC: "tls.internal_rpc.verify_incoming",
    VerifyOutgoing: "tls.internal_rpc.verify_outgoing",
    VerifyServerHostname: "tls.internal_rpc.verify_server_hostname",
  });
  return Object.fromEntries(keys.filter(([, key]) => from.has(key)).map(([name, key]) => [name, from.bool(key)]));
}

function node(config: RuntimeConfig, { nodeId, version }: { readonly nodeId: string; readonly version: string }): JsonObject {
  return {
    Bootstrap: config.bootstrap,
    BootstrapExpect: config.bootstrapExpect,
    Checks: hidden(config.checks),
    DataDir: config.dataDir,
    Datacenter: config.datacenter,
    DevMode: config.devMode,
    EnableLocalScriptChecks: config.agent.localPrograms,
    LeaveOnTerm: config.leaveOnTerminate,
    NodeID: nodeId,
    NodeName: config.nodeName,
    PrimaryDatacenter: config.primaryDatacenter,
    Revision: "",
    Services: hidden(config.services),
    SkipLeaveOnInt: config.skipLeaveOnInterrupt,
    Version: version,
    VersionPrerelease: "",
    Watches: hidden(config.watches),
  };
}

function network(config: RuntimeConfig): JsonObject {
  const { http, ports } = config;
  return {
    AdvertiseAddrLAN: config.advertiseAddr,
    AdvertiseAddrWAN: config.advertiseAddrWan,
    BindAddr: config.bindAddr,
    ClientAddrs: [...config.clientAddrs],
    GRPCAddrs: [],
    GRPCPort: ports.grpc,
    HTTPAddrs: http.listen.map(shownAddress),
    HTTPPort: ports.http,
    HTTPSAddrs: http.secureListen.map(shownAddress),
    HTTPSPort: ports.https,
    RPCAdvertiseAddr: shownAddress(config.rpcAdvertise),
    RPCBindAddr: shownAddress(config.rpcBind),
    ServerPort: ports.server,
    TaggedAddresses: { ...config.taggedAddresses },
    UIContentPath: config.ui.contentPath,
  };
}

function gossip({ gossip: { lan, wan, keyringFile }, ports }: RuntimeConfig): JsonObject {
  return {
    ...poolAddresses("LAN", lan),
    ...poolAddresses("WAN", wan),
    DisableKeyringFile: !keyringFile,
    SerfPortLAN: ports.serfLan,
    SerfPortWAN: ports.serfWan,
  };
}

function poolAddresses(kind: "LAN" | "WAN", pool: PoolSettings | undefined): JsonObject {
  return {
    [`SerfAdvertiseAddr${kind}`]: pool === undefined ? "" : shownAddress(pool.advertise),
    [`SerfBindAddr${kind}`]: pool === undefined ? "" : shownAddress(pool.bind),
  };
}

function dns({ dns: { listen, domain, altDomain, nodeTtlS, serviceTtlS }, ports }: RuntimeConfig): JsonObject {
  return {
    DNSAddrs: listen.flatMap((address) => [`tcp://${address}`, `udp://${address}`]),
    DNSAltDomain: altDomain === "" ? "" : `${altDomain}.`,
    DNSDomain: `${domain}.`,
    DNSNodeTTL: formatDurationMs(nodeTtlS * 1000),
    DNSPort: ports.dns,
    DNSServiceTTL: Object.fromEntries(Object.entries(serviceTtlS).map(([name, ttl]) => [name, formatDurationMs(ttl * 1000)])),
  };
}

function raft({ raft: { multiplier } }: RuntimeConfig): JsonObject {
  return {
    ConsulRaftElectionTimeout: formatDurationMs(1_000 * multiplier),
    ConsulRaftHeartbeatTimeout: formatDurationMs(1_000 * multiplier),
    ConsulRaftLeaderLeaseTimeout: formatDurationMs(500 * multiplier),
  };
}

function access({ access: { enabled }, primaryDatacenter, merged }: RuntimeConfig): JsonObject {
  const ciphers = new Reader(merged).string("tls_cipher_suites");
  return { ACLDatacenter: primaryDatacenter, ACLsEnabled: enabled, TLSCipherSuites: ciphers === "" ? [] : ciphers.split(",") };
}

/** What is not there. Consul shows its empty settings in full. */
const NO_AUTHORIZER: JsonObject = {
  AllowReuse: false,
  AuthMethod: {
    ACLAuthMethodEnterpriseFields: {},
    Config: {
      JWTSupportedAlgs: null,
      JWTValidationPubKeys: null,
      JWKSURL: "",
      JWKSCACert: "",
      OIDCDiscoveryURL: "",
      OIDCDiscoveryCACert: "",
      BoundAudiences: null,
      BoundIssuer: "",
      ClaimMappings: null,
      ListClaimMappings: null,
      ClockSkewLeeway: 0,
      ExpirationLeeway: 0,
      NotBeforeLeeway: 0,
    },
    Description: "",
    DisplayName: "",
    EnterpriseMeta: {},
    MaxTokenTTL: "0s",
    Name: "Auto Config Authorizer",
    RaftIndex: { CreateIndex: 0, ModifyIndex: 0 },
    TokenLocality: "",
    Type: "jwt",
  },
  ClaimAssertions: [],
  Enabled: false,
};

function prefixes(rules: readonly string[], sign: string): readonly string[] {
  return rules.filter((rule) => rule.startsWith(sign) && rule.length > 1).map((rule) => rule.slice(1));
}

/** As it was written, but for what may be a secret. */
function hidden(value: Setting | readonly Definition[]): JsonValue {
  if (isList(value)) return value.map((item) => hidden(item));
  if (!isTree(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, SECRET_KEY.test(key) ? "hidden" : hidden(inner)]));
}

function shownAddress(address: string): string {
  return address.startsWith("unix://") ? address : `tcp://${address}`;
}
