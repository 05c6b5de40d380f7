import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceSpec, TaskRow } from "../../../../src/model/workload/index.ts";
import { SimRandom } from "../../../sim/engine/random.ts";
import { StoreHistory } from "../../../sim/world/workloads/store-history.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";
import { listActive, template } from "./support/workloads.ts";

const NODES = ["n1", "n2", "n3"];
const DAY_MS = 86_400_000;
const SEQUENTIAL = { ReplicatedJob: { MaxConcurrent: 1, TotalCompletions: 3 } };

/** A cluster with one scheduled job, whose runs start and whose tasks end on request. */
class JobSwarm extends FakeSwarm {
  readonly #ends: Map<string, "complete" | "failed">;

  constructor(overlap: string, spec: Partial<ServiceSpec> = {}, history = 5) {
    const ends = new Map<string, "complete" | "failed">();
    // A short task is never reported as ready before it ends.
    super({ behaviour: { ends: ({ id }) => ends.get(id), ready: (_, ranMs) => ranMs > 1_000 } });
    this.#ends = ends;
    this.clock.wallOffsetMs = 2.5 * DAY_MS;
    this.addCluster({ TaskHistoryRetentionLimit: history });
    for (const name of NODES) this.addNode(name);
    this.addService("job", {
      Mode: { ReplicatedJob: {} },
      Labels: { "kvorum.schedule": "0 0 * * *", "kvorum.schedule.overlap": overlap },
      TaskTemplate: template({ RestartPolicy: { Condition: "any", Delay: 0, MaxAttempts: 0 } }),
      ...spec,
    });
  }

  get active(): readonly TaskRow[] {
    return listActive(this, "job").toSorted((a, b) => a.createIndex - b.createIndex);
  }

  get activeRuns(): readonly unknown[] {
    return this.active.map(({ jobIteration }) => jobIteration).sort();
  }

  /** Makes the next run due, by dating the last one back. */
  async triggerSchedule(): Promise<void> {
    const row = this.service("job");
    const { skippedAt: _, dueTimes: _served, ...job } = row.job ?? { iteration: 0 };
    const startedAt = this.clock.wall() - DAY_MS;
    this.putService({ ...row, job: { ...job, startedAt } });
    await this.run(500);
  }

  endTask(task: TaskRow | undefined, state: "complete" | "failed"): void {
    this.#ends.set((task ?? assert.fail()).id, state);
  }

  /** Ends tasks until none is active, and returns them as sorted `RUN.SLOT` names. */
  async finishRuns(state: "complete" | "failed" = "complete"): Promise<readonly string[]> {
    const ended: string[] = [];
    while (this.active.length > 0) {
      assert.ok(ended.length < 100, "the planner keeps creating tasks");
      for (const task of this.active) {
        ended.push(`${task.jobIteration}.${task.slot}`);
        this.endTask(task, state);
      }
      await this.run(1_000);
    }
    return ended.sort();
  }

  setConnected(nodeId: string, isConnected: boolean): void {
    (this.nodes.get(nodeId) ?? assert.fail()).connected = isConnected;
    this.setMemberStatus(nodeId, isConnected ? "alive" : "failed");
  }
}

const LOSSES: Record<string, (swarm: JobSwarm, task: TaskRow) => void> = {
  fails: (swarm, task) => swarm.endTask(task, "failed"),
  "loses its node": (swarm, { nodeId }) => swarm.setConnected(nodeId, false),
  "is drained": (swarm, { nodeId }) => swarm.setNode(nodeId, { Availability: "drain" }),
};

describe("a scheduled job", () => {
  for (const [loss, lose] of Object.entries(LOSSES))
    it(`replaces a task that ${loss} within its run, although a later run has started`, async () => {
      await using swarm = new JobSwarm("allow");
      await swarm.triggerSchedule();
      await swarm.triggerSchedule();
      const first = swarm.active[0] ?? assert.fail();
      lose(swarm, first);
      await swarm.run(4_000);
      assert.deepEqual(swarm.activeRuns, [1, 2]);
      assert.ok(swarm.active.every(({ id }) => id !== first.id));
    });

  it("starts its next run if a lost task's replacement completed before it was ready", async () => {
    await using swarm = new JobSwarm("forbid");
    await swarm.triggerSchedule();
    swarm.setConnected(swarm.active[0]?.nodeId ?? "", false);
    await swarm.run(4_000, () => {
      for (const task of swarm.active.slice(1)) swarm.endTask(task, "complete");
    });
    await swarm.triggerSchedule();
    assert.deepEqual(swarm.activeRuns, [2]);
  });

  it("cancels the replacement of a lost task that turns out to have completed", async () => {
    await using swarm = new JobSwarm("forbid");
    await swarm.triggerSchedule();
    const first = swarm.active[0] ?? assert.fail();
    for (const name of NODES) swarm.setNode(name, { Availability: "pause" });
    swarm.setConnected(first.nodeId, false);
    await swarm.run(3_000);
    assert.deepEqual(swarm.activeRuns, [1, 1]);
    swarm.endTask(first, "complete");
    // The node's report arrives before gossip has noticed its return.
    (swarm.nodes.get(first.nodeId) ?? assert.fail()).connected = true;
    await swarm.run(500);
    assert.deepEqual(swarm.activeRuns, []);
  });

  for (const state of ["complete", "failed"] as const)
    it(`runs each slot of overlapping runs once, if their tasks end as ${state}`, async () => {
      const TaskTemplate = template({ RestartPolicy: { Condition: "none", MaxAttempts: 0 } });
      await using swarm = new JobSwarm("allow", { Mode: SEQUENTIAL, TaskTemplate }, 0);
      await swarm.triggerSchedule();
      await swarm.triggerSchedule();
      assert.deepEqual(swarm.activeRuns, [1, 2]);
      assert.deepEqual(await swarm.finishRuns(state), ["1.1", "1.2", "1.3", "2.1", "2.2", "2.3"]);
      assert.equal(swarm.service("job").job?.earlierRuns, undefined);
    });

  it("finishes a run at its own size if an edit forces an overlapping one", async () => {
    await using swarm = new JobSwarm("allow", { Mode: SEQUENTIAL });
    await swarm.triggerSchedule();
    swarm.setService("job", {
      Mode: { ReplicatedJob: { MaxConcurrent: 1, TotalCompletions: 1 } },
      TaskTemplate: { ...swarm.service("job").spec.TaskTemplate, ForceUpdate: 1 },
    });
    await swarm.run(500);
    assert.deepEqual(await swarm.finishRuns(), ["1.1", "1.2", "1.3", "2.1"]);
  });

  it("cancels its earlier runs when the overlap policy changes to forbid", async () => {
    await using swarm = new JobSwarm("allow", { Mode: SEQUENTIAL });
    await swarm.triggerSchedule();
    await swarm.triggerSchedule();
    swarm.setService("job", { Labels: { "kvorum.schedule": "0 0 * * *" } });
    await swarm.run(500);
    assert.deepEqual(await swarm.finishRuns(), ["2.1", "2.2", "2.3"]);
  });

  it("skips a run that is due between two completions of the previous one", async () => {
    await using swarm = new JobSwarm("forbid", { Mode: SEQUENTIAL });
    await swarm.triggerSchedule();
    const first = swarm.active[0] ?? assert.fail();
    const put: TaskRow = { ...first, status: { ...first.status, state: "complete" } };
    swarm.write([{ table: "tasks", seen: first.modifyIndex, put }]);
    await swarm.triggerSchedule();
    assert.deepEqual(await swarm.finishRuns(), ["1.2", "1.3"]);
  });

  for (let seed = 1; seed <= 30; seed++)
    it(`completes its runs without repeating one, under the faults of seed ${seed} [slow]`, () =>
      runFaults(new SimRandom(seed)));
});

async function runFaults(random: SimRandom): Promise<void> {
  const overlap = random.pick(["allow", "allow", "forbid", "replace"]);
  const Mode = random.pick([
    { ReplicatedJob: {} },
    { ReplicatedJob: { MaxConcurrent: 2, TotalCompletions: 2 } },
    SEQUENTIAL,
    { GlobalJob: {} },
  ]);
  await using swarm = new JobSwarm(overlap, { Mode }, random.pick([0, 1, 5]));
  const known = new Set<string>();
  const unfinished = new Set<string>();
  const completed = new Set<string>();
  const repeated = new Set<string>();
  const getKey = (task: TaskRow) => `run ${task.jobIteration} of slot ${task.slot || task.nodeId}`;
  const record = () => {
    const tasks = swarm.tasks("job");
    for (const task of tasks.filter(({ id }) => !known.has(id))) {
      if (completed.has(getKey(task))) repeated.add(getKey(task));
      known.add(task.id);
      unfinished.add(getKey(task));
    }
    for (const task of tasks.filter(({ status }) => status.state === "complete")) {
      completed.add(getKey(task));
      unfinished.delete(getKey(task));
    }
  };
  // The planner can delete a task within one step, so record the tasks after each write.
  new StoreHistory(record).observe(swarm.store);
  const endTask = () => {
    if (swarm.active.length > 0)
      swarm.endTask(random.pick(swarm.active), random.pick(["complete", "failed"]));
  };
  const faults = [
    () => swarm.triggerSchedule(),
    () => swarm.setConnected(random.pick(NODES), random.chance(0.5)),
    () =>
      swarm.setNode(random.pick(NODES), {
        Availability: random.pick(["active", "active", "pause", "drain"]),
      }),
    endTask,
  ];
  await swarm.triggerSchedule();
  for (let step = 0; step < 25; step++) {
    await random.pick(faults)();
    await swarm.run(random.pick([50, 300, 1_500]));
  }
  for (const name of NODES) {
    swarm.setConnected(name, true);
    swarm.setNode(name, { Availability: "active" });
  }
  await swarm.run(4_000);
  assert.deepEqual([...repeated], []);
  assert.ok(known.size < 200, "the planner keeps creating tasks");
  const keys = swarm.active.map(getKey);
  assert.deepEqual(
    keys,
    [...new Set(keys)].filter((key) => !completed.has(key)),
  );
  const remaining = await swarm.finishRuns();
  assert.deepEqual([...repeated], []);
  if (Mode !== SEQUENTIAL) assert.equal(remaining.length, keys.length);
  else if (overlap !== "replace")
    assert.equal(completed.size, 3 * (swarm.service("job").job?.iteration ?? 0));
  if (overlap === "allow") assert.deepEqual([...unfinished], []);
}
