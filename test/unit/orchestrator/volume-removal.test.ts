import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Scope } from "../../../src/lib/util/scope.ts";
import type { VolumeRow, WorkloadChange } from "../../../src/model/workload/index.ts";
import {
  deleteOrphanedVolumes,
  deleteRemovedVolumes,
} from "../../../src/orchestrator/volume-removal.ts";
import { until } from "../../support/until.ts";
import { ApiSwarm } from "./control/support.ts";

function volume(id: string, nodeId: string | undefined, removing: boolean): WorkloadChange {
  const binding =
    nodeId === undefined ? {} : { binding: { nodeId } as NonNullable<VolumeRow["binding"]> };
  return {
    table: "volumes",
    seen: 0,
    put: { id, spec: { Name: id, Labels: {} }, removing, ...binding },
  };
}

const listIds = ({ view }: ApiSwarm): string =>
  [...view.volumes.entries()].map(([id]) => id).join();

describe("a volume that is marked for removal", () => {
  it("is deleted only when its own node reports that the data is gone", async () => {
    await using swarm = new ApiSwarm();
    swarm.write([
      volume("marked", "n1", true),
      volume("other", "n2", true),
      volume("wanted", "n1", false),
    ]);
    const removedVolumes = ["marked", "other", "wanted", "unknown"];
    await deleteRemovedVolumes(swarm.context, { nodeId: "n1", statuses: [], removedVolumes });
    assert.equal(listIds(swarm), "other,wanted");
  });

  it("is deleted without a report if it is unbound or its node is gone", async () => {
    await using swarm = new ApiSwarm();
    await using term = new Scope();
    swarm.addNode("n1");
    deleteOrphanedVolumes(swarm.context, term);
    swarm.write([
      volume("bound", "n1", true),
      volume("gone", "n2", true),
      volume("unbound", undefined, true),
      volume("wanted", undefined, false),
    ]);
    await until("two volumes are deleted", () => listIds(swarm) === "bound,wanted");
  });
});
