import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import type { ClusterOverview, VerificationReport } from "../../../src/model/index.ts";
import { freeLoopback } from "../../support/addresses.ts";
import { verifyReplicas } from "../../support/final-verification.ts";
import { captureLogTail, printLogOnFailure } from "../../support/log-tail.ts";
import { Machine } from "../../support/machine.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";

/** Three machines on which a test damages data and follows the remedy. */
export class RemedySite implements AsyncDisposable {
  readonly directory = createTempDirectory("remedy");
  readonly machines: readonly [Machine, Machine, Machine];
  /** The acknowledged values by their keys. */
  readonly written = new Map<string, string>();

  private constructor(network: string) {
    const create = (number: number): Machine =>
      new Machine({
        name: `s${number}`,
        address: `${network}.${number}`,
        directory: this.getPath(`s${number}`),
      });
    this.machines = [create(1), create(2), create(3)];
  }

  static async create(): Promise<RemedySite> {
    return new RemedySite(await freeLoopback());
  }

  getPath(name: string): string {
    return join(this.directory, name);
  }

  /** Forms a cluster of the first `count` machines from configuration files, and returns the first. */
  async form(count: number, settings: Readonly<Record<string, unknown>> = {}): Promise<Machine> {
    const servers = this.machines.slice(0, count);
    for (const server of servers)
      server.settings = {
        engine: "none",
        server: true,
        bootstrap_expect: count,
        retry_join: servers.filter((other) => other !== server).map(({ address }) => address),
        retry_interval: "1s",
        performance: { raft_multiplier: 2 },
        autopilot: { server_stabilization_time: "100ms" },
        ...settings,
      };
    await Promise.all(servers.map((server) => server.start()));
    await waitForVoters(this.machines[0], count);
    return this.machines[0];
  }

  /** Writes new keys, one in each log entry. */
  async write(server: Machine, count: number, valueBytes = 100): Promise<void> {
    for (let done = 0; done < count; done++) {
      const key = `data/${this.written.size}`;
      const value = randomBytes(valueBytes / 2).toString("hex");
      await until(`${key} is written`, () => server.run(["kv", "put", key, value]));
      this.written.set(key, value);
    }
  }

  /** Waits for a leader, and returns the acknowledged keys that it lacks. */
  async listLostKeys(server: Machine): Promise<readonly string[]> {
    const json = await until(`${server.name} serves`, () => server.run(["kv", "export", "data/"]));
    const rows: { key: string; value: string }[] = JSON.parse(json);
    const stored = new Map(rows.map(({ key, value }) => [key, atob(value)]));
    return [...this.written].flatMap(([key, value]) => (stored.get(key) === value ? [] : key));
  }

  /** Checks that `count` voters have equal and intact data, with every acknowledged write. */
  async checkHealthy(server: Machine, count: number): Promise<void> {
    await waitForVoters(server, count);
    assert.deepEqual(await this.listLostKeys(server), []);
    const { Servers } = await until("every server answers the verification", async () => {
      const { out } = await server.try(["operator", "verify", "-format=json"]);
      const report = JSON.parse(out) as VerificationReport;
      assert.ok(
        report.Servers.every(({ Result }) => Result !== "unknown"),
        out,
      );
      return report;
    });
    assert.deepEqual(
      Servers.map(({ Result }) => Result),
      Array(count).fill("ok"),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const running = this.machines.filter((machine) => machine.running);
    try {
      await verifyReplicas(running);
    } finally {
      await Promise.all(running.map((machine) => machine.kill()));
      for (const { dataDir, name, program } of running) {
        const tail = program.log().split("\n").slice(-25).join("\n");
        printLogOnFailure(dataDir, name, () => tail);
        captureLogTail(dataDir);
      }
      removeDirectory(this.directory);
    }
  }
}

export async function waitForVoters(server: Machine, count: number): Promise<void> {
  await until(`the cluster has ${count} healthy voters`, async () => {
    const { out } = await server.try(["status", "-format=json"]);
    const { Leader, Voters, FailureTolerance } = (JSON.parse(out) as ClusterOverview).Quorum;
    assert.ok(Leader !== "" && Voters === count && FailureTolerance === (count - 1) >> 1, out);
    return true;
  });
}

export async function waitForStatus(server: Machine, pattern: RegExp): Promise<void> {
  await until(`the status of ${server.name} matches ${pattern}`, async () => {
    const { out, err } = await server.try(["status"]);
    assert.match(out + err, pattern);
    return true;
  });
}

/** Starts a server that must exit with status 1, and returns its output. */
export async function readStartupError(server: Machine): Promise<string> {
  const offset = server.program.log().length;
  const program = server.spawn();
  await until(`${server.name} exits`, () => !program.running);
  const output = program.log().slice(offset);
  assert.deepEqual(await program.exited, { code: 1, signal: null }, output);
  return output;
}
