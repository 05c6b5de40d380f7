import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SAFE_TO_REPEAT } from "../../../../src/model/index.ts";
import { getVolumeLocalName } from "../../../../src/model/workload/index.ts";
import { requestBackupJob } from "../../../../src/workloads/orchestrator/control/backups/requests.ts";
import { listRows } from "../../../../src/workloads/orchestrator/control/index.ts";
import { runTransaction } from "../../../../src/workloads/orchestrator/control/transaction.ts";
import { findVolume } from "../../../../src/workloads/orchestrator/control/volumes/references.ts";
import { assessService } from "../../../../src/workloads/orchestrator/overview/service.ts";
import { omitStoreMetadata } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { startTransfers } from "../../../../src/workloads/orchestrator/transfers/requests.ts";
import { bind, buildStatefulSet, CLAIM_SPEC, VolumeSwarm, volume } from "./support/volume-swarm.ts";
import { explain } from "./support/workloads.ts";

const mounts = [volume("a", "/a"), volume("b", "/b")];
const STOPPED = { project: "shop", mounts, replicas: 0 };
const FRONT_ENDS = { Swarm: { mounts }, Compose: { project: "shop", mounts } };

async function createSwarm(): Promise<VolumeSwarm> {
  const swarm = await VolumeSwarm.create();
  for (const node of listRows(swarm.view.nodes)) {
    const description = { ...(node.description ?? assert.fail()), HasBackupRepository: true };
    const put = { ...omitStoreMetadata(node), description };
    swarm.write([{ table: "nodes", seen: undefined, put }]);
  }
  return swarm;
}

/** Requests a restore, and puts the data on the chosen host, which it returns. */
async function restore(swarm: VolumeSwarm, name: string, node?: string): Promise<string> {
  const { id: volumeId } = findVolume(swarm.view, name);
  const request = { volumeId, options: { datacenter: "", token: "" }, ...(node && { node }) };
  await runTransaction(swarm.context, SAFE_TO_REPEAT, undefined, (tx) =>
    requestBackupJob(tx, { ...request, kind: "restore" }),
  );
  const row = findVolume(swarm.view, volumeId);
  const host = row.binding?.hostname ?? assert.fail();
  swarm.seed(host, getVolumeLocalName(row));
  swarm.counts.clear();
  await swarm.run(300);
  return host;
}

async function startImport(swarm: VolumeSwarm, name: string, node?: string): Promise<string> {
  const request = { volume: name, keepsSetuid: false, ...(node && { node }) };
  await runTransaction(swarm.context, SAFE_TO_REPEAT, undefined, (tx) =>
    startTransfers(tx, { ...request, kind: "import" }),
  );
  const { transfer, binding } = findVolume(swarm.view, name);
  return (transfer?.target ?? binding)?.hostname ?? assert.fail();
}

async function adoptEmpty(swarm: VolumeSwarm, name: string, node?: string): Promise<string> {
  const [change] = await swarm.control("Volume.Adopt", { targets: [name], empty: true, node });
  return change?.node ?? assert.fail();
}

it("a restore that fails after writing the data leaves the volume on its new node", async () => {
  await using swarm = await createSwarm();
  await swarm.deploy("db", { mounts: [volume("a")] });
  await swarm.run(500);
  const lost = swarm.hosts("db");
  swarm.setPower(lost, false);
  await swarm.run(1_000);
  const host = await restore(swarm, "a", lost === "h1" ? "h2" : "h1");
  const { id: volumeId, backup } = findVolume(swarm.view, `a@${host}`);
  const job = { volumeId, jobId: backup?.job?.id, nodeId: swarm.findNodeId(host) };
  await swarm.control("Backup.Finish", { ...job, result: { error: "the connection was lost" } });
  const row = findVolume(swarm.view, volumeId);
  assert.deepEqual([row.backup?.job, row.binding?.hostname], [undefined, host]);
});

describe("the volumes of one task [slow]", () => {
  const placers = { restore, import: startImport, "adopt --empty": adoptEmpty };
  for (const [command, place] of Object.entries(placers))
    it(`stay on one node with ${command}`, async () => {
      await using swarm = await createSwarm();
      await swarm.deploy("db", STOPPED);
      await swarm.deploy("web", { ...STOPPED, mounts: [volume("b"), volume("c", "/c")] });
      await place(swarm, "a", "h2");
      assert.deepEqual([await place(swarm, "c"), await place(swarm, "b")], ["h2", "h2"]);
    });

  for (const [command, place] of Object.entries(placers))
    it(`can be separated with ${command} --node`, async () => {
      await using swarm = await createSwarm();
      await swarm.deploy("db", STOPPED);
      assert.deepEqual(
        [await place(swarm, "a", "h2"), await place(swarm, "b", "h1")],
        ["h2", "h1"],
      );
    });

  it("are joined again by the command in the warning of adopt --empty", async () => {
    await using swarm = await createSwarm();
    await swarm.deploy("db", STOPPED);
    await adoptEmpty(swarm, "a", "h2");
    const [change] = await swarm.control("Volume.Adopt", {
      targets: ["b"],
      empty: true,
      node: "h1",
    });
    assert.match(String(change?.warnings), /kvorum volume adopt --empty --node h2 b$/);
    await adoptEmpty(swarm, "b", "h2");
    await swarm.deploy("db", FRONT_ENDS.Compose);
    await swarm.run(500);
    assert.equal(swarm.hosts("db"), "h2");
  });

  it("are restored with a warning onto a cordoned node", async () => {
    await using swarm = await createSwarm();
    await swarm.deploy("db", STOPPED);
    const nodeId = swarm.findNodeId("h1") ?? "";
    const node = omitStoreMetadata(swarm.view.nodes.get(nodeId) ?? assert.fail());
    const spec = { ...node.spec, Availability: "pause" as const };
    swarm.write([{ table: "nodes", seen: undefined, put: { ...node, spec } }]);
    await restore(swarm, "a", "h1");
    const { id: volumeId, backup } = findVolume(swarm.view, "a");
    await swarm.control("Backup.Finish", { volumeId, jobId: backup?.job?.id, nodeId, result: {} });
    assert.match(String(findVolume(swarm.view, "a").backup?.outcome?.warnings), /h1 is cordoned/);
  });

  it("are restored with a warning if their task cannot start", async () => {
    await using swarm = await createSwarm();
    await swarm.deploy("db", { ...STOPPED, constraints: ["node.labels.disk==ssd"] });
    const finish = async (name: string): Promise<string> => {
      const { id: volumeId, backup } = findVolume(swarm.view, name);
      const { id: jobId, nodeId } = backup?.job ?? assert.fail();
      await swarm.control("Backup.Finish", { volumeId, jobId, nodeId, result: {} });
      return String(findVolume(swarm.view, name).backup?.outcome?.warnings);
    };
    const host = await restore(swarm, "a");
    assert.match(await finish("a"), /does not meet its constraints/);
    await restore(swarm, "b", host === "h1" ? "h2" : "h1");
    assert.match(await finish("b"), new RegExp(`kvorum volume move b ${host}$`));
    await swarm.deploy("db", FRONT_ENDS.Compose);
    await swarm.run(300);
    await runTransaction(swarm.context, SAFE_TO_REPEAT, undefined, (tx) =>
      startTransfers(tx, { kind: "move", volume: "b", node: host }),
    );
    assert.equal(findVolume(swarm.view, "b").transfer?.target?.hostname, host);
  });

  for (const [command, place] of Object.entries({ restore, import: startImport })) {
    it(`meet the constraints of all their services with ${command}`, async () => {
      await using swarm = await createSwarm();
      await swarm.deploy("db", STOPPED);
      const constraints = ["node.hostname==h3"];
      await swarm.deploy("web", { ...STOPPED, mounts: [volume("b")], constraints });
      assert.equal(await place(swarm, "a"), "h3");
    });

    it(`are grouped by ordinal with ${command} if only their claims exist`, async () => {
      await using swarm = await createSwarm();
      for (const name of ["data-set-0", "wal-set-0", "wal-set-1"])
        swarm.apply("PersistentVolumeClaim", name, { spec: CLAIM_SPEC });
      await swarm.run(200);
      const host = await place(swarm, "default/data-set-0");
      assert.equal(await place(swarm, "default/wal-set-0"), host);
      assert.notEqual(await place(swarm, "default/wal-set-1"), host);
    });
  }

  for (const [frontEnd, options] of Object.entries(FRONT_ENDS))
    it(`must all leave a lost node before a ${frontEnd} task starts`, async () => {
      await using swarm = await createSwarm();
      await swarm.deploy("db", options);
      await swarm.run(500);
      const lost = swarm.hosts("db");
      const [target] = ["h1", "h2", "h3"].filter((host) => host !== lost);
      swarm.setPower(lost, false);
      await swarm.run(500);
      await restore(swarm, "a", target);
      assert.equal(swarm.disk(target ?? "").has("b"), false);
      await restore(swarm, "b", target);
      assert.equal(swarm.hosts("db"), target);
    });
});

describe("a claim that has lost its data after a move", () => {
  for (const hasCopy of [false, true])
    it(`adopts a later claim's data if its stale copy ${hasCopy ? "exists" : "is gone"}`, async () => {
      await using swarm = await createSwarm();
      const claim = "default/data-set-0";
      swarm.apply("StatefulSet", "set", buildStatefulSet(1));
      await swarm.run(500);
      const row = findVolume(swarm.view, claim);
      const from = row.binding?.hostname ?? "";
      const to = from === "h1" ? "h2" : "h1";
      assert(await swarm.move(row.id, to));
      await swarm.run(500);
      for (const host of hasCopy ? [to] : [from, to]) swarm.disk(host).clear();
      swarm.seed(from, "new", { name: claim });
      swarm.counts.clear();
      await swarm.run(500);
      const removal = swarm.control("Volume.Remove", { target: `${claim}@${from}` });
      await assert.rejects(removal, hasCopy ? /only copy/ : /new on h\d is unmanaged/);
      const choice = hasCopy ? { from: "new" } : {};
      await swarm.control("Volume.Adopt", { targets: [claim], ...choice });
      await swarm.run(1_000);
      const kept = hasCopy ? [`${claim} ${from} unmanaged`] : [];
      assert.deepEqual(swarm.ls(), [`${claim} ${from} in-use`, ...kept]);
      assert.equal(swarm.disk(from).get("new")?.markers.size, 2);
    });
});

describe("a backed-up volume of a project that is down", () => {
  for (const event of ["kept", "pruned", "moved and pruned"])
    it(`${event === "kept" ? "continues" : "ends"} its backup series if it is ${event}`, async () => {
      await using swarm = await createSwarm();
      await swarm.deploy("db", { project: "shop", mounts: [volume("a")] });
      await swarm.run(500);
      const getRow = () => findVolume(swarm.view, "a");
      if (event === "moved and pruned")
        assert(await swarm.move(getRow().id, swarm.hosts("db") === "h1" ? "h2" : "h1"));
      await swarm.run(500);
      const { agentId, hostname } = getRow().binding ?? assert.fail();
      const backup = { savedAt: 1, series: { id: "first", agentId } };
      swarm.write([
        { table: "volumes", seen: undefined, put: { ...omitStoreMetadata(getRow()), backup } },
      ]);
      await swarm.composeDown("shop", false);
      await swarm.run(500);
      if (event !== "kept") swarm.disk(hostname).clear();
      swarm.counts.clear();
      await swarm.run(500);
      assert.equal(getRow().backup?.series?.id, event === "kept" ? "first" : undefined);
      const { spec } = getRow();
      const apply = { namespace: "shop", owner: spec.Owner ?? assert.fail(), volumes: [spec] };
      const result = JSON.stringify(await swarm.control("Workload.Apply", { apply }));
      assert.equal(result.includes("starts empty"), event !== "kept");
    });
});

describe("a backed-up volume whose machine is replaced", () => {
  for (const found of ["no volume", "the same volume", "another volume"]) {
    const isOther = found === "another volume";
    it(`${isOther ? "ends" : "continues"} its series if the new one has ${found}`, async () => {
      await using swarm = await createSwarm();
      await swarm.deploy("db", { project: "shop", mounts: [volume("a")] });
      await swarm.run(500);
      await swarm.deploy("db", { project: "shop", mounts: [volume("a")], replicas: 0 });
      await swarm.run(500);
      const row = findVolume(swarm.view, "a");
      const binding = row.binding ?? assert.fail();
      swarm.disk(binding.hostname).clear();
      if (found !== "no volume")
        swarm.seed(binding.hostname, "a", { id: isOther ? "other" : row.id });
      swarm.counts.clear();
      await swarm.run(500);
      const put = {
        ...omitStoreMetadata(row),
        binding: { ...binding, nodeId: "lost", agentId: "lost" },
        backup: { savedAt: 1, series: { id: "first", agentId: "lost" } },
      };
      swarm.write([{ table: "volumes", seen: undefined, put }]);
      swarm.join(binding.hostname);
      await swarm.run(500);
      const followed = findVolume(swarm.view, row.id);
      assert.equal(followed.binding?.nodeId, swarm.findNodeId(binding.hostname));
      assert.equal(followed.backup?.series?.id, isOther ? undefined : "first");
    });
  }
});

describe("the name of an unmanaged volume", () => {
  it("is not taken as an ID prefix by rm or import", async () => {
    await using swarm = await createSwarm();
    await swarm.deploy("db", { ...STOPPED, mounts: [volume("a")] });
    const target = findVolume(swarm.view, "a").id.slice(0, 2);
    swarm.seed("h1", target);
    await swarm.run(300);
    await assert.rejects(swarm.control("Volume.Remove", { target }), /name of a Docker volume/);
    await assert.rejects(startImport(swarm, target), /name of a Docker volume/);
  });
});

describe("a service that is stopped for a backup", () => {
  it("gets no new grace period if it is unready", async () => {
    await using swarm = await createSwarm();
    const cluster = omitStoreMetadata(swarm.view.cluster ?? assert.fail());
    const spec = { ...cluster.spec, Orchestration: { TaskHistoryRetentionLimit: 2 } };
    swarm.write([{ table: "clusters", seen: undefined, put: { ...cluster, spec } }]);
    swarm.apply("StatefulSet", "set", buildStatefulSet(1));
    await swarm.run(500);
    const { id } = findVolume(swarm.view, "default/data-set-0");
    const isReported = (): boolean => {
      const [service = assert.fail()] = listRows(swarm.view.services);
      return JSON.stringify(assessService(swarm.view, service, swarm.clock.wall())).includes(
        "task-unready",
      );
    };
    // Each task is unready for two of the grace period's five minutes.
    for (const isOverdue of [false, false, true]) {
      const task =
        listRows(swarm.view.tasks).find(({ status }) => status.state === "running") ??
        assert.fail();
      const { readyChangedAt: _, ...started } = task.status;
      const status = { ...started, ready: false, startedAt: swarm.clock.wall() - 120_000 };
      swarm.write([
        { table: "tasks", seen: undefined, put: { ...omitStoreMetadata(task), status } },
      ]);
      assert.equal(isReported(), isOverdue);
      swarm.setHold(id, { id: "job", reason: "a backup" });
      await swarm.run(500);
      assert.equal(isReported(), isOverdue);
      swarm.setHold(id, undefined);
      await swarm.run(500);
    }
    assert.equal(isReported(), false);
  });

  for (const [frontEnd, options] of Object.entries(FRONT_ENDS))
    it(`is failing while the node of its ${frontEnd} volume is down`, async () => {
      await using swarm = await createSwarm();
      await swarm.deploy("db", options);
      await swarm.run(500);
      const host = swarm.hosts("db");
      swarm.setHold(findVolume(swarm.view, "a").id, { id: "job", reason: "a backup" });
      await swarm.run(500);
      for (const isOn of [false, true]) {
        swarm.setPower(host, isOn);
        await swarm.run(500);
        const [service = assert.fail()] = listRows(swarm.view.services);
        const { condition } = assessService(swarm.view, service, swarm.clock.wall());
        assert.equal(condition, isOn ? "waiting" : "failing", swarm.pending());
      }
    });
});

describe("a named volume that replaces an anonymous one", () => {
  for (const isDown of [false, true])
    it(`causes one warning if the project is ${isDown ? "down" : "up"}`, async () => {
      await using swarm = await createSwarm();
      const deploy = async (target?: string): Promise<string> => {
        const named = target === undefined ? [] : [volume("named", target)];
        await swarm.deploy("db", { project: "shop", image: "stateful", mounts: named });
        await swarm.run(1_000, () => swarm.counts.clear());
        return JSON.stringify(swarm.applied);
      };
      await deploy();
      if (isDown) await swarm.composeDown("shop", false);
      await swarm.run(500);
      assert.match(await deploy("/image"), /data stays in db\.1_image/);
      assert.doesNotMatch(await deploy("/image"), /stays in/);
    });
});

describe("a directory on a lost node", () => {
  for (const [kind, external, isShared] of [
    ["a project's volume", [], false],
    ["an external volume", ["a"], false],
    ["an external volume, if another service used the directory first", ["a"], true],
  ] as const)
    it(`keeps its task waiting after the restore of ${kind}`, async () => {
      await using swarm = await createSwarm();
      const directory = bind("/srv/files", "/files");
      if (isShared) await swarm.deploy("web", { project: "shop", mounts: [directory] });
      await swarm.run(500);
      await swarm.deploy("db", { project: "shop", mounts: [volume("a"), directory], external });
      await swarm.run(500);
      const lost = swarm.hosts("db");
      const target = lost === "h1" ? "h2" : "h1";
      swarm.setPower(lost, false);
      await swarm.run(500);
      await restore(swarm, "a", target);
      assert.equal(swarm.disk(target).has("/srv/files"), false);
      const text = explain(swarm, swarm.view.idOf("services", "db") ?? "");
      assert.match(text, new RegExp(`adopt --empty --node ${target} /srv/files@${lost}`));
      await adoptEmpty(swarm, `/srv/files@${lost}`, target);
      await swarm.run(500);
      assert.equal(swarm.hosts("db"), target);
    });
});

describe("the copy that a move has left", () => {
  it("survives the removal of the lost live copy by its node's name", async () => {
    await using swarm = await createSwarm();
    await swarm.deploy("db", { project: "shop", mounts: [volume("a")] });
    await swarm.run(500);
    const { id } = findVolume(swarm.view, "a");
    const host = swarm.hosts("db") === "h1" ? "h2" : "h1";
    assert(await swarm.move(id, host));
    await swarm.composeDown("shop", false);
    await swarm.run(500);
    swarm.disk(host).clear();
    swarm.counts.clear();
    await swarm.run(500);
    await assert.rejects(swarm.control("Volume.Remove", { target: `a@${host}` }), /the only copy/);
    await swarm.control("Volume.Remove", { target: id });
  });

  it("can be deleted with rm --force to allow a restore after the live copy's node was removed", async () => {
    await using swarm = await createSwarm();
    await swarm.deploy("db", { project: "shop", mounts: [volume("a")] });
    await swarm.run(500);
    const from = swarm.hosts("db");
    const to = from === "h1" ? "h2" : "h1";
    assert(await swarm.move(findVolume(swarm.view, "a").id, to));
    await swarm.run(500);
    const nodeId = swarm.findNodeId(to) ?? "";
    swarm.setPower(to, false);
    swarm.write([{ table: "nodes", seen: undefined, delete: nodeId }]);
    await swarm.run(500);
    await assert.rejects(restore(swarm, "a", from), /kvorum volume rm --force a@h/);
    await assert.rejects(swarm.control("Volume.Remove", { target: `a@${from}` }), /only copy/);
    await swarm.control("Volume.Remove", { target: `a@${from}`, force: true });
    await swarm.run(500);
    assert.equal(await restore(swarm, "a", from), from);
  });

  const prune = (swarm: VolumeSwarm) => swarm.run(100);
  const recoveries = { restore, import: startImport, "adopt --empty": adoptEmpty, prune };
  for (const [command, recover] of Object.entries(recoveries))
    it(`is no longer replaceable after the live data is lost, with ${command}`, async () => {
      await using swarm = await createSwarm();
      await swarm.deploy("db", { project: "shop", mounts: [volume("a")] });
      await swarm.run(500);
      const getRow = () => findVolume(swarm.view, "a");
      const target = swarm.hosts("db") === "h1" ? "h2" : "h1";
      assert(await swarm.move(getRow().id, target));
      const staleCopies = getRow().staleCopies?.map((copy) => ({ ...copy, isSuperseded: true }));
      const put = { ...omitStoreMetadata(getRow()), staleCopies: staleCopies ?? assert.fail() };
      swarm.write([{ table: "volumes", seen: undefined, put }]);
      await swarm.run(500);
      if (recover === prune) await swarm.composeDown("shop", false);
      await swarm.run(500);
      swarm.disk(target).clear();
      swarm.counts.clear();
      await swarm.run(500);
      await recover(swarm, "a");
      const flags = getRow().staleCopies?.map(({ isSuperseded }) => isSuperseded);
      assert.deepEqual(flags, [undefined]);
    });
});

describe("a volume that is pruned while its workload is removed", () => {
  for (const host of ["h1", "h2"])
    it(`warns a Swarm service that returns on ${host} of its backups`, async () => {
      await using swarm = await createSwarm();
      const deploy = async (node: string): Promise<void> => {
        const constraints = [`node.hostname==${node}`];
        await swarm.deploy("db", { mounts: [volume("a")], constraints });
        await swarm.run(500);
      };
      await deploy("h1");
      const put = { ...omitStoreMetadata(findVolume(swarm.view, "a")), backup: { savedAt: 1 } };
      swarm.write([{ table: "volumes", seen: undefined, put }]);
      await swarm.control("Service.Remove", { target: "db" });
      await swarm.run(500);
      swarm.disk("h1").clear();
      swarm.counts.clear();
      await swarm.run(500);
      assert.deepEqual(swarm.ls(), ["a h1 missing"]);
      await deploy(host);
      assert.match(JSON.stringify(swarm.applied), /starts empty.* restore --force a/);
      assert.deepEqual(swarm.ls(), [`a ${host} in-use`]);
    });

  for (const [frontEnd, options] of Object.entries(FRONT_ENDS))
    it(`causes a warning for a ${frontEnd} service without backups`, async () => {
      await using swarm = await createSwarm();
      for (const isPruned of [false, false, true, false]) {
        if (isPruned) swarm.disks.clear();
        swarm.counts.clear();
        await swarm.run(300);
        await swarm.deploy("db", options);
        await swarm.run(500);
        const text = explain(swarm, swarm.view.idOf("services", "db") ?? "");
        assert.equal(text.includes("started empty"), isPruned, text);
        if (frontEnd === "Compose")
          assert.equal(JSON.stringify(swarm.applied).includes("starts empty"), isPruned);
        await swarm.control("Service.Remove", { target: "db" });
        await swarm.run(500);
      }
    });

  it("keeps the next pod of its claim waiting", async () => {
    await using swarm = await createSwarm();
    swarm.apply("StatefulSet", "set", buildStatefulSet(1));
    await swarm.run(500);
    swarm.delete("StatefulSet", "set");
    await swarm.run(800);
    swarm.disks.clear();
    await swarm.run(200);
    swarm.apply("StatefulSet", "set", buildStatefulSet(1));
    await swarm.run(500);
    assert.match(swarm.pending(), /data-set-0 is missing/);
  });
});
