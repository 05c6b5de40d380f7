import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { isPast, nextStep } from "../../../../src/agent/tasks/steps.ts";
import { TASK_STATES, type TaskState } from "../../../../src/model/index.ts";

describe("the next step of a task", () => {
  const step = (state: TaskState, desired: TaskState): string => {
    const next = nextStep(state, desired);
    if (next.kind === "rest") return "rest";
    return next.kind === "move" ? next.to : next.work;
  };

  it("leads to running, and to the end of a job", () => {
    const path = (["assigned", "accepted", "preparing", "ready", "starting", "running"] as const).map((state) => step(state, "running"));
    assert.deepEqual(path, ["accepted", "preparing", "prepare", "starting", "start", "await-end"]);
    assert.equal(step("running", "complete"), "await-end");
  });

  it("stops at the desired state", () => {
    assert.equal(step("ready", "ready"), "rest");
    assert.equal(step("preparing", "ready"), "prepare");
  });

  it("stops whatever is not wanted any more, once", () => {
    for (const state of ["assigned", "preparing", "ready", "starting", "running"] as const) assert.equal(step(state, "shutdown"), "stop");
    for (const state of ["complete", "shutdown", "failed", "rejected"] as const) assert.equal(step(state, "remove"), "rest");
  });

  it("never leads back, from any state to any wish", () => {
    for (const state of TASK_STATES) {
      for (const desired of TASK_STATES) {
        const next = nextStep(state, desired);
        if (next.kind === "move") assert(isPast(next.to, state), `${state} with ${desired}`);
      }
    }
  });
});
