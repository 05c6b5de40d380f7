import { formatDurationMs } from "../../lib/util/duration.ts";
import type { JsonObject, JsonValue } from "../../lib/util/json.ts";
import { mapValues } from "../../lib/util/objects.ts";
import { ConfigReader } from "./reader.ts";
import type { GossipPoolSettings, RuntimeConfig } from "./runtime.ts";
import { isSettingList, isSettingsTree, type SettingsTree, type SettingValue } from "./settings.ts";
import { ALL_SETTINGS } from "./table/index.ts";

const SECRET_KEY = /token|secret|password|encrypt_key|private_key|authorization/i;

/**
 * Builds the `DebugConfig` object of `agent/self` from the settings and the values derived from
 * them, using Consul's field names. Secrets are redacted because many clients can read the output.
 */
export function buildDebugConfig(
  config: RuntimeConfig,
  known: { readonly nodeId: string; readonly version: string },
): JsonObject {
  const { Telemetry, Logging, AutoConfig, ...plain } = getDebugSettings(
    new ConfigReader(config.merged),
  );
  const { log, telemetry } = config;
  return {
    ...plain,
    ...node(config, known),
    ...network(config),
    ...gossip(config),
    ...describeRetryJoins(config),
    ...dns(config),
    ...raft(config),
    ...access(config),
    ...tlsOverrides(new ConfigReader(config.merged)),
    AutoConfig: { ...(AutoConfig as JsonObject), Authorizer: NO_AUTHORIZER },
    Logging: {
      ...(Logging as JsonObject),
      LogLevel: log.level === "error" ? "ERR" : log.level.toUpperCase(),
      Name: "",
    },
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

/**
 * Returns the values of the settings that `agent/self` reports. Each setting's `shown` attribute is
 * its field name in the output, and a dotted name creates a nested object.
 */
function getDebugSettings(reader: ConfigReader): JsonObject {
  const all: Record<string, JsonValue> = {};
  for (const { shown, show } of ALL_SETTINGS) {
    if (shown === undefined) continue;
    const [first = "", inner] = shown.split(".");
    all[first] =
      inner === undefined
        ? show(reader)
        : { ...(all[first] as JsonObject | undefined), [inner]: show(reader) };
  }
  return all;
}

/**
 * Returns the TLS verification flags that are set under `tls.<interface>`, keyed by their
 * `DebugConfig` field names.
 */
function tlsOverrides(reader: ConfigReader): JsonObject {
  const keys = Object.entries({
    VerifyIncomingHTTPS: "tls.https.verify_incoming",
    VerifyIncomingRPC: "tls.internal_rpc.verify_incoming",
    VerifyOutgoing: "tls.internal_rpc.verify_outgoing",
    VerifyServerHostname: "tls.internal_rpc.verify_server_hostname",
  });
  return Object.fromEntries(
    keys.filter(([, key]) => reader.has(key)).map(([name, key]) => [name, reader.bool(key)]),
  );
}

function node(
  config: RuntimeConfig,
  { nodeId, version }: { readonly nodeId: string; readonly version: string },
): JsonObject {
  return {
    Bootstrap: config.bootstrap,
    BootstrapExpect: config.bootstrapExpect,
    Checks: redact(config.checks),
    DataDir: config.dataDir,
    Datacenter: config.datacenter,
    DevMode: config.devMode,
    EnableLocalScriptChecks: config.agent.localPrograms,
    LeaveOnTerm: config.leaveOnTerminate,
    NodeID: nodeId,
    NodeName: config.nodeName,
    PrimaryDatacenter: config.primaryDatacenter,
    Revision: "",
    Services: redact(config.services),
    SkipLeaveOnInt: config.skipLeaveOnInterrupt,
    Version: version,
    VersionPrerelease: "",
    Watches: redact(config.watches),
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
    HTTPAddrs: http.listen.map(formatAddress),
    HTTPPort: ports.http,
    HTTPSAddrs: http.secureListen.map(formatAddress),
    HTTPSPort: ports.https,
    RPCAdvertiseAddr: formatAddress(config.rpcAdvertise),
    RPCBindAddr: formatAddress(config.rpcBind),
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

function describeRetryJoins({ join }: RuntimeConfig): JsonObject {
  return {
    RetryJoinLAN: [...join.retryJoin, ...join.lookups.map(({ redacted }) => redacted)],
    RetryJoinWAN: [...join.retryJoinWan, ...join.lookupsWan.map(({ redacted }) => redacted)],
  };
}

function poolAddresses(kind: "LAN" | "WAN", pool: GossipPoolSettings | undefined): JsonObject {
  return {
    [`SerfAdvertiseAddr${kind}`]: pool === undefined ? "" : formatAddress(pool.advertise),
    [`SerfBindAddr${kind}`]: pool === undefined ? "" : formatAddress(pool.bind),
  };
}

function dns({
  dns: { listen, domain, altDomain, nodeTtlS, serviceTtlS },
  ports,
}: RuntimeConfig): JsonObject {
  return {
    DNSAddrs: listen.flatMap((address) => [`tcp://${address}`, `udp://${address}`]),
    DNSAltDomain: altDomain === "" ? "" : `${altDomain}.`,
    DNSDomain: `${domain}.`,
    DNSNodeTTL: formatDurationMs(nodeTtlS * 1000),
    DNSPort: ports.dns,
    DNSServiceTTL: mapValues(serviceTtlS, (ttl) => formatDurationMs(ttl * 1000)),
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
  const ciphers = new ConfigReader(merged).string("tls_cipher_suites");
  return {
    ACLDatacenter: primaryDatacenter,
    ACLsEnabled: enabled,
    TLSCipherSuites: ciphers === "" ? [] : ciphers.split(","),
  };
}

/**
 * The value to report if no auto-config authorizer is configured. Consul lists every field even in
 * that case.
 */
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
  return rules
    .filter((rule) => rule.startsWith(sign) && rule.length > 1)
    .map((rule) => rule.slice(1));
}

/** Returns the value with possible secrets redacted. */
function redact(value: SettingValue | readonly SettingsTree[]): JsonValue {
  if (isSettingList(value)) return value.map((item) => redact(item));
  if (!isSettingsTree(value)) return value;
  return mapValues(value, (inner, key) => (SECRET_KEY.test(key) ? "hidden" : redact(inner)));
}

function formatAddress(address: string): string {
  return address.startsWith("unix://") ? address : `tcp://${address}`;
}
