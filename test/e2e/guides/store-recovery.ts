import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { ClusterOverview, VerificationReport } from "../../../src/model/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";
import { until } from "../../support/until.ts";
import { Lab } from "./lab.ts";
import type { Machine } from "./machine.ts";
import type { PageReader } from "./page.ts";
import { PREFIX, StoreClients } from "./store-clients.ts";

const MISSING =
  findMissingNetworkRequirement() ?? (existsSync("/usr/bin/curl") ? undefined : "curl");
const MAX_BACKUP_LAG_MS = 5_000;

/** The guide's servers, and applications on a fourth machine whose agent joins as a worker. */
class Drill implements AsyncDisposable {
  readonly lab: Lab;
  readonly #socket: string;
  /** Only the store has this token, so the applications also prove that the ACLs survive. */
  readonly #token = randomUUID();
  readonly #clients: StoreClients;
  readonly #diskKey = randomBytes(32).toString("base64");
  readonly #epochs = new Set<string>();
  /** The keys that the backup may lack, in the order of their writes. */
  #recentKeys: readonly string[] = [];

  constructor(lab: Lab) {
    this.lab = lab;
    this.#socket = join(lab.directory, "http");
    this.#clients = new StoreClients(`unix://${this.#socket}`, this.#token);
  }

  async boot(): Promise<void> {
    await Promise.all([this.lab.boot(), this.lab.outside.boot()]);
  }

  formCluster(): Promise<void> {
    for (const machine of this.lab.machines) machine.write("disk.key", this.#diskKey);
    return this.lab.follow("docs/guides/store-production.md", {}, "Write a key");
  }

  async startClients(): Promise<void> {
    const { outside } = this.lab;
    const policy = { Name: "load", Rules: `key_prefix "${PREFIX}" { policy = "write" }` };
    await this.#call("PUT", "/v1/acl/policy", policy);
    const token = { SecretID: this.#token, Policies: [{ Name: policy.Name }] };
    await this.#call("PUT", "/v1/acl/token", token);
    const config = { addresses: { http: `127.0.0.1 unix://${this.#socket}` } };
    outside.write("/etc/kvorum/client.json", JSON.stringify(config));
    await outside.startAgent();
    await this.#joinWorker();
    await this.#clients.start();
    await this.#clients.waitForWrites(30);
    await this.checkAgreement({ voters: 3, epochs: 1 });
  }

  /** Checks the writes, both watchers and all replicas. `epochs` counts the histories so far. */
  async checkAgreement({ voters, epochs }: { voters: number; epochs: number }): Promise<void> {
    await this.#clients.waitForWrites(10);
    assert.deepEqual(await this.#clients.listLostKeys(), [], "acknowledged writes were lost");
    await this.#clients.checkWatchers();
    await until(`the cluster has ${voters} healthy voters`, async () => {
      const { Quorum } = await this.#call<ClusterOverview>("GET", "/v1/internal/ui/overview");
      assert.deepEqual([Quorum.Voters, Quorum.FailureTolerance], [voters, (voters - 1) / 2]);
      return true;
    });
    // A verification repairs what it finds, so repeat only one that has found nothing.
    const { Servers, Epoch } = await until("every server answers the verification", async () => {
      const report = await this.#call<VerificationReport>("PUT", "/v1/operator/kvorum/verify");
      const faults = report.Servers.filter(({ Result }) => Result !== "ok");
      const isConclusive = faults.length === 0 || faults.some(({ Result }) => Result !== "unknown");
      assert.ok(isConclusive, JSON.stringify(faults));
      return report;
    });
    const results = Servers.map(({ Result }) => Result);
    assert.deepEqual(results, Array(voters).fill("ok"), JSON.stringify(Servers));
    assert.equal(this.#epochs.add(Epoch).size, epochs);
  }

  /** Checks that the servers neither return a key nor claim that it does not exist. */
  async checkRefusal(machines: readonly Machine[]): Promise<void> {
    const requests = [
      ["GET", "/v1/kv/app/owner"],
      ["GET", "/v1/kv/app/owner?stale"],
      ["GET", "/v1/catalog/nodes?stale"],
      ["PUT", "/v1/kv/app/refused"],
    ] as const;
    const checks = machines.flatMap((machine) =>
      requests.map(async ([method, path]) => {
        const { status, body } = await machine.request(method, path, { token: this.lab.token });
        assert.ok(status >= 500, `${machine.host.name}: ${method} ${path}: ${status} ${body}`);
      }),
    );
    await Promise.all(checks);
  }

  async replaceMachines(): Promise<void> {
    await this.lab.boot();
    for (const machine of this.lab.machines) await machine.run("rm -r /var/lib/kvorum");
    const writes = [...this.#clients.acknowledged];
    const cutoff = Math.max(...writes.map(([, time]) => time)) - MAX_BACKUP_LAG_MS;
    this.#recentKeys = writes.filter(([, time]) => time >= cutoff).map(([key]) => key);
    await this.formCluster();
  }

  async checkRestore(t: TestContext): Promise<void> {
    await this.lab.outside.run("sudo kvorum swarm leave --force");
    await this.#joinWorker();
    const lost = await this.#clients.listLostKeys();
    const { acknowledged } = this.#clients;
    t.diagnostic(`The backup lacks ${lost.length} of ${acknowledged.size} writes`);
    const lastKeys = this.#recentKeys.slice(Math.max(0, this.#recentKeys.length - lost.length));
    assert.deepEqual(lost, lastKeys, "the backup lacks more than the last five seconds");
    for (const key of lost) acknowledged.delete(key);
    await this.checkAgreement({ voters: 3, epochs: 4 });
    await until("no problem remains", () => this.lab.machine("node-1").run("kvorum status"));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _lab = this.lab;
    await this.#clients[Symbol.asyncDispose]();
  }

  async #joinWorker(): Promise<void> {
    const manager = this.lab.machine("node-1");
    const token = (await manager.run("kvorum swarm join-token -q worker")).trim();
    await this.lab.outside.run(
      `sudo kvorum swarm join --token ${token} ${manager.host.address}:2377`,
    );
  }

  async #call<T>(method: string, path: string, json?: object): Promise<T> {
    const options = { token: this.lab.token, json };
    const { status, body } = await this.lab.machine("node-1").request(method, path, options);
    assert.equal(status, 200, body);
    return JSON.parse(body);
  }
}

export async function followRecoveryGuide(t: TestContext, readPage: PageReader): Promise<void> {
  if (MISSING) return cannotRun(t, MISSING);
  await using drill = new Drill(new Lab(3, undefined, readPage));
  const { lab } = drill;
  await drill.boot();
  await drill.formCluster();
  const checks = {
    Prepare: () => drill.startClients(),
    "Incident 1: all disks are damaged": () => drill.checkRefusal(lab.machines),
    "Combine the disks": () => drill.checkAgreement({ voters: 3, epochs: 2 }),
    "Incident 2: the majority is lost": () => drill.checkAgreement({ voters: 1, epochs: 3 }),
    "The lost servers return": () => drill.checkAgreement({ voters: 3, epochs: 3 }),
    "Incident 3: all disks are lost": () => drill.replaceMachines(),
    "Restore the backup": () => drill.checkRestore(t),
  };
  await lab.follow("docs/guides/store-recovery.md", checks, "A restore drill");
}
