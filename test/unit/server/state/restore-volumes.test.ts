import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { buildResourceId } from "../../../../src/model/index.ts";
import type { VolumeRow } from "../../../../src/model/workload/index.ts";
import { SimRandom } from "../../../sim/engine/random.ts";
import { createCluster, createNode, restoreRows } from "./random-restores.ts";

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

  it("marks each node that the data has left as stale once, and never the current one", () => {
    const listStale = (saved: object, current: object) =>
      restoreVolume(saved, current).staleCopies?.map(({ nodeId }) => nodeId);
    const staleCopies = [{ ...bindTo("n1"), since: 1 }];
    assert.equal(listStale({}, {}), undefined);
    assert.deepEqual(listStale({}, { binding: bindTo("n2") }), ["n1"]);
    assert.deepEqual(listStale({}, { binding: bindTo("n2"), staleCopies }), ["n1"]);
    assert.equal(listStale({ binding: bindTo("") }, {}), undefined);
  });

  it("keeps the current node of a volume that is still unused", () => {
    const { binding, data } = restoreVolume({}, { binding: bindTo("n2") });
    assert.deepEqual([binding?.nodeId, data], ["n2", undefined]);
  });

  it("requires the data if either state does", () => {
    assert.equal(restoreVolume({ data: "removable" }, { data: "required" }).data, "required");
    assert.equal(restoreVolume({ data: "required" }, { data: "removable" }).data, "required");
  });

  it("keeps the current record of its directory", () => {
    assert.equal(restoreVolume({ directoryId: "old" }, { directoryId: "new" }).directoryId, "new");
  });

  it("takes the snapshot's row before log version 9", () => {
    const { binding, data } = restoreVolume({}, { binding: bindTo("n2"), data: "required" }, 8);
    assert.deepEqual([binding?.nodeId, data], ["n1", undefined]);
  });
});

describe("the restore of a volume whose restore hook was pending in the snapshot", () => {
  const saved = { backup: { recovery: { id: "r1", hook: "load-dump" } } };

  it("waits for the operator if the hook may have run since", () => {
    for (const current of [undefined, {}]) {
      const { backup, hold } = restoreVolume(saved, current);
      assert.deepEqual([backup?.recovery, hold?.id], [{ id: "r1" }, "r1"]);
    }
  });

  it("forgets the hook if it has finished", () => {
    const { backup, hold } = restoreVolume(saved, { backup: {} });
    assert.deepEqual([backup?.recovery, hold], [undefined, undefined]);
  });

  it("keeps the hook that is pending now", () => {
    const recovery = { id: "r2", hook: "load-later-dump" };
    assert.deepEqual(restoreVolume(saved, { backup: { recovery } }).backup?.recovery, recovery);
  });
});

describe("the restore of a volume whose name has later data on other nodes", () => {
  /** Returns the restored row. `generations` describes the copies on n2 and the nodes after it. */
  function restoreWithCopies(
    FrontEnd: string,
    isEmpty: boolean,
    generations: readonly number[],
    localNames: readonly string[] = [],
  ) {
    const copies = generations.map((generation, at) => ({
      localName: localNames[at] ?? "new",
      name: "data",
      generation,
    }));
    const nodes = [{ localName: "old", isEmpty }, ...copies].map((volume, at) => ({
      ...createNode(new SimRandom(1), `n${at + 1}`),
      inventory: { volumes: [volume] },
    }));
    const clusters = [createCluster(new SimRandom(1))];
    const volumes = [
      { ...VOLUME, spec: { ...VOLUME.spec, LocalName: "old", Owner: { FrontEnd } } },
    ];
    const { restored } = restoreRows({ clusters, volumes }, { clusters, nodes }, 9);
    return restored.get("volumes")?.value[0] as VolumeRow;
  }

  function findNode(FrontEnd: string, isEmpty: boolean, generations: readonly number[]) {
    return restoreWithCopies(FrontEnd, isEmpty, generations).binding?.nodeId;
  }

  it("binds an empty claim to the copy that moved last", () => {
    assert.equal(findNode("kubernetes", true, [1, 2, 0]), "n3");
  });

  it("marks every copy as stale except the one that it binds", () => {
    const { staleCopies } = restoreWithCopies("kubernetes", true, [1, 2, 0]);
    assert.deepEqual(
      staleCopies?.map(({ nodeId }) => nodeId),
      ["n1", "n2", "n4"],
    );
  });

  it("does not choose between copies of one generation", () => {
    assert.equal(findNode("kubernetes", true, [1, 1]), "n1");
    assert.equal(findNode("kubernetes", true, [1, 1, 0]), "n1");
  });

  it("does not treat the data of another claim of that name as an older copy", () => {
    const { binding } = restoreWithCopies("kubernetes", true, [2, 1], ["new", "other"]);
    assert.equal(binding?.nodeId, "n1");
  });

  it("leaves a claim that has data, and a project's volume, where they are", () => {
    assert.deepEqual(
      [findNode("kubernetes", false, [1]), findNode("compose", true, [1])],
      ["n1", "n1"],
    );
  });
});

describe("the restore of a volume whose claim was deleted in the snapshot", () => {
  const ownedBy = (Kind: string, Labels = {}) => ({
    spec: { Name: "data", Labels, Owner: { FrontEnd: "kubernetes", Kind, Name: "data" } },
    data: "required",
  });
  const [released, claimed] = [ownedBy("PersistentVolume"), ownedBy("PersistentVolumeClaim")];

  it("keeps data that has a claim again from being reclaimed", () => {
    const { spec, previousClaim } = restoreVolume(released, claimed);
    assert.deepEqual([spec.Owner, previousClaim], [undefined, "data"]);
  });

  it("keeps newer data from being reclaimed with a claim that was still terminating", () => {
    const metadata = {
      name: "data",
      namespace: "shop",
      uid: "u",
      deletionTimestamp: "2030-01-01T00:00:00Z",
    };
    const kind = "PersistentVolumeClaim";
    const resources = [
      { id: buildResourceId(kind, "shop", "data"), object: { apiVersion: "v1", kind, metadata } },
    ];
    const volumes = [{ ...VOLUME, ...claimed, spec: { ...claimed.spec, Namespace: "shop" } }];
    const current = { clusters: [createCluster(new SimRandom(1))], volumes };
    const { restored } = restoreRows({ ...current, resources }, current, 10);
    const row = restored.get("volumes")?.value[0] as VolumeRow;
    assert.deepEqual([row.spec.Owner, row.previousClaim], [undefined, "data"]);
  });

  it("leaves it to its PersistentVolume if that retains it, or still has it", () => {
    const retained = ownedBy("PersistentVolume", { "io.kvorum.retain": "true" });
    for (const row of [restoreVolume(retained, claimed), restoreVolume(released, released)])
      assert.equal(row.spec.Owner?.Kind, "PersistentVolume");
  });
});

describe("the restore of a claim that was deleted and created again since the snapshot", () => {
  const Owner = { FrontEnd: "kubernetes", Kind: "PersistentVolumeClaim", Name: "data" };

  /** Returns the snapshot's row after the restore. The newer claim has its data on n2. */
  function restoreOlderClaim(fields: object) {
    const older = { ...VOLUME, spec: { ...VOLUME.spec, LocalName: "old", Owner }, ...fields };
    const spec = { ...older.spec, LocalName: "new" };
    const newer = { id: "w", spec, binding: bindTo("n2"), data: "required" };
    const clusters = [createCluster(new SimRandom(1))];
    const nodes = ["n1", "n2"].map((id) => createNode(new SimRandom(1), id));
    const current = { clusters, nodes, volumes: [newer] };
    const { restored } = restoreRows({ clusters, nodes, volumes: [older] }, current, 10);
    const rows = restored.get("volumes")?.value as VolumeRow[];
    return rows.find(({ id }) => id === "v");
  }

  it("unbinds the older claim if it was never used, so that it finds the newer data", () => {
    const row = restoreOlderClaim({});
    assert.deepEqual([row?.spec.Name, row?.binding], ["data", undefined]);
  });

  it("leaves the older claim bound to its own data", () => {
    assert.equal(restoreOlderClaim({ data: "required" })?.binding?.nodeId, "n1");
  });
});

describe("the restore of a volume that its node has yet to delete", () => {
  it("leaves a deletion that was pending in the snapshot on its original node", () => {
    const row = restoreVolume({ removing: true }, { removing: true, binding: bindTo("n2") });
    assert.deepEqual([row.removing, row.binding?.nodeId], [true, "n1"]);
  });

  it("leaves a slot with the volume that it has used since", () => {
    const spec = { ...VOLUME.spec, LocalName: "data" };
    const old = { ...VOLUME, spec, service: "db", data: "required", slots: ["db.1"] };
    const newer = { ...old, id: "w", spec: { ...spec, Name: "newer" }, binding: bindTo("n2") };
    const clusters = [createCluster(new SimRandom(1))];
    const nodes = ["n1", "n2"].map((id) => createNode(new SimRandom(1), id));
    const current = { clusters, nodes, volumes: [{ ...old, removing: true }, newer] };
    const { restored } = restoreRows({ clusters, volumes: [old] }, current, 9);
    const slots = restored.get("volumes")?.value.map((row) => (row as VolumeRow).slots);
    assert.deepEqual(slots, [[], ["db.1"]]);
  });
});

describe("the restore of a volume that has moved", () => {
  const spec = { ...VOLUME.spec, LocalName: "renamed" };
  const moved = { spec, binding: bindTo("n2"), generation: 2 };

  for (const version of [8, 10]) {
    it(`keeps its new node and name, and marks the old copy as stale, at log version ${version}`, () => {
      const row = restoreVolume({}, moved, version);
      assert.deepEqual(
        [
          row.binding?.nodeId,
          row.generation,
          row.spec,
          row.staleCopies?.map(({ nodeId }) => nodeId),
        ],
        ["n2", 2, spec, ["n1"]],
      );
    });

    it(`prefers a later move that only the snapshot knows, at log version ${version}`, () => {
      assert.equal(restoreVolume({ generation: 3 }, moved, version).binding?.nodeId, "n1");
    });
  }

  it("follows a move that only a node's report shows", () => {
    const clusters = [createCluster(new SimRandom(1))];
    const nodes = [2, 1].map((generation, at) => ({
      ...createNode(new SimRandom(1), `n${at + 2}`),
      inventory: { volumes: [{ id: "v", localName: "data", generation }] },
    }));
    const { restored } = restoreRows({ clusters, volumes: [VOLUME] }, { clusters, nodes }, 10);
    const row = restored.get("volumes")?.value[0] as VolumeRow;
    assert.equal(row.binding?.nodeId, "n2");
  });
});

describe("the restore of a volume with an unfinished operation", () => {
  it("repeats the snapshot's deletion only if it is still pending", () => {
    assert.equal(restoreVolume({ removing: true }, undefined), undefined);
    assert.equal(restoreVolume({ removing: true }, { data: "required" }).removing, undefined);
    assert.equal(restoreVolume({ removing: true }, { removing: true }).removing, true);
  });

  it("stops a move, because the restored tasks may write to its source", () => {
    const moving = { hold: { id: "m" }, transfer: { id: "m", kind: "move", phase: "copying" } };
    const { transfer, hold } = restoreVolume(moving, moving);
    assert.deepEqual([transfer?.phase, hold], ["failed", undefined]);
  });

  it("keeps the hold of a backup only while that backup still runs", () => {
    const running = { hold: { id: "b" }, backup: { job: { id: "b", kind: "backup" } } };
    assert.deepEqual(restoreVolume(running, running).hold, { id: "b" });
    const { backup, hold } = restoreVolume(running, { backup: { savedAt: 7 } });
    assert.deepEqual([backup, hold], [{ savedAt: 7 }, undefined]);
  });
});
