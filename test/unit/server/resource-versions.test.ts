import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { WorkloadChange } from "../../../src/model/workload/index.ts";
import { writeWithDistinctVersions } from "../../../src/server/workloads/orchestrator.ts";

function remove(id: string): WorkloadChange {
  return { table: id.includes("/") ? "resources" : "tasks", seen: 1, delete: id };
}

describe("a batch with Kubernetes objects", () => {
  it("is split so that no entry changes two objects of a kind, and reports conflicts by position", async () => {
    const ids = ["Pod/a/1", "Event/a/1", "task1", "task2", "Pod/a/2", "Pod/b/1", "Event/b/1"];
    const entries: string[] = [];
    const result = await writeWithDistinctVersions(ids.map(remove), async (changes) => {
      const written = changes.map((change) => ("delete" in change ? change.delete : ""));
      const at = written.indexOf("Event/b/1");
      const index = entries.push(written.join(" "));
      return { index, conflicts: at === -1 ? [] : [{ at, why: "stale" }] };
    });
    assert.deepEqual(entries, ["Pod/a/1 Event/a/1 task1 task2", "Pod/a/2", "Pod/b/1 Event/b/1"]);
    assert.deepEqual(result, { index: 3, conflicts: [{ at: 6, why: "stale" }] });
  });
});
