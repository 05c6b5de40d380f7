import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createCa, issueCertificate } from "../../../src/lib/pki/index.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import type { Host } from "./host.ts";

/** The program that `Pebble` needs and this machine lacks, if any. */
export const missingForPebble: string | undefined = ["/usr/bin/pebble", "/usr/bin/curl"].find(
  (path) => !existsSync(path),
);

/** An ACME server with its own DNS server, on a host of a network that has no route out. */
export class Pebble {
  readonly #host: Host;
  readonly #directory: string;

  constructor(host: Host, directory: string) {
    this.#host = host;
    this.#directory = directory;
  }

  /** The agent configuration that turns on ACME with this server. */
  get hcl(): string {
    const url = `https://${this.#host.address}:14000/dir`;
    return `acme { email = "ops@example.com" accept_terms = true directory = "${url}" ca_file = "${this.#path("ca")}" }`;
  }

  async start(certificateLifetimeSeconds: number): Promise<void> {
    const { address } = this.#host;
    const ca = await createCa("pebble", Date.now());
    const { certificate, key } = await issueCertificate(ca, {
      subject: { organization: "test", unit: "test", commonName: "pebble" },
      addresses: [address],
      now: Date.now(),
      lifetimeMs: 3_600_000,
    });
    const pebble = {
      listenAddress: `${address}:14000`,
      managementListenAddress: `${address}:15000`,
      certificate: this.#path("certificate"),
      privateKey: this.#path("key"),
      httpPort: 80,
      certificateValidityPeriod: certificateLifetimeSeconds,
    };
    const files = { ca: ca.certificate, certificate, key, config: JSON.stringify({ pebble }) };
    for (const [name, text] of Object.entries(files)) writeFileSync(this.#path(name), text);
    await this.#host.boot();
    const disabled = ["http01", "https01", "tlsalpn01", "defaultIPv4", "defaultIPv6"];
    this.#host.spawn("dns", ["pebble-challtestsrv", ...disabled.map((flag) => `-${flag}=`)]);
    this.#host.spawn("pebble", [
      ...["env", "-i", "PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0", "/usr/bin/pebble"],
      ...[`-config=${this.#path("config")}`, `-dnsserver=${address}:8053`],
    ]);
    const root = await until("Pebble responds", () =>
      this.curl("--cacert", this.#path("ca"), `https://${address}:15000/roots/0`),
    );
    writeFileSync(this.#path("root"), root);
  }

  async addRecord(host: string, address: string): Promise<void> {
    const body = JSON.stringify({ host, addresses: [address] });
    const url = `http://${this.#host.address}:8055/add-a`;
    await untilSucceeds("the DNS server responds", () => this.curl("-d", body, url));
  }

  /** Runs curl on Pebble's host. By default it trusts only the certificates that Pebble issues. */
  curl(...args: readonly string[]): Promise<string> {
    const options = ["-sS", "--noproxy", "*", "--max-time", "10", "--cacert", this.#path("root")];
    return this.#host.command("curl", ...options, ...args);
  }

  #path(name: string): string {
    return join(this.#directory, `pebble-${name}`);
  }
}
