import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { MonotonicMs, Platform } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { createOrchestrator } from "../../../../src/workloads/orchestrator/orchestrator.ts";
import { callMethod } from "./support/call.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const REPORT = { nodeId: "n1", description: undefined, statuses: [] };

/**
 * Starts a leader on a store with many tasks. Each call to `runSlice` lets the leader's planner run
 * for one time slice.
 */
async function startBusyLeader(swarm: FakeSwarm) {
  swarm.addCluster();
  swarm.addNode("n1");
  swarm.addService("web", { Mode: { Replicated: { Replicas: 100 } } });
  await swarm.run(100);
  await swarm[Symbol.asyncDispose]();
  swarm.setService("web", { Mode: { Replicated: { Replicas: 101 } } });

  const slices: (() => void)[] = [];
  let nowMs = 0;
  const clock: Platform["clock"] = {
    now: () => {
      nowMs += 10;
      return nowMs as MonotonicMs;
    },
    wall: () => swarm.clock.wall(),
    after: (ms, run) => swarm.clock.after(ms, run),
    soon: (run) => void slices.push(run),
  };
  const orchestrator = createOrchestrator({
    ...swarm.context,
    platform: { ...swarm.context.platform, clock },
  });
  const term = new Scope();
  await orchestrator.start(term);
  const runSlice = async (): Promise<boolean> => {
    const slice = slices.shift();
    slice?.();
    await setImmediate();
    return slice !== undefined;
  };
  return { orchestrator, term, runSlice };
}

describe("A leader that steps down while its planner is loading the tasks", () => {
  it("rejects reports immediately", async () => {
    await using swarm = new FakeSwarm();
    const { orchestrator, term, runSlice } = await startBusyLeader(swarm);
    const ended = term[Symbol.asyncDispose]();
    await assert.rejects(callMethod(orchestrator, "Swarm.Report", { report: REPORT }), {
      code: "not-leader",
    });
    while (await runSlice());
    await ended;
  });

  it("stops its planner before the next time slice and writes nothing to the store", async () => {
    await using swarm = new FakeSwarm();
    const { term, runSlice } = await startBusyLeader(swarm);
    const { index } = swarm.view;
    const ended = term[Symbol.asyncDispose]();
    let slices = 0;
    while (await runSlice()) slices++;
    await ended;
    // These callbacks only let the waiting loops notice the end of the term. The count changes when
    // a loop is added.
    assert.deepEqual({ slices, index: swarm.view.index }, { slices: 10, index });
  });

  it("accepts reports and schedules tasks when it is elected again", async () => {
    await using swarm = new FakeSwarm();
    const { orchestrator, term, runSlice } = await startBusyLeader(swarm);
    const ended = term[Symbol.asyncDispose]();
    await using next = new Scope();
    await orchestrator.start(next);
    while (await runSlice());
    await ended;
    assert.deepEqual(await callMethod(orchestrator, "Swarm.Report", { report: REPORT }), {
      known: true,
    });
    assert.equal(swarm.tasks("web").length, 101);
  });
});
