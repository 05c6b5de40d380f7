import type { HttpsCredentials, HttpsOptions } from "../../api/consul/index.ts";
import type { CertificateKeyPair } from "../../lib/pki/index.ts";
import type { FileSystem, TlsIdentity } from "../../lib/platform/index.ts";
import { decodeText } from "../../lib/util/encoding/text-file.ts";
import { KvorumError, wrapError } from "../../lib/util/errors.ts";
import type { ProtocolTlsSettings, RuntimeConfig } from "../config/index.ts";

export const MISSING_CERTIFICATE_MESSAGE =
  "ports.https needs cert_file and key_file, except on the servers of a cluster from `kvorum init`";

/** Handshakes fail while a listener has this certificate. */
const NOT_YET_ISSUED: CertificateKeyPair = { certificate: "", key: "" };

/**
 * Returns the HTTPS listener options, or `undefined` if HTTPS is not configured. Rejects with code
 * `config` if the certificate files are unusable.
 */
export async function loadHttpsOptions(
  config: RuntimeConfig,
  files: FileSystem,
  issued?: CertificateKeyPair,
): Promise<HttpsOptions | undefined> {
  const { http, limits } = config;
  if (!isHttpsEnabled(config, issued)) return undefined;
  return {
    listenAddresses: http.secureListen,
    credentials: await loadHttpsCredentials(config, files, issued),
    handshakeTimeoutMs: limits.httpsHandshakeTimeoutMs,
  };
}

/**
 * Reports whether to open an HTTPS listener, which requires a port, and either certificate files or
 * a certificate that the cluster issues. A port without a certificate is ignored rather than
 * rejected, because Consul accepts that configuration and its client tests rely on it.
 */
export function isHttpsEnabled(
  { http, tls }: Pick<RuntimeConfig, "http" | "tls">,
  issued?: CertificateKeyPair,
): boolean {
  const hasCertificate = hasCertificateFiles(tls.https) || tls.autoEncrypt || issued !== undefined;
  return http.secureListen.length > 0 && hasCertificate;
}

/**
 * Returns the certificate with which a server starts if it issues its own for HTTPS, and otherwise
 * `undefined`. That needs the CA of `kvorum init` or `swarm init`.
 */
export function getPendingCertificate({
  config,
  identity,
}: {
  readonly config: RuntimeConfig;
  readonly identity?: CertificateKeyPair | undefined;
}): CertificateKeyPair | undefined {
  return config.server && identity !== undefined && lacksCertificate(config)
    ? NOT_YET_ISSUED
    : undefined;
}

/** Reports whether the configuration has an HTTPS port, but names no certificate for it. */
export function lacksCertificate(config: RuntimeConfig): boolean {
  return config.http.secureListen.length > 0 && !isHttpsEnabled(config);
}

/** Returns the listener's certificate, unless the cluster issues and renews it. */
export function getConfiguredCertificate(
  { tls }: RuntimeConfig,
  credentials: HttpsCredentials | undefined,
): string | undefined {
  return hasCertificateFiles(tls.https) ? credentials?.cert.toString() : undefined;
}

function hasCertificateFiles({ certFile, keyFile }: ProtocolTlsSettings): boolean {
  return certFile !== "" || keyFile !== "";
}

/**
 * Loads the HTTPS certificate, key and CAs. Rejects with a `config` error that names the setting
 * and uses Consul's message where there is one. Without certificate files, uses the certificate
 * that the cluster has `issued`.
 */
export async function loadHttpsCredentials(
  { tls: { https: tls, preferOurCiphers, autoEncrypt } }: RuntimeConfig,
  files: FileSystem,
  issued?: CertificateKeyPair,
): Promise<HttpsCredentials> {
  const { certificate, key: issuedKey } = issued ?? NOT_YET_ISSUED;
  const pair =
    (autoEncrypt || issued !== undefined) && !hasCertificateFiles(tls)
      ? { cert: Buffer.from(certificate), key: Buffer.from(issuedKey) }
      : await loadKeyPair(tls, files);
  if (pair === undefined)
    throw new KvorumError("config", "ports.https needs cert_file and key_file");
  const { cert, key } = pair;
  const authorities = await loadCaCertificates(tls, files);
  if (tls.verifyIncoming && authorities.length === 0)
    throw new KvorumError("config", "VerifyIncoming set, and no CA certificate provided!");
  const { minVersion, ciphers } = tls;
  return {
    cert,
    key,
    authorities,
    requiresClientCertificate: tls.verifyIncoming,
    minVersion,
    ciphers,
    preferOurCiphers,
  };
}

/**
 * Loads the TLS identity for health checks. Returns `undefined` if `enable_agent_tls_for_checks` is
 * not set, and rejects with code `config` if loading fails. As in Consul 1.8.7, a check verifies
 * the target's certificate against `server_name` (by default the node name) rather than against the
 * target's address.
 */
export async function loadCheckTlsIdentity(
  { tls, nodeName }: RuntimeConfig,
  files: FileSystem,
): Promise<TlsIdentity | undefined> {
  if (!tls.forChecks) return undefined;
  return {
    authorities: await loadCaCertificates(tls, files),
    own: await loadKeyPair(tls, files),
    serverName: tls.serverName || nodeName,
    minVersion: tls.minVersion,
  };
}

/**
 * Loads `cert_file` and `key_file`, or returns `undefined` unless both are set. Rejects with code
 * `config`.
 */
export async function loadKeyPair(
  { certFile, keyFile }: ProtocolTlsSettings,
  files: FileSystem,
): Promise<TlsIdentity["own"]> {
  if (certFile === "" || keyFile === "") return undefined;
  return {
    cert: await readPemFile("cert_file", certFile, files),
    key: await readPemFile("key_file", keyFile, files),
  };
}

/** Loads the CA certificates from `ca_file` or `ca_path`. Rejects with code `config`. */
export async function loadCaCertificates(
  { caFile, caPath }: ProtocolTlsSettings,
  files: FileSystem,
): Promise<readonly Buffer[]> {
  return caFile === ""
    ? loadCaDirectory(caPath, files)
    : [await readPemFile("ca_file", caFile, files)];
}

async function loadCaDirectory(directory: string, files: FileSystem): Promise<readonly Buffer[]> {
  if (directory === "") return [];
  const names = await files.list(directory);
  return Promise.all(
    names.map((name) => readPemFile("ca_path", `${directory.replace(/\/+$/, "")}/${name}`, files)),
  );
}

async function readPemFile(key: string, path: string, files: FileSystem): Promise<Buffer> {
  let content: Buffer | undefined;
  try {
    content = await files.read(path);
  } catch (error) {
    throw wrapError("config", key, error);
  }
  if (content === undefined)
    throw new KvorumError("config", `${key}: open ${path}: no such file or directory`);
  const text = decodeText(content, path, { lossy: true });
  if (!text.includes("-----BEGIN "))
    throw new KvorumError("config", `${key}: ${path} contains no PEM data`);
  return Buffer.from(text);
}
