import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import { USAGE_METHODS } from "../../../../../src/model/index.ts";
import { readNodeUsageHistory } from "../../../../../src/server/workloads/usage/history.ts";
import {
  listNodeUsage,
  listServiceUsage,
  listTaskUsage,
} from "../../../../../src/server/workloads/usage/latest.ts";
import { TASK_BYTES, TASK_CORES, UsageWorld } from "./world.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;

/** Collapses runs of equal values. */
function listChanges<T>(values: readonly T[]): readonly T[] {
  return values.filter((value, at) => at === 0 || value !== values[at - 1]);
}

describe("usage monitor and the leader's store", () => {
  it("reports usage rates, and reports null for metrics that the node cannot measure", async () => {
    await using world = new UsageWorld();
    world.addAgent("a");
    assert.equal(listNodeUsage(world.store)[0]?.missing, "no-data");
    await world.run(3);
    const [node] = listNodeUsage(world.store);
    assert.deepEqual(node?.capacity, { cpuCores: 4, memoryBytes: 8_000, diskBytes: null });
    assert.equal(node.usage?.cpuCores, 1);
    assert.equal(node.usage.networkReceiveBytesPerSecond, 1_000);
    assert.equal(node.usage.diskReadBytesPerSecond, null);
  });

  it("reports every 30 seconds on an idle node, and every 5 seconds on a node with tasks", async () => {
    await using world = new UsageWorld();
    const { calls } = world.addAgent("a");
    const countCallsPerMinute = async (): Promise<number> => {
      calls.length = 0;
      await world.run(60);
      return calls.length;
    };
    await world.run(3);
    assert.equal(await countCallsPerMinute(), 2);
    await world.deploy(1);
    assert.equal((await listServiceUsage(world.store, ""))[0]?.measuredTasks, 1);
    assert.equal(await countCallsPerMinute(), 12);
  });

  it("includes all tasks in a service's latest total when nodes report at different times, and retains the history of ended tasks", async () => {
    await using world = new UsageWorld();
    world.addAgent("a");
    await world.run(2);
    world.addAgent("b");
    await world.deploy(2);
    for (let second = 0; second < 20; second++) {
      await world.run(1);
      assert.equal((await world.readHistory(MINUTE_MS)).cpuCores.at(-1), 2 * TASK_CORES);
    }
    await world.deploy(1);
    const { memoryBytes, tasks } = await world.readHistory(MINUTE_MS);
    assert.deepEqual(listChanges(memoryBytes).slice(-2), [2 * TASK_BYTES, TASK_BYTES]);
    assert.deepEqual(
      tasks.map(({ isRunning }) => isRunning),
      [true, false],
    );
  });

  it("shows no usage for a disconnected node, and backfills the gap when the node reconnects", async () => {
    await using world = new UsageWorld();
    const agent = world.addAgent("a");
    await world.deploy(1);
    await world.run(60);
    agent.isConnected = false;
    await world.run(30);
    assert.equal(listNodeUsage(world.store)[0]?.usage, null);
    assert.equal((await listServiceUsage(world.store, ""))[0]?.usage, null);
    assert.equal(world.store.getTaskUsage(world.swarm.tasks("web")[0]?.id ?? ""), undefined);
    assert.deepEqual(listChanges((await world.readHistory(MINUTE_MS)).cpuCores), [
      TASK_CORES,
      null,
    ]);
    agent.isConnected = true;
    await world.run(5);
    assert.deepEqual(listChanges((await world.readHistory(MINUTE_MS)).cpuCores), [TASK_CORES]);
  });

  it("shows a failed member as unreachable even if its last sample is recent", async () => {
    await using world = new UsageWorld();
    const agent = world.addAgent("a");
    await world.run(3);
    agent.status = "failed";
    const [node] = listNodeUsage(world.store);
    assert.deepEqual([node?.usage, node?.missing], [null, "unreachable"]);
  });

  it("backfills an hour of history to a new leader with the next report [slow]", async () => {
    await using world = new UsageWorld();
    world.addAgent("a");
    await world.deploy(1);
    await world.run(3_700);
    world.store.clear();
    await world.run(5);
    const { cpuCores, timestamps, stepSeconds } = await world.readHistory(HOUR_MS);
    assert.deepEqual([timestamps.length, stepSeconds], [120, 30]);
    assert.deepEqual(listChanges(cpuCores), [TASK_CORES]);
  });

  it("sends an idle node's usage promptly after a leader election", async () => {
    await using world = new UsageWorld();
    const { monitor } = world.addAgent("a");
    await world.run(95);
    world.store.clear();
    monitor.notifyLeaderChanged();
    await world.run(2);
    const history = readNodeUsageHistory(world.store, { node: "a", windowMs: MINUTE_MS });
    assert.deepEqual(listChanges(history?.cpuCores ?? []), [1]);
  });

  it("leaves a gap instead of a spike when a counter is reset", async () => {
    await using world = new UsageWorld();
    const agent = world.addAgent("a");
    await world.deploy(1);
    await world.run(60);
    agent.resetAt = world.swarm.clock.now();
    await world.run(5);
    assert.equal((await listServiceUsage(world.store, ""))[0]?.usage, null);
    await world.run(15);
    const values = (await world.readHistory(MINUTE_MS)).cpuCores.filter((value) => value !== null);
    assert.deepEqual(listChanges(values), [TASK_CORES]);
  });

  for (const field of ["total_inactive_file", "inactive_file"])
    it(`falls back to Docker's stats API without cgroup access, and subtracts ${field} from memory usage`, async () => {
      await using world = new UsageWorld();
      let isUp = true;
      const object = async () => {
        if (!isUp) throw new KvorumError("unavailable", "The engine is down");
        return {
          cpu_stats: { cpu_usage: { total_usage: world.swarm.clock.now() * 500_000 } },
          memory_stats: { usage: 900, stats: { [field]: 200 } },
        };
      };
      world.addAgent("a", { object }).hasVisibleCgroups = false;
      await world.deploy(1);
      const readUsage = async (): Promise<unknown> =>
        (await listServiceUsage(world.store, ""))[0]?.usage;
      assert.deepEqual(await readUsage(), { cpuCores: 0.5, memoryBytes: 700 });
      isUp = false;
      await world.run(5);
      assert.equal(await readUsage(), null);
    });

  it("ignores samples that an agent reports for another node or for another node's tasks", async () => {
    await using world = new UsageWorld();
    world.addAgent("a");
    await world.deploy(1);
    world.addAgent("b");
    const sample = world.store.getNodeSample("a")?.sample;
    assert(sample !== undefined);
    world.store.record({ agentId: "a", node: "b", sample });
    assert.equal(world.store.getNodeSample("b"), undefined);
    world.store.record({ agentId: "b", node: "b", sample });
    assert.equal((await world.readHistory(MINUTE_MS)).tasks.length, 1);
  });

  it("limits the number of tasks listed in a usage history, but includes all tasks in the totals", async () => {
    await using world = new UsageWorld();
    world.addAgent("a");
    await world.deploy(60);
    const { tasks, omittedTasks, cpuCores } = await world.readHistory(MINUTE_MS);
    assert.deepEqual([tasks.length, omittedTasks, cpuCores.at(-1)], [50, 10, 60 * TASK_CORES]);
  });

  it("yields to the event loop while it reads the usage of many tasks", async (t) => {
    await using world = new UsageWorld();
    world.addAgent("a");
    await world.deploy(60);
    const { store, swarm } = world;
    let now: number = swarm.clock.now();
    t.mock.method(swarm.clock, "now", () => (now += 5));
    const soon = t.mock.method(swarm.clock, "soon", (run: () => void) => run());
    for (const countTasks of [
      async () => (await world.readHistory(MINUTE_MS)).measuredTasks.at(-1),
      async () => (await listServiceUsage(store, ""))[0]?.measuredTasks,
      async () => (await listTaskUsage(store, { namespace: "", service: "", node: "" })).length,
    ]) {
      soon.mock.resetCalls();
      assert.equal(await countTasks(), 60);
      assert.ok(soon.mock.callCount() >= 3);
    }
  });

  it("drops the history of a node that has not reported for an hour", async () => {
    await using world = new UsageWorld();
    world.addAgent("a");
    const departed = world.addAgent("b");
    await world.run(3);
    departed.isConnected = false;
    await world.run(3_700);
    assert.deepEqual([...world.store.logs.keys()], ["a"]);
  });

  it("rejects a backfill with too many tasks, a very long name or an invalid number", () => {
    const series = new Uint8Array();
    const task = { id: "t", serviceId: "s", name: "web.1", ageMs: 0, series };
    const request = { agentId: "a", node: "a", options: { datacenter: "", token: "" } };
    const decode = (tasks: readonly object[]): unknown =>
      USAGE_METHODS["Usage.Backfill"].request({ ...request, backfill: { series, tasks } }, "");
    assert.doesNotThrow(() => decode(new Array(50).fill(task)));
    assert.throws(() => decode(new Array(51).fill(task)), /at most 50 tasks/);
    assert.throws(() => decode([{ ...task, name: "x".repeat(2_000) }]), /at most 1024 characters/);
    for (const ageMs of [Number.NaN, Number.POSITIVE_INFINITY, -1])
      assert.throws(() => decode([{ ...task, ageMs }]), /ageMs/);
  });

  it("drops the gauges of an ended task immediately, and its history after an hour", async () => {
    await using world = new UsageWorld();
    const { monitor } = world.addAgent("a");
    await world.deploy(1);
    const listServices = (): unknown =>
      monitor.listGauges().flatMap(({ labels }) => labels["service"] ?? []);
    assert.deepEqual(listServices(), ["web", "web"]);
    world.swarm.removeService("web");
    await world.swarm.run(2_000);
    assert.deepEqual(listServices(), []);
    await world.run(3_700);
    assert.equal(world.store.logs.get("a")?.tasks.size, 0);
  });
});
