import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import type { TestContext } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { Lab } from "./lab.ts";
import type { Machine } from "./machine.ts";
import type { PageReader } from "./page.ts";

const MISSING =
  findMissingNetworkRequirement() ??
  ["/usr/sbin/haproxy", "/usr/bin/python3", "/usr/bin/curl", "/usr/bin/jq"].find(
    (path) => !existsSync(path),
  );
const TIMEOUT_MS = 90_000;
/** Each request has its own connection, is never repeated, and logs one line. */
const TRAFFIC = `while sleep 0.05; do
  curl -s -m 60 -o /dev/null -w '%{http_code} %{exitcode}\\n' localhost:8000
done > traffic.log`;

/** The guide's machine, with a client that calls HAProxy throughout. */
class Shop {
  readonly #machine: Machine;

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  async waitFor(command: string, expected: RegExp): Promise<void> {
    const check = async () => assert.match(await this.#machine.run(command), expected);
    await untilSucceeds(`${command} prints ${expected}`, check, TIMEOUT_MS);
  }

  /** Waits for further requests, and asserts that none has ever failed. Returns their number. */
  async checkTraffic(): Promise<number> {
    const read = async () => (await this.#machine.run("cat traffic.log")).trim().split("\n");
    const target = (await read()).length + 10;
    const lines = await until(
      "the client continues",
      async () => {
        const all = await read();
        return all.length >= target && all;
      },
      TIMEOUT_MS,
    );
    assert.deepEqual(
      lines.filter((line) => line !== "200 0"),
      [],
    );
    return lines.length;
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
    await this.checkTraffic();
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
      machine.write("traffic.sh", TRAFFIC);
      await machine.run("touch traffic.log; sh traffic.sh &");
      await shop.checkTraffic();
    },
    async Deploy() {
      assert.match(await describeFile(), /^\d+ 640 1234:5678\n/);
      await shop.checkTraffic();
    },
    async "Make a mistake"() {
      assert.doesNotMatch(await machine.run("cat proxy.log shop-*.log"), /soon|Sale|db-1/);
      await shop.checkTraffic();
    },
    "Rotate the token": () => shop.checkUpdates(21),
  });

  await machine.run("echo '# edited' >> haproxy.ctmpl; kill -HUP $proxy");
  await shop.waitFor("cat haproxy.cfg", /# edited/);

  const before = await describeFile();
  await machine.run(": > proxy.log");
  await Promise.all(lab.machines.slice(1).map((other) => other.stopAgent("SIGKILL")));
  await shop.waitFor("cat proxy.log", /Failed to read/);
  await shop.checkTraffic();

  await machine.stopAgent("SIGKILL");
  await shop.restartScripts();
  await shop.checkTraffic();
  assert.equal(await describeFile(), before);

  await Promise.all(lab.machines.map((each) => each.startAgent()));
  await shop.checkUpdates(22);
  t.diagnostic(`${await shop.checkTraffic()} requests`);
}
