import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { isTaskReady, type ServiceDependency } from "../../../../src/model/workload/index.ts";
import {
  isTaskTerminal,
  omitStoreMetadata,
} from "../../../../src/workloads/orchestrator/plan/index.ts";
import type { FakeSwarm } from "./support/fake-swarm.ts";
import {
  budget,
  countReady,
  createSwarm,
  evict,
  explain,
  listActive,
  listImagesBySlot,
  replicas,
  template,
} from "./support/workloads.ts";

/**
 * Runs the swarm and returns each successive state of the `db` service. A state lists the slot
 * numbers of the live tasks, with `+` after each ready task.
 */
async function recordStates(swarm: FakeSwarm, ms: number): Promise<readonly string[]> {
  const states: string[] = [];
  await swarm.run(ms, () => {
    const live = swarm.tasks("db").filter((task) => !isTaskTerminal(task));
    const state = live
      .map((task) => `${task.slot}${isTaskReady(task) ? "+" : ""}`)
      .sort()
      .join(" ");
    if (state !== states.at(-1)) states.push(state);
  });
  return states;
}

describe("replicas with stable identities", () => {
  it("start in order, and stop in reverse order", async () => {
    await using swarm = createSwarm(2);
    swarm.addService("db", { ...replicas(3), Identity: "ordered" });
    assert.deepEqual(await recordStates(swarm, 4_000), ["1", "1+ 2", "1+ 2+ 3", "1+ 2+ 3+"]);
    swarm.setService("db", replicas(0));
    assert.deepEqual(await recordStates(swarm, 2_000), ["1+ 2+ 3+", "1+ 2+", "1+", ""]);
  });

  it("are updated in descending slot order, and resume updating once a broken image is replaced", async () => {
    await using swarm = createSwarm(2);
    swarm.addService("db", { ...replicas(3), Identity: "ordered", TaskTemplate: template() });
    await swarm.run(4_000);
    swarm.setImage("db", "broken");
    await swarm.run(3_000);
    assert.deepEqual(listImagesBySlot(swarm, "db"), ["app:1", "app:1", "broken"]);
    swarm.setImage("db", "app:2");
    assert.deepEqual(await recordStates(swarm, 5_000), [
      "1+ 2+ 3",
      "1+ 2+ 3+",
      "1+ 2 3+",
      "1+ 2+ 3+",
      "1 2+ 3+",
      "1+ 2+ 3+",
    ]);
    assert.deepEqual(swarm.images("db"), Array(3).fill("app:2"));
  });

  it("are replaced only after an evicted task has ended", async () => {
    await using swarm = createSwarm(2, { stopMs: 2_000 });
    swarm.addService("db", { Identity: "parallel" });
    await swarm.run(1_000);
    evict(swarm, listActive(swarm, "db")[0]);
    assert.deepEqual(await recordStates(swarm, 4_000), ["1+", "1", "1+"]);
  });

  for (const table of ["nodes", "tasks"] as const) {
    it(`are not replaced after their node is lost until the old entry is deleted from ${table}`, async () => {
      await using swarm = createSwarm(1);
      swarm.addService("db", { Identity: "parallel" });
      await swarm.run(1_000);
      swarm.addNode("n2");
      swarm.nodes.get("n1")?.die();
      swarm.setMemberStatus("n1", "failed");
      await swarm.run(1_000);
      const [task] = swarm.tasks("db");
      evict(swarm, task);
      await swarm.run(15_000, () => assert.equal(swarm.tasks("db").length, 1));
      assert.match(explain(swarm, "db"), /may still be running.*node rm n1/);
      swarm.write([
        { table, seen: undefined, delete: table === "nodes" ? "n1" : (task?.id ?? "") },
      ]);
      await swarm.run(1_000);
      assert.deepEqual(swarm.running("db"), ["1@n2"]);
    });
  }
});

describe("a service with dependencies", () => {
  const dependOn = (Condition: ServiceDependency["Condition"], Optional = false) => ({
    TaskTemplate: template(),
    DependsOn: [{ Service: "db", Condition, Optional }],
  });
  const MIGRATION = {
    Mode: { ReplicatedJob: { MaxFailures: 0 } },
    TaskTemplate: template({ ContainerSpec: { Image: "migrate:1" } }),
  };
  const createJobSwarm = (): FakeSwarm =>
    createSwarm(2, {
      ends: ({ jobIteration, spec }, ranMs) => {
        if (jobIteration === undefined || ranMs < 2_000) return undefined;
        return spec.ContainerSpec?.Image === "broken" ? "failed" : "complete";
      },
    });

  for (const Mode of [replicas(2).Mode, { Global: {} }]) {
    it(`starts when all tasks of a ${Object.keys(Mode)} dependency are ready`, async () => {
      let isReady = false;
      await using swarm = createSwarm(2, { ready: ({ nodeId }) => isReady || nodeId === "n1" });
      swarm.addService("app", dependOn("ready"));
      swarm.addService("eager", dependOn("started"));
      await swarm.run(500);
      assert.match(
        explain(swarm, "app"),
        /waiting for service db to be ready, but it does not exist/,
      );
      swarm.addService("db", { Mode });
      await swarm.run(2_000);
      assert.deepEqual([swarm.images("app"), swarm.images("eager")], [[], ["app:1"]]);
      isReady = true;
      await swarm.run(1_000);
      assert.deepEqual(swarm.images("app"), ["app:1"]);
      swarm.removeService("db");
      evict(swarm, listActive(swarm, "app")[0]);
      await swarm.run(1_000);
      assert.deepEqual(swarm.images("app"), ["app:1"], "a replacement does not wait");
    });
  }

  it("counts a dependency as started if it exits before it is reported as running", async () => {
    await using swarm = createSwarm(1, { starts: ({ serviceName }) => serviceName !== "db" });
    swarm.addService("db", {});
    swarm.addService("app", dependOn("started"));
    await swarm.run(1_000);
    assert.deepEqual(swarm.images("app"), []);
    const task = swarm.tasks("db")[0] ?? assert.fail();
    const status = { ...task.status, state: "failed", containerId: "c", exitCode: 1 } as const;
    swarm.write([{ table: "tasks", seen: undefined, put: { ...omitStoreMetadata(task), status } }]);
    await swarm.run(1_000);
    assert.deepEqual(swarm.images("app"), ["app:1"]);
  });

  it("does not count a dependency as started while its node is down", async () => {
    await using swarm = createSwarm(2);
    const Placement = { Constraints: ["node.id==n1"] };
    swarm.addService("db", { TaskTemplate: template({ Placement }) });
    await swarm.run(1_000);
    swarm.setMemberStatus("n1", "failed");
    await swarm.run(1_000);
    swarm.addService("app", dependOn("started"));
    await swarm.run(1_000);
    assert.match(explain(swarm, "app"), /waiting for service db to start/);
    swarm.setMemberStatus("n1", "alive");
    await swarm.run(3_000);
    assert.deepEqual(swarm.images("app"), ["app:1"]);
  });

  for (const update of [{}, { UpdateConfig: budget(1, 0) }]) {
    it(`keeps running its old version until the new migration job succeeds (update budgets configured: ${Object.keys(update).length})`, async () => {
      await using swarm = createJobSwarm();
      swarm.addService("db", MIGRATION);
      swarm.addService("app", { ...dependOn("completed"), ...update });
      await swarm.run(2_000, () => assert.deepEqual(swarm.images("app"), []));
      await swarm.run(2_000);
      swarm.setImage("db", "broken");
      swarm.setImage("app", "app:2");
      await swarm.run(3_000, () => assert.deepEqual(swarm.images("app"), ["app:1"]));
      assert.match(explain(swarm, "app"), /waiting for service db to complete, but it has failed/);
      evict(swarm, listActive(swarm, "app")[0]);
      await swarm.run(1_000);
      swarm.setImage("db", "migrate:2");
      await swarm.run(2_000, () => assert.deepEqual(swarm.images("app"), ["app:1"]));
      await swarm.run(2_000);
      assert.deepEqual(swarm.images("app"), ["app:2"]);
    });
  }

  it("ignores an optional dependency that is missing or has failed", async () => {
    await using swarm = createJobSwarm();
    swarm.addService("first", dependOn("completed", true));
    await swarm.run(1_000);
    swarm.addService("db", {
      ...MIGRATION,
      TaskTemplate: template({ ContainerSpec: { Image: "broken" } }),
    });
    swarm.addService("second", dependOn("completed", true));
    await swarm.run(2_000);
    assert.deepEqual([countReady(swarm, "first"), countReady(swarm, "second")], [1, 0]);
    await swarm.run(2_000);
    assert.equal(countReady(swarm, "second"), 1);
  });
});

describe("a job", () => {
  const listStates = (swarm: FakeSwarm): readonly string[] =>
    swarm
      .tasks("job")
      .map(({ status }) => status.state)
      .sort();
  const TaskTemplate = template({ RestartPolicy: { Delay: 0 } });

  it("keeps its progress while it is suspended", async () => {
    await using swarm = createSwarm(1, {
      ends: (_task, ranMs) => (ranMs >= 1_000 ? "complete" : undefined),
    });
    swarm.addService("job", { Mode: { ReplicatedJob: { TotalCompletions: 2, MaxConcurrent: 1 } } });
    await swarm.run(2_000);
    swarm.setService("job", { Suspended: true });
    await swarm.run(3_000);
    assert.deepEqual(listStates(swarm), ["complete", "shutdown"]);
    assert.match(explain(swarm, "job"), /the service is suspended/);
    swarm.setService("job", { Suspended: false });
    await swarm.run(3_000);
    assert.deepEqual(listStates(swarm), ["complete", "complete", "shutdown"]);
  });

  it("stops all slots after MaxFailures, and retains the failed tasks", async () => {
    await using swarm = createSwarm(1, { ends: ({ slot }) => (slot === 1 ? "failed" : undefined) });
    const ReplicatedJob = { TotalCompletions: 5, MaxConcurrent: 2, MaxFailures: 7 };
    swarm.addService("job", { Mode: { ReplicatedJob }, TaskTemplate });
    await swarm.run(10_000);
    assert.deepEqual(listStates(swarm), [...Array(8).fill("failed"), "shutdown"]);
    assert.match(explain(swarm, "job"), /the job has failed too often/);
  });

  it("counts container restarts within a task toward MaxFailures", async () => {
    await using swarm = createSwarm(1, { restarts: (_task, ranMs) => Math.floor(ranMs / 1_000) });
    swarm.addService("job", { Mode: { ReplicatedJob: { MaxFailures: 2 } } });
    await swarm.run(3_000);
    assert.equal(swarm.service("job").job?.failedAt, undefined);
    await swarm.run(2_000);
    assert.deepEqual(listStates(swarm), ["shutdown"]);
  });

  it("retains all tasks of the current run when the job is owned by a Kubernetes Job", async () => {
    await using swarm = createSwarm(1, {
      ends: ({ restarts }) => (restarts?.count === 8 ? "complete" : "failed"),
    });
    const Owner = { FrontEnd: "kubernetes", Kind: "Job", Name: "job" } as const;
    swarm.addService("job", { Mode: { ReplicatedJob: {} }, TaskTemplate, Owner });
    await swarm.run(10_000);
    assert.deepEqual(listStates(swarm), ["complete", ...Array(8).fill("failed")]);
  });
});
