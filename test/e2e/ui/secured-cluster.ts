import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, engineProgram } from "../docker/daemon.ts";
import { FAST_ELECTION_HCL, Host, verifyHosts } from "../docker/host.ts";

/** Servers after `kvorum init`, each with the UI, an audit log, an engine and the image `base:1`. */
export class SecuredCluster implements AsyncDisposable {
  readonly directory: string = createTempDirectory("s");
  readonly network: Network;
  readonly hosts: readonly Host[];
  /** The management token. */
  token = "";

  constructor(size: number) {
    this.network = new Network(size);
    this.hosts = this.network.hosts.map((host, at) => {
      const name = `node-${at + 1}`;
      const audit = `audit { enabled = true sink "main" { path = "${this.#getAuditPath(name)}" } }`;
      return new Host({
        ...host,
        name,
        directory: join(this.directory, name),
        engineCommand: [engineProgram()],
        agentFlags: ["-ui", `-hcl=${FAST_ELECTION_HCL}`, `-hcl=${audit}`],
      });
    });
  }

  getHost(at: number): Host {
    return this.hosts[at] ?? assert.fail(`no host ${at}`);
  }

  async start(): Promise<void> {
    const archive = join(this.directory, "base.tar");
    await buildBusyboxArchive(archive);
    await Promise.all(
      this.hosts.map(async (host) => {
        await host.start();
        await host.command("ip", "route", "del", "default");
        await host.engine("import", archive, "base:1");
      }),
    );
    const output = await this.run(["init", "--listen-addr", this.getHost(0).address]);
    const [joinCommand] = /swarm join .*/.exec(output) ?? assert.fail(output);
    for (const host of this.hosts.slice(1))
      await this.run([...joinCommand.split(" "), "--listen-addr", host.address], host);
    this.token = /KVORUM_HTTP_TOKEN=(\S+)/.exec(output)?.[1] ?? assert.fail(output);
    await until(
      "all nodes are ready",
      async () => (await this.run(["node", "ls"])).match(/Ready/g)?.length === this.hosts.length,
    );
  }

  /** Runs the CLI on a host, and returns its output. Rejects if it fails. */
  run(args: readonly string[], host: Host = this.getHost(0)): Promise<string> {
    const variables = [`KVORUM_HTTP_ADDR=${host.address}:8500`, `KVORUM_HTTP_TOKEN=${this.token}`];
    return host.command("env", ...variables, PROGRAM, ...args);
  }

  readAuditLog({ name }: Host): string {
    return readFileSync(this.#getAuditPath(name), "utf8");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await verifyHosts(this.hosts, this.token);
    } finally {
      await Promise.all(this.hosts.map((host) => host[Symbol.asyncDispose]()));
      this.network[Symbol.dispose]();
      removeDirectory(this.directory);
    }
  }

  #getAuditPath(name: string): string {
    return join(this.directory, name, "audit.json");
  }
}
