import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Labels, TaskRow } from "../../../../src/model/workload/index.ts";
import { SERVICE_OPTION_LABELS } from "../../../../src/model/workload/index.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const MINUTE = 60_000;
const after = (ms: number) =>
  ({ ends: (_task: TaskRow, ranMs: number) => (ranMs >= ms ? "complete" : undefined) }) as const;

function completed(swarm: FakeSwarm, service: string): number {
  return swarm.tasks(service).filter(({ status }) => status.state === "complete").length;
}

describe("a job", () => {
  it("runs exactly TotalCompletions tasks, at most MaxConcurrent at a time", async () => {
    await using swarm = new FakeSwarm({ behaviour: after(500) });
    for (const name of ["n1", "n2"]) swarm.addNode(name);
    swarm.addService("job", { Mode: { ReplicatedJob: { TotalCompletions: 5, MaxConcurrent: 2 } } });
    let peak = 0;
    await swarm.run(10_000, () => {
      peak = Math.max(
        peak,
        swarm.tasks("job").filter(({ status }) => status.state === "running").length,
      );
    });
    assert.equal(peak, 2);
    assert.deepEqual(
      swarm.tasks("job").map(({ desiredState, status }) => `${desiredState} ${status.state}`),
      Array.from({ length: 5 }, () => "complete complete"),
    );
  });

  it("runs a global job once on each node, including nodes that join later", async () => {
    await using swarm = new FakeSwarm({ behaviour: after(100) });
    swarm.addNode("n1");
    swarm.addService("job", { Mode: { GlobalJob: {} } });
    await swarm.run(1_000);
    swarm.addNode("n2");
    await swarm.run(1_000);
    assert.deepEqual([swarm.tasks("job").length, completed(swarm, "job")], [2, 2]);
  });

  it("runs again when it is forced", async () => {
    await using swarm = new FakeSwarm({ behaviour: after(100) });
    swarm.addNode("n1");
    swarm.addService("job", { Mode: { ReplicatedJob: { TotalCompletions: 2 } } });
    await swarm.run(1_000);
    swarm.setService("job", { TaskTemplate: { ForceUpdate: 1 } });
    await swarm.run(1_000);
    assert.equal(swarm.service("job").job?.iteration, 1);
    assert.equal(completed(swarm, "job"), 4);
  });

  it("retries after a failure unless the restart policy forbids it", async () => {
    let failures = 0;
    const ends = (): "complete" | "failed" => (failures++ < 2 ? "failed" : "complete");
    await using swarm = new FakeSwarm({ behaviour: { ends } });
    swarm.addNode("n1");
    swarm.addService("job", {
      Mode: { ReplicatedJob: {} },
      TaskTemplate: { ForceUpdate: 0, RestartPolicy: { Delay: 0 } },
    });
    await swarm.run(2_000);
    assert.deepEqual([swarm.tasks("job").length, completed(swarm, "job")], [3, 1]);
    failures = 0;
    swarm.addService("once", {
      Mode: { ReplicatedJob: {} },
      TaskTemplate: { ForceUpdate: 0, RestartPolicy: { Condition: "none" } },
    });
    await swarm.run(10_000);
    assert.deepEqual(
      swarm.tasks("once").map(({ desiredState, status }) => `${desiredState} ${status.state}`),
      ["shutdown failed"],
    );
  });
});

describe("a scheduled job", () => {
  async function runs(overlap: string, durationMs: number, minutes: number): Promise<FakeSwarm> {
    const swarm = new FakeSwarm({ behaviour: after(durationMs) });
    swarm.addNode("n1");
    const labels: Labels = {
      [SERVICE_OPTION_LABELS.schedule]: "* * * * *",
      [SERVICE_OPTION_LABELS.overlap]: overlap,
    };
    swarm.addService("cron", { Mode: { ReplicatedJob: {} }, Labels: labels });
    await swarm.run(30_000);
    assert.deepEqual(swarm.tasks("cron"), []);
    await swarm.run(minutes * MINUTE);
    return swarm;
  }

  it("runs on schedule and retains the most recent runs [slow]", async () => {
    await using swarm = await runs("", 1_000, 8);
    assert.equal(swarm.service("cron").job?.iteration, 8);
    assert.deepEqual(
      swarm
        .tasks("cron")
        .map(({ jobIteration }) => jobIteration)
        .sort(),
      [3, 4, 5, 6, 7, 8],
    );
  });

  it("uses its configured time zone", async () => {
    await using swarm = new FakeSwarm({ behaviour: after(100) });
    swarm.addNode("n1");
    // The test starts at 00:00 UTC, which is 05:30 in Kolkata.
    const labels = {
      [SERVICE_OPTION_LABELS.schedule]: "31 5 * * *",
      [SERVICE_OPTION_LABELS.timeZone]: "Asia/Kolkata",
    };
    swarm.addService("cron", { Mode: { ReplicatedJob: {} }, Labels: labels });
    await swarm.run(50_000);
    assert.equal(swarm.service("cron").job?.iteration, 0);
    await swarm.run(20_000);
    assert.equal(swarm.service("cron").job?.iteration, 1);
  });

  it("skips, overlaps or replaces an active run according to the overlap policy [slow]", async () => {
    const active = (swarm: FakeSwarm): number =>
      swarm.tasks("cron").filter(({ status }) => status.state === "running").length;
    await using forbidden = await runs("forbid", 90_000, 4);
    assert.deepEqual([forbidden.service("cron").job?.iteration, active(forbidden)], [2, 1]);
    await using allowed = await runs("allow", 90_000, 4);
    assert.deepEqual([allowed.service("cron").job?.iteration, active(allowed)], [4, 2]);
    await using replaced = await runs("replace", 90_000, 4);
    assert.deepEqual(
      [replaced.service("cron").job?.iteration, active(replaced), completed(replaced, "cron")],
      [4, 1, 0],
    );
  });
});
