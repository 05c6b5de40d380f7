import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { TaskRow, WorkloadChange } from "../../../src/model/workload/index.ts";
import { runModelScenario } from "../../unit/orchestrator/chaos/model-scenario.ts";
import { runChaosScenario } from "../../unit/orchestrator/chaos/scenario.ts";

/** Set `SEEDS=200` to run more seeds, or `FIRST=24 SEEDS=24` to replay one. */
const FIRST = Number(process.env["FIRST"] ?? 1);
const SEEDS = Number(process.env["SEEDS"] ?? 6);

/** Corrupts every task change that matches the predicate. */
function corrupt(
  when: (task: TaskRow) => boolean,
  how: (task: TaskRow) => readonly TaskRow[],
): (changes: readonly WorkloadChange[]) => readonly WorkloadChange[] {
  return (changes) =>
    changes.flatMap((change) => {
      if (change.table !== "tasks" || !("put" in change) || !when(change.put as TaskRow))
        return [change];
      return how(change.put as TaskRow).map((put, at) => ({
        ...change,
        put,
        ...(at === 0 ? {} : { seen: 0 }),
      }));
    });
}

const justPlaced = ({ status }: TaskRow): boolean => status.state === "assigned";

const INJECTED_BUGS = {
  "a task on a node that its constraints leave out": {
    tamper: corrupt(justPlaced, (task) => [
      { ...task, nodeId: task.serviceId === "picky" ? "n5" : task.nodeId },
    ]),
    finds: /disk==ssd does not hold|takes no tasks/,
  },
  "a second task in a slot": {
    tamper: corrupt(
      (task) => justPlaced(task) && task.serviceId === "plain" && task.slot === 2,
      (task) => [task, { ...task, id: `${task.id}x` }],
    ),
    finds: /is to run 2 times|runs twice/,
  },
  "a task that leaves its volume behind": {
    tamper: corrupt(
      (task) => justPlaced(task) && task.serviceId === "db" && task.reason?.by !== "scale",
      (task) => [{ ...task, nodeId: task.nodeId === "n1" ? "n2" : "n1" }],
    ),
    finds: /but its data is on/,
  },
  "a task that is never told to stop": {
    tamper: corrupt(
      ({ desiredState }) => desiredState === "remove",
      () => [],
    ),
    finds:
      /is to run 2 times|runs twice|tasks that run, not|tasks too many|is written though nothing happens/,
  },
} as const;

describe("planners under random operations and faults", () => {
  it("respects constraints, capacity and replica counts, keeps healthy tasks and converges", {
    timeout: 300_000,
  }, async () => {
    for (let seed = FIRST; seed <= SEEDS; seed++)
      assert.equal(await runChaosScenario(seed), undefined);
  });

  it("preserves the invariants when the leader changes at every step", {
    timeout: 300_000,
  }, async () => {
    for (let seed = FIRST; seed < FIRST + SEEDS / 2; seed++)
      assert.equal(await runChaosScenario(seed, { restless: true }), undefined);
  });

  for (const [name, { tamper, finds }] of Object.entries(INJECTED_BUGS)) {
    it(`detects an injected bug: ${name}`, { timeout: 300_000 }, async () => {
      let violation: string | undefined;
      for (let seed = 1; seed <= 5 && violation === undefined; seed++)
        violation = await runChaosScenario(seed, { tamper });
      assert.match(violation ?? "none", finds);
    });
  }
});

describe("planners under random operations on the extended workload model", () => {
  it("respects budgets, identities, dependencies, volumes and affinity, and converges", {
    timeout: 300_000,
  }, async () => {
    for (let seed = FIRST; seed <= SEEDS; seed++)
      assert.equal(await runModelScenario(seed), undefined);
  });

  it("detects an injected bug: a volume that is never bound", async () => {
    const tamper = (changes: readonly WorkloadChange[]) =>
      changes.filter(({ table }) => table !== "volumes");
    assert.match((await runModelScenario(1, tamper)) ?? "none", /runs without its volume/);
  });
});
