import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";

/** Where systems keep the authorities that they trust, in the order in which Go looks; the first file that is there counts. */
const FILES = [
  "/etc/ssl/certs/ca-certificates.crt", // Debian, Ubuntu, Gentoo, Arch
  "/etc/pki/tls/certs/ca-bundle.crt", // Fedora, RHEL 6
  "/etc/ssl/ca-bundle.pem", // OpenSUSE
  "/etc/pki/tls/cacert.pem", // OpenELEC
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", // CentOS, RHEL 7
  "/etc/ssl/cert.pem", // Alpine, BSD
];
/** Folders whose certificates are trusted besides; the first that has any counts. */
const FOLDERS = ["/etc/ssl/certs", "/system/etc/security/cacerts", "/usr/local/share/certs", "/etc/pki/tls/certs", "/etc/openssl/certs", "/var/ssl/certs"];

const CERTIFICATE = /-----BEGIN (?:TRUSTED )?CERTIFICATE-----[^-]+-----END (?:TRUSTED )?CERTIFICATE-----/g;

/** Certificates in PEM, each once. `SSL_CERT_FILE` and `SSL_CERT_DIR` stand for the usual places, and `NODE_EXTRA_CA_CERTS` comes on top. */
export async function findAuthorities(env: Readonly<Record<string, string | undefined>>): Promise<readonly string[]> {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: folders, NODE_EXTRA_CA_CERTS: extra } = env;
  const found = new Set<string>(extra ? await inFile(extra) : []);
  const add = (some: readonly string[]): boolean => {
    for (const each of some) found.add(each);
    return some.length > 0;
  };
  for (const path of file ? [file] : FILES) if (add(await inFile(path))) break;
  for (const path of folders ? folders.split(":") : FOLDERS) if (add(await inFolder(path))) break;
  return [...found];
}

async function inFile(path: string): Promise<readonly string[]> {
  try {
    return (await readFile(path, "latin1")).match(CERTIFICATE) ?? [];
  } catch {
    return []; // not there, or not for us
  }
}

async function inFolder(path: string): Promise<readonly string[]> {
  try {
    const names = await readdir(path);
    // names such as 02265526.0 are OpenSSL's, links to the others
    return (await Promise.all(names.filter((name) => !/^[0-9a-f]{8}\.\d+$/.test(name)).map((name) => inFile(join(path, name))))).flat();
  } catch {
    return [];
  }
}

let system: Promise<readonly string[]> | undefined;

/** Those that this machine trusts, as it was when they were first needed; none where it has no such list. */
export function systemAuthorities(): Promise<readonly string[]> {
  system ??= findAuthorities(process.env);
  return system;
}
