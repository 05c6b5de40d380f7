import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { TaskStatus } from "../../../../../src/model/workload/index.ts";
import { TaskController } from "../../../../../src/workloads/agent/tasks/controller.ts";
import { TaskError } from "../../../../../src/workloads/agent/tasks/errors.ts";
import type {
  TaskDriver,
  TaskRuntimeInfo,
} from "../../../../../src/workloads/agent/tasks/interfaces.ts";
import { STEP_FAILURE_THRESHOLD_MS } from "../../../../../src/workloads/agent/tasks/limits.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";
import { until } from "../../../../support/until.ts";
import { task } from "./servers.ts";

const FACTS: TaskRuntimeInfo = {
  containerId: "c",
  pid: 1,
  exitCode: 0,
  ports: [],
  address: "",
  hasHealthCheck: false,
};
const assigned = { secrets: [], configs: [], networks: [] };

describe("a task that cannot be stopped", () => {
  it("stays running until the stop succeeds, and reports a lasting error once", async () => {
    const states: TaskStatus["state"][] = [];
    const errors: string[] = [];
    const clock = new ManualClock();
    const driver: Partial<TaskDriver> = {
      prepare: async () => undefined,
      start: async () => FACTS,
      ended: (_, signal) =>
        new Promise((_resolve, reject) =>
          signal.addEventListener("abort", () => reject(new Error("given up")), { once: true }),
        ),
      stop: async () => {
        if (clock.now() < 2 * STEP_FAILURE_THRESHOLD_MS)
          throw new TaskError("cannot stop container: permission denied");
        return { ...FACTS, exitCode: 143 };
      },
    };
    const log = { debug: () => undefined, warn: () => undefined } as never;
    const registrations = {
      register: () => undefined,
      deregister: async () => undefined,
      retire: async () => undefined,
    };
    const one = task({ Image: "a" });
    const onStatus = ({ state, error }: TaskStatus): void => {
      states.push(state);
      if (error !== "")
        errors.push(`${clock.now() >= STEP_FAILURE_THRESHOLD_MS ? "" : "early: "}${error}`);
    };
    const controller = new TaskController(
      { task: one, assigned },
      {
        clock,
        logger: log,
        driver: driver as TaskDriver,
        registrations,
        onStatus,
        isInherited: false,
      },
    );
    const running = controller.run();
    await until("the task is running", () => states.includes("running"));
    controller.update({ task: { ...one, desiredState: "shutdown" }, assigned });
    await until(
      "the task has stopped",
      () => {
        clock.advanceTo(clock.now() + 10_000);
        return controller.status.state === "shutdown";
      },
      30_000,
      1,
    );
    assert.deepEqual(states.slice(-2), ["running", "shutdown"]);
    assert.deepEqual(errors, [
      "The node keeps failing to stop the task: cannot stop container: permission denied",
    ]);
    controller.detach();
    await running;
  });
});
