import { findInvalidBase64Offset } from "../../lib/util/encoding/base64.ts";
import { parseCidr } from "../../lib/util/net/subnet.ts";
import { isUuid } from "../../lib/util/uuid.ts";
import { getServiceMetaError } from "../../model/index.ts";
import type { AgentAddresses } from "./addresses.ts";
import { ConfigError } from "./decode.ts";
import { validateServiceAndCheckDefinitions } from "./definition-rules.ts";
import { findConfigKeysByEffect } from "./effects.ts";
import { getIpFamily, isUnspecifiedAddress } from "./ip.ts";
import type { ConfigReader } from "./reader.ts";
import type { PortSettings, RuntimeConfig } from "./runtime.ts";
import { ALL_SETTINGS } from "./table/index.ts";

const DATACENTER = /^[a-z0-9_-]+$/;
const NODE_NAME = /^[a-zA-Z0-9-]+$/;
/**
 * File descriptors that an agent needs in addition to client connections. Matches Consul's
 * estimate.
 */
const SPARE_FILES = 20;

/** The `tls_cipher_suites` values that current Consul accepts. */
const CIPHERS: ReadonlySet<string> = new Set(
  ["RSA", "ECDSA"].flatMap((by) =>
    words(
      "AES_128_CBC_SHA AES_256_CBC_SHA AES_128_CBC_SHA256 AES_128_GCM_SHA256 AES_256_GCM_SHA384 CHACHA20_POLY1305_SHA256",
    ).map((how) => `TLS_ECDHE_${by}_WITH_${how}`),
  ),
);

/**
 * Validates the merged settings. Throws `ConfigError` with Consul's message for the first fatal
 * error.
 */
export function validateSettings(
  reader: ConfigReader,
  resolved: {
    readonly devMode: boolean;
    readonly datacenter: string;
    readonly nodeName: string;
    readonly contentPath: string;
  },
): void {
  const { devMode, datacenter, nodeName, contentPath } = resolved;
  const primary = reader.string("primary_datacenter", datacenter).toLowerCase();
  if (datacenter === "") throw new ConfigError("datacenter cannot be empty");
  if (!DATACENTER.test(datacenter))
    throw new ConfigError(
      `datacenter cannot be ${JSON.stringify(datacenter)}. Please use only [a-z0-9-_]`,
    );
  if (primary !== "" && !DATACENTER.test(primary))
    throw new ConfigError(
      `primary_datacenter cannot be ${JSON.stringify(primary)}. Please use only [a-z0-9-_]`,
    );
  if (reader.string("data_dir") === "" && !devMode)
    throw new ConfigError("data_dir cannot be empty");
  if (nodeName === "") throw new ConfigError("node_name cannot be empty");
  if (!/^[A-Za-z0-9/_-]*$/.test(contentPath))
    throw new ConfigError(
      `ui-content-path can only contain alphanumeric, -, _, or /. received: ${contentPath}`,
    );
  checkUi(reader);
  checkBootstrap(reader, devMode);
  checkNumbers(reader);
  checkNodeMeta(reader);
  const id = reader.string("node_id");
  if (id !== "" && !isUuid(id))
    throw new ConfigError(`node_id ${JSON.stringify(id)} is not a UUID`);
  for (const cidr of reader.strings("http_config.allow_admin_from")) {
    if (parseCidr(cidr) === undefined)
      reader.errors.push(`http_config.allow_admin_from: invalid cidr: ${cidr}`);
  }
  for (const host of reader.strings("http_config.allowed_hosts")) {
    if (!/^(\*|(\*\.)?[\w-]+(\.[\w-]+)*\.?)$/.test(host))
      reader.errors.push(
        `http_config.allowed_hosts: ${JSON.stringify(host)} is not a host name: omit the scheme, port and path`,
      );
  }
  for (const cidr of reader.strings("http_config.allow_write_http_from")) {
    if (parseCidr(cidr) === undefined)
      reader.errors.push(`allow_write_http_from: invalid cidr: ${cidr}`);
  }
  checkKey(reader.string("encrypt"));
  validateConfigSections(reader);
  validateServiceAndCheckDefinitions(reader);
  validateSettingCombinations(reader, datacenter);
}

function checkKey(key: string): void {
  if (key === "") return;
  const errorOffset = findInvalidBase64Offset(key);
  if (errorOffset !== undefined)
    throw new ConfigError(
      `encrypt has invalid key: illegal base64 data at input byte ${errorOffset}`,
    );
  if (![16, 24, 32].includes(Buffer.from(key, "base64").length))
    throw new ConfigError("encrypt has invalid key: it must be 16, 24 or 32 bytes in base64");
}

function checkUi(reader: ConfigReader): void {
  if (reader.bool("ui") && reader.string("ui_dir") !== "") {
    throw new ConfigError(
      "Both the ui and ui-dir flags were specified, please provide only one.\n" +
        "If trying to use your own web UI resources, use the ui-dir flag.\nThe web UI is included in the binary so use ui to enable it",
    );
  }
}

function checkBootstrap(reader: ConfigReader, devMode: boolean): void {
  const expect = reader.number("bootstrap_expect", 0);
  const server = reader.bool("server");
  if (expect > 1 && devMode)
    throw new ConfigError("'bootstrap_expect > 0' not allowed in dev mode");
  if (expect < 0)
    throw new ConfigError(
      `bootstrap_expect cannot be ${expect}. Must be greater than or equal to zero`,
    );
  if (expect > 0 && !server)
    throw new ConfigError("'bootstrap_expect > 0' requires 'server = true'");
  if (reader.bool("bootstrap") && !server)
    throw new ConfigError("'bootstrap = true' requires 'server = true'");
  if (expect > 1 && reader.bool("bootstrap"))
    throw new ConfigError("'bootstrap_expect > 0' and 'bootstrap = true' are mutually exclusive");
}

function checkNumbers(reader: ConfigReader): void {
  const multiplier = reader.number("performance.raft_multiplier", 2);
  if (multiplier < 1 || multiplier > 10)
    throw new ConfigError(
      `performance.raft_multiplier cannot be ${multiplier}. Must be between 1 and 10`,
    );
  for (const key of [
    "autopilot.max_trailing_logs",
    "dns_config.a_record_limit",
    "dns_config.udp_answer_limit",
  ]) {
    const value = reader.number(key, 0);
    if (value < 0)
      throw new ConfigError(`${key} cannot be ${value}. Must be greater than or equal to zero`);
  }
  if (reader.has("check_output_max_size") && reader.number("check_output_max_size", 1) < 1) {
    throw new ConfigError(
      "check_output_max_size must be positive, to discard check output use the discard_check_output flag",
    );
  }
}

function checkNodeMeta(reader: ConfigReader): void {
  const error = getServiceMetaError(reader.stringMap("node_meta"), "");
  if (error !== undefined) throw new ConfigError(`node_meta invalid: ${error}`);
}

/** Throws `ConfigError`, with Consul's message, if two listeners share an address. */
export function checkDistinctAddresses({
  addresses,
  config,
}: {
  readonly addresses: AgentAddresses;
  readonly config: Pick<RuntimeConfig, "server" | "rpcAdvertise" | "gossip">;
}): void {
  const { httpListen, httpsListen, dnsListen } = addresses;
  const seen = new Map<string, string>();
  const claim = (address: string, use: string): void => {
    const before = seen.get(address);
    if (before !== undefined)
      throw new ConfigError(
        `${use} address ${address.replace(/^unix:\/\//, "")} already configured for ${before}`,
      );
    seen.set(address, use);
  };
  for (const address of dnsListen) claim(address, "DNS");
  for (const address of httpListen) claim(address, "HTTP");
  for (const address of httpsListen) claim(address, "HTTPS");
  if (config.server) claim(config.rpcAdvertise, "RPC Advertise");
  if (config.gossip.lan !== undefined) claim(config.gossip.lan.advertise, "Serf Advertise LAN");
  if (config.gossip.wan !== undefined) claim(config.gossip.wan.advertise, "Serf Advertise WAN");
}

/**
 * Throws `ConfigError` if the process's open file limit is too low for the configured connection
 * limit.
 */
export function checkOpenFileLimit(connections: number, limit: number | undefined): void {
  const needed = connections + SPARE_FILES;
  if (limit === undefined || needed <= limit) return;
  throw new ConfigError(
    `system allows a max of ${limit} file descriptors, but limits.http_max_conns_per_client: ${connections} needs at least ${needed}`,
  );
}

/** Throws `ConfigError` if a server has its RPC port disabled. */
export function checkServerPort(server: boolean, ports: PortSettings): void {
  if (server && ports.server < 0)
    throw new ConfigError("ports.server cannot be off on a server: other servers need it");
}

/** Returns the startup warnings that Consul also emits, with identical text. */
export function getStartupWarnings(reader: ConfigReader, nodeName: string): readonly string[] {
  const out: string[] = [];
  const expect = reader.number("bootstrap_expect", 0);
  if (reader.has("acl_datacenter"))
    out.push(
      "The 'acl_datacenter' field is deprecated. Use the 'primary_datacenter' field instead.",
    );
  if (nodeName.length > 63)
    out.push(
      `Node name ${JSON.stringify(nodeName)} will not be discoverable via DNS due to it being too long. Valid lengths are between 1 and 63 bytes.`,
    );
  else if (!NODE_NAME.test(nodeName)) {
    out.push(
      `Node name ${JSON.stringify(nodeName)} will not be discoverable via DNS due to invalid characters. Valid characters include all alpha-numerics and dashes.`,
    );
  }
  out.push(
    ...findConfigKeysByEffect(reader.settings, "enterprise").map(
      (key) =>
        `${JSON.stringify(key)} is a Consul Enterprise configuration and will have no effect`,
    ),
  );
  for (const rule of reader.strings("telemetry.prefix_filter")) {
    if (rule === "") out.push("Cannot have empty filter rule in prefix_filter");
    else if (!/^[+-]/.test(rule))
      out.push(`Filter rule must begin with either '+' or '-': ${JSON.stringify(rule)}`);
  }
  if (
    reader.bool("enable_script_checks") &&
    reader.strings("http_config.allow_write_http_from").length === 0
  )
    out.push(
      "using enable-script-checks without ACLs and without allow_write_http_from is DANGEROUS, use enable-local-script-checks instead",
    );
  if (expect === 1) out.push("BootstrapExpect is set to 1; this is the same as Bootstrap mode.");
  if (expect === 1 || reader.bool("bootstrap"))
    out.push("bootstrap = true: do not enable unless necessary");
  if (expect === 2)
    out.push("bootstrap_expect = 2: A cluster with 2 servers will provide no failure tolerance");
  if (expect > 2 && expect % 2 === 0)
    out.push(
      "bootstrap_expect is even number: A cluster with an even number of servers does not achieve optimum fault tolerance",
    );
  if (expect > 1) out.push(`bootstrap_expect > 0: expecting ${expect} servers`);
  return out;
}

/** Validates individual sections and records errors in `reader`. */
function validateConfigSections(reader: ConfigReader): void {
  // Settings are validated when they are read. Read them all now, so that none is left unvalidated.
  for (const setting of ALL_SETTINGS) setting.read(reader);
  for (const [service, ttl] of Object.entries(reader.stringMap("dns_config.service_ttl")))
    reader.durationText(`dns_config.service_ttl[${JSON.stringify(service)}]`, ttl);
  for (const { key } of ALL_SETTINGS.filter((setting) =>
    setting.key.endsWith("tls_cipher_suites"),
  )) {
    const ciphers = reader.string(key).split(",");
    for (const cipher of ciphers.map((name) => name.trim())) {
      if (cipher !== "" && !CIPHERS.has(cipher))
        reader.errors.push(
          `${key}: invalid tls cipher suites: unsupported cipher ${JSON.stringify(cipher)}`,
        );
    }
  }
}

/**
 * Validates constraints between settings. Throws `ConfigError` with Consul's message for the first
 * violation.
 */
function validateSettingCombinations(reader: ConfigReader, datacenter: string): void {
  for (const recursor of reader.strings("recursors")) {
    if (getIpFamily(recursor) !== undefined && isUnspecifiedAddress(recursor))
      throw new ConfigError("DNS recursor address cannot be 0.0.0.0, :: or [::]");
  }
  for (const range of ["proxy", "sidecar", "expose"]) {
    if (reader.number(`ports.${range}_max_port`, 0) < reader.number(`ports.${range}_min_port`, 0))
      throw new ConfigError(
        `${range}_min_port must be less than ${range}_max_port. To disable, set both to zero.`,
      );
  }
  for (const key of ["cache.entry_fetch_max_burst", "cache.entry_fetch_rate"]) {
    const value = reader.number(key, 1);
    if (value <= 0) throw new ConfigError(`${key} must be strictly positive, was: ${value}`);
  }
  for (const segment of reader.trees("segments")) {
    const { name = "", port = 0 } = segment;
    if (typeof port !== "number" || port <= 0)
      throw new ConfigError(`Port for segment ${JSON.stringify(name)} cannot be <= 0`);
  }
  if (reader.string("segment") !== "" || reader.trees("segments").length > 0)
    throw new ConfigError("Network segments are not supported in this version of Consul");
  checkGateways(reader, datacenter);
  checkConnect(reader);
}

function checkGateways(reader: ConfigReader, datacenter: string): void {
  if (reader.strings("primary_gateways").length === 0) return;
  if (!reader.bool("server")) throw new ConfigError("'primary_gateways' requires 'server = true'");
  if (reader.string("primary_datacenter", datacenter).toLowerCase() === datacenter)
    throw new ConfigError("'primary_gateways' should only be configured in a secondary datacenter");
}

function checkConnect(reader: ConfigReader): void {
  const provider = reader.string("connect.ca_provider");
  if (!["", "consul", "vault", "aws-pca"].includes(provider))
    throw new ConfigError(`${provider} is not a valid CA provider`);
  if (reader.bool("connect.enable_mesh_gateway_wan_federation") && !reader.bool("connect.enabled"))
    throw new ConfigError(
      "'connect.enable_mesh_gateway_wan_federation=true' requires 'connect.enabled=true'",
    );
}

function words(text: string): readonly string[] {
  return text.trim().split(/\s+/);
}
