import { ConfigError } from "./decode.ts";
import { getIpFamily, isUnspecifiedAddress } from "./ip.ts";
import type { ConfigReader } from "./reader.ts";
import { ALL_SETTINGS } from "./table/index.ts";

/** The `tls_cipher_suites` values that current Consul accepts. */
const CIPHERS: ReadonlySet<string> = new Set(
  ["RSA", "ECDSA"].flatMap((by) =>
    words(
      "AES_128_CBC_SHA AES_256_CBC_SHA AES_128_CBC_SHA256 AES_128_GCM_SHA256 AES_256_GCM_SHA384 CHACHA20_POLY1305_SHA256",
    ).map((how) => `TLS_ECDHE_${by}_WITH_${how}`),
  ),
);

/** Validates individual sections and records errors in `reader`. */
export function validateConfigSections(reader: ConfigReader): void {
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
export function validateSettingCombinations(reader: ConfigReader, datacenter: string): void {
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
