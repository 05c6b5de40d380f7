import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getBindMountLabels } from "../../../../../src/model/workload/index.ts";
import { planRecovery } from "../../../../../src/workloads/agent/backup/backup-sets.ts";
import { listContainerBackupWarnings } from "../../../../../src/workloads/api/compose/backup-warnings.ts";
import { listVolumeTasks } from "../../../../../src/workloads/orchestrator/control/volumes/references.ts";
import { bind } from "../../orchestrator/support/volume-swarm.ts";
import { Fixture, hang } from "./fixture.ts";

const HOOK = { "kvorum.backup.restore": "load" };

async function backUpAndRestore(fixture: Fixture): Promise<void> {
  // A restore discards later writes on purpose.
  fixture.onTransfer = async () => fixture.swarm.counts.clear();
  await fixture.request("backup");
  await fixture.request("restore", { replaces: true });
}

function beginHook({ swarm, row }: Fixture) {
  const [{ id: taskId, nodeId } = assert.fail("no task")] = listVolumeTasks(swarm.view, row);
  return swarm.control("Backup.BeginRecovery", {
    volumeId: row.id,
    nodeId,
    taskId,
    canRunHook: true,
  });
}

function finishHook({ swarm, row }: Fixture, failure?: string) {
  const request = { volumeId: row.id, nodeId: row.binding?.nodeId, id: row.backup?.recovery?.id };
  return swarm.control("Backup.FinishRecovery", { ...request, failure });
}

describe("a restored volume [slow]", () => {
  it("keeps its tasks and schedule waiting until inconsistent files are confirmed", async () => {
    await using fixture = await Fixture.create({ "kvorum.backup": "1h" });
    const { swarm } = fixture;
    const snapshot = swarm.save();
    fixture.isConsistent = false;
    await backUpAndRestore(fixture);
    await fixture.skip(7_200_000);
    assert.deepEqual([swarm.hosts("db"), fixture.backups.length], ["", 2]);
    await assert.rejects(fixture.request("backup"), /files changed.*volume confirm data/);
    swarm.restore(snapshot);
    assert.equal(fixture.row.hold?.reason, "an unconfirmed restore");
    await swarm.control("Backup.Confirm", { volumeId: fixture.row.id, runsHook: false });
    await fixture.run(2_000);
    assert.deepEqual([swarm.hosts("db"), fixture.backups.length], [fixture.host, 3]);
  });

  it("waits after a crash during the commit, until a consistent backup is restored", async () => {
    await using fixture = await Fixture.create({});
    fixture.isConsistent = false;
    fixture.onCommit = hang;
    await backUpAndRestore(fixture);
    await fixture.startAgent();
    await fixture.run(2_000);
    assert.deepEqual([fixture.swarm.hosts("db"), fixture.row.backup?.job], ["", undefined]);
    fixture.isConsistent = true;
    fixture.onCommit = async () => undefined;
    await fixture.request("restore", { replaces: true });
    assert.equal(fixture.swarm.hosts("db"), fixture.host);
  });

  it("runs the recorded hook, and after its failure, the current one on request", async () => {
    await using fixture = await Fixture.create(HOOK);
    await fixture.request("backup");
    fixture.onTransfer = async () => fixture.swarm.counts.clear();
    Object.assign(fixture.backups[0] ?? {}, { restoreHook: "recorded" });
    await fixture.request("restore", { replaces: true });
    assert.match(JSON.stringify(await beginHook(fixture)), /"hook":"recorded"/);
    await finishHook(fixture, "typo");
    await fixture.run(1_000);
    assert.equal(fixture.swarm.hosts("db"), "");
    await fixture.swarm.control("Backup.Confirm", { volumeId: fixture.row.id, runsHook: true });
    await fixture.run(1_000);
    assert.match(JSON.stringify(await beginHook(fixture)), /"hook":"load"/);
    const snapshot = fixture.swarm.save();
    await finishHook(fixture);
    fixture.swarm.restore(snapshot);
    assert.equal(fixture.row.backup?.recovery, undefined);
  });

  it("runs no recorded hook in a container with host privileges", async () => {
    await using fixture = await Fixture.create(HOOK, [{ ...bind("/etc"), Target: "/etc" }]);
    await backUpAndRestore(fixture);
    assert.deepEqual(await beginHook(fixture), { kind: "wait" });
    assert.match(String(fixture.row.backup?.recovery?.error), /host privileges/);
    await assert.rejects(fixture.request("backup"), /restore another backup/);
  });

  it("runs the current hook if a container with host privileges approves only that", async () => {
    await using fixture = await Fixture.create(HOOK, [{ ...bind("/etc"), Target: "/etc" }]);
    const { swarm } = fixture;
    const id = swarm.view.idOf("services", "db") ?? "";
    const { TaskTemplate } = swarm.service(id).spec;
    const ContainerSpec = { ...TaskTemplate.ContainerSpec, Labels: HOOK };
    swarm.setService(id, { TaskTemplate: { ...TaskTemplate, ContainerSpec } });
    await fixture.request("backup");
    fixture.onTransfer = async () => swarm.counts.clear();
    Object.assign(fixture.backups[0] ?? {}, { restoreHook: "recorded" });
    await fixture.request("restore", { replaces: true });
    assert.match(JSON.stringify(await beginHook(fixture)), /"hook":"load"/);
  });

  it("refuses another volume's hook, and takes the backup of an earlier version", async () => {
    await using fixture = await Fixture.create({});
    await fixture.request("backup");
    const { copy: _, ...old } = fixture.backups[0] ?? assert.fail();
    assert.equal(planRecovery(old, fixture.row, true), undefined);
    const foreign = { ...old, volumeId: "other", tenant: "team", restoreHook: "theirs" };
    assert.match(String(planRecovery(foreign, fixture.row, true)?.error), /another volume/);
  });

  it("needs a backup's ID if the repository has an unreadable one", async () => {
    await using fixture = await Fixture.create({});
    fixture.hasUnreadableBackup = true;
    await backUpAndRestore(fixture);
    assert.match(String(fixture.row.backup?.outcome?.error), /choose one with --backup/);
    assert.equal(await fixture.request("restore", { replaces: true, backupId: "0000" }), undefined);
  });
});

describe("the backup labels of a container", () => {
  it("apply to the listed bind mounts, or with a schedule to all", () => {
    const listed = { ...HOOK, "kvorum.backup.mounts": "/a, /b", other: "" };
    assert.deepEqual(getBindMountLabels(listed, "/b"), HOOK);
    assert.deepEqual(getBindMountLabels(listed, "/c"), {});
    assert.deepEqual(getBindMountLabels(HOOK, "/c"), {});
  });

  it("cause a warning if a bind mount keeps a volume's hook from running", () => {
    const Mounts = [{ ...bind("/init.sql"), ReadOnly: true }];
    const volumes = [{ Name: "data", Labels: HOOK }];
    assert.match(listContainerBackupWarnings({ Mounts }, volumes).join(), /host privileges/);
    assert.deepEqual(listContainerBackupWarnings({ Mounts, Labels: HOOK }, volumes), []);
  });
});
