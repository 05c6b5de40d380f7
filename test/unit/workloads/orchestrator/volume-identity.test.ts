import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  formatDiskRecord,
  parseDiskRecord,
  type VolumeRow,
} from "../../../../src/model/workload/index.ts";
import {
  handleControlRequest,
  listRows,
  recordVolumeDirectory,
} from "../../../../src/workloads/orchestrator/control/index.ts";
import { listWriterConflicts } from "../../../../src/workloads/orchestrator/overview/volume-writers.ts";
import { bind, type DeployOptions, runToEnd, VolumeSwarm, volume } from "./support/volume-swarm.ts";

const STACK = { "com.docker.stack.namespace": "shop" };

/** Deploys a service, and returns the warnings. */
async function deploy(swarm: VolumeSwarm, name: string, options: DeployOptions): Promise<string> {
  await swarm.deploy(name, options);
  await swarm.run(500, () => swarm.counts.clear());
  return swarm.applied?.objects.flatMap(({ warnings }) => warnings).join("\n") ?? "";
}

describe("the recorded directory of a volume", () => {
  const getRow = ({ view }: VolumeSwarm): VolumeRow => listRows(view.volumes)[0] ?? assert.fail();
  const report = (swarm: VolumeSwarm, nodeId = getRow(swarm).binding?.nodeId ?? "") =>
    recordVolumeDirectory(swarm.context, nodeId, {
      volumeId: getRow(swarm).id,
      directoryId: "2-1",
    });

  it("comes only from the volume's node, and survives a restore of the store", async () => {
    await using swarm = await VolumeSwarm.create();
    await deploy(swarm, "db", { mounts: [volume("pg")] });
    const snapshot = swarm.save();
    await report(swarm, "another node");
    assert.equal(getRow(swarm).directoryId, undefined);
    await report(swarm);
    swarm.restore(snapshot);
    assert.equal(getRow(swarm).directoryId, "2-1");
  });

  it("is forgotten when a copy on another node is adopted, whose data stays required", async () => {
    await using swarm = await VolumeSwarm.create();
    await deploy(swarm, "db", { mounts: [volume("pg")] });
    await report(swarm);
    const node = swarm.hosts("db") === "h3" ? "h2" : "h3";
    swarm.seed(node, "pg");
    await deploy(swarm, "db", { mounts: [volume("pg")], replicas: 0 });
    await swarm.control("Volume.Adopt", { targets: ["pg"], node });
    const { binding, directoryId, data } = getRow(swarm);
    assert.deepEqual([binding?.hostname, directoryId, data], [node, undefined, "required"]);
  });

  it("is forgotten with the last service, even if a report arrives late", async () => {
    await using swarm = await VolumeSwarm.create();
    await deploy(swarm, "db", { project: "shop", mounts: [volume("pg")] });
    await report(swarm);
    await swarm.composeDown("shop", false);
    await report(swarm);
    assert.equal(getRow(swarm).directoryId, undefined);
  });

  const shop = { project: "shop", mounts: [bind("/srv/pg")] };
  const reportDisk = (swarm: VolumeSwarm, mountPoint: string) =>
    recordVolumeDirectory(swarm.context, getRow(swarm).binding?.nodeId ?? "", {
      volumeId: getRow(swarm).id,
      directoryId: formatDiskRecord(getRow(swarm), mountPoint),
    });

  /** Runs a project on h3, takes it down, and removes its files from that host. */
  async function createReleased(mountPoint: string): Promise<VolumeSwarm> {
    const swarm = await VolumeSwarm.create();
    await deploy(swarm, "db", { ...shop, constraints: ["node.hostname==h3"] });
    await reportDisk(swarm, mountPoint);
    await swarm.composeDown("shop", false);
    await swarm.run(500, () => swarm.counts.clear());
    swarm.disk("h3").clear();
    return swarm;
  }

  it("brings a project back to the node of its disk after down", async () => {
    await using swarm = await createReleased("/srv");
    await deploy(swarm, "db", shop);
    assert.equal(swarm.hosts("db"), "h3");
    assert.equal(parseDiskRecord(getRow(swarm)), "/srv");
  });

  it("ends with down if it is on the root disk", async () => {
    await using swarm = await createReleased("/");
    assert.deepEqual(swarm.ls(), []);
  });

  it("ends if the node is replaced after down", async () => {
    await using swarm = await createReleased("/srv");
    swarm.join("h3");
    await swarm.run(500);
    assert.deepEqual(swarm.ls(), []);
  });

  for (const cause of ["its files", "a constraint"])
    it(`lets a project follow ${cause} to another node after down`, async () => {
      await using swarm = await createReleased("/srv");
      if (cause === "its files") swarm.seed("h2", "/srv/pg");
      const constraints = cause === "a constraint" ? ["node.hostname==h2"] : [];
      await deploy(swarm, "db", { ...shop, constraints });
      assert.deepEqual(swarm.ls(), ["/srv/pg h2 in-use"]);
    });
});

describe("a deployment that leaves data behind", () => {
  const project = "shop";
  for (const [change, before, mounts, expected] of [
    ["renames a volume", { project }, [volume("pgdata")], /at \/data\. The data stays in pg;/],
    ["renames a Swarm volume", {}, [volume("pgdata")], /stays in pg@h\d;/],
    ["removes a mount", { project }, [], /stays in pg;/],
    ["changes a target", { project }, [volume("pg", "/var")], /pg, which is now mounted at \/var/],
  ] as const)
    it(`warns once if it ${change}`, async () => {
      await using swarm = await VolumeSwarm.create();
      await deploy(swarm, "db", { ...before, mounts: [volume("pg")] });
      assert.match(await deploy(swarm, "db", { ...before, mounts }), expected);
      assert.equal(await deploy(swarm, "db", { ...before, mounts }), "");
    });

  it("warns if a rollback returns to an earlier volume", async () => {
    await using swarm = await VolumeSwarm.create();
    for (const name of ["pg", "pgdata"]) await deploy(swarm, "db", { mounts: [volume(name)] });
    const { id, spec, modifyIndex } = listRows(swarm.view.services)[0] ?? assert.fail();
    const result = await handleControlRequest(swarm.context, "Service.Update", {
      target: id,
      spec,
      version: modifyIndex,
      credentialsFrom: "spec",
      rollback: "previous",
    });
    assert.match(JSON.stringify(result), /stays in pgdata@/);
  });

  it("names the volume in use instead of an earlier anonymous one", async () => {
    await using swarm = await VolumeSwarm.create();
    for (const name of ["", "pg"]) await deploy(swarm, "db", { project, mounts: [volume(name)] });
    const warnings = await deploy(swarm, "db", { project, mounts: [volume("pgdata")] });
    assert.deepEqual(warnings.match(/stays in \S+/g), ["stays in pg;"]);
  });

  it("warns if a volume was renamed while the project was down", async () => {
    await using swarm = await VolumeSwarm.create();
    await deploy(swarm, "db", { project, mounts: [volume("shop_pg")] });
    await swarm.composeDown(project, false);
    assert.match(
      await deploy(swarm, "db", { project, mounts: [volume("shop_new")] }),
      /stays in shop_pg;/,
    );
  });
});

describe("two services that write to one volume", () => {
  const cases: readonly [string, boolean, DeployOptions, DeployOptions][] = [
    ["a stack's service is renamed", true, { labels: STACK }, { image: "app:2" }],
    ["one program has a directory twice", true, { mounts: [bind("/srv/pg")] }, {}],
    ["they are unrelated", true, {}, { image: "other" }],
    ["they are different programs of a stack", false, { labels: STACK }, { image: "other" }],
    ["a project defines both", false, { project: "shop" }, {}],
    ["one declares it", false, {}, { labels: { "kvorum.volumes.multi-writer": "true" } }],
    ["one only reads", false, {}, { mounts: [{ ...volume("pg"), ReadOnly: true }] }],
    ["they run on different nodes", false, {}, { constraints: ["node.hostname==h2"] }],
  ];
  for (const [condition, isConflict, both, second] of cases)
    it(`are ${isConflict ? "a" : "no"} problem if ${condition}`, async () => {
      await using swarm = await VolumeSwarm.create();
      const options = { mounts: [volume("pg")], constraints: ["node.hostname==h1"], ...both };
      await deploy(swarm, "db", options);
      const warnings = await deploy(swarm, "postgres", { ...options, ...second });
      assert.equal(/service db on h1 also writes/.test(warnings), isConflict);
      assert.equal(runToEnd(listWriterConflicts(swarm.view)).length, Number(isConflict));
    });
});

describe("compose down --volumes", () => {
  it("deletes the copies of a cache that the project created, but no external volume", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.seed("h3", "cache");
    await deploy(swarm, "shop_web", {
      project: "shop",
      replicas: 3,
      labels: { "kvorum.volumes": "cache" },
      mounts: [{ ...volume("cache"), VolumeOptions: { Labels: STACK } }, volume("ext", "/ext")],
      // A project declares no volume object for a mount that does not pin.
      external: ["cache", "ext"],
    });
    await swarm.composeDown("shop", true);
    await swarm.run(1_000);
    const remaining = ["h1", "h2", "h3"].map((host) => [...swarm.disk(host).keys()].join());
    assert.deepEqual(remaining, ["ext", "ext", "cache,ext"]);
    assert.equal(swarm.view.volumes.size, 0);
  });
});
