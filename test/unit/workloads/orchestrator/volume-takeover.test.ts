import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { listRows } from "../../../../src/workloads/orchestrator/control/index.ts";
import { warnAboutForeignWriters } from "../../../../src/workloads/orchestrator/control/services/write.ts";
import { omitStoreMetadata } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { bind, type DeployOptions, VolumeSwarm, volume } from "./support/volume-swarm.ts";
import { explain } from "./support/workloads.ts";

const HEX = "a".repeat(64);
const OTHER_HEX = "b".repeat(64);
const ORIGIN = { service: "db", slot: 1, target: "/image" };
const STATEFUL: DeployOptions = { project: "shop", image: "stateful:1" };

async function deploy(swarm: VolumeSwarm, options: DeployOptions): Promise<string> {
  await swarm.run(100);
  await swarm.deploy("db", options);
  await swarm.run(600);
  return swarm.hosts("db");
}

const why = (swarm: VolumeSwarm): string => explain(swarm, swarm.view.idOf("services", "db") ?? "");

/** Reports whether the service's last write went to the volume `name` of a host. */
function isWrittenTo(swarm: VolumeSwarm, host: string, name: string): boolean {
  const count = swarm.disk(host).get(name)?.markers.get("db.1:/image");
  return count !== undefined && count === swarm.counts.get("db.1:/image");
}

describe("an anonymous volume of docker compose", () => {
  it("is adopted, and found again after down and after a move", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.seed("h3", HEX, ORIGIN);
    assert.equal(await deploy(swarm, STATEFUL), "h3");
    assert.deepEqual(swarm.ls(), [`${HEX} h3 in-use`]);

    await swarm.composeDown("shop", false);
    const { markers } = swarm.disk("h3").get(HEX) ?? assert.fail();
    // An agent that restarts no longer knows the volume's origin.
    swarm.disk("h3").set(HEX, { labels: {}, markers });
    assert.equal(await deploy(swarm, STATEFUL), "h3");
    assert(isWrittenTo(swarm, "h3", HEX));

    assert(await swarm.move(listRows(swarm.view.volumes)[0]?.id ?? "", "h1"));
    await swarm.run(500);
    assert.equal(swarm.hosts("db"), "h1");
    assert(isWrittenTo(swarm, "h1", HEX));
  });

  it("waits for the user's choice if several nodes have one", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.seed("h2", OTHER_HEX, ORIGIN);
    swarm.seed("h3", HEX, ORIGIN);
    assert.equal(await deploy(swarm, STATEFUL), "");
    assert.match(swarm.pending(), /several nodes have data for db.1_image: h2, h3/);
    await swarm.control("Volume.Adopt", { targets: ["db.1_image"], node: "h3" });
    await swarm.run(500);
    assert(isWrittenTo(swarm, "h3", HEX));
  });

  it("waits until its container has stopped", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.seed("h3", HEX, ORIGIN);
    swarm.writers.set("h3", [{ localName: HEX, container: "shop-db-1", service: "db" }]);
    assert.equal(await deploy(swarm, STATEFUL), "");
    swarm.writers.clear();
    await swarm.run(500);
    assert(isWrittenTo(swarm, "h3", HEX));
  });
});

describe("an anonymous volume of a task from before an upgrade", () => {
  it("is adopted without a restart, even if an update precedes its node's report", async () => {
    await using swarm = await VolumeSwarm.create();
    const setReporting = (ReportsVolumes: boolean): void => {
      for (const row of listRows(swarm.view.nodes)) {
        const { inventory: _inventory, description, ...node } = omitStoreMetadata(row);
        const put = { ...node, description: description && { ...description, ReportsVolumes } };
        swarm.write([{ table: "nodes", seen: undefined, put }]);
      }
    };
    for (const name of ["h1", "h2", "h3"]) swarm.mute.add(name);
    setReporting(false);
    const host = await deploy(swarm, STATEFUL);
    const taskId = listRows(swarm.view.tasks)[0]?.id ?? "";
    swarm.seed(host, OTHER_HEX, { ...ORIGIN, taskId: "earlier" });
    swarm.seed(host, HEX, { ...ORIGIN, taskId });

    setReporting(true);
    await deploy(swarm, { ...STATEFUL, image: "stateful:2" });
    assert.match(swarm.pending(), /to report the volumes of the previous task/);
    swarm.mute.clear();
    await swarm.run(1_000);
    assert.equal(swarm.hosts("db"), host);
    assert(isWrittenTo(swarm, host, HEX));
  });
});

describe("data that a container outside the cluster writes", () => {
  const CASES: Readonly<Record<string, readonly [string, DeployOptions, service: string]>> = {
    "a Swarm service": ["data", { mounts: [volume("data")] }, "db"],
    "a project": ["data", { project: "shop", mounts: [volume("data")] }, "shop_web"],
    "a bind mount": ["/srv/db", { project: "shop", mounts: [bind("/srv/db")] }, "db"],
  };
  for (const [kind, [localName, options, service]] of Object.entries(CASES)) {
    it(`is not shared with its predecessor by ${kind} that can run nowhere else`, async () => {
      await using swarm = await VolumeSwarm.create();
      swarm.seed("h2", localName);
      swarm.writers.set("h2", [{ localName, container: "legacy", service }]);
      assert.equal(await deploy(swarm, { ...options, constraints: ["node.hostname==h2"] }), "");
      assert.match(swarm.pending(), /container legacy on h2 is still using/);
      swarm.writers.clear();
      await swarm.run(500);
      assert.equal(swarm.hosts("db"), "h2");
    });

    it(`is taken from its predecessor by ${kind} only on request`, async () => {
      await using swarm = await VolumeSwarm.create();
      swarm.seed("h2", localName);
      swarm.writers.set("h2", [{ localName, container: "legacy", service }]);
      assert.equal(await deploy(swarm, options), "");
      assert.match(swarm.pending(), /container legacy on h2 is still using/);
      await swarm.control("Volume.Adopt", { targets: [localName], node: "h2" });
      await swarm.run(500);
      assert.equal(swarm.hosts("db"), "h2");
    });
  }

  it("is shared with a warning if the container is not a predecessor", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.seed("h2", "data");
    swarm.writers.set("h2", [{ localName: "data", container: "legacy", service: "other" }]);
    assert.equal(await deploy(swarm, { mounts: [volume("data")] }), "h2");
    assert.match(why(swarm), /warning: it started while container legacy could also write/);
    const { spec } = listRows(swarm.view.services)[0] ?? assert.fail();
    assert.match(warnAboutForeignWriters(swarm.view, spec, undefined).join(), /legacy on h2/);
    assert.deepEqual(warnAboutForeignWriters(swarm.view, spec, spec), []);
  });

  it("may be mounted read-only", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.seed("h2", "data");
    swarm.writers.set("h2", [{ localName: "data", container: "legacy", service: "db" }]);
    assert.equal(await deploy(swarm, { mounts: [{ ...volume("data"), ReadOnly: true }] }), "h2");
  });
});

describe("a project's volume that binds a directory", () => {
  const driver = { Name: "local", Options: { type: "none", o: "bind", device: "/mnt/db" } };
  for (const name of ["data", "/mnt/db"])
    it(`starts on the node that has ${name}`, async () => {
      for (const host of ["h2", "h3"]) {
        await using swarm = await VolumeSwarm.create();
        swarm.seed(host, name);
        const options = { project: "shop", mounts: [volume("data")], driver };
        assert.equal(await deploy(swarm, options), host);
      }
    });
});

describe("a volume that has returned to docker compose", () => {
  async function handBack(swarm: VolumeSwarm): Promise<void> {
    swarm.seed("h2", "data");
    await deploy(swarm, { project: "shop", mounts: [volume("data")] });
    await swarm.composeDown("shop", false);
    swarm.writers.set("h2", [{ localName: "data", container: "legacy", service: "db" }]);
    await swarm.run(500);
  }

  it("is in use and survives down -v while the container runs", async () => {
    await using swarm = await VolumeSwarm.create();
    await handBack(swarm);
    await swarm.composeDown("shop", true);
    assert.deepEqual(swarm.ls(), ["data h2 in-use"]);
    swarm.writers.delete("h2");
    await swarm.run(500);
    assert.deepEqual(swarm.ls(), ["data h2 unused"]);
  });

  it("is removed by name only with force", async () => {
    await using swarm = await VolumeSwarm.create();
    await handBack(swarm);
    await assert.rejects(swarm.control("Volume.Remove", { target: "data" }), /legacy .* --force/);
    assert.deepEqual(swarm.ls(), ["data h2 in-use"]);
    const { warnings } = await swarm.control("Volume.Remove", { target: "data", force: true });
    assert.match(String(warnings), /legacy on h2 .* will be deleted when/);
  });
});

describe("a renamed Compose service", () => {
  it("waits for a volume that was pruned before its first task started", async () => {
    await using swarm = await VolumeSwarm.create();
    const options = { project: "shop", mounts: [volume("data")] };
    const host = await deploy(swarm, options);
    await swarm.deploy("postgres", { ...options, replaces: "db", replicas: 0 });
    await swarm.run(500);
    swarm.disk(host).delete("data");
    await swarm.run(500);
    await swarm.deploy("postgres", options);
    await swarm.run(500);
    assert.match(swarm.pending(), /the data of volume data is missing/);
  });

  for (const [kind, storage] of Object.entries({
    "a named volume": { mounts: [volume("data")] },
    "an external volume": { mounts: [volume("data")], external: ["data"] },
    "a directory": { mounts: [bind("/srv/db")] },
  }))
    it(`waits until its old task has stopped using ${kind}`, async () => {
      await using swarm = await VolumeSwarm.create({ behaviour: { stopMs: 1_500 } });
      const options = { project: "shop", ...storage };
      const host = await deploy(swarm, options);
      await swarm.composeDown("shop", false);
      await swarm.deploy("postgres", options);
      await swarm.run(300);
      assert.match(swarm.pending(), /waiting for the removed service db/);
      await swarm.run(2_000);
      assert.equal(swarm.hosts("postgres"), host);
    });
});

describe("a renamed Swarm service", () => {
  const DriverConfig = { Name: "local", Options: { type: "nfs", device: ":/data" } };
  const mounts = {
    local: volume("data"),
    NFS: { ...volume("data"), VolumeOptions: { DriverConfig } },
  };
  for (const [kind, mount] of Object.entries(mounts))
    it(`waits until its old task has stopped using its ${kind} volume`, async () => {
      await using swarm = await VolumeSwarm.create({ behaviour: { stopMs: 1_500 } });
      await deploy(swarm, { mounts: [mount] });
      await swarm.control("Service.Remove", { target: "db" });
      await swarm.deploy("postgres", { mounts: [mount] });
      await swarm.run(300);
      assert.match(swarm.pending(), /waiting for the removed service db/);
      await swarm.run(2_000);
      assert.match(swarm.hosts("postgres"), /^h\d$/);
    });
});

describe("a project's new volume", () => {
  it("is reported as adopted only if a node has its data", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.seed("h2", "old");
    await swarm.run(200);
    const volumes = ["old", "new"].map((Name) => ({ Name, LocalName: Name, Labels: {} }));
    const { objects } = await swarm.control("Workload.Apply", { apply: { volumes } });
    assert.deepEqual(
      objects.map(({ adoptsData }) => adoptsData),
      [true, undefined],
    );
  });
});
