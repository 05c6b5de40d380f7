import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { VolumeRow } from "../../../../src/model/workload/index.ts";
import { SimRandom } from "../../../sim/engine/random.ts";
import { createCluster, restoreRows } from "./random-restores.ts";

const bindTo = (name: string) => ({ nodeId: name, agentId: name, hostname: name, index: 1 });
const VOLUME = { id: "v", spec: { Name: "data", Labels: {} }, binding: bindTo("n1") };

/** Returns the row that results from restoring `saved` over `current`. */
function restoreVolume(saved: object, current: object | undefined, version = 9): VolumeRow {
  const toRows = (fields?: object) => ({
    clusters: [createCluster(new SimRandom(1))],
    volumes: fields ? [{ ...VOLUME, ...fields }] : [],
  });
  const { restored } = restoreRows(toRows(saved), toRows(current), version);
  return restored.get("volumes")?.value[0] as VolumeRow;
}

describe("the restore of a volume that has never moved", () => {
  for (const node of ["n1", "n2"])
    it(`requires the data that was first written on ${node} after the snapshot`, () => {
      const { binding, data } = restoreVolume({}, { binding: bindTo(node), data: "required" });
      assert.deepEqual([binding?.nodeId, data], [node, "required"]);
    });

  it("follows the data if the snapshot's copy was released", () => {
    const row = restoreVolume({ data: "removable" }, { binding: bindTo("n2"), data: "required" });
    assert.deepEqual([row.binding?.nodeId, row.data], ["n2", "required"]);
  });

  it("takes the snapshot's row if the volume is still unused", () => {
    const { binding, data } = restoreVolume({}, { binding: bindTo("n2") });
    assert.deepEqual([binding?.nodeId, data], ["n1", undefined]);
  });

  it("takes the snapshot's row if it already knows of the data", () => {
    assert.equal(restoreVolume({ data: "removable" }, { data: "required" }).data, "removable");
  });

  it("takes the snapshot's row before log version 9", () => {
    const { binding, data } = restoreVolume({}, { binding: bindTo("n2"), data: "required" }, 8);
    assert.deepEqual([binding?.nodeId, data], ["n1", undefined]);
  });
});
