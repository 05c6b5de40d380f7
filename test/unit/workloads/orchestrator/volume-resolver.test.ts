import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { listRows } from "../../../../src/workloads/orchestrator/control/index.ts";
import { findVolume } from "../../../../src/workloads/orchestrator/control/volumes/references.ts";
import {
  findLastNode,
  omitStoreMetadata,
} from "../../../../src/workloads/orchestrator/plan/index.ts";
import { type DeployOptions, VolumeSwarm, volume } from "./support/volume-swarm.ts";
import { explain } from "./support/workloads.ts";

const SWARM: DeployOptions = { mounts: [volume("data")] };
const PROJECT: DeployOptions = { ...SWARM, project: "shop" };

async function deploy(swarm: VolumeSwarm, options: DeployOptions, name = "db"): Promise<string> {
  await swarm.deploy(name, options);
  await swarm.run(500);
  return swarm.hosts(name);
}

/** Switches a host off, and allows its tasks to start elsewhere without their data. */
async function loseHost(swarm: VolumeSwarm, host: string): Promise<void> {
  swarm.setPower(host, false);
  swarm.counts.clear();
  await swarm.run(1_000);
}

describe("the volume resolver", () => {
  it("records the volume of a slot that was scaled down before volumes had rows", async () => {
    await using swarm = await VolumeSwarm.create();
    const host = await deploy(swarm, SWARM);
    await deploy(swarm, { ...SWARM, replicas: 0 });
    swarm.write([{ table: "volumes", seen: undefined, delete: findVolume(swarm.view, "data").id }]);
    swarm.electLeader();
    await swarm.run(500);
    const { binding, slots, data } = findVolume(swarm.view, "data");
    assert.deepEqual([binding?.hostname, slots, data], [host, ["db.1"], "required"]);
    await assert.rejects(
      swarm.control("Volume.Remove", { target: "data" }),
      /in use by service db/,
    );
  });

  it("pins a new slot to the node of a task that the same plan has assigned", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.hasImages = false;
    await deploy(swarm, SWARM);
    const [task = assert.fail()] = listRows(swarm.view.tasks);
    const planned = { ...task, createIndex: 0, modifyIndex: 0 };
    const node = findLastNode(swarm.service(task.serviceId), 1, [planned], () => undefined);
    assert.equal(node?.nodeId, task.nodeId);
  });

  it("keeps a slot on its node if a second row of the same name lists it", async () => {
    await using swarm = await VolumeSwarm.create();
    const host = await deploy(swarm, SWARM);
    const row = omitStoreMetadata(findVolume(swarm.view, "data"));
    const binding = { nodeId: "far", agentId: "far", hostname: "far", index: swarm.view.index };
    const put = { ...row, id: "second", spec: { ...row.spec, Name: "data@far" }, binding };
    swarm.write([{ table: "volumes", seen: undefined, put }]);
    assert.equal(await deploy(swarm, { ...SWARM, image: "app:2" }), host);
    assert.deepEqual(findVolume(swarm.view, "second").slots, []);
  });
});

describe("a slot that is released during a stalled update", () => {
  const kinds = {
    "a Swarm volume": SWARM,
    "a project's volume": PROJECT,
    "an external volume": { ...PROJECT, external: ["data"] },
    "an anonymous volume": { ...PROJECT, mounts: [volume("")] },
  };
  for (const [kind, options] of Object.entries(kinds))
    it(`starts once with ${kind}`, async () => {
      await using swarm = await VolumeSwarm.create();
      const lost = await deploy(swarm, options);
      await loseHost(swarm, lost);
      await deploy(swarm, { ...options, image: "app:2" });
      await swarm.control("Service.Release", { target: "db" });
      const started = new Set<string>();
      await swarm.run(1_000, () => {
        for (const { id, nodeId } of listRows(swarm.view.tasks))
          if (nodeId !== "" && !nodeId.startsWith(lost)) started.add(id);
      });
      const holders = ["h1", "h2", "h3"].filter((host) => swarm.disk(host).size > 0);
      assert.deepEqual(holders, [lost, swarm.hosts("db")].sort());
      assert.equal(started.size, 1);
    });
});

describe("a project whose volume is on a node that is down", () => {
  it("gets a new volume after down -v, and loses the old one when the node returns", async () => {
    await using swarm = await VolumeSwarm.create();
    const lost = await deploy(swarm, PROJECT);
    await loseHost(swarm, lost);
    for (const _ of ["first", "second"]) {
      await swarm.composeDown("shop", true);
      await swarm.run(500);
      swarm.counts.clear();
      const host = await deploy(swarm, PROJECT);
      assert.deepEqual(swarm.ls(), [`data ${host} in-use`, `data ${lost} removing`].sort());
    }
    swarm.setPower(lost, true);
    await swarm.run(1_000);
    assert.deepEqual(swarm.ls(), [`data ${swarm.hosts("db")} in-use`]);
    assert.equal(swarm.disk(lost).size, 0);
  });

  it("never starts on the deleted data if only that node may run it", async () => {
    await using swarm = await VolumeSwarm.create();
    const options = { ...PROJECT, constraints: ["node.hostname==h1"] };
    swarm.seed("h1", "data");
    await swarm.run(100);
    await loseHost(swarm, await deploy(swarm, options));
    await swarm.composeDown("shop", true);
    await deploy(swarm, options);
    swarm.setPower("h1", true);
    await swarm.run(1_000);
    assert.equal(swarm.hosts("db"), "h1");
    assert.equal(swarm.disk("h1").get("data")?.markers.has("earlier"), false);
  });

  it("is offered the cache label, which starts it on another node", async () => {
    await using swarm = await VolumeSwarm.create();
    const options = { ...PROJECT, external: ["data"] };
    await loseHost(swarm, await deploy(swarm, options));
    assert.match(explain(swarm, swarm.view.idOf("services", "db") ?? ""), /kvorum\.volumes=cache/);
    const labels = { "kvorum.volumes": "cache" };
    assert.match(await deploy(swarm, { ...options, labels }), /^h\d$/);
  });
});

describe("the services that share a tmpfs volume", () => {
  for (const event of ["down", "drained"])
    it(`move together if their node is ${event}`, async (t) => {
      await using swarm = await VolumeSwarm.create();
      const driver = { Name: "local", Options: { type: "tmpfs", device: "tmpfs" } };
      const lost = await deploy(swarm, { ...PROJECT, driver });
      assert.equal(await deploy(swarm, { ...PROJECT, driver }, "web"), lost);
      // Earlier releases marked such a volume as required.
      const put = {
        ...omitStoreMetadata(findVolume(swarm.view, "data")),
        data: "required" as const,
      };
      swarm.write([{ table: "volumes", seen: undefined, put }]);
      // The contents of the volume are disposable, so the tasks do not check them.
      t.mock.method(swarm.counts, "get", () => undefined);
      if (event === "down") swarm.setPower(lost, false);
      else swarm.setNode(swarm.findNodeId(lost) ?? "", { Availability: "drain" });
      await swarm.run(1_000);
      assert.notEqual(swarm.hosts("db"), lost);
      assert.match(swarm.hosts("db"), /^h\d$/, swarm.pending());
      assert.equal(swarm.hosts("web"), swarm.hosts("db"));
    });
});
