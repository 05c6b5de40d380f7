import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ANONYMOUS_VOLUMES_LABEL } from "../../../../src/model/workload/index.ts";
import { describeRestoreLosses } from "../../../../src/server/workloads/endpoints/restore-losses.ts";
import { listRows } from "../../../../src/workloads/orchestrator/control/index.ts";
import { findVolume } from "../../../../src/workloads/orchestrator/control/volumes/references.ts";
import { omitStoreMetadata } from "../../../../src/workloads/orchestrator/plan/index.ts";
import {
  bind,
  buildClaimContainer,
  buildStatefulSet,
  CLAIM_SPEC,
  type DeployOptions,
  runToEnd,
  VolumeSwarm,
  volume,
} from "./support/volume-swarm.ts";
import { explain } from "./support/workloads.ts";

const SHOP: DeployOptions = { project: "shop", mounts: [volume("data")] };
/** Services that keep their data under the name `data` or `/srv/data`. */
const KINDS: Readonly<Record<string, readonly [name: string, options: DeployOptions]>> = {
  "a Swarm service's volume": ["data", { mounts: [volume("data")] }],
  "a project's volume": ["data", SHOP],
  "an external volume": ["data", { ...SHOP, external: ["data"] }],
  "a project's directory": ["/srv/data", { project: "shop", mounts: [bind("/srv/data")] }],
};

async function deploy(swarm: VolumeSwarm, options: DeployOptions): Promise<string> {
  await swarm.deploy("db", options);
  await swarm.run(500);
  return swarm.hosts("db");
}

const why = (swarm: VolumeSwarm): string => explain(swarm, swarm.view.idOf("services", "db") ?? "");
const getOnlyVolumeId = (swarm: VolumeSwarm): string => listRows(swarm.view.volumes)[0]?.id ?? "";

for (const [kind, [name, options]] of Object.entries(KINDS))
  describe(kind, () => {
    it("is adopted from the one node that has it, once that node has reported", async () => {
      await using swarm = await VolumeSwarm.create();
      swarm.mute.add("h3");
      swarm.join("h3");
      swarm.seed("h3", name);
      assert.equal(await deploy(swarm, options), "");
      assert.match(swarm.pending(), /waiting for h3 to report/);
      swarm.mute.clear();
      await swarm.run(500);
      assert.equal(swarm.hosts("db"), "h3");
      assert.deepEqual(swarm.ls(), [`${name} h3 in-use`]);
    });

    it("waits for the user's choice if several nodes have it", async () => {
      await using swarm = await VolumeSwarm.create();
      for (const host of ["h2", "h3"]) swarm.seed(host, name);
      await swarm.run(100);
      assert.equal(await deploy(swarm, options), "");
      assert.match(why(swarm), /several nodes have data for \S+: h2, h3[\s\S]*volume adopt --node/);
      await swarm.control("Volume.Adopt", { targets: [name], node: "h3" });
      await swarm.run(500);
      assert.equal(swarm.hosts("db"), "h3");
    });

    it("keeps its service waiting if a constraint excludes its node", async () => {
      await using swarm = await VolumeSwarm.create();
      swarm.seed("h3", name);
      await swarm.run(100);
      assert.equal(await deploy(swarm, { ...options, constraints: ["node.hostname==h1"] }), "");
      assert.match(swarm.pending(), /data is on node h3/);
    });
  });

describe("a volume with data", () => {
  it("attracts a slot whose node has neither a record nor a copy of it", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.seed("h1", "first");
    swarm.seed("h2", "second");
    await swarm.run(100);
    assert.equal(await deploy(swarm, { mounts: [volume("first")] }), "h1");
    assert.equal(await deploy(swarm, { mounts: [volume("second", "/other")] }), "h2");
    assert.equal(await deploy(swarm, { mounts: [volume("first")] }), "h1");
  });

  it("stops its tasks while it is held, and lets them start when the hold lapses", async () => {
    await using swarm = await VolumeSwarm.create();
    const host = await deploy(swarm, { mounts: [volume("data")] });
    const until = swarm.clock.wall() + 1_000;
    swarm.setHold(getOnlyVolumeId(swarm), { id: "1", reason: "a backup", until });
    await swarm.run(500);
    assert.equal(swarm.hosts("db"), "");
    assert.equal(swarm.pending(), "volume data is held for a backup");
    await swarm.run(1_000);
    assert.equal(swarm.hosts("db"), host);
  });

  it("restarts a pod without a controller after a hold", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.apply("PersistentVolumeClaim", "data", { spec: CLAIM_SPEC });
    const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
    swarm.apply("Pod", "db", { spec: { containers: [buildClaimContainer()], volumes } });
    await swarm.run(500);
    const until = swarm.clock.wall() + 500;
    swarm.setHold(getOnlyVolumeId(swarm), { id: "1", reason: "a backup", until });
    await swarm.run(400);
    assert.equal(swarm.get("Pod", "db")?.status?.phase, "Pending");
    await swarm.run(600);
    assert.equal(swarm.get("Pod", "db")?.status?.phase, "Running");
  });

  it("leaves a stale copy when it moves, which only volume rm deletes", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.seed("h1", "data");
    await swarm.run(100);
    await deploy(swarm, SHOP);
    assert(await swarm.move(getOnlyVolumeId(swarm), "h2"));
    await swarm.run(500);
    assert.deepEqual(swarm.ls(), ["data h1 stale", "data h2 in-use"]);
    await assert.rejects(
      swarm.control("Volume.Remove", { target: "data" }),
      /in use by service db/,
    );
    assert.throws(
      () => findVolume(swarm.view, "data@h1"),
      /is a stale copy; .* volume export data@h1/,
    );
    await swarm.control("Volume.Remove", { target: "data@h1" });
    await swarm.run(200);
    assert.deepEqual(swarm.ls(), ["data h2 in-use"]);
    assert.equal(swarm.hosts("db"), "h2");
  });

  it("is not replaced by an empty one on a reinstalled node until the user says so", async () => {
    await using swarm = await VolumeSwarm.create();
    const host = await deploy(swarm, SHOP);
    swarm.disks.delete(host);
    swarm.join(host);
    await swarm.run(500);
    assert.deepEqual(swarm.ls(), [`data ${host} missing`]);
    assert.match(why(swarm), /without the data, run: kvorum volume adopt --empty data/);
    swarm.counts.clear();
    await swarm.control("Volume.Adopt", { targets: ["data"], empty: true });
    await swarm.run(500);
    assert.equal(swarm.hosts("db"), host);
  });

  it("may be deleted through Docker once its service is gone", async () => {
    await using swarm = await VolumeSwarm.create();
    const host = await deploy(swarm, { mounts: [volume("data")] });
    await swarm.control("Service.Remove", { target: "db" });
    await swarm.run(300);
    assert.deepEqual(swarm.ls(), [`data ${host} unused`]);
    swarm.disk(host).delete("data");
    swarm.counts.clear();
    assert.notEqual(await deploy(swarm, { mounts: [volume("data")] }), "");
  });

  it("follows service release to the node that the user has copied it to", async () => {
    await using swarm = await VolumeSwarm.create();
    await deploy(swarm, { ...SHOP, constraints: ["node.hostname==h3"] });
    await deploy(swarm, { ...SHOP, replicas: 0 });
    await deploy(swarm, { ...SHOP, constraints: ["node.hostname==h2"] });
    const markers = new Map(swarm.disk("h3").get("data")?.markers);
    swarm.disk("h2").set("data", { labels: {}, markers });
    await swarm.control("Service.Release", { target: "db", slot: 1, node: "h2" });
    await swarm.run(500);
    assert.equal(swarm.hosts("db"), "h2");
    assert.deepEqual(swarm.ls(), ["data h2 in-use", "data h3 stale"]);
  });

  it("is named once when its node was removed, with a remedy that says what it gives up", async () => {
    await using swarm = await VolumeSwarm.create();
    const host = await deploy(swarm, SHOP);
    const nodeId = swarm.findNodeId(host) ?? "";
    swarm.setPower(host, false);
    swarm.write([{ table: "nodes", seen: undefined, delete: nodeId }]);
    await swarm.run(500);
    assert.match(
      swarm.pending(),
      new RegExp(`: volume data is on node ${host}, which was removed`),
    );
    assert.match(
      why(swarm),
      /without the data on h\d, run: kvorum volume adopt --empty --node NODE data/,
    );
  });
});

describe("a Compose project", () => {
  it("runs the services that share a new directory on one node", async () => {
    await using swarm = await VolumeSwarm.create();
    const options = { project: "shop", mounts: [bind("/srv/new")], replicas: 2 };
    await swarm.deploy("web", options);
    const hosts = await deploy(swarm, options);
    assert.match(hosts, /^(h\d),\1$/);
    assert.equal(swarm.hosts("web"), hosts);
  });

  it("spreads replicas whose only mounts are shared or belong to the system", async () => {
    await using swarm = await VolumeSwarm.create();
    const mounts = [bind("/mnt/nfs"), bind("/etc/localtime", "/etc/localtime")];
    const labels = { "kvorum.volumes.shared": "/mnt/nfs" };
    const hosts = await deploy(swarm, { project: "shop", mounts, labels, replicas: 3 });
    assert.equal(new Set(hosts.split(",")).size, 3);
    assert.deepEqual(swarm.ls(), []);
  });

  it("never runs two tasks on an image's volume, even with start-first", async () => {
    await using swarm = await VolumeSwarm.create();
    const options = { project: "shop", image: "stateful:1", order: "start-first" } as const;
    const host = await deploy(swarm, options);
    const node = swarm.nodes.get(swarm.findNodeId(host) ?? "");
    await swarm.deploy("db", { ...options, image: "stateful:2" });
    await swarm.run(600, () => assert(Number(node?.running.length) <= 1));
    assert.deepEqual(swarm.images(swarm.view.idOf("services", "db") ?? ""), ["stateful:2"]);
  });

  it("deletes its anonymous volumes with down -v, but not directories or external volumes", async () => {
    await using swarm = await VolumeSwarm.create();
    const mounts = [volume("own"), volume("", "/a"), volume("theirs", "/b"), bind("/srv/x", "/c")];
    const host = await deploy(swarm, {
      project: "shop",
      image: "stateful",
      mounts,
      external: ["theirs"],
    });
    assert.equal(swarm.disk(host).size, 5);
    await swarm.composeDown("shop", true);
    await swarm.run(500);
    assert.deepEqual([...swarm.disk(host).keys()], ["theirs", "/srv/x"]);
  });
});

describe("a new claim", () => {
  it("takes over the volume of a removed Swarm service on request", async () => {
    await using swarm = await VolumeSwarm.create();
    const host = await deploy(swarm, { mounts: [volume("old")] });
    swarm.apply("PersistentVolumeClaim", "data-set-0", { spec: CLAIM_SPEC });
    await swarm.run(200);
    const request = { targets: ["default/data-set-0"], from: "old" };
    await assert.rejects(swarm.control("Volume.Adopt", request), /in use by service db/);
    await swarm.control("Service.Remove", { target: "db" });
    await swarm.run(300);
    await swarm.control("Volume.Adopt", request);
    swarm.apply("StatefulSet", "set", buildStatefulSet(1));
    await swarm.run(500);
    assert.deepEqual(swarm.ls(), [`default/data-set-0 ${host} in-use`]);
    assert.equal(swarm.disk(host).get("old")?.markers.size, 2);
  });
});

describe("a claim whose data a restore has forgotten [slow]", () => {
  const targets = ["team/data-set-0"];
  async function startSet(swarm: VolumeSwarm): Promise<void> {
    swarm.apply("StatefulSet", "set", buildStatefulSet(1));
    await swarm.run(1_000);
  }
  async function forgetClaim(): Promise<VolumeSwarm> {
    const swarm = await VolumeSwarm.create();
    swarm.namespace = "team";
    swarm.apply("Namespace", "team", {});
    await swarm.run(200);
    const snapshot = swarm.save();
    await startSet(swarm);
    swarm.restore(snapshot);
    swarm.restartControllers();
    await swarm.run(500);
    return swarm;
  }

  it("adopts it in the same namespace", async () => {
    await using swarm = await forgetClaim();
    await startSet(swarm);
    assert.match(swarm.ls().join(), /^team\/data-set-0 h\d in-use$/);
  });

  it("waits in a new namespace of that name even if the data is missing", async () => {
    await using swarm = await forgetClaim();
    const node = swarm.ls()[0]?.split(" ")[1] ?? "";
    swarm.disk(node).clear();
    swarm.counts.clear();
    swarm.delete("Namespace", "team");
    await swarm.run(1_000);
    swarm.apply("Namespace", "team", {});
    await startSet(swarm);
    assert.match(swarm.pending(), /earlier namespace.*is missing on node/);
    await swarm.control("Volume.Adopt", { targets, node, empty: true });
    await swarm.run(1_000);
    assert.equal(swarm.get("Pod", "set-0")?.status?.phase, "Running");
  });

  for (const empty of [false, true])
    it(`waits in a new namespace of that name for adopt${empty ? " --empty" : ""}`, async () => {
      await using swarm = await forgetClaim();
      const node = swarm.ls()[0]?.split(" ")[1];
      swarm.delete("Namespace", "team");
      await swarm.run(1_000);
      assert.equal(swarm.get("Namespace", "team"), undefined);
      swarm.apply("Namespace", "team", {});
      await startSet(swarm);
      assert.match(swarm.pending(), /may belong to an earlier namespace/);
      if (empty) swarm.counts.clear();
      await swarm.control("Volume.Adopt", { targets, node, empty });
      await swarm.run(1_000);
      assert.equal(swarm.get("Pod", "set-0")?.status?.phase, "Running");
      assert.equal(swarm.disk(node ?? "").size, empty ? 2 : 1);
    });
});

describe("a restore of an older snapshot [slow]", () => {
  /** Creates a claim that adopts the volume `old` on h1, and returns its name. */
  async function createAdoptedClaim(swarm: VolumeSwarm): Promise<string> {
    const claim = "default/data-set-0";
    swarm.seed("h1", "old");
    swarm.apply("PersistentVolumeClaim", "data-set-0", { spec: CLAIM_SPEC });
    await swarm.run(500);
    await swarm.control("Volume.Adopt", { targets: [claim], from: "old" });
    return claim;
  }

  it("names what it stops and forgets, and a claim of the same name adopts its data", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.apply("StatefulSet", "set", buildStatefulSet(1));
    await swarm.run(1_000);
    const snapshot = swarm.save();
    swarm.apply("StatefulSet", "set", buildStatefulSet(2));
    await deploy(swarm, SHOP);
    await swarm.run(500);
    const [before, volumes] = [swarm.view, swarm.ls()];
    swarm.restore(snapshot);
    swarm.restartControllers();
    const [stopped, forgotten] = runToEnd(describeRestoreLosses(before, swarm.view));
    assert.match(stopped ?? "", /StatefulSet default\/set \(from 2 replicas to 1\), db$/);
    assert.match(forgotten ?? "", /snapshot: default\/data-set-1 on h\d\./);
    await swarm.run(500);
    swarm.apply("StatefulSet", "set", buildStatefulSet(2));
    await deploy(swarm, SHOP);
    await swarm.run(500);
    assert.deepEqual(swarm.ls(), volumes);
  });

  for (const target of ["h1", "h2"])
    it(`lets a claim that was created again on ${target} adopt its newer data`, async () => {
      await using swarm = await VolumeSwarm.create();
      const claim = await createAdoptedClaim(swarm);
      swarm.apply("StatefulSet", "set", buildStatefulSet(1));
      await swarm.run(500);
      const data = swarm.disk("h1").get("old") ?? assert.fail();
      swarm.disk(target).set("new", { ...data, labels: { name: claim } });
      await swarm.run(500);
      const request = { targets: [claim], from: "new" };
      await assert.rejects(swarm.control("Volume.Adopt", request), /already has a node/);
      swarm.disk("h1").delete("old");
      await swarm.run(500);
      await swarm.control("Volume.Adopt", { targets: [claim], node: target });
      await swarm.run(1_000);
      assert.deepEqual(swarm.ls(), [`${claim} ${target} in-use`]);
      assert.equal(findVolume(swarm.view, claim).spec.LocalName, "new");
    });

  it("adopts a copy of a claim's lost volume, not the volume of a newer claim of that name", async () => {
    await using swarm = await VolumeSwarm.create();
    const claim = await createAdoptedClaim(swarm);
    swarm.seed("h2", "old");
    swarm.seed("h2", "new", { name: claim });
    swarm.disk("h1").delete("old");
    await swarm.run(500);
    await swarm.control("Volume.Adopt", { targets: [claim], node: "h2" });
    assert.equal(findVolume(swarm.view, claim).spec.LocalName, "old");
  });

  for (const target of ["h1", "h2"])
    it(`gives a claim whose volume is empty the data of a later claim on ${target}`, async () => {
      await using swarm = await VolumeSwarm.create();
      const claim = await createAdoptedClaim(swarm);
      swarm.apply("StatefulSet", "set", buildStatefulSet(1));
      await swarm.run(500);
      const snapshot = swarm.save();
      const data = swarm.disk("h1").get("old") ?? assert.fail();
      swarm.disk(target).set("new", { ...data, labels: { name: claim } });
      swarm.disk("h1").set("old", { labels: { name: claim, isEmpty: true }, markers: new Map() });
      swarm.counts.clear();
      await swarm.run(100);
      swarm.counts.clear();
      swarm.restore(snapshot);
      swarm.restartControllers();
      await swarm.run(1_000);
      const { spec, binding } = findVolume(swarm.view, claim);
      assert.deepEqual([spec.LocalName, binding?.hostname], ["new", target]);
      assert.equal(swarm.hosts(listRows(swarm.view.services)[0]?.spec.Name ?? ""), target);
    });

  it("names nothing that the snapshot has under an earlier ID", async () => {
    await using swarm = await VolumeSwarm.create();
    const options = { project: "shop", mounts: [bind("/srv/data")] };
    await deploy(swarm, options);
    const snapshot = swarm.save();
    await swarm.composeDown("shop", false);
    await swarm.run(500);
    await deploy(swarm, options);
    const before = swarm.view;
    swarm.restore(snapshot);
    assert.deepEqual(runToEnd(describeRestoreLosses(before, swarm.view)), []);
  });

  it("does not repeat a deletion, which would hit a newer volume of the same name", async () => {
    await using swarm = await VolumeSwarm.create();
    const options = { ...SHOP, constraints: ["node.hostname==h1"] };
    await deploy(swarm, options);
    await swarm.composeDown("shop", true);
    const snapshot = swarm.save();
    await swarm.run(500);
    swarm.counts.clear();
    await deploy(swarm, options);
    swarm.restore(snapshot);
    await swarm.run(500);
    assert.deepEqual(swarm.ls(), ["data h1 unused"]);
  });
});

describe("the anonymous volumes of compose up -V", () => {
  it("cause a warning when a restore returns to the earlier ones", async () => {
    await using swarm = await VolumeSwarm.create();
    const options = { project: "shop", mounts: [volume("")], replicas: 0 };
    await deploy(swarm, options);
    const snapshot = swarm.save();
    await deploy(swarm, { ...options, containerLabels: { [ANONYMOUS_VOLUMES_LABEL]: "new" } });
    const before = swarm.view;
    assert.deepEqual(runToEnd(describeRestoreLosses(before, before)), []);
    swarm.restore(snapshot);
    const warnings = runToEnd(describeRestoreLosses(before, swarm.view));
    assert.match(warnings.join(), /earlier anonymous volumes: db\./);
  });

  it("no longer belong to a service that was rolled back and removed", async () => {
    await using swarm = await VolumeSwarm.create();
    const options = { project: "shop", mounts: [volume("")] };
    for (const renewal of ["first", "second", "first"]) {
      await deploy(swarm, { ...options, replicas: 0 });
      swarm.counts.clear();
      await deploy(swarm, { ...options, containerLabels: { [ANONYMOUS_VOLUMES_LABEL]: renewal } });
    }
    await swarm.composeDown("shop", false);
    const names = swarm.view.volumesOfService("db").map(({ spec }) => spec.LocalName);
    assert.deepEqual(names, ["db.1.first_data"]);
    await swarm.composeDown("shop", true);
    await swarm.run(500);
    assert.deepEqual(swarm.ls(), []);
  });
});

describe("why", () => {
  it("names the copy that a forgotten move has made", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.seed("h1", "data");
    swarm.seed("h3", "data", { generation: 1 });
    await swarm.run(100);
    assert.equal(await deploy(swarm, SHOP), "");
    assert.match(why(swarm), /h1, h3; the other copies are probably stale, .* last moved to h3/);
  });

  it("does not count a pod whose container waits for its data as running", async () => {
    await using swarm = await VolumeSwarm.create();
    await deploy(swarm, SHOP);
    const task = omitStoreMetadata(listRows(swarm.view.tasks)[0] ?? assert.fail());
    const container = { name: "main", containerId: "", started: false, ready: false, restarts: 0 };
    const status = { ...task.status, containers: [{ ...container, state: "waiting" as const }] };
    swarm.write([{ table: "tasks", seen: undefined, put: { ...task, status } }]);
    assert.match(why(swarm), /^0 of 1 replica runs/);
  });
});

it("a new service follows a moved volume, and ignores its stale copy", async () => {
  await using swarm = await VolumeSwarm.create();
  const options = { mounts: [volume("data")] };
  const to = (await deploy(swarm, options)) === "h3" ? "h2" : "h3";
  assert(await swarm.move(getOnlyVolumeId(swarm), to));
  await swarm.run(500);
  await swarm.control("Service.Remove", { target: "db" });
  await swarm.run(500);
  await swarm.deploy("successor", options);
  await swarm.run(500);
  assert.equal(swarm.hosts("successor"), to);
});

it("a new volume can take the place of one that has moved away", async () => {
  await using swarm = await VolumeSwarm.create();
  const from = await deploy(swarm, { mounts: [volume("data")] });
  assert(await swarm.move(getOnlyVolumeId(swarm), from === "h3" ? "h2" : "h3"));
  await swarm.run(500);
  await swarm.control("Volume.Remove", { target: `data@${from}` });
  swarm.counts.clear();
  await swarm.run(500);
  await swarm.deploy("other", {
    mounts: [volume("data")],
    constraints: [`node.hostname==${from}`],
  });
  await swarm.run(500);
  assert.equal(swarm.hosts("other"), from, swarm.pending());
  assert.equal(new Set(listRows(swarm.view.volumes).map(({ spec }) => spec.Name)).size, 2);
});

describe("the search for a new service's data", () => {
  const DIRECTORY = { project: "shop", mounts: [bind("/srv/data")] };

  it("gives the chosen copy to a waiting replica, and leaves the running one alone", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.seed("h1", "data");
    await swarm.run(100);
    await deploy(swarm, { mounts: [volume("data")] });
    for (const host of ["h2", "h3"]) swarm.seed(host, "data");
    await swarm.run(100);
    assert.equal(await deploy(swarm, { mounts: [volume("data")], replicas: 2 }), "h1");
    await swarm.control("Volume.Adopt", { targets: ["data"], node: "h3" });
    await swarm.run(500);
    assert.equal(swarm.hosts("db"), "h1,h3");
  });

  for (const [title, labels] of [
    ["no labels", {}],
    ["another service's labels", { service: "other", slot: 2 }],
  ] as const)
    it(`gives each Swarm replica one of as many copies with ${title}`, async () => {
      await using swarm = await VolumeSwarm.create();
      swarm.seed("h2", "data", labels);
      swarm.seed("h3", "data");
      await swarm.run(100);
      const hosts = await deploy(swarm, { mounts: [volume("data")], replicas: 2 });
      assert.deepEqual(hosts.match(/h\d/g)?.sort(), ["h2", "h3"]);
    });

  it("does not choose between two copies by the slot of another service", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.seed("h2", "data", { service: "other", slot: 1 });
    swarm.seed("h3", "data");
    await swarm.run(100);
    assert.equal(await deploy(swarm, { mounts: [volume("data")] }), "");
  });

  it("does not wait for a node that is down if another has the directory", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.seed("h3", "/srv/data");
    swarm.setPower("h2", false);
    await swarm.run(500);
    assert.equal(await deploy(swarm, DIRECTORY), "h3");
  });

  for (const host of ["h2", "h3"])
    it(`prefers ${host} if a user has created the empty directory there`, async () => {
      await using swarm = await VolumeSwarm.create();
      swarm.disk(host).set("/srv/data", { labels: {}, markers: new Map() });
      assert.equal(await deploy(swarm, DIRECTORY), host);
    });

  it("does not offer the stale copy of a service's volume to a project", async () => {
    await using swarm = await VolumeSwarm.create();
    const to = (await deploy(swarm, { mounts: [volume("data")] })) === "h3" ? "h2" : "h3";
    assert(await swarm.move(getOnlyVolumeId(swarm), to));
    await swarm.run(500);
    await swarm.control("Service.Remove", { target: "db" });
    await swarm.run(500);
    assert.equal(await deploy(swarm, SHOP), to);
  });
});

it("a restore keeps the node of a volume that was bound again", async () => {
  await using swarm = await VolumeSwarm.create();
  swarm.hasImages = false;
  await deploy(swarm, { ...SHOP, constraints: ["node.hostname==h1"] });
  const snapshot = swarm.save();
  await swarm.composeDown("shop", false);
  await swarm.run(500);
  swarm.disk("h1").clear();
  await swarm.run(500);
  swarm.hasImages = true;
  assert.equal(await deploy(swarm, { ...SHOP, constraints: ["node.hostname==h2"] }), "h2");
  swarm.restore(snapshot);
  assert.equal(listRows(swarm.view.volumes)[0]?.binding?.hostname, "h2");
});
