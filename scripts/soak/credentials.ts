// The files that hold the site's tokens and certificates.
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const ROLES = ["server", "client"] as const;
export type Role = (typeof ROLES)[number];

/** Replaces a file atomically, because the applications may read it at any time. */
export function replaceFile(path: string, content: string): void {
  writeFileSync(`${path}.new`, content);
  renameSync(`${path}.new`, path);
}

/** A CA with a certificate for the servers and one for the client agents, in one directory. */
export class CertificateSet {
  readonly #directory: string;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  /** `run` runs a `kvorum` command in the directory. */
  static async create(
    directory: string,
    run: (command: string) => Promise<unknown>,
  ): Promise<CertificateSet> {
    mkdirSync(directory);
    await run("tls ca create");
    for (const role of ROLES) await run(`tls cert create -${role}`);
    return new CertificateSet(directory);
  }

  get caPem(): string {
    return this.#read("consul-agent-ca.pem");
  }

  /** Puts the certificates and their keys where `getCertificateFiles` names them. */
  install(siteDirectory: string): void {
    for (const role of ROLES) {
      const { cert_file, key_file } = getCertificateFiles(siteDirectory, role);
      replaceFile(cert_file, this.#read(`dc1-${role}-consul-0.pem`));
      replaceFile(key_file, this.#read(`dc1-${role}-consul-0-key.pem`));
    }
  }

  #read(name: string): string {
    return readFileSync(join(this.#directory, name), "utf8");
  }
}

/** Returns the settings that name an agent's certificate and key. */
export function getCertificateFiles(
  siteDirectory: string,
  role: Role,
): { readonly cert_file: string; readonly key_file: string } {
  return {
    cert_file: join(siteDirectory, `${role}.pem`),
    key_file: join(siteDirectory, `${role}-key.pem`),
  };
}
