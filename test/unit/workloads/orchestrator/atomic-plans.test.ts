import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { PlanStep, TaskRow } from "../../../../src/model/workload/index.ts";
import { MAX_ENTRY_SPEC_BYTES } from "../../../../src/workloads/orchestrator/limits.ts";
import {
  listStepChanges,
  omitStoreMetadata,
} from "../../../../src/workloads/orchestrator/plan/index.ts";
import {
  buildServiceStep,
  buildTaskUpdate,
} from "../../../../src/workloads/orchestrator/plan/steps.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";
import { budget, createSwarm, listActive, replicas, template } from "./support/workloads.ts";

async function startTasks(swarm: FakeSwarm) {
  swarm.raiseVersion();
  swarm.addService("web", replicas(2));
  await swarm.run(1_000);
  const [first = assert.fail(), second = assert.fail()] = swarm.tasks("web");
  return [first, second] as const;
}

const stop = (task: TaskRow): TaskRow => ({ ...task, desiredState: "shutdown" });
const follow = (task: TaskRow): TaskRow => ({ ...task, id: `${task.id}-next`, modifyIndex: 0 });

function planReplacement(swarm: FakeSwarm, task: TaskRow): PlanStep {
  return buildServiceStep(swarm.view, [], [{ before: [task], after: [follow(task), stop(task)] }]);
}

function report(swarm: FakeSwarm, task: TaskRow, status: Partial<TaskRow["status"]>) {
  return swarm.context.report([
    { taskId: task.id, seen: task.modifyIndex, status: { ...task.status, ...status } },
  ]);
}

describe("a stop and a concurrent status report", () => {
  for (const first of ["report", "stop"])
    it(`both take effect if the ${first} commits first`, async () => {
      await using swarm = createSwarm(1);
      const [task] = await startTasks(swarm);
      const step = planReplacement(swarm, task);
      const early = first === "report" ? report(swarm, task, { ready: false }) : undefined;
      assert.deepEqual(swarm.applyPlan([step]), [true]);
      const { conflicts } = await (early ?? report(swarm, task, { ready: false }));
      const stored = swarm.view.tasks.get(task.id);
      assert.deepEqual(
        [conflicts, stored?.desiredState, stored?.status.ready],
        [[], "shutdown", false],
      );
    });

  it("do not let an outdated report overwrite a later one", async () => {
    await using swarm = createSwarm(1);
    const [task] = await startTasks(swarm);
    const reports = [report(swarm, task, { state: "failed" }), report(swarm, task, {})];
    swarm.applyPlan([planReplacement(swarm, task)]);
    const results = await Promise.all([...reports, report(swarm, task, {})]);
    assert.deepEqual(
      results.map(({ conflicts }) => conflicts.length),
      [0, 1, 1],
    );
  });
});

describe("a step of a plan", () => {
  it("is skipped as a whole after a concurrent edit, while the next step commits", async () => {
    await using swarm = createSwarm(1);
    const tasks = await startTasks(swarm);
    const steps = tasks.map((task) => planReplacement(swarm, task));
    const put = { ...omitStoreMetadata(tasks[0]), deletionCost: 1 };
    swarm.write([{ table: "tasks", seen: undefined, put }]);
    assert.deepEqual(swarm.applyPlan(steps), [false, true]);
    assert.deepEqual(
      listActive(swarm, "web")
        .map(({ id }) => id)
        .sort(),
      [tasks[0].id, follow(tasks[1]).id].sort(),
    );
  });

  it("does not hold back a task whose status has changed meanwhile", async () => {
    await using swarm = createSwarm(1);
    const [task] = await startTasks(swarm);
    await report(swarm, task, { pid: 99 });
    const held = buildTaskUpdate(task, { ...task, desiredState: "ready" });
    assert.deepEqual(swarm.applyPlan([[[held]]]), [false]);
  });

  it("does not stop an unready task that has become ready meanwhile", async () => {
    await using swarm = createSwarm(1);
    const [task] = await startTasks(swarm);
    const step = planReplacement(swarm, { ...task, status: { ...task.status, ready: false } });
    await report(swarm, task, { ready: true });
    assert.deepEqual(swarm.applyPlan([step]), [false]);
  });

  it("is skipped after a restore, although its rows are unchanged", async () => {
    await using swarm = createSwarm(1);
    const [task] = await startTasks(swarm);
    const { epoch } = swarm.view;
    const step = planReplacement(swarm, task);
    swarm.restore(Buffer.concat([...swarm.store.snapshot().chunks()]));
    assert.deepEqual(swarm.applyPlan([step], epoch), [false]);
    assert.deepEqual(swarm.applyPlan([step]), [true]);
  });

  it("lists a stop before the assignment of a pending task in another slot", async () => {
    await using swarm = createSwarm(1);
    const [first, second] = await startTasks(swarm);
    const pending: TaskRow = {
      ...first,
      nodeId: "",
      status: { ...first.status, state: "pending" },
    };
    const slots = [
      { before: [pending], after: [first] },
      { before: [second], after: [stop(second)] },
    ];
    const changes = listStepChanges(buildServiceStep(swarm.view, [], slots));
    assert.deepEqual(
      changes.map((change) => "put" in change && change.put.id),
      [second.id, first.id],
    );
  });

  it("keeps an assignment with its volume's row, and other slots' stops before both", async () => {
    await using swarm = createSwarm(1);
    const [first, second] = await startTasks(swarm);
    const put = { id: "data", spec: { Name: "data", Labels: {} } };
    const mounting = { ...follow(first), volumes: [{ name: "", volumeId: put.id }] };
    const slots = [
      { before: [], after: [mounting] },
      { before: [second], after: [stop(second)] },
    ];
    const step = buildServiceStep(swarm.view, [{ table: "volumes", seen: 0, put }], slots);
    const ids = step.map((group) => group.map(({ change }) => "put" in change && change.put.id));
    assert.deepEqual(ids, [[second.id], [put.id, mounting.id]]);
  });

  it("keeps the surge limit if it needs several log entries and a stop conflicts", async () => {
    let conflicts = 0;
    const sizes: number[] = [];
    await using swarm: FakeSwarm = new FakeSwarm({
      tamper: (changes) => {
        sizes.push(listActive(swarm, "app").length);
        return changes.map((change) => {
          const isRemoval =
            change.table === "tasks" && "put" in change && change.put.desiredState === "remove";
          return isRemoval && conflicts++ < 3 ? { ...change, seen: 1 } : change;
        });
      },
    });
    const Env = [`PADDING=${"x".repeat(MAX_ENTRY_SPEC_BYTES)}`];
    const build = (Image: string) => template({ ContainerSpec: { Image, Env } });
    swarm.addCluster();
    swarm.addNode("n1");
    swarm.addService("app", {
      ...replicas(3),
      TaskTemplate: build("app:1"),
      UpdateConfig: budget(1, 0),
    });
    await swarm.run(1_000);
    swarm.setService("app", { ...replicas(2), TaskTemplate: build("app:2") });
    await swarm.run(3_000);
    assert.ok(conflicts > 3);
    assert.equal(Math.max(...sizes), 3);
    assert.deepEqual(swarm.images("app"), ["app:2", "app:2"]);
  });
});
