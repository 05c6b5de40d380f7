import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  isLaterTaskState,
  TASK_STATES,
  type TaskState,
} from "../../../../../src/model/workload/index.ts";
import { getNextTaskStep } from "../../../../../src/workloads/agent/tasks/steps.ts";

describe("getNextTaskStep", () => {
  const step = (state: TaskState, desired: TaskState): string => {
    const next = getNextTaskStep(state, desired);
    if (next.kind === "rest") return "rest";
    return next.kind === "move" ? next.to : next.work;
  };

  it("advances a task to running and a job to completion", () => {
    const path = (
      ["assigned", "accepted", "preparing", "ready", "starting", "running"] as const
    ).map((state) => step(state, "running"));
    assert.deepEqual(path, ["accepted", "preparing", "prepare", "starting", "start", "await-end"]);
    assert.equal(step("running", "complete"), "await-end");
  });

  it("stops at the desired state", () => {
    assert.equal(step("ready", "ready"), "rest");
    assert.equal(step("preparing", "ready"), "prepare");
  });

  it("stops a task whose desired state is shutdown, unless the task has already ended", () => {
    for (const state of ["assigned", "preparing", "ready", "starting", "running"] as const)
      assert.equal(step(state, "shutdown"), "stop");
    for (const state of ["complete", "shutdown", "failed", "rejected"] as const)
      assert.equal(step(state, "remove"), "rest");
  });

  it("never moves backwards for any combination of states", () => {
    for (const state of TASK_STATES) {
      for (const desired of TASK_STATES) {
        const next = getNextTaskStep(state, desired);
        if (next.kind === "move")
          assert(isLaterTaskState(next.to, state), `${state} with ${desired}`);
      }
    }
  });
});
