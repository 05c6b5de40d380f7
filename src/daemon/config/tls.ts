import type { ConfigReader } from "./reader.ts";
import { readSettings, type SettingValues } from "./table/entry.ts";
import { TLS_SETTINGS } from "./table/tls.ts";

type TlsVersion = "TLSv1" | "TLSv1.1" | "TLSv1.2" | "TLSv1.3";

/** The effective TLS settings of one interface. Paths are empty when they are not set. */
export interface ProtocolTlsSettings {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  readonly caPath: string;
  readonly verifyIncoming: boolean;
  readonly minVersion: TlsVersion;
  /** Colon-separated OpenSSL names, or empty for the default list. */
  readonly ciphers: string;
}

/**
 * The agent's TLS settings. The inherited `ProtocolTlsSettings` fields apply to internal RPC, and
 * to health checks if `enable_agent_tls_for_checks` is set. The HTTPS listener uses only `https`.
 */
export interface TlsSettings extends SettingValues<typeof TLS_SETTINGS>, ProtocolTlsSettings {
  readonly https: ProtocolTlsSettings;
  /** The minimum TLS version for interfaces that do not override it. */
  readonly defaultMinVersion: TlsVersion;
}

const VERSIONS = new Map<string, TlsVersion>([
  ["tls10", "TLSv1"],
  ["tls11", "TLSv1.1"],
  ["tls12", "TLSv1.2"],
  ["tls13", "TLSv1.3"],
  ["tls_auto", "TLSv1.2"],
]);

/**
 * Resolves the TLS settings of each interface. `tls.<interface>` overrides the top-level keys, and
 * `tls.defaults` is an alias for those keys. Records invalid values in `reader`.
 */
export function readTlsSettings(reader: ConfigReader): TlsSettings {
  const values = readSettings(reader, TLS_SETTINGS);
  const defaultMinVersion = readMinVersion(reader, "tls_min_version") ?? "TLSv1.2";
  const rpc = resolveInterface(reader, "internal_rpc", defaultMinVersion);
  if (values.givesCertificates && !rpc.verifyIncoming)
    reader.warn(
      "if auto_encrypt.allow_tls is turned on, either verify_incoming or verify_incoming_rpc should be enabled. It is necessary to turn it off during a migration to TLS, but it should definitely be turned on afterwards.",
    );
  const verifyServerHostname = reader.bool(
    "tls.internal_rpc.verify_server_hostname",
    values.verifyServerHostname,
  );
  return {
    ...values,
    ...rpc,
    verifyServerHostname,
    verifyOutgoing:
      reader.bool("tls.internal_rpc.verify_outgoing", values.verifyOutgoing) ||
      verifyServerHostname,
    https: resolveInterface(reader, "https", defaultMinVersion),
    defaultMinVersion,
  };
}

function resolveInterface(
  reader: ConfigReader,
  name: "https" | "internal_rpc",
  defaultMinVersion: TlsVersion,
): ProtocolTlsSettings {
  const section = `tls.${name}.`;
  const inherit = (key: string): string => reader.string(section + key, reader.string(key));
  // If the interface sets either `ca_file` or `ca_path`, inherit neither. An inherited `ca_file`
  // would take precedence over the interface's own `ca_path`, so the wrong CA would be trusted.
  const caSection =
    reader.has(`${section}ca_file`) || reader.has(`${section}ca_path`) ? section : "";
  // As in Consul 1.8, verification is enabled if either `verify_incoming` or its per-interface
  // variant is true. Setting one to false does not override the other.
  const verifiesByDefault =
    reader.bool("verify_incoming") ||
    reader.bool(name === "https" ? "verify_incoming_https" : "verify_incoming_rpc");
  return {
    certFile: inherit("cert_file"),
    keyFile: inherit("key_file"),
    caFile: reader.string(`${caSection}ca_file`),
    caPath: reader.string(`${caSection}ca_path`),
    verifyIncoming: reader.bool(`${section}verify_incoming`, verifiesByDefault),
    minVersion: readMinVersion(reader, `${section}tls_min_version`) ?? defaultMinVersion,
    ciphers: inherit("tls_cipher_suites")
      .split(",")
      .map((cipher) => cipher.trim())
      .filter((cipher) => cipher !== "")
      .map(openSslName)
      .join(":"),
  };
}

/** Accepts both `tls12` and `TLSv1_2`. Returns `undefined` if the key is unset or invalid. */
function readMinVersion(reader: ConfigReader, key: string): TlsVersion | undefined {
  const raw = reader.string(key).toLowerCase();
  if (raw === "") return undefined;
  const version = VERSIONS.get(raw.replace(/^tlsv1_/, "tls1"));
  const name = key === "tls_min_version" ? "TLSMinVersion" : key;
  if (version === undefined)
    reader.errors.push(
      `${name}: value ${raw} not supported, please specify one of [tls10, tls11, tls12, tls13]`,
    );
  return version;
}

/**
 * Converts a Go cipher name to OpenSSL's, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256` to
 * `ECDHE-RSA-AES128-GCM-SHA256`. OpenSSL names omit CBC.
 */
function openSslName(name: string): string {
  return name
    .replace(/^TLS_/, "")
    .replace("_WITH_AES_", "-AES")
    .replace("_WITH_CHACHA20_POLY1305_SHA256", "-CHACHA20-POLY1305")
    .replace("_CBC", "")
    .replaceAll("_", "-");
}
