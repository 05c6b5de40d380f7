import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { LATEST_DATA_FORMAT_VERSION } from "../../../src/cluster/storage/format.ts";
import type { ClusterOverview } from "../../../src/model/index.ts";
import { Cluster, getVoterIds } from "../../support/cluster.ts";
import { type OldBuild, oldProgram } from "../../support/old-builds.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { checkRequests } from "./mixed-requests.ts";
import {
  cli,
  countInLog,
  readFormat,
  transferLeadership,
  tryCli,
  waitUntilHealthy,
  withLogs,
} from "./upgrade-support.ts";
import { Writers } from "./writers.ts";

/** Retain few log entries, so that a server that was down must catch up from a snapshot. */
const CONFIG = {
  raft_snapshot_threshold: 30,
  raft_trailing_logs: 5,
  // The scenario chooses the leader itself, so use timeouts that prevent spurious elections on a
  // busy machine.
  performance: { raft_multiplier: 3 },
  autopilot: { server_stabilization_time: "100ms", cleanup_dead_servers: false },
};
/** The data format of an unencrypted cluster while it still has a server of each build. */
const UNCHANGED_FORMATS = {
  "format-1": 1,
  "format-2": 1,
  "format-3": 3,
  "format-4": 4,
  "format-5": 5,
  "format-6": 6,
  "format-7": 7,
  "format-8": 8,
  "format-9": 9,
  "format-10": 10,
};
const UPGRADE_REQUIRED = /runs an older version of Kvorum/;

/** Three servers of an earlier release under write load, with an old and a new client agent. */
class Scenario {
  readonly cluster: Cluster;
  readonly writers: Writers;
  readonly clients: readonly ServerProcess[];
  readonly build: OldBuild;
  readonly old: string;
  #round = 0;

  constructor(cluster: Cluster, build: OldBuild, old: string) {
    this.cluster = cluster;
    this.build = build;
    this.old = old;
    this.writers = new Writers(cluster, 1, 50);
    this.clients = [
      this.createAgent("old-client", 11, old, false),
      this.createAgent("new-client", 12, PROGRAM, false),
    ];
    for (const client of this.clients) this.start(client, client.executable);
  }

  server(index: number): ServerProcess {
    return this.cluster.servers[index] ?? assert.fail();
  }

  createAgent(name: string, host: number, program: string, server: boolean): ServerProcess {
    const { address, directory } = this.server(0);
    const config = { server, retry_join: this.cluster.servers.map((one) => one.address) };
    return new ServerProcess({
      program,
      name,
      config,
      address: address.replace(/\d+$/, String(host)),
      directory: join(directory, "..", name),
    });
  }

  start(agent: ServerProcess, program: string): void {
    agent.executable = program;
    const hasOrchestrator = program === PROGRAM || this.build !== "format-1";
    agent.start(hasOrchestrator ? ["-engine=none"] : []);
  }

  /**
   * Restarts a follower as `program`, after the leader has compacted the entries that it missed.
   */
  async restartBySnapshot(follower: ServerProcess, program: string): Promise<void> {
    await follower.stop();
    const leader = await this.cluster.leader();
    const stored = countInLog(leader, "Snapshot stored");
    // A snapshot is triggered when the log grows by a fraction of the last snapshot's size, so
    // write large values to reach that threshold sooner.
    await until("the leader compacts its log", async () => {
      await leader.api.put("filler", `${Math.random()}`.padEnd(20_000));
      return countInLog(leader, "Snapshot stored") >= stored + 2;
    });
    const installed = countInLog(follower, "Snapshot installed");
    this.start(follower, program);
    await until(
      `${follower.name} installs a snapshot`,
      () => countInLog(follower, "Snapshot installed") > installed,
    );
    await waitUntilHealthy(this.cluster);
  }

  async restart(server: ServerProcess, program: string): Promise<void> {
    await server.stop();
    this.start(server, program);
    await server.waitForHttp();
    await waitUntilHealthy(this.cluster);
  }

  /**
   * Exercises keys, sessions, the catalog and removals through the old and the new client agent.
   */
  async checkClients(): Promise<void> {
    const leader = await this.cluster.leader();
    const isInCatalog = async (name: string): Promise<boolean> =>
      ((await leader.api.json("GET", `/v1/catalog/service/${name}`)) as unknown[]).length > 0;
    const round = ++this.#round;
    const check = async ({ api, name: node }: ServerProcess): Promise<void> => {
      const name = `${node}-${round}`;
      await until(`${node} writes`, () => api.put(name, "value"));
      assert.equal(await api.get(name), "value");
      await api.request("PUT", "/v1/agent/service/register", {
        body: JSON.stringify({ Name: name }),
      });
      await until(`${name} is in the catalog`, () => isInCatalog(name));
      await checkRequests(api, node);
      const session = await until(
        "a session",
        async () => (await api.json("PUT", "/v1/session/create")) as { readonly ID: string },
      );
      assert(await api.put(name, "locked", `?acquire=${session.ID}`));
      await leader.api.json("PUT", "/v1/catalog/deregister", {
        body: JSON.stringify({ Node: node, ServiceID: name }),
      });
      await until(
        `${node} drops the service`,
        async () => (await api.request("GET", `/v1/agent/service/${name}`)).status === 404,
      );
    };
    await Promise.all(this.clients.map(check));
  }

  /** Runs common commands of one version's CLI against an agent of the other version. */
  async checkCli(program: string, agent: ServerProcess): Promise<void> {
    const [members, peers] = await Promise.all([
      cli(program, agent, "members"),
      cli(program, agent, "operator", "raft", "list-peers"),
      cli(program, agent, "kv", "put", "cli", agent.name),
      cli(program, agent, "snapshot", "save", join(agent.directory, "cli.snap")),
    ]);
    assert.match(members, /old-client/);
    assert.match(peers, /leader/);
    assert.equal(await agent.api.get("cli"), agent.name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.writers.stop();
    for (const client of this.clients) await client.kill();
  }
}

async function upgradeOneServer(scenario: Scenario): Promise<void> {
  const { cluster, old } = scenario;
  const [upgraded, second, third] = [scenario.server(0), scenario.server(1), scenario.server(2)];

  // Test an old leader sending a snapshot to a new follower.
  await transferLeadership(cluster, third);
  await scenario.restartBySnapshot(upgraded, PROGRAM);
  await scenario.checkClients();
  await scenario.checkCli(PROGRAM, second);

  // Test a new leader sending a snapshot to an old follower.
  await transferLeadership(cluster, upgraded);
  await scenario.checkClients();
  const created = await tryCli(PROGRAM, upgraded, "network", "create", "--driver=overlay", "mixed");
  if (scenario.build === "format-1") assert.match(created.stderr, UPGRADE_REQUIRED);
  else assert(created.ok, created.stderr);
  await scenario.restartBySnapshot(second, old);
  await scenario.checkCli(old, upgraded);
  assert.equal(cluster.running.length, 3);
  const format = UNCHANGED_FORMATS[scenario.build];
  assert.deepEqual(cluster.servers.map(readFormat), [format, format, format]);

  // The old build must still open the data directory of a server that was leader while running the
  // new build.
  await scenario.restart(upgraded, old);
}

async function upgradeAllServers(scenario: Scenario): Promise<void> {
  const { cluster, old } = scenario;
  for (const server of cluster.servers) await scenario.restart(server, PROGRAM);
  await until("every server raises its format", () =>
    cluster.servers.every((server) => readFormat(server) === LATEST_DATA_FORMAT_VERSION),
  );
  await scenario.checkClients();
  await scenario.checkCli(old, scenario.server(1));

  // Stop the leader, so that the next leader never hears from it. New features must still be
  // available.
  const stopped = await cluster.leader();
  await stopped.stop();
  const leader = await cluster.leader();
  await cli(PROGRAM, leader, "network", "create", "--driver=overlay", "upgraded");

  scenario.start(stopped, old);
  await until("the old build exits", () => !stopped.running);
  assert.match(stopped.logTail(5), RegExp(`format ${LATEST_DATA_FORMAT_VERSION} is newer than`));
  scenario.start(stopped, PROGRAM);
  await waitUntilHealthy(cluster);
}

async function checkOldServerIsRejected(scenario: Scenario): Promise<void> {
  const late = scenario.createAgent("late", 13, scenario.old, true);
  try {
    scenario.start(late, scenario.old);
    await late.waitForHttp();
    const leader = await scenario.cluster.leader();
    const { body } = await leader.api.request(
      "PUT",
      `/v1/operator/kvorum/server?address=${late.serverAddress}`,
    );
    assert.match(body.toString(), UPGRADE_REQUIRED);
    await until("autopilot rejects it too", () => UPGRADE_REQUIRED.test(leader.logTail(200)));
    assert.equal((await getVoterIds(leader)).length, 3);
    assert(late.running);
  } finally {
    await late.kill();
  }
}

/** Checks that replicas which different versions have built are equal, and raised no alarm. */
async function checkIntegrity(cluster: Cluster): Promise<void> {
  await waitUntilHealthy(cluster);
  const leader = await cluster.leader();
  // Check this first, because a verification clears the warning about an earlier repair.
  const status = await tryCli(PROGRAM, leader, "status", "-format=json");
  const { Problems } = JSON.parse(status.stdout) as ClusterOverview;
  assert.deepEqual(
    Problems.filter(({ Code }) => Code.startsWith("data-")),
    [],
  );
  const report = await cli(PROGRAM, leader, "operator", "verify");
  assert.equal(report.match(/^s\d +ok /gm)?.length, 3, report);
  for (const { name, dataDirectory } of cluster.servers)
    assert(!existsSync(join(dataDirectory, "raft", "damaged")), `${name} has replaced its files`);
}

/** Declares the test of a rolling upgrade from an earlier release. */
export function defineRollingUpgradeTest(build: OldBuild): void {
  it(`a rolling upgrade from ${build} keeps the cluster available under old and new leaders`, {
    // On a new machine, this includes building the earlier release.
    timeout: 540_000,
  }, async (t) => {
    const old = await oldProgram(t, build);
    if (old === undefined) return;
    const config = build === "format-1" ? CONFIG : { ...CONFIG, engine: "none" };
    await using cluster = await Cluster.form({ servers: 3, program: old, config });
    await using scenario = new Scenario(cluster, build, old);
    await withLogs([...cluster.servers, ...scenario.clients], async () => {
      await upgradeOneServer(scenario);
      await upgradeAllServers(scenario);
      await checkOldServerIsRejected(scenario);
      await scenario.writers.stop();
      await scenario.writers.check();
      await checkIntegrity(cluster);
    });
  });
}
