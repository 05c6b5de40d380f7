import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CowTree } from "../../../../../src/lib/util/collections/cow-tree.ts";
import type {
  ControlRequest,
  ServiceSpec,
  VolumeInventory,
  VolumeRow,
} from "../../../../../src/model/workload/index.ts";
import { Transaction } from "../../../../../src/workloads/orchestrator/control/transaction.ts";
import {
  isDataDeleted,
  recreateVolume,
  releaseServiceVolumes,
  removeVolume,
  retainServiceVolumes,
  warnAboutDeletedVolumes,
} from "../../../../../src/workloads/orchestrator/control/volumes/remove.ts";
import { FakeSwarm } from "../support/fake-swarm.ts";

const place = (nodeId: string) => ({ nodeId, agentId: nodeId, hostname: nodeId });
const on = (nodeId: string) => ({ binding: { ...place(nodeId), index: 1 } });
const copies = (...nodeIds: string[]) => ({
  staleCopies: nodeIds.map((nodeId) => ({ ...place(nodeId), since: 0 })),
});

const SPEC = { Name: "data", LocalName: "data", Labels: {} };
const BIND_MOUNT = { spec: { ...SPEC, HostPath: "data" } };
const HELD = { hold: { id: "h", reason: "a backup" } };
const VOLUMES = [{ localName: "data" }];
const NODES: Readonly<Record<string, VolumeInventory>> = {
  full: { volumes: VOLUMES, writers: [{ localName: "other", container: "cache" }] },
  busy: { volumes: VOLUMES, writers: [{ localName: "data", container: "legacy" }] },
  empty: { volumes: [{ localName: "vol" }] },
};
const CLAIM = {
  TaskTemplate: { ForceUpdate: 0, Volumes: [{ Name: "v", Persistent: { Name: "data" } }] },
};

/** Returns a swarm without controllers, whose volume `data` has the ID `vol1`. */
async function createSwarm(
  fields: Partial<VolumeRow>,
  nodeIds = Object.keys(NODES),
): Promise<FakeSwarm> {
  const swarm = new FakeSwarm();
  await swarm[Symbol.asyncDispose]();
  swarm.raiseVersion();
  for (const nodeId of nodeIds)
    swarm.addNode(nodeId, NODES[nodeId] && { inventory: NODES[nodeId] });
  swarm.write([{ table: "volumes", seen: 0, put: { id: "vol1", spec: SPEC, ...fields } }]);
  return swarm;
}

/** Returns the nodes that must now delete data, followed by any warnings. */
function remove({ context }: Pick<FakeSwarm, "context">, target: string, force?: boolean): string {
  const tx = new Transaction(context);
  const { warnings = [] } = removeVolume(tx, { target, force } as ControlRequest<"Volume.Remove">);
  const row = tx.view.volumes.get("vol1");
  if (row === undefined) return "row deleted";
  const marked = row.staleCopies?.filter(({ removing }) => removing).map(({ nodeId }) => nodeId);
  return [row.removing ? `all from ${row.binding?.nodeId}` : `copy on ${marked}`, ...warnings].join(
    "; ",
  );
}

describe("removing a volume", () => {
  const owner = (Kind: string, more: object = {}): Partial<VolumeRow> => ({
    spec: { ...SPEC, Owner: { FrontEnd: "kubernetes", Kind, Name: "db" }, ...more },
  });
  const exporting = (nodeId: string, phase: "copying" | "done"): Partial<VolumeRow> => ({
    ...on("busy"),
    ...copies("full"),
    transfer: { id: "t", kind: "export", phase, stopsTasks: false, staleCopy: place(nodeId) },
  });
  const LOST = { ...on("empty"), ...copies("full") };

  for (const [title, fields, target, expected] of [
    ["drops an unbound row", {}, "data", "row deleted"],
    [
      "never deletes a bind mount's directory",
      { ...on("busy"), ...BIND_MOUNT },
      "data",
      "row deleted",
    ],
    [
      "waits for the node with the data",
      { ...on("full"), ...copies("full") },
      "data@full",
      "all from full",
    ],
    ["waits for an unbound volume's stale copy", copies("full"), "data", "all from full"],
    [
      "can be repeated",
      { ...LOST, ...owner("PersistentVolumeClaim"), removing: true },
      "data@empty",
      "all from empty",
    ],
    [
      "accepts the volume of a deleted PersistentVolume",
      owner("PersistentVolume"),
      "data",
      "row deleted",
    ],
    ["deletes the last copy if no node is named", LOST, "data", "all from empty"],
    [
      "ignores stale copies without data",
      { ...on("lost"), ...copies("empty", "gone") },
      "data@lost",
      "all from lost",
    ],
    [
      "ignores a copy that is being deleted",
      { ...LOST, staleCopies: [{ ...place("full"), since: 0, removing: true }] },
      "data@empty",
      "all from empty",
    ],
    ["marks only the named copy", copies("full", "busy"), "data@full", "copy on full"],
    [
      "drops the entry of a deleted copy",
      { ...on("gone"), ...copies("empty") },
      "data@empty",
      "copy on empty",
    ],
    [
      "deletes a copy after its export",
      { ...exporting("full", "done"), ...HELD },
      "data@full",
      "copy on full",
    ],
    [
      "deletes a copy during another's export",
      exporting("empty", "copying"),
      "data@full",
      "copy on full",
    ],
  ] as const)
    it(title, async () => assert.equal(remove(await createSwarm(fields), target), expected));

  for (const [title, fields, target, error] of [
    ["an unknown name", {}, "other", /not found/],
    ["an unmanaged volume", {}, "vol@empty", /is unmanaged/],
    ["an ID prefix that is also a name", {}, "vol", /ambiguous/],
    [
      "a claim's volume",
      owner("PersistentVolumeClaim", { Namespace: "shop" }),
      "data",
      /delete pvc --namespace shop db/,
    ],
    ["a held volume", HELD, "data", /held for a backup/],
    ["lost data whose last copy is elsewhere", LOST, "data@empty", /would also delete data@full/],
    ["a copy on a removed node", copies("gone"), "data@gone", /is a stale copy/],
    [
      "a copy that is being exported",
      exporting("full", "copying"),
      "data@full",
      /unfinished export/,
    ],
  ] as const)
    it(`refuses ${title}, even with force`, async () => {
      const swarm = await createSwarm(fields);
      assert.throws(() => remove(swarm, target, true), error);
    });

  for (const [title, fields, target, result] of [
    ["the last copy of lost data", LOST, "data@full", /^copy on full$/],
    [
      "the last copy of a removed node's data",
      { ...LOST, ...on("gone") },
      "data@full",
      /^copy on full$/,
    ],
    ["data that an outside container uses", on("busy"), "data", /^all from busy; container legacy/],
    [
      "a copy that an outside container uses",
      copies("busy"),
      "data@busy",
      /^copy on busy; container legacy/,
    ],
  ] as const)
    it(`requires force for ${title}`, async () => {
      const swarm = await createSwarm(fields);
      assert.throws(() => remove(swarm, target), /--force/);
      assert.match(remove(swarm, target, true), result);
    });

  it("refuses unmanaged data that has the name of a deleted copy", async () => {
    const swarm = await createSwarm(copies("n1"));
    swarm.addNode("n1", { inventory: { volumes: [{ localName: "newer", name: "data" }] } });
    assert.throws(() => remove(swarm, "data@n1"), /newer on n1 is unmanaged/);
  });

  it("refuses while a service or a PersistentVolume refers to it", async () => {
    const swarm = await createSwarm(owner("PersistentVolume"));
    swarm.addService("db", CLAIM);
    assert.throws(() => remove(swarm, "data", true), /in use by service db/);
    const resources = new CowTree<object>();
    resources.set("PersistentVolume//db", {});
    const view = { ...swarm.view, resources: resources.freeze() } as FakeSwarm["view"];
    assert.throws(
      () => remove({ context: { ...swarm.context, view: () => view } }, "data"),
      /delete pv db/,
    );
  });
});

describe("removing a service", () => {
  async function release(fields: Partial<VolumeRow>, others: string[] = []): Promise<unknown> {
    const swarm = await createSwarm({ data: "required", ...fields });
    for (const name of ["db", ...others]) swarm.addService(name, CLAIM);
    const tx = new Transaction(swarm.context);
    releaseServiceVolumes(tx, swarm.service("db"));
    return tx.view.volumes.get("vol1")?.data;
  }

  it("makes its volumes removable, and forgets its directories", async () => {
    assert.equal(await release(on("full")), "removable");
    assert.equal(await release({ ...on("full"), ...BIND_MOUNT }), undefined);
  });

  it("keeps a volume marked as required if it is shared, missing or busy", async () => {
    assert.equal(await release(on("full"), ["reader"]), "required");
    for (const fields of [
      BIND_MOUNT,
      on("empty"),
      on("gone"),
      { ...on("full"), ...HELD },
      { ...on("full"), removing: true },
    ])
      assert.equal(await release(fields), "required");
  });
});

describe("a volume that was deleted through Docker", () => {
  const DELETED = { ...on("empty"), data: "removable" } as const;

  async function isDeleted(fields: Partial<VolumeRow>, nodeIds?: string[]): Promise<boolean> {
    const { view } = await createSwarm(fields, nodeIds);
    return isDataDeleted(view, view.volumes.get("vol1") ?? assert.fail());
  }

  it("is recognized if it was removable and its node lacks it", async () => {
    assert.equal(await isDeleted(DELETED), true);
    for (const change of [
      { removing: true },
      { data: "required" },
      on("full"),
      on("gone"),
    ] as const)
      assert.equal(await isDeleted({ ...DELETED, ...change }), false);
  });

  it("is recognized without a binding if it had data and no node has any", async () => {
    assert.equal(await isDeleted({ generation: 1 }, ["empty", "old"]), true);
    assert.equal(await isDeleted({ generation: 1 }), false);
    for (const fields of [{}, { generation: 1, ...copies("gone") }])
      assert.equal(await isDeleted(fields, ["empty"]), false);
  });

  it("causes a warning for a new service that mounts it, with the way to a backup", async () => {
    const warn = async (fields: Partial<VolumeRow>, Source = "data"): Promise<string> => {
      const { view } = await createSwarm({ ...DELETED, ...fields });
      const spec = { Name: "db", TaskTemplate: { ContainerSpec: { Mounts: [{ Source }] } } };
      return warnAboutDeletedVolumes(view, spec as unknown as ServiceSpec).join();
    };
    assert.match(await warn({ service: "other" }), /starts empty$/);
    assert.match(
      await warn({ service: "db", backup: { savedAt: 1 } }, "{{.Service.Name}}"),
      /restore --force data$/,
    );
    assert.deepEqual([await warn({}), await warn({ service: "db", ...on("full") })], ["", ""]);
  });
});

describe("creating a volume again while it is being removed", () => {
  async function recreate(fields: Partial<VolumeRow>, spec = SPEC) {
    const swarm = await createSwarm({ ...on("current"), removing: true, ...fields }, ["older"]);
    const { description = assert.fail() } = swarm.view.nodes.get("older") ?? {};
    swarm.addNode("current", { description: { ...description, ReportsVolumes: true } });
    const tx = new Transaction(swarm.context);
    recreateVolume(tx, tx.view.volumes.get("vol1") ?? assert.fail(), spec);
    return tx.view.volumes.get("vol1") ?? assert.fail();
  }

  it("starts a new generation, and leaves the old data for its node to delete", async () => {
    const { binding, generation, staleCopies } = await recreate({});
    assert.deepEqual([binding, generation, staleCopies?.[0]?.removing], [undefined, 1, true]);
  });

  it("is refused if a node could no longer find or delete the old data", async () => {
    await assert.rejects(recreate({}, { ...SPEC, LocalName: "renamed" }), /is being removed/);
    await assert.rejects(recreate(copies("older")), /is being removed/);
  });
});

describe("replacing a service in one transaction", () => {
  for (const data of ["required", "removable"] as const)
    it(`leaves its ${data} volume ${data}`, async () => {
      const swarm = await createSwarm({ ...on("full"), data });
      swarm.addService("db", CLAIM);
      const tx = new Transaction(swarm.context);
      releaseServiceVolumes(tx, swarm.service("db"));
      retainServiceVolumes(tx, swarm.service("db"));
      assert.equal(tx.view.volumes.get("vol1")?.data, data);
    });
});
