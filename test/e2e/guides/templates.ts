import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import type { TestContext } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";
import { untilSucceeds } from "../../support/until.ts";
import { Lab } from "./lab.ts";
import type { Machine } from "./machine.ts";
import type { PageReader } from "./page.ts";
import { ProxyClient } from "./proxy-client.ts";

const MISSING =
  findMissingNetworkRequirement() ??
  ["/usr/sbin/haproxy", "/usr/bin/python3", "/usr/bin/curl", "/usr/bin/jq"].find(
    (path) => !existsSync(path),
  );
const TIMEOUT_MS = 120_000;

/** The guide's machine, with a client that calls HAProxy throughout. */
class Shop {
  readonly client: ProxyClient;
  readonly #machine: Machine;

  constructor(machine: Machine) {
    this.client = new ProxyClient(machine);
    this.#machine = machine;
  }

  async waitFor(command: string, expected: RegExp): Promise<void> {
    const check = async () => assert.match(await this.#machine.run(command), expected);
    await untilSucceeds(`${command} prints ${expected}`, check, TIMEOUT_MS);
  }

  /** Changes an input of each command, and waits until both have applied it. */
  async checkUpdates(seconds: number): Promise<void> {
    await this.waitFor(`kvorum kv put shop/proxy/timeout ${seconds}s`, /Success/);
    await this.waitFor(
      `kvorum kv put shop/production '{"db": {"host": "db-${seconds}"}}'`,
      /Success/,
    );
    await this.waitFor("cat haproxy.cfg", new RegExp(`timeout server ${seconds}s`));
    await this.waitFor("curl -s localhost:8000", new RegExp(`db-${seconds}`));
    await this.client.check();
  }

  /** Restarts the guide's two scripts, and waits until each has reported the outage. */
  async restartScripts(): Promise<void> {
    const stop = (pid: string) => `kill ${pid}; while kill -0 ${pid}; do sleep 0.05; done`;
    await this.#machine.run(`${stop("$proxy")}; sh proxy.sh > proxy.log 2>&1 & proxy=$!`);
    await this.#machine.run(
      `${stop("$second")}; sh start.sh 9002 > shop-9002.log 2>&1 & second=$!`,
    );
    await this.waitFor("cat proxy.log", /Failed to read/);
    await this.waitFor("curl -s localhost:9002", /Sale/);
  }
}

export async function followTemplatesGuide(t: TestContext, readPage: PageReader): Promise<void> {
  if (MISSING) return cannotRun(t, MISSING);
  await using lab = new Lab(3, undefined, readPage);
  await lab.boot();
  await Promise.all(lab.machines.map((machine) => machine.startAgent()));
  await lab.formCluster();
  const machine = lab.machine("node-1");
  const shop = new Shop(machine);
  await shop.waitFor("kvorum status", /3 voters/);
  const describeFile = () => machine.run("stat -c '%i %a %u:%g' haproxy.cfg; cat haproxy.cfg");

  await lab.follow("docs/guides/templates.md", {
    async "Start HAProxy"() {
      assert.match(await describeFile(), /^\d+ 600 /);
      await machine.run("chown 1234:5678 haproxy.cfg; chmod 640 haproxy.cfg");
      await shop.client.start(0.05);
    },
    async Deploy() {
      assert.match(await describeFile(), /^\d+ 640 1234:5678\n/);
      await shop.client.check();
    },
    async "Make a mistake"() {
      assert.doesNotMatch(await machine.run("cat proxy.log shop-*.log"), /soon|Sale|db-1/);
      await shop.client.check();
    },
    "Rotate the token": () => shop.checkUpdates(21),
  });

  await machine.run("echo '# edited' >> haproxy.ctmpl; kill -HUP $proxy");
  await shop.waitFor("cat haproxy.cfg", /# edited/);

  // The cache file gets the settings only after their trial.
  await shop.waitFor("kvorum kv watchers shop/production", /^python3 .* current /m);
  const before = await describeFile();
  await machine.run(": > proxy.log");
  await Promise.all(lab.machines.slice(1).map((other) => other.stopAgent("SIGKILL")));
  await shop.waitFor("cat proxy.log", /Failed to read/);
  await shop.client.check();

  await machine.stopAgent("SIGKILL");
  await shop.restartScripts();
  await shop.client.check();
  assert.equal(await describeFile(), before);

  await Promise.all(lab.machines.map((each) => each.startAgent()));
  await shop.checkUpdates(22);
  t.diagnostic(`${await shop.client.check()} requests`);
}
