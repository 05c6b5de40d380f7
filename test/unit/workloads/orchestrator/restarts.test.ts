import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceSpec, TaskSpec } from "../../../../src/model/workload/index.ts";
import { StatusReportBatcher } from "../../../../src/workloads/orchestrator/reports.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const SECOND = 1e9;

function restarting(
  policy: TaskSpec["RestartPolicy"],
  more: Partial<ServiceSpec> = {},
): Partial<ServiceSpec> {
  return {
    TaskTemplate: { ForceUpdate: 0, ...(policy === undefined ? {} : { RestartPolicy: policy }) },
    ...more,
  };
}

/** Creates a one-node swarm in which every task exits `afterMs` after it starts. */
async function createExitingSwarm(
  how: "complete" | "failed",
  policy: TaskSpec["RestartPolicy"],
  { afterMs = 100, limit = 100 } = {},
): Promise<FakeSwarm> {
  const swarm = new FakeSwarm({
    behaviour: { ends: (_task, ranMs) => (ranMs >= afterMs ? how : undefined) },
  });
  swarm.addCluster({ TaskHistoryRetentionLimit: limit });
  swarm.addNode("n1");
  swarm.addService("web", restarting(policy));
  return swarm;
}

describe("task restarts", () => {
  it("restarts a task according to its restart condition [slow]", async () => {
    const counts: Record<string, boolean> = {};
    for (const Condition of ["none", "on-failure", "any"] as const) {
      for (const how of ["complete", "failed"] as const) {
        await using swarm = await createExitingSwarm(how, { Condition, Delay: SECOND });
        await swarm.run(5_000);
        counts[`${Condition} ${how}`] = swarm.tasks("web").length > 1;
      }
    }
    const follows = {
      "none complete": false,
      "none failed": false,
      "on-failure complete": false,
      "on-failure failed": true,
    };
    assert.deepEqual(counts, { ...follows, "any complete": true, "any failed": true });
  });

  it("respects MaxAttempts and the restart delay", async () => {
    await using swarm = await createExitingSwarm("failed", { MaxAttempts: 3, Delay: 2 * SECOND });
    await swarm.run(30_000);
    const tasks = [...swarm.tasks("web")].sort((a, b) => a.createIndex - b.createIndex);
    assert.equal(tasks.length, 4);
    tasks.slice(1).forEach((task, at) => {
      const pauseMs = (task.status.startedAt ?? 0) - (tasks[at]?.status.at ?? 0);
      assert.ok(pauseMs >= 2_000 && pauseMs < 2_600, `${pauseMs} ms`);
    });
    // Changing the spec resets the attempt count.
    swarm.setImage("web", "web:2");
    await swarm.run(30_000);
    assert.equal(
      swarm.tasks("web").filter(({ spec }) => spec.ContainerSpec?.Image === "web:2").length,
      4,
    );
  });

  it("counts only the attempts within the restart window [slow]", async () => {
    const tasksWithin = async (seconds: number): Promise<number> => {
      await using swarm = await createExitingSwarm("failed", {
        MaxAttempts: 2,
        Window: seconds * SECOND,
        Delay: SECOND,
      });
      const seen = new Set<string>();
      await swarm.run(20_000, () => {
        for (const { id } of swarm.tasks("web")) seen.add(id);
      });
      return seen.size;
    };
    assert.equal(await tasksWithin(60), 3);
    assert.ok((await tasksWithin(1)) > 10);
  });

  it("restarts a task immediately after its first failure or a stable run, and backs off after repeated failures [slow]", async () => {
    await using worked = await createExitingSwarm("failed", undefined, { afterMs: 6_000 });
    await worked.run(6_900);
    assert.equal(worked.running("web").length, 1);
    await using broken = await createExitingSwarm("failed", undefined);
    await broken.run(10 * 60_000);
    const starts = broken
      .tasks("web")
      .flatMap(({ status }) => (status.startedAt === undefined ? [] : [status.startedAt]));
    starts.sort((a, b) => a - b);
    const pauses = starts
      .slice(1)
      .map((at, place) => Math.floor((at - (starts[place] ?? 0)) / 1_000));
    assert.deepEqual(pauses.slice(0, 10), [0, 5, 5, 5, 5, 10, 20, 40, 60, 60]);
  });
});

describe("task history", () => {
  async function countRetained(
    limit: number,
    policy: NonNullable<TaskSpec["RestartPolicy"]>,
  ): Promise<number> {
    await using swarm = await createExitingSwarm(
      "failed",
      { Delay: SECOND / 10, ...policy },
      { limit },
    );
    await swarm.run(10_000);
    return swarm.tasks("web").length;
  }

  it("retains old tasks up to the cluster's history limit, but retains every attempt if MaxAttempts is set [slow]", async () => {
    assert.equal(await countRetained(3, {}), 3);
    assert.equal(await countRetained(0, {}), 1);
    assert.ok((await countRetained(-1, {})) > 10);
    assert.equal(await countRetained(2, { MaxAttempts: 6 }), 7);
  });
});

describe("failover of lost nodes", () => {
  it("limits concurrent replacements to protect the remaining nodes [slow]", async () => {
    await using swarm = new FakeSwarm({ behaviour: { startMs: 1_000 } });
    for (const name of ["n1", "n2", "n3", "n4"]) swarm.addNode(name);
    for (const name of ["a", "b"])
      swarm.addService(name, { Mode: { Replicated: { Replicas: 100 } } });
    await swarm.run(2_500);
    for (const name of ["n2", "n3", "n4"]) {
      swarm.nodes.get(name)?.die();
      swarm.setMemberStatus(name, "failed");
    }
    let peak = 0;
    await swarm.run(15_000, () => {
      const starting = swarm.view
        .tasksOfNode("n1")
        .filter(
          ({ desiredState, status }) => desiredState === "running" && status.state !== "running",
        );
      peak = Math.max(peak, starting.length);
    });
    assert.ok(peak > 0 && peak <= 20, `${peak} at once`);
    assert.deepEqual([swarm.running("a").length, swarm.running("b").length], [100, 100]);
  });
});

it("a task's start time is reset only when it reports a new container", async () => {
  await using swarm = new FakeSwarm();
  swarm.addCluster();
  swarm.addNode("n1");
  swarm.addService("web");
  await swarm.run(1_000);
  const { id, status } = swarm.tasks("web")[0] ?? assert.fail();
  const at = status.at + 60_000;
  const report = async (change: object): Promise<number | undefined> => {
    const statuses = [{ taskId: id, status: { ...status, at, ...change } }];
    const written = new StatusReportBatcher(swarm.context).submit({ nodeId: "n1", statuses });
    await swarm.run(500);
    await written;
    return swarm.tasks("web")[0]?.status.startedAt;
  };
  assert.equal(await report({ message: "changed" }), status.startedAt);
  assert.equal(await report({ containerId: "new" }), at);
});

describe("a report of a shutdown that a restore has canceled", () => {
  it("is ignored, because the agent starts the task again", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    swarm.addNode("n1");
    swarm.addService("web");
    await swarm.run(1_000);
    const { id, status } = swarm.tasks("web")[0] ?? assert.fail();
    const statuses = [{ taskId: id, status: { ...status, state: "shutdown" as const } }];
    const report = { nodeId: "n1", statuses };
    const written = new StatusReportBatcher(swarm.context).submit(report);
    await swarm.run(10_000);
    await written;
    const states = swarm.tasks("web").map((task) => task.status.state);
    assert.deepEqual(states, ["running"]);
  });
});
