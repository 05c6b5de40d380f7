import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { VolumeRow } from "../../../../../src/model/workload/index.ts";
import { VolumeRemover } from "../../../../../src/workloads/agent/tasks/volume-remover.ts";
import { createWarningLog } from "../../../../support/warning-log.ts";

function volume(id: string, nodeId = "n1", removing = true): VolumeRow {
  return { id, spec: { Name: id }, binding: { nodeId }, removing } as VolumeRow;
}

function createRemover(events: string[], failures = 0): VolumeRemover {
  let attempts = 0;
  return new VolumeRemover({
    logger: createWarningLog(events),
    nodeId: "n1",
    removeData: async ({ id }) => {
      if (attempts++ < failures) throw new Error("busy");
      events.push(`remove ${id}`);
    },
    report: async (id) => events.push(`report ${id}`),
  });
}

describe("VolumeRemover", () => {
  it("removes only this node's marked volumes that no task uses", async () => {
    const events: string[] = [];
    const volumes = [
      volume("idle"),
      volume("used"),
      volume("remote", "n2"),
      volume("wanted", "n1", false),
    ];
    createRemover(events).sweep(volumes, (id) => id === "used");
    await setImmediate();
    assert.deepEqual(events, ["remove idle", "report idle"]);
  });

  it("makes one attempt at a time, and reports only a successful one", async () => {
    const events: string[] = [];
    const remover = createRemover(events, 1);
    for (const expected of [["Cannot remove a volume yet"], ["remove data", "report data"]]) {
      remover.sweep([volume("data")], () => false);
      remover.sweep([volume("data")], () => false);
      await setImmediate();
      assert.deepEqual(events.splice(0), expected);
    }
  });
});
