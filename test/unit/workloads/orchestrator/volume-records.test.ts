import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import {
  getAnonymousVolumeName,
  type TaskRow,
  type VolumeRequest,
} from "../../../../src/model/workload/index.ts";
import {
  judgeVolumeRequest,
  listRows,
} from "../../../../src/workloads/orchestrator/control/index.ts";
import {
  omitStoreMetadata,
  shouldTaskRun,
} from "../../../../src/workloads/orchestrator/plan/index.ts";
import {
  buildStatefulSet,
  type DeployOptions,
  VolumeSwarm,
  volume,
} from "./support/volume-swarm.ts";

const SWARM: DeployOptions = { mounts: [volume("data")] };
const KINDS = { "a Swarm service": SWARM, "a project": { ...SWARM, project: "shop" } };

function getTask({ view }: VolumeSwarm): TaskRow {
  return listRows(view.tasks).find(shouldTaskRun) ?? assert.fail("no task");
}

async function ask(
  swarm: VolumeSwarm,
  action: VolumeRequest["action"],
  task = getTask(swarm),
  mount: Partial<VolumeRequest> = {},
) {
  const request = { action, taskId: task.id, localName: "data", ...mount };
  return (await judgeVolumeRequest(swarm.context, task.nodeId, request)).kind;
}

/** Returns a swarm in which `db` is assigned, but has not started. */
async function assign(options: DeployOptions): Promise<VolumeSwarm> {
  const swarm = await VolumeSwarm.create();
  swarm.hasImages = false;
  await swarm.deploy("db", options);
  await swarm.run(200);
  return swarm;
}

async function resume(swarm: VolumeSwarm): Promise<void> {
  swarm.electLeader();
  swarm.restartControllers();
  await swarm.run(500);
}

for (const [kind, options] of Object.entries(KINDS))
  describe(`the volume of ${kind}`, () => {
    it("may be created only until its first use, even after a restore", async () => {
      await using swarm = await assign(options);
      const snapshot = swarm.save();
      assert.equal(await ask(swarm, "create"), "granted");
      assert.equal(await ask(swarm, "use"), "granted");
      assert.equal(await ask(swarm, "create"), "missing");
      swarm.restore(snapshot);
      assert.equal(await ask(swarm, "create"), "missing");
    });

    it("is recorded apart from the task's other mounts", async () => {
      await using swarm = await assign({
        ...options,
        mounts: [{ ...volume("logs"), Target: "/logs" }, volume("data")],
      });
      await ask(swarm, "use");
      assert.equal(await ask(swarm, "create"), "missing");
      assert.equal(await ask(swarm, "create", getTask(swarm), { localName: "logs" }), "granted");
      assert.equal(await ask(swarm, "use", getTask(swarm), { localName: "untracked" }), "granted");
    });

    it("is not created on a second node", async () => {
      await using swarm = await assign(options);
      await ask(swarm, "use");
      const task = getTask(swarm);
      const other =
        listRows(swarm.view.nodes).find(({ id }) => id !== task.nodeId) ?? assert.fail();
      const moved = { ...task, nodeId: other.id };
      swarm.write([{ table: "tasks", seen: undefined, put: omitStoreMetadata(moved) }]);
      assert.equal(await ask(swarm, "create", moved), "elsewhere");
    });

    it("is not granted by a leader that can no longer commit", async (t) => {
      await using swarm = await assign(options);
      const error = new KvorumError("leadership-lost", "deposed");
      t.mock.method(swarm.context, "write", () => Promise.reject(error));
      await assert.rejects(ask(swarm, "create"), error);
    });

    it("is not granted to a task that is stopped while it asks", async () => {
      await using swarm = await assign(options);
      const put = { ...omitStoreMetadata(getTask(swarm)), desiredState: "shutdown" } as const;
      const verdict = ask(swarm, "create");
      swarm.write([{ table: "tasks", seen: undefined, put }]);
      await assert.rejects(verdict, { code: "unavailable" });
    });

    it("keeps its node if the snapshot has the task on another, still unused", async () => {
      await using swarm = await assign(options);
      const snapshot = swarm.save();
      const other = getTask(swarm).nodeId.startsWith("h1") ? "h2" : "h1";
      await swarm.control("Service.Remove", { target: "db" });
      await swarm.run(200);
      swarm.disks.clear();
      await swarm.run(200);
      swarm.hasImages = true;
      await swarm.deploy("db", { ...options, constraints: [`node.hostname==${other}`] });
      await swarm.run(500);
      assert.equal(swarm.hosts("db"), other, swarm.pending());
      swarm.restore(snapshot);
      await resume(swarm);
      assert.equal(swarm.hosts("db"), other, swarm.pending());
    });

    it("is awaited if it was pruned after a restore to before its service", async () => {
      await using swarm = await VolumeSwarm.create();
      const snapshot = swarm.save();
      await swarm.deploy("db", options);
      await swarm.run(500);
      swarm.restore(snapshot);
      await resume(swarm);
      swarm.disks.clear();
      await swarm.run(200);
      await swarm.deploy("db", options);
      await swarm.run(500);
      assert.match(swarm.pending(), /data is missing on node/);
    });
  });

describe("the record of a volume", () => {
  it("does not bind another replica to its node", async () => {
    await using swarm = await assign({ ...SWARM, replicas: 2 });
    for (const task of listRows(swarm.view.tasks))
      assert.equal(await ask(swarm, "use", task), "granted");
    assert.equal(swarm.view.volumes.size, 2);
  });

  it("is written for an image's volume that the service does not know yet", async () => {
    await using swarm = await assign({ project: "shop" });
    const task = getTask(swarm);
    const mount = { localName: getAnonymousVolumeName(task, "/db"), imagePath: "/db" };
    await ask(swarm, "use", task, mount);
    assert.equal(await ask(swarm, "create", task, mount), "missing");
  });

  it("is written once if two replicas start together", async () => {
    await using swarm = await assign({ ...SWARM, replicas: 2, constraints: ["node.hostname==h1"] });
    await Promise.all(listRows(swarm.view.tasks).map((task) => ask(swarm, "use", task)));
    const slots = listRows(swarm.view.volumes).map((row) => row.slots?.toSorted());
    assert.deepEqual(slots, [["db.1", "db.2"]]);
  });

  it("is not written for a task that is stopping, or for another node's task", async () => {
    await using swarm = await assign(SWARM);
    const task = getTask(swarm);
    const nodeId = listRows(swarm.view.nodes).find(({ id }) => id !== task.nodeId)?.id ?? "";
    await assert.rejects(ask(swarm, "use", { ...task, nodeId }), /no longer run/);
    const put = { ...omitStoreMetadata(task), desiredState: "shutdown" } as const;
    swarm.write([{ table: "tasks", seen: undefined, put }]);
    await assert.rejects(ask(swarm, "use", task), /no longer run/);
  });

  it("overrules a task that is on the wrong node", async () => {
    await using swarm = await assign(SWARM);
    const task = getTask(swarm);
    await ask(swarm, "use");
    const nodeId = listRows(swarm.view.nodes).find(({ id }) => id !== task.nodeId)?.id ?? "";
    swarm.write([{ table: "tasks", seen: undefined, put: { ...omitStoreMetadata(task), nodeId } }]);
    assert.equal(await ask(swarm, "create"), "elsewhere");
    await resume(swarm);
    assert.equal(getTask(swarm).nodeId, task.nodeId);
  });

  it("gains the slots of an earlier release, even scaled down, and no task restarts", async () => {
    await using swarm = await VolumeSwarm.create();
    for (const replicas of [2, 1]) {
      await swarm.deploy("db", { ...SWARM, replicas });
      await swarm.run(500);
    }
    const { id } = getTask(swarm);
    for (const { slots: _slots, ...row } of listRows(swarm.view.volumes))
      swarm.write([{ table: "volumes", seen: undefined, put: omitStoreMetadata(row) }]);
    await resume(swarm);
    const slots = listRows(swarm.view.volumes).flatMap((row) => row.slots);
    assert.deepEqual([slots.sort(), getTask(swarm).id], [["db.1", "db.2"], id]);
  });

  it("does not call back a slot that has moved while it was exempt from pinning", async () => {
    await using swarm = await VolumeSwarm.create();
    const steps = [
      ["h1", "data"],
      ["h2", "cache"],
      ["h2", "data"],
    ] as const;
    for (const [host, label] of steps) {
      const labels = { "kvorum.volumes": label };
      // Both hosts count in one place, as on a shared file system.
      if (host === "h2") swarm.disks.set("h2", swarm.disk("h1"));
      await swarm.deploy("db", { ...SWARM, labels, constraints: [`node.hostname==${host}`] });
      await swarm.run(500);
      assert.equal(swarm.hosts("db"), host);
    }
  });

  it("outlives a claim that a restore removes, so that the next one waits for pruned data", async () => {
    await using swarm = await VolumeSwarm.create();
    const snapshot = swarm.save();
    swarm.apply("StatefulSet", "set", buildStatefulSet(1));
    await swarm.run(500);
    swarm.restore(snapshot);
    await resume(swarm);
    swarm.disks.clear();
    await swarm.run(200);
    swarm.apply("StatefulSet", "set", buildStatefulSet(1));
    await swarm.run(500);
    assert.match(swarm.ls().join(), /^default\/data-set-0 h\d missing$/);
  });
});
