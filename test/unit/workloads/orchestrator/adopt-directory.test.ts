import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { encodeError, explain } from "../../../../src/model/index.ts";
import {
  findMountAdoption,
  formatDiskRecord,
  type TaskRow,
} from "../../../../src/model/workload/index.ts";
import {
  listRows,
  recordVolumeDirectory,
} from "../../../../src/workloads/orchestrator/control/index.ts";
import { omitStoreMetadata } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { isSlowToStart } from "../../../../src/workloads/orchestrator/plan/slow-start.ts";
import { bind, VolumeSwarm } from "./support/volume-swarm.ts";

const ON_H2 = { constraints: ["node.hostname==h2"], mounts: [bind("/srv")] };
const FORMER_LABEL = { "kvorum.volumes.mounts": "/srv" };

function getTask(swarm: VolumeSwarm): TaskRow {
  const [task = assert.fail(), ...others] = listRows(swarm.view.tasks);
  assert.deepEqual(others, []);
  return task;
}

function findAdoption(swarm: VolumeSwarm, host: string, path = "/srv"): number {
  const node = swarm.view.nodes.get(swarm.findNodeId(host) ?? "");
  return findMountAdoption(node?.spec.Labels ?? {}, path);
}

function withWait(task: TaskRow, text: string): TaskRow {
  const error = encodeError(explain("directory-missing", { text, node: "h2" }));
  return { ...task, status: { ...task.status, state: "preparing", ...error } };
}

describe("the label that declared mount points in 0.8.0", () => {
  it("replaces no task when it stays or is removed", async () => {
    await using swarm = await VolumeSwarm.create();
    const ids = new Set<string>();
    for (const labels of [FORMER_LABEL, FORMER_LABEL, {}]) {
      await swarm.deploy("db", { ...ON_H2, project: "shop", labels });
      await swarm.run(500);
      ids.add(getTask(swarm).id);
    }
    assert.equal(ids.size, 1);
  });

  it("replaces no pod when it leaves the pod's service", async () => {
    await using swarm = await VolumeSwarm.create();
    const labels = { app: "db" };
    const metadata = { labels, annotations: FORMER_LABEL };
    const template = { metadata, spec: { containers: [{ name: "main", image: "db:1" }] } };
    swarm.apply("Deployment", "db", { spec: { selector: { matchLabels: labels }, template } });
    await swarm.run(500);
    const { id, serviceId } = getTask(swarm);
    swarm.setService(serviceId, { Labels: FORMER_LABEL });
    await swarm.run(500);
    assert.equal(getTask(swarm).id, id);
  });
});

describe("a task that waits for a disk", () => {
  it("is reported immediately", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("db", ON_H2);
    await swarm.run(500);
    assert.equal(isSlowToStart(withWait(getTask(swarm), "/srv"), swarm.clock.wall()), true);
  });
});

describe("the adoption of a directory that does not pin", () => {
  it("reaches only the node of the waiting task, and creates no volume", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("db", ON_H2);
    await swarm.run(500);
    await swarm.control("Volume.Adopt", { targets: ["/srv/"] });
    const first = findAdoption(swarm, "h2");
    await swarm.control("Volume.Adopt", { targets: ["/srv@h2"] });
    assert.ok(first > 0 && findAdoption(swarm, "h2") > first);
    assert.equal(findAdoption(swarm, "h1") + findAdoption(swarm, "h2", "/mnt"), 0);
    assert.deepEqual([getTask(swarm).edits, swarm.ls()], [2, []]);
  });

  it("needs a node if its services run on several", async () => {
    await using swarm = await VolumeSwarm.create();
    for (const host of ["h1", "h2"])
      await swarm.deploy(`on-${host}`, { ...ON_H2, constraints: [`node.hostname==${host}`] });
    await swarm.run(500);
    await assert.rejects(swarm.control("Volume.Adopt", { targets: ["/srv"] }), /with --node/);
  });

  it("finds the source of a template in the message of the waiting task", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("db", { ...ON_H2, mounts: [bind("/srv/{{.Task.Slot}}")] });
    await swarm.run(500);
    const put = omitStoreMetadata(withWait(getTask(swarm), "/srv/1"));
    swarm.write([{ table: "tasks", seen: undefined, put }]);
    await swarm.control("Volume.Adopt", { targets: ["/srv/1@h2"] });
    assert.ok(findAdoption(swarm, "h2", "/srv/1") > 0);
  });

  it("does not take a directory of the same path from another node", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("db", { ...ON_H2, project: "shop" });
    await swarm.deploy("web", { ...ON_H2, constraints: ["node.hostname==h3"] });
    await swarm.run(500);
    await swarm.control("Volume.Adopt", { targets: ["/srv@h3"] });
    assert.ok(findAdoption(swarm, "h3") > 0);
    assert.deepEqual(swarm.ls(), ["/srv h2 in-use"]);
  });
});

describe("the adoption of a volume on its own node", () => {
  for (const request of [
    { targets: ["/srv@h2"] },
    { targets: ["/srv"], node: "h2" },
    { targets: ["/srv@h2"], empty: true },
  ])
    it(`clears the record of its disk, and labels no node: ${JSON.stringify(request)}`, async () => {
      await using swarm = await VolumeSwarm.create();
      await swarm.deploy("db", { ...ON_H2, project: "shop" });
      await swarm.run(500);
      const getRow = () => listRows(swarm.view.volumes)[0] ?? assert.fail();
      await recordVolumeDirectory(swarm.context, swarm.findNodeId("h2") ?? "", {
        volumeId: getRow().id,
        directoryId: formatDiskRecord(getRow(), "/srv"),
      });
      await swarm.control("Volume.Adopt", request);
      assert.deepEqual([getRow().directoryId, findAdoption(swarm, "h2")], [undefined, 0]);
    });
});
