import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { JournalPayload } from "../../../src/model/index.ts";
import { TASK_CHECK_NAME } from "../../../src/model/workload/index.ts";
import { RoutineEventFilter } from "../../../src/server/journal.ts";
import type { StateStore } from "../../../src/server/state/index.ts";

function createFilter(): RoutineEventFilter {
  const nodes = new Map([
    ["1", { agentName: "n1", status: { state: "ready" } }],
    ["2", { agentName: "n2", status: { state: "unknown", code: "stopped" } }],
  ]);
  const tasks = new Map([["t1", { desiredState: "running" }]]);
  const state = { workloads: { view: () => ({ nodes, tasks }) } };
  return new RoutineEventFilter(state as unknown as StateStore);
}

function buildCheck(before: string, status: string, more: object = {}): JournalPayload {
  const check = { node: "n1", check: "service:t1", name: TASK_CHECK_NAME, service: "web" };
  return { kind: "check", ...check, before, status, output: "", ...more };
}

describe("the filter of routine events", () => {
  it("omits a task's start, but keeps a later failure and its recovery", () => {
    const filter = createFilter();
    const changes = [
      ["", "critical"],
      ["critical", "passing"],
      ["passing", "critical"],
      ["critical", "passing"],
    ] as const;
    assert.deepEqual(
      changes.map(([before, status]) => filter.apply(buildCheck(before, status)) !== undefined),
      [false, false, true, true],
    );
  });

  it("tells a node that restarts from one that fails", () => {
    const filter = createFilter();
    const listEvents = (node: string): readonly JournalPayload[] => [
      buildCheck("passing", "critical", { node, check: "serfHealth", name: "Serf", service: "" }),
      { kind: "suspicion", node, accusers: [] },
      { kind: "member", node, change: "failed" },
    ];
    assert.deepEqual(
      listEvents("n1").map((what) => filter.apply(what)),
      listEvents("n1"),
    );
    assert.deepEqual(
      listEvents("n2").flatMap((what) => filter.apply(what) ?? []),
      [{ kind: "member", node: "n2", change: "failed", isPlanned: true }],
    );
  });
});
