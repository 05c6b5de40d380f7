import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { ClusterOverview } from "../../../src/model/index.ts";
import { Cluster } from "../../support/cluster.ts";
import { type OldBuild, oldProgram } from "../../support/old-builds.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { checkRequests } from "./mixed-requests.ts";
import {
  cli,
  countInLog,
  readFormat,
  tryCli,
  waitUntilHealthy,
  withLogs,
} from "./upgrade-support.ts";
import { Writers } from "./writers.ts";

/** Retain few log entries, so that a server that was down must catch up from a snapshot. */
const CONFIG = {
  engine: "none",
  raft_snapshot_threshold: 30,
  raft_trailing_logs: 5,
  // The scenario chooses the leader itself, so use timeouts that prevent spurious elections on a
  // busy machine.
  performance: { raft_multiplier: 3 },
  autopilot: { server_stabilization_time: "100ms", cleanup_dead_servers: false },
};

/** Three servers of an earlier release under write load, with a client agent of that release. */
export class Scenario {
  readonly cluster: Cluster;
  readonly writers: Writers;
  readonly clients: ServerProcess[] = [];
  readonly build: OldBuild;
  readonly old: string;
  readonly #settings: object;
  #round = 0;

  constructor(cluster: Cluster, build: OldBuild, old: string, settings: object = {}) {
    this.#settings = settings;
    this.cluster = cluster;
    this.build = build;
    this.old = old;
    this.writers = new Writers(cluster, 1, 50);
    this.addClient("old-client", old);
  }

  addClient(name: string, program: string): void {
    const client = this.createAgent(name, 11 + this.clients.length, program, false);
    this.clients.push(client);
    this.start(client, program);
  }

  server(index: number): ServerProcess {
    return this.cluster.servers[index] ?? assert.fail();
  }

  createAgent(name: string, host: number, program: string, server: boolean): ServerProcess {
    const { address, directory } = this.server(0);
    const config = {
      ...this.#settings,
      server,
      retry_join: this.cluster.servers.map((one) => one.address),
    };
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
    agent.start(["-engine=none"]);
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

  async waitForFormat(format: number): Promise<void> {
    await until(`every server has format ${format}`, () =>
      this.cluster.servers.every((server) => readFormat(server) === format),
    );
  }

  /** Exercises keys, sessions, the catalog and removals through each client agent. */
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

/** Runs an upgrade of a new cluster of `build`, and checks that no acknowledged write was lost. */
export async function runUpgrade(
  t: TestContext,
  build: OldBuild,
  upgrade: (scenario: Scenario) => Promise<void>,
  settings: object = {},
): Promise<void> {
  const old = await oldProgram(t, build);
  if (old === undefined) return;
  await using cluster = await Cluster.form({
    servers: 3,
    program: old,
    config: { ...CONFIG, ...settings },
  });
  await using scenario = new Scenario(cluster, build, old, settings);
  await withLogs([...cluster.servers, ...scenario.clients], async () => {
    await upgrade(scenario);
    await scenario.writers.progress(5);
    await scenario.writers.stop();
    await scenario.writers.check();
    await checkIntegrity(cluster);
  });
}
