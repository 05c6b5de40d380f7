import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import type { VolumeRow, WorkloadChange } from "../../../../src/model/workload/index.ts";
import {
  MAX_ENTRY_CHANGES,
  PLANNER_RETRY_DELAY_MS,
} from "../../../../src/workloads/orchestrator/limits.ts";
import {
  deleteOrphanedVolumes,
  deleteRemovedVolumes,
} from "../../../../src/workloads/orchestrator/volume-removal.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

function volume(
  id: string,
  nodeId: string | undefined,
  removing: boolean,
  more: Partial<VolumeRow> = {},
): WorkloadChange {
  const binding =
    nodeId === undefined ? {} : { binding: { nodeId } as NonNullable<VolumeRow["binding"]> };
  return {
    table: "volumes",
    seen: undefined,
    put: { id, spec: { Name: id, Labels: {} }, removing, ...binding, ...more },
  };
}

const listIds = ({ view }: FakeSwarm): string =>
  [...view.volumes.entries()].map(([id]) => id).join();

describe("a volume that is marked for removal", () => {
  it("is deleted only when its own node reports that the data is gone", async () => {
    await using swarm = new FakeSwarm();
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
    await using swarm = new FakeSwarm();
    await using term = new Scope();
    for (const nodeId of ["n1", "n3"]) swarm.addNode(nodeId);
    deleteOrphanedVolumes(swarm.context, term);
    swarm.write([
      volume("bound", "n1", true),
      volume("gone", "n2", true),
      volume("unbound", undefined, true),
      volume("wanted", undefined, false),
    ]);
    await swarm.run(50);
    assert.equal(listIds(swarm), "bound,wanted");
    swarm.write([volume("restored", "n1", true)]);
    await swarm.run(50);
    swarm.write([volume("restored", "n1", false)]);
    swarm.setNode("n3", { Availability: "pause" });
    swarm.write([{ table: "nodes", seen: undefined, delete: "n1" }]);
    await swarm.run(50);
    assert.equal(listIds(swarm), "restored,wanted");
  });

  it("remains until every existing node has deleted its stale copy", async () => {
    await using swarm = new FakeSwarm();
    for (const nodeId of ["n1", "n2"]) swarm.addNode(nodeId);
    const copy = (nodeId: string) => ({ nodeId, agentId: nodeId, hostname: nodeId, since: 0 });
    const report = (nodeId: string): Promise<void> =>
      deleteRemovedVolumes(swarm.context, { nodeId, statuses: [], removedVolumes: ["a", "b"] });
    swarm.write([
      volume("a", "n1", true, { staleCopies: [copy("n2")] }),
      volume("b", "n1", true, { staleCopies: [copy("n2"), copy("gone")] }),
    ]);
    await report("n1");
    await report("n2");
    const remaining = [...swarm.view.volumes.entries()].map(([, row]) => row.staleCopies);
    assert.deepEqual(remaining, [undefined, [copy("gone")]]);
    await report("n1");
    assert.equal(listIds(swarm), "");
  });

  it("is deleted after a failed write, unless its node has returned by then", async () => {
    await using swarm = new FakeSwarm();
    await using term = new Scope();
    let attempts = 0;
    const write: typeof swarm.context.write = async (changes) => {
      if (attempts++ === 0) throw new KvorumError("unavailable", "no quorum");
      return swarm.write(changes);
    };
    swarm.write([volume("a", "n1", true), volume("b", "n2", true)]);
    deleteOrphanedVolumes({ ...swarm.context, write }, term);
    await swarm.run(50);
    swarm.addNode("n1");
    await swarm.run(PLANNER_RETRY_DELAY_MS + 50);
    assert.deepEqual([listIds(swarm), attempts], ["a", 2]);
  });

  it("is deleted in bounded batches, in which a conflict affects no other volume", async () => {
    await using swarm = new FakeSwarm();
    await using term = new Scope();
    const sizes: number[] = [];
    const write: typeof swarm.context.write = async (changes, { atomic }) => {
      assert.equal(atomic, false);
      sizes.push(changes.length);
      return swarm.write(changes);
    };
    const ids = Array.from({ length: 2 * MAX_ENTRY_CHANGES + 1 }, (_, at) => `v${at}`);
    swarm.write(ids.map((id) => volume(id, "n1", true)));
    const removedVolumes = ids.slice(0, MAX_ENTRY_CHANGES);
    await deleteRemovedVolumes(
      { ...swarm.context, write },
      { nodeId: "n1", statuses: [], removedVolumes },
    );
    deleteOrphanedVolumes({ ...swarm.context, write }, term);
    await swarm.run(50);
    assert.deepEqual(sizes, [MAX_ENTRY_CHANGES, MAX_ENTRY_CHANGES, 1]);
  });
});
