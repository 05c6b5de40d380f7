import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { encodeError, explain } from "../../../../src/model/index.ts";
import type { AnyKubeObject } from "../../../../src/model/kubernetes/index.ts";
import {
  findMountAdoption,
  formatDiskRecord,
  listRequiredMounts,
  parseDiskRecord,
  type TaskRow,
} from "../../../../src/model/workload/index.ts";
import {
  listRows,
  recordVolumeDirectory,
} from "../../../../src/workloads/orchestrator/control/index.ts";
import { checkLabels } from "../../../../src/workloads/orchestrator/control/services/labels.ts";
import {
  checkRequiredMounts,
  listRequiredMountWarnings,
} from "../../../../src/workloads/orchestrator/kubernetes/registry/required-mounts.ts";
import { isSlowToStart } from "../../../../src/workloads/orchestrator/plan/slow-start.ts";
import { bind, VolumeSwarm } from "./support/volume-swarm.ts";

const LABEL = "kvorum.volumes.mounts";
const ON_H2 = { labels: { [LABEL]: "/srv" }, constraints: ["node.hostname==h2"] };

function getTask(swarm: VolumeSwarm): TaskRow {
  const [task = assert.fail(), ...others] = listRows(swarm.view.tasks);
  assert.deepEqual(others, []);
  return task;
}

function findAdoption(swarm: VolumeSwarm, host: string, point = "/srv") {
  const node = swarm.view.nodes.get(swarm.findNodeId(host) ?? "");
  return findMountAdoption(node?.spec.Labels ?? {}, point);
}

describe("the label that declares mount points", () => {
  it("is refused with the cause if it is malformed", async () => {
    await using swarm = await VolumeSwarm.create();
    for (const [value, cause] of [
      ["", /expected mount points/],
      ["/srv,", /expected mount points/],
      ["./data", /"\.\/data" must be an absolute path/],
      ["/srv/../etc", /without "\.\."/],
      ["/srv /mnt", /separated by commas/],
      ["/srv:/data", /only paths on the host/],
      [Array(33).fill("/srv").join(), /at most 32/],
    ] as const)
      await assert.rejects(swarm.deploy("db", { labels: { [LABEL]: value } }), cause);
  });

  it("is ignored if an earlier release has stored a malformed value", async () => {
    await using swarm = await VolumeSwarm.create();
    const Labels = { [LABEL]: "yes" };
    swarm.addService("db", { Labels });
    assert.deepEqual(checkLabels(swarm.service("db").spec, 0, Labels), []);
    assert.deepEqual(listRequiredMounts(Labels), []);
  });

  it("causes a warning if it is set on the container instead of the service", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("db", { containerLabels: ON_H2.labels });
    assert.match(JSON.stringify(swarm.applied), /no effect on a container/);
  });

  it("reaches an existing task when it is added, changed or removed", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("db", {});
    await swarm.run(500);
    const { id } = getTask(swarm);
    for (const [at, points] of [["/srv"], ["/srv", "/mnt/nfs"], []].entries()) {
      await swarm.deploy("db", { labels: points.length > 0 ? { [LABEL]: points.join(", ") } : {} });
      await swarm.run(500);
      const task = getTask(swarm);
      const actual = [task.id, task.edits, listRequiredMounts(task.serviceLabels)];
      assert.deepEqual(actual, [id, at + 1, points]);
    }
  });

  it("causes a task that waits for a mount to be reported immediately", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("db", ON_H2);
    await swarm.run(500);
    const task = getTask(swarm);
    const error = explain("mount-missing", { text: "/srv", node: "h2", label: LABEL });
    const status = { ...task.status, state: "preparing" as const, ...encodeError(error) };
    assert.equal(isSlowToStart({ ...task, status }, swarm.clock.wall()), true);
  });
});

describe("the annotation that declares a pod's mount points", () => {
  const buildDeployment = (value: string) => {
    const labels = { app: "db" };
    const metadata = { labels, annotations: { [LABEL]: value } };
    const template = { metadata, spec: { containers: [{ name: "main", image: "db:1" }] } };
    return { spec: { selector: { matchLabels: labels }, template } };
  };
  const toObject = (fields: object) =>
    ({ kind: "Deployment", metadata: { name: "db" }, ...fields }) as AnyKubeObject;

  it("reaches the pod's task", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.apply("Deployment", "db", buildDeployment("/srv"));
    await swarm.run(500);
    assert.deepEqual(listRequiredMounts(getTask(swarm).serviceLabels), ["/srv"]);
  });

  it("is refused if it is malformed, unless it is already stored", () => {
    const object = toObject(buildDeployment("srv"));
    assert.throws(() => checkRequiredMounts(object, undefined), /"srv" must be an absolute path/);
    assert.doesNotThrow(() => checkRequiredMounts(object, object));
  });

  it("causes a warning on the workload itself", () => {
    const object = toObject({ metadata: { name: "db", annotations: ON_H2.labels } });
    assert.match(listRequiredMountWarnings(object).join(), /move it to the pod template/);
    assert.deepEqual(listRequiredMountWarnings(toObject(buildDeployment("/srv"))), []);
  });
});

describe("the adoption of a mount point", () => {
  it("reaches only the node of the waiting task, and creates no volume", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("db", { ...ON_H2, mounts: [bind("/srv")] });
    await swarm.run(500);
    await swarm.control("Volume.Adopt", { targets: ["/srv/"] });
    const first = findAdoption(swarm, "h2") ?? assert.fail();
    await swarm.control("Volume.Adopt", { targets: ["/srv@h2"], empty: true });
    assert.equal(first.allowsUnmounted, false);
    assert.deepEqual(findAdoption(swarm, "h2"), { at: first.at + 1, allowsUnmounted: true });
    assert.equal(findAdoption(swarm, "h1") ?? findAdoption(swarm, "h2", "/mnt"), undefined);
    assert.deepEqual([getTask(swarm).edits, swarm.ls()], [2, []]);
  });

  it("needs a node if the service runs on several", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("db", { labels: ON_H2.labels, isGlobal: true });
    await swarm.run(500);
    await assert.rejects(swarm.control("Volume.Adopt", { targets: ["/srv"] }), /with --node/);
  });

  it("does not take a directory of the same path from another node", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("db", { ...ON_H2, project: "shop", mounts: [bind("/srv")] });
    await swarm.run(500);
    await swarm.control("Volume.Adopt", { targets: ["/srv@h3"] });
    assert.notEqual(findAdoption(swarm, "h3"), undefined);
    assert.deepEqual(swarm.ls(), ["/srv h2 in-use"]);
  });

  it("with --empty, also ends the wait of the volumes on that disk", async () => {
    await using swarm = await VolumeSwarm.create();
    await swarm.deploy("db", { ...ON_H2, project: "shop", mounts: [bind("/srv/pg")] });
    await swarm.run(500);
    const getRow = () => listRows(swarm.view.volumes)[0] ?? assert.fail();
    await recordVolumeDirectory(swarm.context, swarm.findNodeId("h2") ?? "", {
      volumeId: getRow().id,
      directoryId: formatDiskRecord(getRow(), "/srv"),
    });
    const result = await swarm.control("Volume.Adopt", { targets: ["/srv@h2"], empty: true });
    assert.match(JSON.stringify(result), /mounting it later hides/);
    assert.equal(parseDiskRecord(getRow()), "/");
  });
});
