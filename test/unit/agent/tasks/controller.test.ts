import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { TaskController } from "../../../../src/agent/tasks/controller.ts";
import { TaskError } from "../../../../src/agent/tasks/errors.ts";
import type { TaskDriver, TaskRuntimeInfo } from "../../../../src/agent/tasks/interfaces.ts";
import { realClock } from "../../../../src/lib/platform/index.ts";
import type { TaskStatus } from "../../../../src/model/workload/index.ts";
import { until } from "../../../support/until.ts";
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
  it("stays running until the stop succeeds", async () => {
    const states: TaskStatus["state"][] = [];
    let tries = 0;
    const driver: Partial<TaskDriver> = {
      prepare: async () => undefined,
      start: async () => FACTS,
      ended: (_, signal) =>
        new Promise((_resolve, reject) =>
          signal.addEventListener("abort", () => reject(new Error("given up")), { once: true }),
        ),
      stop: async () => {
        tries++;
        if (tries < 3) throw new TaskError("cannot stop container: permission denied");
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
    const onStatus = ({ state }: TaskStatus): void => void states.push(state);
    const controller = new TaskController(
      { task: one, assigned },
      {
        clock: realClock,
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
    await until("the task has stopped", () => controller.status.state === "shutdown");
    assert.deepEqual([tries, states.slice(-2)], [3, ["running", "shutdown"]]);
    controller.detach();
    await running;
  });
});
