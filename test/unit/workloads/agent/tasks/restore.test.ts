import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";
import {
  isEndedState,
  isTaskReady,
  listTaskFailures,
  type TaskRow,
} from "../../../../../src/model/workload/index.ts";
import { isShutdownDesired } from "../../../../../src/workloads/agent/tasks/steps.ts";
import { SimRandom } from "../../../../sim/engine/random.ts";
import { IS_LINUX } from "../../../../support/missing.ts";
import { createTempDirectory, isAlive, removeDirectory } from "../../../../support/processes.ts";
import { until } from "../../../../support/until.ts";
import { MockEngine } from "./mock-engine.ts";
import { TestNode } from "./node.ts";
import { FakeServers, task } from "./servers.ts";
import { supervisedTask, untilStatus } from "./supervised.ts";

/** Set this variable to run more random sequences. */
const SEEDS = Number(process.env["KVORUM_TEST_SEEDS"] ?? 1);
const STEPS = 25;
const SLEEP = { Image: "process", Command: ["sleep", "1000"] };
const KINDS = {
  process: () => task(SLEEP),
  container: () => task({ Image: "a" }),
  "supervised process": () => supervisedTask({ ContainerSpec: SLEEP }),
  "supervised container": () => supervisedTask({ ContainerSpec: { Image: "a" } }),
} as const;

let directory = "";
let servers: FakeServers;
let engine: MockEngine;
let node: TestNode;
const host = { bootId: "first", isShuttingDown: false };

function startNode(): void {
  const hostProbe = {
    getBootId: async () => host.bootId,
    isShuttingDown: async () => host.isShuttingDown,
  };
  node = new TestNode(servers, { engine: engine.url, directory, processes: true, hostProbe });
}

async function restartNode(whileDown: () => unknown = () => undefined): Promise<void> {
  await node[Symbol.asyncDispose]();
  await whileDown();
  startNode();
}

async function run(row: TaskRow): Promise<TaskRow> {
  servers.assign(row);
  await untilStatus(servers, row, (status) => isTaskReady({ status }));
  return servers.tasks.get(row.id) ?? assert.fail();
}

function listRunningContainers({ id }: TaskRow): readonly string[] {
  return [...engine.containers].flatMap(([name, { state }]) =>
    name.includes(id) && state === "running" ? [name] : [],
  );
}

/** Checks the process or the mock engine, not the agent. */
function isRunning(row: TaskRow): boolean {
  if (row.spec.ContainerSpec?.Image !== "process") return listRunningContainers(row).length > 0;
  if (!IS_LINUX) return row.status.pid > 0 && isAlive(row.status.pid);
  try {
    return readFileSync(`/proc/${row.status.pid}/environ`, "utf8").includes(row.id);
  } catch {
    return false;
  }
}

function kill(row: TaskRow): void {
  if (row.spec.ContainerSpec?.Image === "process") process.kill(row.status.pid, "SIGTERM");
  for (const name of listRunningContainers(row)) engine.exit(name, 143);
}

function untilRemoved({ id }: TaskRow): Promise<unknown> {
  return until("the task is removed", () => !existsSync(join(directory, "processes", id)));
}

/** Waits until exactly the tasks that should run are shown as running, run and are registered. */
function untilSettled(ended: ReadonlySet<string> = new Set()): Promise<unknown> {
  return until("the tasks match their status", () => {
    for (const row of servers.tasks.values()) {
      const shouldRun = !isShutdownDesired(row.desiredState) && !ended.has(row.id);
      const facts = [
        isTaskReady(row),
        !isEndedState(row.status.state),
        isRunning(row),
        !shouldRun ? false : node.registered.has(row.id),
      ];
      assert.ok(
        facts.every((fact) => fact === shouldRun),
        `${facts} for ${JSON.stringify(row)}`,
      );
    }
    return [...engine.containers].every(
      ([name, { state }]) =>
        state !== "running" || [...servers.tasks.keys()].some((id) => name.includes(id)),
    );
  });
}

async function setUp() {
  directory = createTempDirectory("restore");
  Object.assign(host, { bootId: "first", isShuttingDown: false });
  servers = new FakeServers();
  engine = await MockEngine.start(directory);
  startNode();
}

async function tearDown() {
  await node.runner.removeAll();
  await node[Symbol.asyncDispose]();
  await engine[Symbol.asyncDispose]();
  removeDirectory(directory);
}

describe("tasks after a restore", { timeout: 600_000 }, () => {
  beforeEach(setUp);
  afterEach(tearDown);

  it("starts a task again that is restored while the node is still removing it [slow]", async () => {
    const row = await run(task(SLEEP));
    let release: (() => void) | undefined;
    node.onDeregister = () => new Promise((resolve) => (release = resolve));
    servers.restore([]);
    await until("the removal has begun", () => release !== undefined);
    node.onDeregister = async () => undefined;
    servers.restore([row]);
    await untilStatus(servers, row, ({ ready }) => ready === false);
    release?.();
    await untilStatus(servers, row, ({ pid }) => pid > 0 && pid !== row.status.pid);
    await untilSettled();
  });

  it("starts no task on a volume that an erased task of another service still uses", async () => {
    const mounting = (serviceName: string, Source: string): TaskRow =>
      task({ Image: "a", Mounts: [{ Type: "volume", Source, Target: "/data" }] }, { serviceName });
    await run(mounting("renamed", "data"));
    let release = (): void => undefined;
    const released = new Promise<void>((resolve) => (release = resolve));
    node.onDeregister = () => released;
    const restored = mounting("original", "data");
    servers.restore([restored]);
    await untilStatus(servers, restored, ({ state }) => ["starting", "running"].includes(state));
    await run(mounting("unrelated", "other"));
    const writers = [...engine.containers].filter(
      ([name, { state }]) => state === "running" && !name.startsWith("unrelated"),
    );
    release();
    assert.equal(writers.length, 1);
    await untilSettled();
  });

  it("starts no restored task in a directory that a stopping task still uses", async () => {
    const Mounts = [{ Type: "bind", Source: directory, Target: "/data" }] as const;
    const restored = await run(task({ Image: "a", Mounts }, { serviceName: "first" }));
    servers.setDesiredState(restored.id, "shutdown");
    await servers.reached(restored.id, "shutdown");
    const stopping = await run(task({ Image: "a", Mounts }, { serviceName: "second" }));
    let release = (): void => undefined;
    const released = new Promise<void>((resolve) => (release = resolve));
    node.onDeregister = async (id) => (id === stopping.id ? released : undefined);
    servers.restore([restored, { ...stopping, desiredState: "remove" }]);
    await untilStatus(servers, restored, (now) => now.containerId !== restored.status.containerId);
    await run(task({ Image: "a" }, { serviceName: "unrelated" }));
    const writers = [restored, stopping].flatMap(listRunningContainers);
    release();
    assert.equal(writers.length, 1);
    await untilSettled();
  });

  it("shows a stopped pod's containers as exited when a restarted agent reports it again", async () => {
    const row = await run(KINDS["supervised container"]());
    servers.setDesiredState(row.id, "shutdown");
    await servers.reached(row.id, "shutdown");
    await restartNode(() => servers.restore([{ ...row, desiredState: "shutdown" }]));
    await untilStatus(servers, row, ({ state }) => state === "shutdown");
    assert.equal(servers.tasks.get(row.id)?.status.containers?.[0]?.state, "exited");
  });

  it("reports the running container when a restarted agent finds another one in the status", async () => {
    const row = await run(KINDS.container());
    const status = { ...row.status, containerId: "earlier" };
    await restartNode(() => servers.restore([{ ...row, status }]));
    await untilStatus(servers, row, ({ containerId }) => containerId === row.status.containerId);
  });

  it("reports the end of a removed job instead of running it again, even after a restart [slow]", async () => {
    const log = join(directory, "runs");
    const job = task({ Image: "process", Command: ["sh", "-c", `echo run >> ${log}`] });
    servers.assign(job);
    await servers.reached(job.id, "complete");
    servers.forget(job.id);
    await untilRemoved(job);
    await restartNode(() => servers.restore([job]));
    const { message } = await servers.reached(job.id, "complete");
    assert.match(message, /restored/);
    assert.equal(readFileSync(log, "utf8"), "run\n");
  });

  for (let seed = 1; seed <= SEEDS; seed++)
    it(`runs exactly the tasks that are shown as running, seed ${seed} [slow]`, async () => {
      const random = new SimRandom(seed, "restores");
      const backups: (readonly TaskRow[])[] = [[]];
      const ended = new Set<string>();
      const create = (): void =>
        servers.assign({ ...random.pick(Object.values(KINDS))(), slot: 1 + random.int(1e6) });
      const withTask = (act: (row: TaskRow) => unknown) => async () => {
        if (servers.tasks.size > 0) await act(random.pick([...servers.tasks.values()]));
      };
      const restore = (): void => servers.restore(random.pick(backups.slice(-3)));
      const save = (): unknown => backups.push([...servers.tasks.values()]);
      const crash = async ({ id }: TaskRow): Promise<void> => {
        await untilSettled(ended);
        const row = servers.tasks.get(id) ?? assert.fail();
        if (row.spec.ContainerRestart !== undefined || !isRunning(row)) return;
        kill(row);
        ended.add(id);
        await servers.reached(id, "failed");
      };
      const actions: readonly (() => unknown)[] = [
        ...[create, create, save, save, restore, restore, restore],
        withTask(({ id }) => servers.forget(id)),
        withTask(({ id }) => servers.setDesiredState(id, "shutdown")),
        withTask(crash),
        () => restartNode(random.chance(0.5) ? restore : undefined),
      ];
      for (const build of Object.values(KINDS)) await run({ ...build(), slot: random.int(1e6) });
      save();
      for (let step = 0; step < STEPS; step++) {
        await random.pick(actions)();
        // Otherwise the next action overlaps with the effects of this one.
        if (random.chance(0.3)) await untilSettled(ended);
        else await new Promise((resolve) => setTimeout(resolve, random.int(20)));
      }
      await untilSettled(ended);
    });
});

describe("tasks of a host that reboots", { timeout: 120_000 }, () => {
  beforeEach(setUp);
  afterEach(tearDown);

  const runAll = (): Promise<readonly TaskRow[]> =>
    Promise.all(Object.values(KINDS).map((build, slot) => run({ ...build(), slot })));

  /** Waits for each task's exit, and counts the failures that the overview would show. */
  async function countFailures(rows: readonly TaskRow[]): Promise<number> {
    for (const row of rows)
      await untilStatus(servers, row, ({ state, containers }) =>
        containers === undefined ? state === "failed" : containers[0]?.lastExit !== undefined,
      );
    return [...servers.tasks.values()].flatMap(listTaskFailures).length;
  }

  const killWhileDown = (rows: readonly TaskRow[], bootId: string): Promise<void> =>
    restartNode(async () => {
      rows.forEach(kill);
      await until("the tasks have ended", () => !rows.some(isRunning));
      host.bootId = bootId;
    });

  it("shows no failure for exits during the shutdown, and starts nothing more [slow]", async () => {
    const rows = await runAll();
    host.isShuttingDown = true;
    rows.forEach(kill);
    assert.equal(await countFailures(rows), 0);
    assert.deepEqual(rows.flatMap(listRunningContainers), []);
  });

  it("reports failures after a reboot, but not for tasks that the reboot ended [slow]", async () => {
    const rows = await runAll();
    await killWhileDown(rows, "second");
    assert.equal(await countFailures(rows), 0);
    const later = await run(task({ Image: "a" }));
    kill(later);
    assert.equal(await countFailures([later]), 1);
  });

  it("shows the failures of tasks that ended while only the agent was down [slow]", async () => {
    const rows = await runAll();
    await killWhileDown(rows, "first");
    assert.equal(await countFailures(rows), rows.length);
  });
});

describe("a restored task that was stopping", () => {
  beforeEach(setUp);
  afterEach(tearDown);

  it("lists no running container if the agent has already removed them", async () => {
    const row = KINDS["supervised container"]();
    const main = { name: "main", containerId: "gone", started: true, ready: true, restarts: 0 };
    servers.assign({
      ...row,
      desiredState: "shutdown",
      status: { ...row.status, state: "running", containers: [{ ...main, state: "running" }] },
    });
    const { containers } = await untilStatus(servers, row, ({ state }) => state === "shutdown");
    assert.equal(containers?.[0]?.state, "exited");
  });
});
