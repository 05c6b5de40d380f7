import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Network } from "../../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../../support/programs.ts";
import { engineProgram } from "../daemon.ts";
import { Host, verifyHosts } from "../host.ts";
import { missingForPostgres } from "../postgres-cluster.ts";

const RESTIC = process.env["KVORUM_TEST_RESTIC"] ?? findCurrentProgram("restic");
export const missingForSite: string | undefined =
  missingForPostgres ?? (RESTIC ? undefined : "restic");

/** The four sums that pgbench's transactions keep equal. */
export const PGBENCH_SUMS = `select (select sum(abalance) from pgbench_accounts),
  (select sum(tbalance) from pgbench_tellers), (select sum(bbalance) from pgbench_branches),
  (select sum(delta) from pgbench_history)`;

/** Returns the Compose file under a heading of the manual's page on backups. */
export function readRecipe(heading: string): string {
  const page = readFileSync(
    join(import.meta.dirname, "../../../../docs/reference/backup.md"),
    "utf8",
  );
  const [, text] = new RegExp(`#### ${heading}\\n+\`\`\`yaml\\n([^\`]+)`).exec(page) ?? [];
  return text ?? assert.fail(`the manual has no recipe for ${heading}`);
}

/** Hosts without a route out, and a backup repository that outlives them. h1 is the manager. */
export class Site implements AsyncDisposable {
  readonly directory: string = createTempDirectory("b");
  readonly network: Network;
  hosts: readonly Host[] = [];

  constructor(size: number) {
    this.network = new Network(size);
    process.env["PATH"] = `${dirname(RESTIC ?? "")}:${process.env["PATH"]}`;
    this.write("password", "example-password");
  }

  host(name: string): Host {
    return this.hosts.find((host) => host.name === name) ?? assert.fail(`no host ${name}`);
  }

  /** Starts empty machines, and forms a cluster. */
  async start(snapshotInterval: string, program = PROGRAM): Promise<void> {
    const { directory, network } = this;
    const backup = `backup { repository = "${directory}/repository"
      password_file = "${directory}/password" interval = "${snapshotInterval}" }`;
    this.hosts = network.hosts.map(
      (host, at) =>
        new Host({
          ...host,
          name: `h${at + 1}`,
          directory: join(directory, `h${at + 1}`),
          engineCommand: [engineProgram(), `--insecure-registry=${network.outside}/32`],
          agentFlags: [`-hcl=${backup}`],
        }),
    );
    for (const { namespace } of network.hosts)
      execFileSync("ip", ["-n", namespace, "route", "flush", "exact", "0/0"]);
    for (const host of this.hosts) host.program = program;
    await Promise.all(this.hosts.map((host) => host.start()));
    const manager = this.host("h1");
    await manager.docker("swarm", "init", "--listen-addr", manager.address);
    const token = await manager.docker("swarm", "join-token", "-q", "worker");
    for (const host of this.hosts.slice(1)) {
      const flags = ["--listen-addr", host.address, "--token", token];
      await host.docker("swarm", "join", ...flags, `${manager.address}:2377`);
    }
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.directory, name), text);
  }

  /** Runs a shell script on the manager, in `directory`, with `kvorum` as a command. */
  shell(script: string): Promise<string> {
    const manager = this.host("h1");
    const setup = `export KVORUM_HTTP_ADDR=${manager.address}:8500 PATH=${dirname(PROGRAM)}:$PATH
      unset DOCKER_HOST; cd ${this.directory}`;
    return manager.command("sh", "-ec", `${setup}; ${script}`);
  }

  /** Powers the machines off, and deletes their disks. */
  async destroyMachines(): Promise<void> {
    await Promise.all(this.hosts.map((host) => host[Symbol.asyncDispose]()));
    for (const { name } of this.hosts) removeDirectory(join(this.directory, name));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await verifyHosts(this.hosts);
    } finally {
      await this.destroyMachines();
      this.network[Symbol.dispose]();
      removeDirectory(this.directory);
    }
  }
}
