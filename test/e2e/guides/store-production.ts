import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { Lab } from "./lab.ts";
import type { Machine } from "./machine.ts";
import { type PageReader, readCurrentPage } from "./page.ts";
import type { ApplicationReport } from "./store-application.ts";

const MISSING =
  findMissingNetworkRequirement() ??
  ["curl", "dig", "jq"].find((name) => !existsSync(`/usr/bin/${name}`));
const APPLICATION = fileURLToPath(new URL("store-application.ts", import.meta.url));
const ACTIVITIES = ["keys", "registration", "dns"];
/** The ports of the guide's instance on each client, and of the application's own two. */
const PORTS = [8080, 8081, 8082];
/** The commands that print each credential which the guide replaces. */
const CREDENTIALS = {
  application: ["node-4", "cat web.token"],
  dns: ["node-4", "cat dns.token"],
  management: ["node-1", "echo $KVORUM_HTTP_TOKEN"],
  gossip: ["node-1", "kvorum keyring -list -format=json | jq -r '[.[].Keys | keys[]] | unique[]'"],
  ca: ["node-1", "kvorum swarm ca"],
  storage: ["node-1", "cat /etc/kvorum/disk.key"],
  managerSecret: ["node-1", "kvorum swarm join-token -q manager | cut -d- -f4"],
  workerSecret: ["node-1", "kvorum swarm join-token -q worker | cut -d- -f4"],
} as const;
type Credential = keyof typeof CREDENTIALS;

/** The guide's machines, with an application on each client. */
class Site implements AsyncDisposable {
  readonly lab: Lab;
  readonly #clients: readonly Machine[];
  readonly #firstCredentials = new Map<Credential, string>();

  constructor(lab: Lab) {
    this.lab = lab;
    this.#clients = lab.select("clients");
  }

  async boot(): Promise<void> {
    await this.lab.boot();
    for (const file of ["disk.key", "new.key"]) {
      const key = `${randomBytes(32).toString("base64")}\n`;
      for (const server of this.lab.select("servers")) server.write(file, key);
    }
  }

  async startApplications(): Promise<void> {
    const node = `node --import ${import.meta.resolve("tsx")}`;
    for (const client of this.#clients)
      await client.run(`${node} ${APPLICATION} web.token > application.log 2>&1 &`);
    for (const client of this.#clients)
      await until("the application listens", () => readReport(client));
  }

  async startLookups(): Promise<void> {
    await this.#waitForInstances(this.#clients);
    for (const client of this.#clients) await tellApplication(client, "look-up");
    for (const name of Object.keys(CREDENTIALS) as Credential[])
      this.#firstCredentials.set(name, await this.#readCredential(name));
  }

  /** Waits until each activity has run again, and checks that no request has ever failed. */
  async checkApplications({ mayReconnect = false } = {}): Promise<void> {
    const checks = this.#clients.map(async (client) => {
      const before = (await readReport(client)).successes;
      const { failures, connectionErrors } = await until("the application continues", async () => {
        const report = await readReport(client);
        const hasRun = (name: string): boolean =>
          (report.successes[name] ?? 0) > (before[name] ?? 0) + 1;
        return (report.failures.length > 0 || ACTIVITIES.every(hasRun)) && report;
      });
      assert.deepEqual(failures, [], `requests failed on ${client.host.name}`);
      if (!mayReconnect) assert.equal(connectionErrors, 0, client.host.name);
    });
    await Promise.all(checks);
  }

  async checkReplaced(...names: readonly Credential[]): Promise<void> {
    for (const name of names) {
      const current = await this.#readCredential(name);
      assert.ok(!current.includes(this.#getFirstCredential(name)), `${name} is unchanged`);
    }
    await this.checkApplications();
  }

  /** Checks that all agents refuse the first tokens. A restart has emptied their caches. */
  async checkRevoked(): Promise<void> {
    for (const name of ["application", "dns", "management"] as const)
      for (const machine of this.lab.machines) {
        const token = this.#getFirstCredential(name);
        const { status, body } = await machine.request("GET", "/v1/catalog/nodes", { token });
        assert.equal(status, 403, `${machine.host.name} accepts the first ${name} token: ${body}`);
      }
  }

  /** Checks that each restarted server has a certificate from the new CA. */
  async checkHttps(): Promise<void> {
    const client = this.lab.machine("node-4");
    for (const { host } of this.lab.select("servers"))
      await client.run(`curl -fsS --cacert ca.pem https://${host.address}:8501/v1/status/leader`);
  }

  async checkFailingInstancesLeaveDns(): Promise<void> {
    const failing = this.lab.machine("node-4");
    await this.#waitForInstances(this.#clients);
    await tellApplication(failing, "fail");
    await this.#waitForInstances([this.lab.machine("node-5")]);
    await tellApplication(failing, "recover");
    await this.#waitForInstances(this.#clients);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.lab[Symbol.asyncDispose]();
  }

  /** Waits until both clients resolve exactly the instances on the `healthy` machines. */
  async #waitForInstances(healthy: readonly Machine[]): Promise<void> {
    const expected = healthy.flatMap(({ host }) =>
      PORTS.map((port) => `1 1 ${port} ${host.name}.node.dc1.consul.`),
    );
    for (const client of this.#clients)
      await untilSucceeds(`${client.host.name} resolves the healthy instances`, async () => {
        const records = await client.run("dig @127.0.0.1 -p 8600 +short web.service.consul SRV");
        assert.deepEqual(records.trim().split("\n").sort(), expected.toSorted());
      });
  }

  async #readCredential(name: Credential): Promise<string> {
    const [machine, command] = CREDENTIALS[name];
    // A keyring query can miss a member.
    return (await until(command, () => this.lab.machine(machine).run(command))).trim();
  }

  #getFirstCredential(name: Credential): string {
    return this.#firstCredentials.get(name) || assert.fail(`No first ${name} credential`);
  }
}

function tellApplication({ host }: Machine, command: string): Promise<string> {
  return host.command("curl", "-fsS", "--noproxy", "*", `http://127.0.0.1:8080/${command}`);
}

async function readReport(client: Machine): Promise<ApplicationReport> {
  return JSON.parse(await tellApplication(client, "report"));
}

export async function followProductionGuide(t: TestContext, readPage: PageReader): Promise<void> {
  if (MISSING) return cannotRun(t, MISSING);
  await using site = new Site(new Lab(5, undefined, readPage));
  await site.boot();
  await site.lab.follow("docs/guides/store-production.md", {
    "Write a key": () => site.startApplications(),
    "Register a service": () => site.startLookups(),
    "An application's token": () => site.checkReplaced("application"),
    "The DNS token": () => site.checkReplaced("dns"),
    "The management token": () => site.checkReplaced("management"),
    "The gossip key": () => site.checkReplaced("gossip"),
    "The CA and the join tokens": () => site.checkReplaced("ca", "managerSecret", "workerSecret"),
    "The storage key": () => site.checkReplaced("storage"),
    "Restart the servers": () => site.checkApplications(),
    "Restart the clients": async () => {
      // The previous release's page has no HTTPS.
      if (readPage === readCurrentPage) await site.checkHttps();
      await site.checkRevoked();
      await site.checkFailingInstancesLeaveDns();
      await until("no problem remains", () => site.lab.machine("node-1").run("kvorum status"));
      await site.checkApplications({ mayReconnect: true });
    },
  });
  t.diagnostic(await tellApplication(site.lab.machine("node-4"), "report"));
}
