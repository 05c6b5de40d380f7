import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { JobSupervisor } from "../../../../../src/lib/platform/index.ts";
import type { TaskStatus } from "../../../../../src/model/workload/index.ts";
import { TaskStatusReporter } from "../../../../../src/workloads/agent/tasks/reporter.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";
import { SILENT } from "../../../cluster/raft/fakes.ts";

it("sends one report at a time, so that an older status cannot overtake a newer one", async () => {
  const clock = new ManualClock();
  const sent: string[] = [];
  let acknowledge = (): void => {};
  const reporter = new TaskStatusReporter({
    nodeId: "n1",
    port: {
      report({ statuses }) {
        sent.push(statuses.map(({ status }) => status.state).join());
        return new Promise((resolve) => {
          acknowledge = () => resolve(undefined as never);
        });
      },
    },
    clock,
    jobs: new JobSupervisor(clock),
    logger: SILENT,
    signal: new AbortController().signal,
  });
  for (const state of ["running", "failed"]) {
    reporter.status("t1", { state } as TaskStatus);
    clock.advanceTo(clock.now() + 1);
    await setImmediate();
  }
  assert.deepEqual(sent, ["running"]);
  acknowledge();
  await setImmediate();
  assert.deepEqual(sent, ["running", "failed"]);
});
