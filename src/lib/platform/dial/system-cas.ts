import { readdir, readFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { mapConcurrently } from "../../util/async/concurrency-limiter.ts";

/** Locations of the system CA bundle, in Go's search order. The first one found is used. */
const FILES = [
  "/etc/ssl/certs/ca-certificates.crt", // Debian, Ubuntu, Gentoo, Arch
  "/etc/pki/tls/certs/ca-bundle.crt", // Fedora, RHEL 6
  "/etc/ssl/ca-bundle.pem", // OpenSUSE
  "/etc/pki/tls/cacert.pem", // OpenELEC
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", // CentOS, RHEL 7
  "/etc/ssl/cert.pem", // Alpine, BSD
];
/** Directories with additional CA certificates. All of them are used. */
const DIRECTORIES = [
  "/etc/ssl/certs",
  "/system/etc/security/cacerts",
  "/usr/local/share/certs",
  "/etc/pki/tls/certs",
  "/etc/openssl/certs",
  "/var/ssl/certs",
];

/** A directory has hundreds of certificates, and each read takes a file descriptor. */
const MAX_CONCURRENT_READS = 16;

const CERTIFICATE =
  /-----BEGIN (?:TRUSTED )?CERTIFICATE-----[^-]+-----END (?:TRUSTED )?CERTIFICATE-----/g;

/**
 * Returns the trusted CA certificates in PEM format, without duplicates. `SSL_CERT_FILE` and
 * `SSL_CERT_DIR` override the default locations, and `NODE_EXTRA_CA_CERTS` adds to them.
 */
export async function findSystemCas(
  env: Readonly<Record<string, string | undefined>>,
): Promise<readonly string[]> {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: directories, NODE_EXTRA_CA_CERTS: extra } = env;
  const found = new Set<string>();
  const add = (some: readonly string[]): boolean => {
    for (const each of some) found.add(each);
    return some.length > 0;
  };
  for (const path of file ? [file] : FILES) if (add(await readCertificateFile(path))) break;
  for (const path of directories ? directories.split(delimiter) : DIRECTORIES)
    add(await readCertificateDirectory(path));
  // Without a trust store, callers use Node's defaults, which already include the extra CAs.
  if (extra && found.size > 0) add(await readCertificateFile(extra));
  return [...found];
}

async function readCertificateFile(path: string): Promise<readonly string[]> {
  try {
    return (await readFile(path, "latin1")).match(CERTIFICATE) ?? [];
  } catch {
    return []; // Missing or unreadable.
  }
}

async function readCertificateDirectory(path: string): Promise<readonly string[]> {
  const names = await readdir(path).catch(() => []);
  const paths = names.map((name) => join(path, name));
  return (await mapConcurrently(paths, MAX_CONCURRENT_READS, readCertificateFile)).flat();
}

let system: Promise<readonly string[]> | undefined;

/**
 * Returns the system's trusted CA certificates, cached on first use. The list is empty if the
 * system has no trust store.
 */
export function loadSystemCas(): Promise<readonly string[]> {
  system ??= findSystemCas(process.env);
  return system;
}
