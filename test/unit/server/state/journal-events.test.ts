import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ContainerStatus, ServiceRow, TaskRow } from "../../../../src/model/workload/index.ts";
import {
  listServiceEvents,
  listTaskEvents,
} from "../../../../src/server/state/workloads/journal-events.ts";
import { task } from "../../workloads/agent/tasks/servers.ts";
import { createSwarm, replicas } from "../../workloads/orchestrator/support/workloads.ts";

const BASE = task({});

function withStatus(status: Partial<TaskRow["status"]>, more: Partial<TaskRow> = {}): TaskRow {
  return {
    ...BASE,
    desiredState: "running",
    status: { ...BASE.status, state: "running", ...status },
    ...more,
  };
}

function exited(
  finishedAt: number,
  more: Partial<ContainerStatus> = {},
): readonly ContainerStatus[] {
  const lastExit = { code: 137, startedAt: 0, finishedAt };
  const base = { name: "main", containerId: "c", started: false, ready: false, restarts: 0 };
  return [{ ...base, state: "waiting", lastExit, ...more }];
}

/** Returns the `change` of each event that a sequence of task rows causes. */
function listChanges(...rows: readonly TaskRow[]): readonly string[] {
  return rows
    .flatMap((row, at) => listTaskEvents(rows[at - 1] ?? withStatus({}), row))
    .map((event) => ("change" in event ? event.change : event.kind));
}

describe("the journal events of a task", () => {
  it("report a failure once", () => {
    const failed = withStatus({ state: "failed", outOfMemory: true });
    assert.deepEqual(listChanges(failed, { ...failed, desiredState: "shutdown" }), [
      "out-of-memory",
    ]);
  });

  it("report each exit of a container that restarts within the task", () => {
    const statuses = [exited(1), exited(1, { state: "running", restarts: 1 }), exited(2)];
    const rows = statuses.map((containers) => withStatus({ containers }));
    assert.deepEqual(listChanges(...rows), ["failed", "failed"]);
  });

  it("report one failure if a container's exit ends the task", () => {
    const containers = exited(1, { state: "exited" });
    const failed = withStatus({ containers, state: "failed", exitCode: 137, at: 2 });
    assert.deepEqual(listChanges(withStatus({ containers }), failed), ["failed"]);
  });

  it("report once that no node is suitable, even if the reason changes", () => {
    const rows = ["", "no CPU", "no memory"].map((error) =>
      withStatus({ state: "pending", error }),
    );
    assert.deepEqual(listChanges(...rows), ["unschedulable"]);
  });

  it("ignore the exit code of a container that was asked to stop", () => {
    const containers = exited(1, { state: "exited" });
    assert.deepEqual(listChanges(withStatus({ containers }, { desiredState: "shutdown" })), []);
  });
});

describe("the journal events of a service", () => {
  it("distinguish between autoscaling, manual scaling and other changes", async () => {
    await using swarm = createSwarm(0);
    const scale = (count: number, more: Partial<ServiceRow> = {}): readonly unknown[] => {
      const before = swarm.service("web");
      swarm.setService("web", replicas(count));
      swarm.putService({ ...swarm.service("web"), ...more });
      return listServiceEvents(before, swarm.service("web"));
    };
    swarm.addService("web");
    const event = { kind: "scale", service: "web" };
    assert.deepEqual(scale(3, { lastAutoscale: { at: 1, from: 1, to: 3, reason: "high CPU" } }), [
      { ...event, from: 1, to: 3, isAutomatic: true, message: "high CPU" },
    ]);
    assert.deepEqual(scale(2), [{ ...event, from: 3, to: 2, isAutomatic: false, message: "" }]);
    const before = swarm.service("web");
    swarm.setImage("web", "app:2");
    assert.deepEqual(listServiceEvents(before, swarm.service("web")), [
      { kind: "deployment", service: "web", change: "changed", message: "" },
    ]);
  });
});
