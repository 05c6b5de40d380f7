import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { listRuns } from "../ci-runs.ts";
import type { SeedRun } from "../run-seed.ts";
import { runInSandbox, type WorldModules } from "../sandbox/sandbox.ts";
import { shrinkRun } from "../shrink.ts";
import type { AgentWorld } from "../world/world.ts";

const SMALL_CLUSTER = { world: "agents", seed: 1, servers: 1, clients: 1 } as const;

function runWith(
  run: SeedRun,
  plant: (world: AgentWorld, modules: WorldModules) => void,
): Promise<void> {
  return runInSandbox({ seed: run.seed }, (modules, sandbox) => {
    const world = new modules.AgentWorld(sandbox, run);
    plant(world, modules);
    return world.run();
  });
}

function runWithStuckFloor(run: SeedRun): Promise<void> {
  return runWith(run, (_world, { ChangeLog }) => {
    Object.defineProperty(ChangeLog.prototype, "floor", { value: 0 });
  });
}

describe("a change log that does not raise its floor", () => {
  it("fails the seeds of CI", async () => {
    const runAll = async (): Promise<void> => {
      for (const run of listRuns("keys")) await runWithStuckFloor(run);
    };
    await assert.rejects(runAll(), { rule: /^(mirrors|key-history)/ });
  });

  it("shrinks to a shorter run with only a small log and its reader", async () => {
    const exactly = ["small-logs", "key-history", "objects", "pauses"];
    const original = { ...SMALL_CLUSTER, exactly, stormMs: 20_000 };
    let smallest: SeedRun = original;
    for await (const { run, failure } of shrinkRun(original, runWithStuckFloor)) {
      assert.equal(failure.rule, "key-history");
      smallest = run;
    }
    assert.deepEqual(smallest.exactly, ["small-logs", "key-history"]);
    assert.ok(Number(smallest.stormMs) < original.stormMs);
  });
});

describe("the faults of a seed", () => {
  const run = { ...SMALL_CLUSTER, stormMs: 0, exactly: ["restarts", "blackouts", "restores"] };

  it("all happen, even if none was due at random", async () => {
    let finished: AgentWorld | undefined;
    await runWith(run, (world) => {
      finished = world;
    });
    for (const expected of ["restart", "power-loss"])
      assert.ok(
        finished?.faults.some(({ kind }) => kind === expected),
        expected,
      );
    assert.ok(finished?.restores.some(({ outcome }) => outcome === "ok"));
  });

  it("fail the seed if one never happens", async () => {
    const running = runWith(run, (world) => {
      world.saveSnapshot = async () => undefined;
    });
    await assert.rejects(running, /chosen faults: restores never happened/);
  });
});
