import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type ClusterOverview, describeProblem } from "../../../src/model/index.ts";
import type { WorldModules } from "../sandbox/sandbox.ts";
import type { WorldAgent } from "../world/interfaces.ts";
import { backUpToOwnDisk } from "../world/storage/backup-marker.ts";
import type { AgentWorld } from "../world/world.ts";
import { JobFaults } from "./job-faults.ts";
import { runScenario } from "./scenario.ts";

const MINUTE_MS = 60_000;
const POLL_INTERVAL_MS = 10_000;
/** Covers the longest interval of a job, and then its timeout. */
const WITHIN_MS = 12 * MINUTE_MS;
/** The number of a node's jobs that have a fault at once. They all fit into a client's tag. */
const CONCURRENT_FAULTS = 4;

interface Bench {
  readonly world: AgentWorld;
  readonly faults: JobFaults;
  readonly modules: WorldModules;
}

function run(
  options: Omit<Parameters<typeof runScenario>[0], "seed">,
  script: (bench: Bench) => Promise<void>,
): Promise<void> {
  const faults = new JobFaults();
  const { extendPlatform } = faults;
  const scenario = { ...options, seed: 1, withinMs: 10 * WITHIN_MS, extendPlatform };
  return runScenario(scenario, async (world, _api, modules) => {
    await world.scheduler.sleep(MINUTE_MS);
    await script({ world, faults, modules });
  });
}

/** Returns the text that `status` prints for the problems with jobs. */
async function readStatus(via: WorldAgent): Promise<string> {
  const { Problems } = (await via.http("GET", "/v1/internal/ui/overview")).json<ClusterOverview>();
  const ofJobs = Problems.filter(({ Message }) => Message.includes("background job"));
  for (const { Severity } of ofJobs) assert.equal(Severity, "warning");
  return ofJobs.flatMap((problem) => describeProblem(problem).details).join("\n");
}

async function waitForStatus(world: AgentWorld, text: string, isShown = true): Promise<void> {
  const deadline = world.scheduler.now + WITHIN_MS;
  for (;;) {
    const status = await readStatus(world.getAgent(0));
    if (status.includes(text) === isShown) return;
    assert.ok(world.scheduler.now < deadline, `${isShown ? "No" : "Still"} ${text} in:\n${status}`);
    await world.scheduler.sleep(POLL_INTERVAL_MS);
  }
}

async function checkJob({ world, faults, modules }: Bench, agent: WorldAgent, name: string) {
  const failing = `"${name}" fails on ${agent.name}: injected`;
  const hung = `"${name}" has made no progress on ${agent.name} for over`;
  {
    using _fault = faults.fail(agent, name, new modules.KvorumError("internal", "injected"));
    await waitForStatus(world, failing);
  }
  {
    using _fault = faults.hang(agent, name);
    await waitForStatus(world, hung);
  }
  for (const text of [hung, failing]) await waitForStatus(world, text, false);
}

/** Checks every job of the agent's supervisor that has runs, and returns their names. */
async function checkAllJobs(bench: Bench, agent: WorldAgent): Promise<readonly string[]> {
  const names = bench.faults
    .listJobs(agent)
    .map(({ name }) => name)
    .filter((name) => !bench.faults.passiveNames.has(name));
  const queue = new Set(names).values();
  const work = async (): Promise<void> => {
    for (const name of queue) await checkJob(bench, agent, name);
  };
  await Promise.all(Array.from({ length: CONCURRENT_FAULTS }, work));
  return names;
}

/** Keeps replacing a service on a node, because some jobs run only after a change. */
async function changeWorkloads(
  world: AgentWorld,
  node: string,
  signal: AbortSignal,
): Promise<void> {
  const agent = world.getAgent(0);
  for (let round = 0; !signal.aborted; round++) {
    const Name = `${node}-${round}`;
    const Mounts = [{ Type: "volume", Source: Name, Target: "/data" }];
    const body = {
      Name,
      Labels: { "kvorum.autoscale.max": "2", "kvorum.autoscale.cpu": "1" },
      TaskTemplate: {
        ContainerSpec: { Image: "sim/serve:1", Mounts },
        Placement: { Constraints: [`node.hostname==${node}`] },
      },
      Mode: { Replicated: { Replicas: 1 } },
    };
    await agent.http("POST", "/v1/engine/volumes/create", { body: { Name } });
    const created = await agent.http("POST", "/v1/engine/services/create", { body });
    assert.equal(created.status, 201, created.text);
    await world.scheduler.sleep(MINUTE_MS);
    await agent.http("DELETE", `/v1/engine/services/${Name}`);
  }
}

describe("background jobs [slow]", () => {
  it("are each named in the status when they fail or hang on a leader or a client", async (t) => {
    const featureNames = ["swarm", "acls", "engine", "encryption"];
    const settings = () => ({ protect_idle_volumes: true });
    await run({ servers: 1, clients: 1, featureNames, settings }, async (bench) => {
      const { world, faults } = bench;
      faults.limits = { graceMs: 0, timeoutMs: 10_000 };
      const changes = new AbortController();
      for (const { name } of world.agents)
        world.spawn("changes", changeWorkloads(world, name, changes.signal));
      const lists = await Promise.all(world.agents.map((agent) => checkAllJobs(bench, agent)));
      changes.abort();
      for (const names of lists) t.diagnostic(`${names.length} jobs: ${names.join(", ")}`);
      for (const name of ["catalog sync", "autopilot", "scheduler", "task assignments"])
        assert.ok(lists.flat().includes(name), name);
    });
  });

  it("are each named in the status when they fail or hang on a follower", () =>
    run({ clients: 0, settings: () => ({ raft_snapshot_threshold: 16 }) }, async (bench) => {
      const { world } = bench;
      const follower = world.servers.findLast((each) => each !== world.leader()) ?? assert.fail();
      const names = await checkAllJobs(bench, follower);
      for (const name of ["catalog sync", "Raft snapshot"]) assert.ok(names.includes(name), name);
    }));

  it("include the backups, if they are configured", () => {
    const backups = backUpToOwnDisk("backups", { interval: "1m" });
    return run({ servers: 1, clients: 0, ...backups }, async (bench) => {
      bench.faults.limits = { timeoutMs: 10_000 };
      for (const name of ["scheduled backup", "continuous backup"])
        await checkJob(bench, bench.world.getAgent(0), name);
    });
  });

  for (const name of ["retry_join", "retry_join_wan"])
    it(`include ${name}, while none of its addresses answers`, () =>
      run({ servers: 1, clients: 0, settings: () => ({ [name]: ["10.0.0.200"] }) }, ({ world }) =>
        waitForStatus(world, `"${name}" fails on ${world.getAgent(0).name}: 10.0.0.200`),
      ));

  for (const stopped of [2, 3])
    it(`are not overdue during or after an outage of ${stopped} of 3 servers`, () =>
      run({ clients: 1, featureNames: ["swarm", "acls", "engine"] }, async ({ world, faults }) => {
        const expectNoFaults = async (ms: number): Promise<void> => {
          for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 5_000) {
            await world.scheduler.sleep(5_000);
            const running = world.agents.filter((agent) => agent.running !== undefined);
            const jobs = running.flatMap((agent) => faults.listJobs(agent));
            assert.equal(JSON.stringify(jobs.filter(({ fault }) => fault)), "[]");
          }
        };
        const servers = world.servers.slice(0, stopped);
        for (const server of servers) server.crash(true);
        await expectNoFaults(5 * MINUTE_MS);
        for (const server of servers) server.start();
        await expectNoFaults(3 * MINUTE_MS);
      }));
});
