// Follows the rollouts guide with the default trial, and adds a reboot and the loss of the leader.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { it } from "node:test";
import type { ConsumerList } from "../../../src/lib/util/consumers.ts";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";
import { NOBODY } from "../../support/ordinary-user.ts";
import { findCurrentProgram } from "../../support/programs.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { Lab } from "./lab.ts";
import type { Machine } from "./machine.ts";
import { ProxyClient } from "./proxy-client.ts";

const POSTGRES = findCurrentProgram("postgres");
const POSTGRES_BIN = dirname(POSTGRES ?? "");
const MISSING =
  findMissingNetworkRequirement() ??
  (POSTGRES === undefined ? "PostgreSQL" : undefined) ??
  ["/usr/sbin/haproxy", "/usr/bin/python3", "/usr/bin/curl", "/usr/bin/jq"].find(
    (path) => !existsSync(path),
  );
const TIMEOUT_MS = 120_000;
const POLL_MS = 1_000;
/** PostgreSQL refuses to run as root. Its shared memory ends with the IPC namespace. */
const AS_POSTGRES = `unshare --ipc --map-user=${NOBODY} --map-group=${NOBODY}`;

/** The guide's machines: three servers with an instance each, and a client that runs the rest. */
class Site {
  readonly #lab: Lab;
  readonly #servers: readonly Machine[];
  readonly #client: Machine;

  constructor(lab: Lab) {
    this.#lab = lab;
    this.#servers = lab.select("servers");
    this.#client = lab.machine("node-4");
  }

  /** Provides what the guide expects its reader to have. */
  async prepare(): Promise<void> {
    const { machines } = this.#lab;
    await this.#lab.boot();
    await Promise.all(machines.map((machine) => machine.startAgent()));
    await this.#lab.formCluster();
    for (const machine of machines)
      await machine.run(`mkdir bin; ln -s ${POSTGRES_BIN}/psql bin; PATH=~/bin:$PATH`);
    const settings = "-h 10.0.0.4 -k /run -c dynamic_shared_memory_type=sysv -c fsync=off";
    await this.#client.run(`
      ${AS_POSTGRES} ${POSTGRES_BIN}/initdb -U postgres --no-locale --no-sync db &&
      echo 'host all all 10.0.0.0/24 scram-sha-256' >> db/pg_hba.conf &&
      ${AS_POSTGRES} ${POSTGRES_BIN}/pg_ctl -D db -l db.log -o '${settings}' start &&
      PGHOST=/run PGUSER=postgres`);
    await waitForOutput(this.#client, "kvorum status", /3 voters/);
  }

  /** Returns the machine that the guide's last command has blamed, which alone must have failed. */
  async findFailedMachine(error: string): Promise<Machine> {
    const { lastOutput } = this.#lab;
    const [, name] = /on (\S+): The program failed/.exec(lastOutput) ?? assert.fail(lastOutput);
    const counts = await Promise.all(this.#servers.map((it) => countLogLines(it, error)));
    const failed = this.#servers.filter((_, at) => counts[at] !== 0);
    assert.deepEqual(
      failed.map(({ host }) => host.name),
      [name],
    );
    return failed[0] ?? assert.fail();
  }

  /** Reboots an instance, and waits until the stored settings have crashed it again. */
  async reboot(machine: Machine): Promise<void> {
    await machine.run("sudo reboot");
    await machine.run("systemctl is-active kvorum");
    const crashCount = await countLogLines(machine, "ValueError");
    await machine.run("sh start.sh >> shop.log 2>&1 &");
    const hasCrashed = async () => (await countLogLines(machine, "ValueError")) > crashCount;
    await until("the instance crashes again", hasCrashed, TIMEOUT_MS, POLL_MS);
    for (const other of this.#servers)
      if (other !== machine) assert.equal(await countLogLines(other, "Restarting"), 0);
  }

  /** Kills the leader during the first trial of a rollout, and starts it again after the election. */
  async loseLeader(): Promise<void> {
    const isFirstTrial = async (): Promise<boolean> => {
      const { Consumers } = await this.#get<ConsumerList>("/v1/consumers");
      const states = Consumers.map(({ State }) => State).sort();
      return states.join() === "trial,waiting,waiting";
    };
    await until("one instance tries the change", isFirstTrial, TIMEOUT_MS, POLL_MS);
    const readLeader = async () => (await this.#get<string>("/v1/status/leader")).split(":")[0];
    const address = await readLeader();
    const leader = this.#servers.find(({ host }) => host.address === address) ?? assert.fail();
    await leader.stopAgent("SIGKILL");
    const hasSuccessor = async () => !["", address].includes(await readLeader());
    await until("another server leads", hasSuccessor, TIMEOUT_MS, POLL_MS);
    await leader.startAgent();
  }

  async assertResponses(expected: string): Promise<void> {
    for (const server of this.#servers)
      assert.equal(await server.run("curl -s localhost:9000"), `${expected}\n`);
  }

  async printLogs(): Promise<void> {
    for (const server of this.#servers.filter(({ host }) => host.isBooted)) {
      const log = await server.run("grep -v 'GET /' shop.log | tail -n 40 || true");
      console.error(`--- shop.log of ${server.host.name}\n${log}`);
    }
  }

  /** Uses no shell, because a command of the guide may be running in it. */
  async #get<T>(path: string): Promise<T> {
    const { status, body } = await this.#client.request("GET", path, { token: this.#lab.token });
    assert.equal(status, 200, body);
    return JSON.parse(body);
  }
}

async function countLogLines(machine: Machine, text: string): Promise<number> {
  return Number(await machine.run(`grep -c '${text}' shop.log || true`));
}

async function waitForOutput(machine: Machine, command: string, expected: RegExp): Promise<void> {
  const check = async () => assert.match(await machine.run(command), expected);
  await untilSucceeds(`${command} prints ${expected}`, check, TIMEOUT_MS);
}

it("fails no request through the faults of the rollouts guide", { timeout: 900_000 }, async (t) => {
  if (MISSING) return cannotRun(t, MISSING);
  await using lab = new Lab(4);
  const site = new Site(lab);
  const client = new ProxyClient(lab.machine("node-4"));
  let failed: Machine | undefined;
  let leaderLoss: Promise<unknown> | undefined;
  await site.prepare();
  try {
    await lab.follow("docs/guides/rollouts.md", {
      "Start HAProxy": () => client.start(0.2),
      async "Make a mistake"() {
        failed = await site.findFailedMachine("ValueError");
        await client.check();
      },
      async "See who runs what"() {
        await site.reboot(failed ?? assert.fail());
        await client.check();
      },
      async "Correct the mistake"() {
        await site.assertResponses("shop_a, batches of 1000");
        await client.check();
      },
      async "Rotate the password"() {
        await site.findFailedMachine("password authentication failed");
        leaderLoss = site.loseLeader().catch((error: unknown) => error);
      },
      async "Try a change again"() {
        assert.ifError(await leaderLoss);
        await site.assertResponses("shop_b, batches of 1000");
        t.diagnostic(`${await client.check()} requests`);
      },
    });
  } catch (error) {
    await leaderLoss;
    await site.printLogs();
    throw error;
  }
});
