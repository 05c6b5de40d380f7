import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceSpec, TaskSpec } from "../../../src/model/index.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const SECOND = 1e9;

function restarting(policy: TaskSpec["RestartPolicy"], more: Partial<ServiceSpec> = {}): Partial<ServiceSpec> {
  return { TaskTemplate: { ForceUpdate: 0, ...(policy === undefined ? {} : { RestartPolicy: policy }) }, ...more };
}

/** One node where every task ends so long after its start. */
async function ending(how: "complete" | "failed", policy: TaskSpec["RestartPolicy"], { afterMs = 100, limit = 100 } = {}): Promise<FakeSwarm> {
  const swarm = new FakeSwarm({ behaviour: { ends: (_task, ranMs) => (ranMs >= afterMs ? how : undefined) } });
  swarm.addCluster({ TaskHistoryRetentionLimit: limit });
  swarm.addNode("n1");
  swarm.addService("web", restarting(policy));
  return swarm;
}

describe("a task that has ended", () => {
  it("is followed by another as its condition says", async () => {
    const counts: Record<string, boolean> = {};
    for (const Condition of ["none", "on-failure", "any"] as const) {
      for (const how of ["complete", "failed"] as const) {
        await using swarm = await ending(how, { Condition, Delay: SECOND });
        await swarm.run(5_000);
        counts[`${Condition} ${how}`] = swarm.tasks("web").length > 1;
      }
    }
    const follows = { "none complete": false, "none failed": false, "on-failure complete": false, "on-failure failed": true };
    assert.deepEqual(counts, { ...follows, "any complete": true, "any failed": true });
  });

  it("is followed so often as its policy allows, and not sooner than after its delay", async () => {
    await using swarm = await ending("failed", { MaxAttempts: 3, Delay: 2 * SECOND });
    await swarm.run(30_000);
    const tasks = [...swarm.tasks("web")].sort((a, b) => a.createIndex - b.createIndex);
    assert.equal(tasks.length, 4);
    tasks.slice(1).forEach((task, at) => {
      const pauseMs = (task.status.startedAt ?? 0) - (tasks[at]?.status.at ?? 0);
      assert.ok(pauseMs >= 2_000 && pauseMs < 2_600, `${pauseMs} ms`);
    });
    // A changed specification begins anew.
    swarm.setImage("web", "web:2");
    await swarm.run(30_000);
    assert.equal(swarm.tasks("web").filter(({ spec }) => spec.ContainerSpec?.Image === "web:2").length, 4);
  });

  it("is followed again and again where only attempts within a window count", async () => {
    const tasksWithin = async (seconds: number): Promise<number> => {
      await using swarm = await ending("failed", { MaxAttempts: 2, Window: seconds * SECOND, Delay: SECOND });
      const seen = new Set<string>();
      await swarm.run(20_000, () => {
        for (const { id } of swarm.tasks("web")) seen.add(id);
      });
      return seen.size;
    };
    assert.equal(await tasksWithin(60), 3);
    assert.ok((await tasksWithin(1)) > 10);
  });

  it("is followed at once when it had worked or is the first to fail, and after longer and longer pauses when none of them works", async () => {
    await using worked = await ending("failed", undefined, { afterMs: 6_000 });
    await worked.run(6_900);
    assert.equal(worked.running("web").length, 1);
    await using broken = await ending("failed", undefined);
    await broken.run(10 * 60_000);
    const starts = broken.tasks("web").flatMap(({ status }) => (status.startedAt === undefined ? [] : [status.startedAt]));
    starts.sort((a, b) => a - b);
    const pauses = starts.slice(1).map((at, place) => Math.floor((at - (starts[place] ?? 0)) / 1_000));
    assert.deepEqual(pauses.slice(0, 10), [0, 5, 5, 5, 5, 10, 20, 40, 60, 60]);
  });
});

describe("the history of a slot", () => {
  async function kept(limit: number, policy: NonNullable<TaskSpec["RestartPolicy"]>): Promise<number> {
    await using swarm = await ending("failed", { Delay: SECOND / 10, ...policy }, { limit });
    await swarm.run(10_000);
    return swarm.tasks("web").length;
  }

  it("has as many tasks as the cluster says, or all attempts where these are counted", async () => {
    assert.equal(await kept(3, {}), 3);
    assert.equal(await kept(0, {}), 1);
    assert.ok((await kept(-1, {})) > 10);
    assert.equal(await kept(2, { MaxAttempts: 6 }), 7);
  });
});

describe("the tasks of lost nodes", () => {
  it("are replaced some at a time when there are very many, so that the nodes that are left can bear it", async () => {
    await using swarm = new FakeSwarm({ behaviour: { startMs: 1_000 } });
    for (const name of ["n1", "n2", "n3", "n4"]) swarm.addNode(name);
    for (const name of ["a", "b"]) swarm.addService(name, { Mode: { Replicated: { Replicas: 100 } } });
    await swarm.run(2_500);
    for (const name of ["n2", "n3", "n4"]) {
      swarm.nodes.get(name)?.die();
      swarm.sight(name, "failed");
    }
    let most = 0;
    await swarm.run(15_000, () => {
      const starting = swarm.view.tasksOfNode("n1").filter(({ desiredState, status }) => desiredState === "running" && status.state !== "running");
      most = Math.max(most, starting.length);
    });
    assert.ok(most > 0 && most <= 20, `${most} at once`);
    assert.deepEqual([swarm.running("a").length, swarm.running("b").length], [100, 100]);
  });
});
