import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { Scope } from "../../../src/lib/util/scope.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { OLDEST_PEER_BUILD, oldProgram } from "../../support/old-builds.ts";
import { createTempDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { sleep, until, untilSucceeds } from "../../support/until.ts";
import { buildBusyboxArchive, engineProgram, missingForEngine } from "./daemon.ts";
import { Host, verifyHosts } from "./host.ts";

const [WEB_PORT, DATABASE_PORT] = [8080, 8081];
const PASSWORD = "example-password";

/**
 * Slows down failure detection, so that a leader of the previous release does not mark a restarting
 * agent as failed on a busy machine.
 */
const AGENT_FLAGS = ['-hcl=gossip_lan { probe_interval = "3s" probe_timeout = "2s" }'];

const WEB = "trap exit TERM; echo ok > /tmp/index.html; busybox httpd -h /tmp; sleep 1000 & wait";

/**
 * A fake database that appends each key to a file and responds with its secret. It logs its starts
 * and stops and shuts down slowly, so the test can detect two tasks that overlap.
 */
const DATABASE = `
  echo start >> /data/lifecycle
  trap 'sleep 2; echo stop >> /data/lifecycle; exit' TERM
  busybox mkdir -p /tmp/cgi-bin
  printf '#!/bin/sh\\necho "$QUERY_STRING" >> /data/keys && echo "\\r" && cat /run/secrets/password' > /tmp/cgi-bin/put
  busybox chmod +x /tmp/cgi-bin/put
  busybox httpd -h /tmp
  sleep 1000 & wait`;

/** Writes to the database continuously, through the published port of each host in turn. */
class WriteLoad implements AsyncDisposable {
  readonly acknowledged: string[] = [];
  readonly #stop = new AbortController();
  readonly #running: Promise<void>;

  constructor(hosts: readonly Host[]) {
    this.#running = this.#run(hosts);
  }

  async waitForProgress(when: string): Promise<void> {
    const target = this.acknowledged.length + 10;
    await until(`the database accepts writes ${when}`, () => this.acknowledged.length >= target);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#running;
  }

  async #run(hosts: readonly Host[]): Promise<void> {
    for (let number = 0; !this.#stop.signal.aborted; number++) {
      const url = `http://${hosts[number % hosts.length]?.address}:${DATABASE_PORT}/cgi-bin/put?key${number}`;
      if ((await get(url).catch(() => "")) === PASSWORD) this.acknowledged.push(`key${number}`);
      await sleep(50);
    }
  }
}

async function get(url: string): Promise<string> {
  return (
    await fetch(url, { signal: AbortSignal.timeout(2_000), headers: { connection: "close" } })
  ).text();
}

/**
 * Returns the IDs of the containers that are actually running, regardless of the state that the
 * cluster reports.
 */
async function listContainers(hosts: readonly Host[], service = ""): Promise<string[]> {
  const lists = await Promise.all(
    hosts.map((host) => host.engine("ps", "--quiet", "--filter", `name=^${service}`)),
  );
  return lists.flatMap((list) => list.split("\n").filter(Boolean)).sort();
}

async function waitForHealthyManagers(host: Host): Promise<void> {
  await until("all three managers are ready", async () => {
    const nodes = await host.docker("node", "ls", "--format", "{{.Status}} {{.ManagerStatus}}");
    return nodes.split("\n").sort().join() === "Ready Leader,Ready Reachable,Ready Reachable";
  });
}

async function formSwarm([first, ...others]: readonly [Host, ...Host[]]): Promise<void> {
  await first.docker("swarm", "init", "--listen-addr", first.address);
  const token = await first.docker("swarm", "join-token", "-q", "manager");
  for (const host of others)
    await host.docker(
      "swarm",
      "join",
      "--listen-addr",
      host.address,
      "--token",
      token,
      `${first.address}:2377`,
    );
  await waitForHealthyManagers(first);
}

async function startManagers(
  scope: Scope,
  { network, directory, program }: { network: Network; directory: string; program: string },
): Promise<[Host, Host, Host]> {
  const hosts = network.hosts.map(
    (host, at) =>
      new Host({
        ...host,
        name: `h${at + 1}`,
        directory: join(directory, `${at + 1}`),
        engineCommand: [engineProgram()],
        agentFlags: AGENT_FLAGS,
      }),
  ) as [Host, Host, Host];
  for (const host of hosts) scope.defer(() => host[Symbol.asyncDispose]());
  const image = join(directory, "busybox.tar");
  await buildBusyboxArchive(image);
  for (const host of hosts) host.program = program;
  await Promise.all(
    hosts.map((host) => host.start().then(() => host.engine("import", image, "busybox:1"))),
  );
  await formSwarm(hosts);
  return hosts;
}

async function upgrade(host: Host): Promise<void> {
  await host.stopAgent();
  host.program = PROGRAM;
  await host.startAgent();
  await waitForHealthyManagers(host);
}

async function transferLeadership(host: Host): Promise<void> {
  const raft = (...args: string[]) =>
    host.command(PROGRAM, "operator", "raft", ...args, `-http-addr=${host.address}:8500`);
  await until(`${host.name} leads`, async () => {
    const peer =
      (await raft("list-peers")).split("\n").find((line) => line.startsWith(`${host.name} `)) ?? "";
    const [, id, , state] = peer.split(/ +/);
    if (state !== "leader") await raft("transfer-leader", `-id=${id}`);
    return state === "leader";
  });
}

describe("a web service and a database deployed by the previous release", () => {
  it("survive an upgrade, two updates, a reboot and a partition without losing a write", async (t) => {
    const missing = missingForEngine();
    if (missing !== undefined) return cannotRun(t, missing);
    const program = await oldProgram(t, OLDEST_PEER_BUILD);
    if (program === undefined) return;

    const directory = createTempDirectory("db");
    using network = new Network(3);
    await using scope = new Scope();
    const hosts = await startManagers(scope, { network, directory, program });

    const create = ["service", "create", "--detach", "--no-resolve-image"];
    await hosts[0].command("sh", "-c", `printf %s ${PASSWORD} > ${directory}/password`);
    await hosts[0].docker("secret", "create", "password", join(directory, "password"));
    await hosts[0].docker(
      ...create,
      "--name=web",
      "--replicas=3",
      `--publish=${WEB_PORT}:80`,
      "busybox:1",
      "sh",
      "-c",
      WEB,
    );
    await hosts[0].docker(
      ...create,
      "--name=db",
      "--secret=password",
      "--mount=src=data,dst=/data",
      `--publish=${DATABASE_PORT}:80`,
      "busybox:1",
      "sh",
      "-c",
      DATABASE,
    );
    await using load = new WriteLoad(hosts);
    await load.waitForProgress("before the upgrade");
    await until(
      "the web service runs",
      async () => (await listContainers(hosts, "web")).length === 3,
    );

    const databaseNode = await hosts[0].docker(
      "service",
      "ps",
      "db",
      "--filter=desired-state=running",
      "--format={{.Node}}",
    );
    const databaseHost = hosts.find(({ name }) => name === databaseNode);
    assert(databaseHost !== undefined, databaseNode);
    const others = hosts.filter((host) => host !== databaseHost) as [Host, Host];
    const listDatabaseTasks = () => others[0].docker("service", "ps", "db", "--quiet");
    const readFromVolume = async (name: string): Promise<string[]> => {
      const path = await databaseHost.engine(
        "volume",
        "inspect",
        "--format={{.Mountpoint}}",
        "data",
      );
      return (await databaseHost.command("cat", join(path, name))).trim().split("\n");
    };
    const waitForDatabaseNode = (status: string) =>
      until(
        `the database's node is ${status}`,
        async () =>
          (await others[0].docker(
            "node",
            "inspect",
            "--format={{.Status.State}}",
            databaseNode,
          )) === status,
      );

    // First upgrade a server that does not run the database, then transfer leadership to it.
    const containersBefore = await listContainers(hosts);
    const [first, second] = others.toReversed() as [Host, Host];
    await upgrade(first);
    await transferLeadership(first);
    await first.docker("swarm", "update", "--dispatcher-heartbeat=20s");
    for (const host of [second, databaseHost]) {
      await upgrade(host);
      await load.waitForProgress(`after the upgrade of ${host.name}`);
    }
    const history = await first.docker("service", "ps", "--no-trunc", "web", "db");
    const logs = hosts.map((_host, at) =>
      readFileSync(join(directory, `${at + 1}`, "agent.log"), "utf8"),
    );
    assert.deepEqual(
      await listContainers(hosts),
      containersBefore,
      ["The upgrade restarted a task", history, ...logs].join("\n\n"),
    );
    await first.docker("swarm", "update", "--dispatcher-heartbeat=5s");

    for (const version of [1, 2]) {
      await others[0].docker("service", "update", "--detach", `--env-add=VERSION=${version}`, "db");
      await until(
        `update ${version} has started`,
        async () => (await readFromVolume("lifecycle")).length === 1 + 2 * version,
      );
      await load.waitForProgress(`after update ${version}`);
    }

    await databaseHost.kill();
    await waitForDatabaseNode("down");
    await until(
      "the database is reported as not running",
      async () =>
        (await others[0].docker("service", "ls", "--filter=name=db", "--format={{.Replicas}}")) ===
        "0/1",
    );
    await until(
      "the web service has moved",
      async () => (await listContainers(others, "web")).length === 3,
    );
    await databaseHost.start();
    await load.waitForProgress("after the reboot");
    await waitForHealthyManagers(others[0]);

    const tasksBeforePartition = await listContainers([databaseHost], "db");
    for (const other of others) network.cut(hosts.indexOf(databaseHost), hosts.indexOf(other));
    await waitForDatabaseNode("down");
    await load.waitForProgress("through its own host during the partition");
    network.heal();
    await waitForDatabaseNode("ready");
    await load.waitForProgress("after the partition");
    assert.deepEqual(
      await listContainers(hosts, "db"),
      tasksBeforePartition,
      await listDatabaseTasks(),
    );

    await load[Symbol.asyncDispose]();
    const stored = new Set(await readFromVolume("keys"));
    assert.deepEqual(
      load.acknowledged.filter((key) => !stored.has(key)),
      [],
      "no acknowledged write is lost",
    );
    // The last two entries are both "start", because the database cannot log "stop" during a power
    // failure.
    assert.deepEqual(await readFromVolume("lifecycle"), [
      "start",
      "stop",
      "start",
      "stop",
      "start",
      "start",
    ]);
    for (const other of others)
      assert.equal(
        await other.engine("volume", "ls", "--quiet"),
        "",
        `the database never ran on ${other.name}`,
      );
    for (const { address } of hosts)
      await until(
        `the web service responds on ${address}`,
        async () => (await get(`http://${address}:${WEB_PORT}/`)) === "ok\n",
      );
  });
});

describe("a project with bound volumes and paused rollouts", () => {
  it("keeps every container through an upgrade from the previous release", async (t) => {
    const missing = missingForEngine();
    if (missing !== undefined) return cannotRun(t, missing);
    const program = await oldProgram(t, OLDEST_PEER_BUILD);
    if (program === undefined) return;
    const directory = createTempDirectory("pu");
    using network = new Network(3);
    await using scope = new Scope();
    const hosts = await startManagers(scope, { network, directory, program });
    const [first] = hosts;
    const kvorum = (...args: string[]) =>
      first.command(
        "env",
        "-u",
        "DOCKER_HOST",
        `KVORUM_HTTP_ADDR=${first.address}:8500`,
        first.program,
        ...args,
      );
    await kvorum("swarm", "update", "--dispatcher-heartbeat=60s");

    const command = ["sh", "-c", `echo start >> /data/starts; ${WEB}`];
    const up = (version: number, image: string, ...flags: string[]): Promise<string> => {
      const common = { image: "busybox:1", pull_policy: "never", command };
      const deploy = { replicas: 3, labels: { "kvorum.update.canary": "1" } };
      const services = {
        db: { ...common, image, volumes: ["db:/data"] },
        web: { ...common, deploy, environment: [`V=${version}`] },
      };
      const file = join(directory, "compose.yaml");
      writeFileSync(file, JSON.stringify({ name: "shop", services, volumes: { db: {} } }));
      return kvorum("compose", "-f", file, "up", ...flags);
    };
    const readStates = () =>
      kvorum("service", "inspect", "--format={{.UpdateStatus.State}}", "shop_db", "shop_web");
    const create = ["service", "create", "--detach", "--no-resolve-image", "--replicas=3"];
    await first.docker(
      ...create,
      "--name=shard",
      "--mount=src=shard{{.Task.Slot}},dst=/data",
      "busybox:1",
      ...command,
    );
    await up(1, "busybox:1", "--wait");
    await assert.rejects(up(2, "busybox:typo", "--wait"), /shop_db failed/);
    await until("both rollouts pause", async () => (await readStates()) === "paused\npaused\n");
    await until("seven tasks run", async () => (await listContainers(hosts, "sh")).length === 7);

    const inspect = async (host: Host): Promise<string> =>
      host.engine(
        "inspect",
        "--format={{.Name}} {{.State.StartedAt}}",
        ...(await listContainers([host], "sh")),
      );
    const before = await Promise.all(hosts.map(inspect));
    const database = await listContainers(hosts, "shop_db");
    for (const host of hosts) await upgrade(host);
    await untilSucceeds("the upgrade is final", () => kvorum("operator", "finalize-upgrade"));
    // New tasks show that the planner and the nodes have reconciled since then.
    await first.docker(...create, "--name=probe", "busybox:1", "sh", "-c", WEB);
    await until("the probe runs", async () => (await listContainers(hosts, "probe")).length === 3);
    assert.deepEqual(await Promise.all(hosts.map(inspect)), before);
    assert.equal(await readStates(), "paused\npaused\n");

    await kvorum("service", "promote", "shop_web");
    await up(2, "busybox:1", "--wait");
    assert.deepEqual(await listContainers(hosts, "shop_db"), database);
    await kvorum("service", "update", "--force", "--update-parallelism=3", "shard");
    for (const host of hosts)
      for (const id of await listContainers([host], "shard"))
        await until(
          "the replica has its earlier data",
          async () => (await host.engine("exec", id, "cat", "/data/starts")) === "start\nstart",
        );
    await verifyHosts(hosts);
  });
});
