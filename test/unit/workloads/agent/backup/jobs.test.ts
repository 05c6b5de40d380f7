import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createAuthorizer, parseAclRules } from "../../../../../src/model/acl/index.ts";
import { SAFE_TO_REPEAT } from "../../../../../src/model/index.ts";
import { BACKUP_LEASE_MS } from "../../../../../src/model/workload/index.ts";
import type { AuthorizationContext } from "../../../../../src/server/access/authorization.ts";
import { BACKUP_ACL_CHECKS } from "../../../../../src/server/workloads/access/volumes.ts";
import { listExpiredBackups } from "../../../../../src/workloads/agent/backup/index.ts";
import { restoreVolume } from "../../../../../src/workloads/agent/backup/volume-jobs.ts";
import { TaskError } from "../../../../../src/workloads/agent/tasks/errors.ts";
import { listRows } from "../../../../../src/workloads/orchestrator/control/index.ts";
import { findVolume } from "../../../../../src/workloads/orchestrator/control/volumes/references.ts";
import { assessService } from "../../../../../src/workloads/orchestrator/overview/service.ts";
import { omitStoreMetadata } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { listBackupStatuses } from "../../../../../src/workloads/orchestrator/queries/backup-status.ts";
import { VolumeTransferManager } from "../../../../../src/workloads/orchestrator/transfers/manager.ts";
import {
  bind,
  buildStatefulSet,
  CLAIM_SPEC,
  VolumeSwarm,
  volume,
} from "../../orchestrator/support/volume-swarm.ts";
import { Fixture, fail, hang } from "./fixture.ts";

const STOP = { "kvorum.backup": "1h", "kvorum.backup.stop": "true" };

describe("the volumes of one task [slow]", () => {
  const others = ["wal", "index"].map((name) => ({
    ...volume(name),
    Target: `/${name}`,
    VolumeOptions: { Labels: STOP },
  }));

  for (const kind of ["backup", "restore"] as const)
    it(`keep it stopped from the first ${kind} to the last`, async () => {
      await using fixture = await Fixture.create(STOP, others);
      const { swarm } = fixture;
      await fixture.skip(3_600_000);
      await fixture.run(3_000);
      let resume = () => {};
      fixture.onList = () => new Promise((resolve) => (resume = resolve));
      for (const { id } of listRows(swarm.view.volumes))
        await swarm.control("Backup.Request", { volumeId: id, kind, replaces: true });
      // A waiting move must not interrupt the stop.
      await new VolumeTransferManager(swarm.context).start(
        { kind: "move", volume: "data" },
        SAFE_TO_REPEAT,
      );
      await fixture.run(500);
      for (const expected of ["", "", fixture.host]) {
        // A restore discards later writes on purpose.
        if (kind === "restore") swarm.counts.clear();
        resume();
        await fixture.run(1_500);
        assert.equal(swarm.hosts("db"), expected);
        assert.equal(fixture.problems, "");
      }
    });

  const ALL = ["data", "wal", "index"];

  /** Requests jobs together, and returns their outcomes. Transfer number `failing` fails. */
  async function runJobs(fixture: Fixture, kind: string, names = ALL, failing = 0, more = {}) {
    const { swarm } = fixture;
    let transfers = 0;
    // Saving the replaced files is one more transfer of each restore.
    const failingTransfer = kind === "restore" ? 2 * failing - 1 : failing;
    fixture.onTransfer = async () => {
      swarm.counts.clear();
      if (++transfers === failingTransfer) await fail();
    };
    const ids = names.map((name) => findVolume(swarm.view, name).id);
    for (const volumeId of ids)
      await swarm.control("Backup.Request", { volumeId, kind, replaces: true, ...more });
    await fixture.run(2_000);
    return ids.map((id) => findVolume(swarm.view, id).backup?.outcome ?? assert.fail());
  }

  it("are restored from one stop, although one has a newer backup", async () => {
    await using fixture = await Fixture.create(STOP, others);
    const saved = await runJobs(fixture, "backup");
    await runJobs(fixture, "backup", ["data"]);
    const restored = await runJobs(fixture, "restore");
    assert.deepEqual(
      restored.map(({ backupId }) => backupId),
      saved.map(({ backupId }) => backupId),
    );
    assert.match(String(restored[0]?.warnings), /this is an earlier one.* --backup 0003/);
    assert.doesNotMatch(JSON.stringify(restored), /also use/);
  });

  it("cause a warning if only one is restored, which gets its newest backup", async () => {
    await using fixture = await Fixture.create(STOP, others);
    await runJobs(fixture, "backup");
    const [wal] = await runJobs(fixture, "restore", ["wal"]);
    assert.match(String(wal?.warnings), /also use data, whose data is from another moment/);
    await runJobs(fixture, "backup", ["data"]);
    const [data] = await runJobs(fixture, "restore", ["data"]);
    assert.equal(data?.backupId, "0004");
    assert.match(String(data?.warnings), /also use wal, which has no backup that is known/);
  });

  it("follow the backup that was chosen for one of them while the task is stopped", async () => {
    await using fixture = await Fixture.create(STOP, others);
    const [data, wal] = await runJobs(fixture, "backup");
    await runJobs(fixture, "backup");
    fixture.swarm.setService(fixture.swarm.view.idOf("services", "db") ?? "", { Suspended: true });
    await runJobs(fixture, "restore", ["data"], 0, { backupId: data?.backupId });
    const [restored] = await runJobs(fixture, "restore", ["wal"]);
    assert.equal(restored?.backupId, wal?.backupId);
  });

  it("cause a warning if a hook separates their backups", async () => {
    await using fixture = await Fixture.create({ ...STOP, "kvorum.backup.hook": "dump" }, others);
    const [data] = await runJobs(fixture, "backup", ["data"]);
    assert.match(String(data?.warnings), /can run between its backups/);
  });

  it("are all backed up again when the retry of one succeeds", async () => {
    await using fixture = await Fixture.create(STOP, others);
    fixture.onTransfer = async () => (fixture.reads.length === 3 ? fail() : undefined);
    await fixture.skip(3_600_000);
    await fixture.skip(61_000);
    await fixture.run(1_000);
    const sets = fixture.backups.map(({ set }) => set);
    assert.deepEqual(
      sets.map((set) => sets.indexOf(set)),
      [0, 0, 2, 2, 2],
    );
  });

  it("all keep their data if the first restore fails", async () => {
    await using fixture = await Fixture.create(STOP, others);
    await runJobs(fixture, "backup");
    const outcomes = await runJobs(fixture, "restore", ALL, 1);
    assert.equal(outcomes.filter(({ error }) => error?.includes("keeps its data")).length, 2);
    assert.equal(fixture.swarm.hosts("db"), fixture.host);
  });

  for (const [event, onCommit] of Object.entries({ fails: fail, "is interrupted": hang }))
    it(`keep it stopped if the first restore ${event} after replacing files`, async () => {
      await using fixture = await Fixture.create(STOP, others);
      await runJobs(fixture, "backup");
      fixture.onCommit = onCommit;
      await runJobs(fixture, "restore");
      await fixture.stopAgent();
      await fixture.skip(2 * BACKUP_LEASE_MS);
      await fixture.startAgent();
      await fixture.run(1_000);
      assert.equal(fixture.swarm.hosts("db"), "");
      fixture.onCommit = async () => undefined;
      await runJobs(fixture, "restore");
      assert.equal(fixture.swarm.hosts("db"), fixture.host);
    });

  for (const remedy of ["repeated", "canceled"])
    it(`keep it stopped after a later restore fails, until that is ${remedy}`, async () => {
      await using fixture = await Fixture.create(STOP, others);
      const { swarm } = fixture;
      await runJobs(fixture, "backup");
      const outcomes = await runJobs(fixture, "restore", ALL, 2);
      const failed = ALL[outcomes.findIndex(({ error }) => error)] ?? assert.fail();
      await runJobs(fixture, "restore", [failed], 1);
      await fixture.skip(2 * BACKUP_LEASE_MS);
      const [service = assert.fail()] = listRows(swarm.view.services);
      const [problem] = assessService(swarm.view, service, swarm.clock.wall()).problems;
      assert.match(problem?.Message ?? "", new RegExp(`kvorum volume cancel ${failed}`));
      assert.equal(swarm.hosts("db"), "");
      const transfers = new VolumeTransferManager(swarm.context);
      if (remedy === "repeated") await runJobs(fixture, "restore");
      else await transfers.cancel({ volume: failed, id: undefined, reason: "" });
      await fixture.run(500);
      assert.equal(swarm.hosts("db"), fixture.host);
    });

  it("still match if a backup falls due before a failed restore is repeated", async () => {
    await using fixture = await Fixture.create(STOP, others);
    await runJobs(fixture, "backup");
    const outcomes = await runJobs(fixture, "restore", ALL, 3);
    const failed = ALL[outcomes.findIndex(({ error }) => error)] ?? assert.fail();
    await fixture.skip(3_700_000);
    assert.equal(fixture.backups.filter(({ origin }) => origin !== "replaced").length, 3);
    assert.doesNotMatch(JSON.stringify(await runJobs(fixture, "restore", [failed])), /also use/);
  });

  it("are all backed up when the first of them is due", async () => {
    await using fixture = await Fixture.create(STOP, others);
    await fixture.skip(1_800_000);
    await fixture.request("backup");
    assert.equal(fixture.backups.length, 1);
    await fixture.skip(1_800_000);
    await fixture.run(3_000);
    assert.equal(fixture.backups.length, 4);
    assert.equal(fixture.swarm.hosts("db"), fixture.host);
  });
});

describe("a volume's backup [slow]", () => {
  it("runs when it is due, with the tasks stopped, and across a leader change", async () => {
    await using fixture = await Fixture.create(STOP);
    await fixture.skip(3_500_000);
    assert.deepEqual(fixture.reads, []);
    fixture.onTransfer = async () => fixture.swarm.electLeader();
    await fixture.skip(100_000);
    assert.deepEqual(fixture.reads, [""]);
    assert.equal(fixture.backups.length, 1);
    assert.equal(fixture.swarm.hosts("db"), fixture.host);
    assert.equal(fixture.problems, "");
  });

  it("is a problem after a failure, until a retry succeeds", async () => {
    await using fixture = await Fixture.create(STOP);
    fixture.onTransfer = fail;
    await fixture.skip(3_600_000);
    assert.match(fixture.problems, /no repository/);
    assert.equal(fixture.swarm.hosts("db"), fixture.host);
    fixture.onTransfer = async () => undefined;
    await fixture.skip(60_000);
    assert.equal(fixture.problems, "");
  });

  it("releases the tasks and reports a missed backup if the agent is lost", async () => {
    await using fixture = await Fixture.create(STOP);
    fixture.onTransfer = hang;
    await fixture.request("backup");
    assert.equal(fixture.swarm.hosts("db"), "");
    await fixture.stopAgent();
    await fixture.skip(BACKUP_LEASE_MS);
    assert.equal(fixture.swarm.hosts("db"), fixture.host);
    assert.match(fixture.problems, /did not finish.* kvorum volume backup data/);
  });

  it("does not end the problem of a replica that was failing to start", async () => {
    await using fixture = await Fixture.create(STOP);
    const { swarm } = fixture;
    const cluster = omitStoreMetadata(swarm.view.cluster ?? assert.fail());
    const spec = { ...cluster.spec, Orchestration: { TaskHistoryRetentionLimit: 5 } };
    swarm.write([{ table: "clusters", seen: undefined, put: { ...cluster, spec } }]);
    const getCondition = (): string => {
      const service = listRows(swarm.view.services)[0] ?? assert.fail();
      return assessService(swarm.view, service, swarm.clock.wall()).condition;
    };
    const duringBackups: string[] = [];
    fixture.onTransfer = async () => void duringBackups.push(getCondition());
    swarm.hasImages = false;
    await fixture.request("backup");
    await fixture.skip(300_000);
    assert.equal(getCondition(), "failing");
    await fixture.request("backup");
    assert.equal(getCondition(), "failing");
    swarm.hasImages = true;
    await fixture.run(500);
    assert.equal(getCondition(), "running");
    await fixture.request("backup");
    assert.deepEqual(duringBackups, ["waiting", "failing", "waiting"]);
  });

  it("says that it waits for its node once that is down", async () => {
    await using fixture = await Fixture.create(STOP);
    const { swarm, host } = fixture;
    fixture.onTransfer = hang;
    await fixture.request("backup");
    await fixture.stopAgent();
    swarm.setPower(host, false);
    await swarm.run(1_000);
    const steps = listBackupStatuses(
      { view: swarm.view, now: swarm.clock.wall() },
      { target: "data" },
    );
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    assert.equal(step.value[0]?.job?.waitsFor, `node ${host}, which is down`);
  });

  it("is a problem while it stalls with the tasks stopped, and can be canceled", async () => {
    await using fixture = await Fixture.create(STOP);
    let resume = () => {};
    fixture.onTransfer = () => new Promise((resolve) => (resume = resolve));
    await fixture.request("backup");
    await fixture.skip(15_000);
    assert.equal(fixture.problems, "");
    await fixture.skip(15_000);
    assert.match(fixture.problems, /stopped accepting data.*kvorum volume cancel data/);
    const transfers = new VolumeTransferManager(fixture.swarm.context);
    const canceled = transfers.cancel({ volume: "data", id: undefined, reason: "" });
    await Promise.all([canceled, fixture.run(1_000)]);
    assert.equal(fixture.swarm.hosts("db"), fixture.host);
    resume();
    await fixture.run(500);
    assert.deepEqual(fixture.backups, []);
    assert.match(fixture.problems, /was canceled/);
  });

  it("is a problem if its schedule never matches", async () => {
    await using fixture = await Fixture.create({ "kvorum.backup": "0 3 31 2 *" });
    assert.match(fixture.problems, /matches no date/);
  });

  it("is a problem if a wrong clock has postponed it", async () => {
    await using fixture = await Fixture.create(STOP);
    const backup = { savedAt: fixture.swarm.clock.wall() + 86_400_000 };
    const put = { ...omitStoreMetadata(fixture.row), backup };
    fixture.swarm.write([{ table: "volumes", seen: undefined, put }]);
    assert.match(fixture.problems, /dated in the future/);
    await fixture.request("backup");
    assert.equal(fixture.problems, "");
  });

  it("records when it began, because it may lack the writes during its upload", async () => {
    await using fixture = await Fixture.create(STOP);
    const { clock } = fixture.swarm;
    fixture.onTransfer = async () => clock.advanceTo(clock.now() + 5_000);
    await fixture.request("backup");
    const { savedAt = 0, capturedAt = savedAt } = fixture.row.backup ?? {};
    assert.ok(savedAt - capturedAt >= 5_000, `${capturedAt} to ${savedAt}`);
  });

  it("is discarded if its hold has lapsed", async () => {
    await using fixture = await Fixture.create(STOP);
    const { clock } = fixture.swarm;
    fixture.onTransfer = async () => clock.advanceTo(clock.now() + 2 * BACKUP_LEASE_MS);
    await fixture.request("backup");
    await fixture.run(500);
    assert.match(fixture.problems, /the tasks resumed/);
    assert.deepEqual(fixture.backups, []);
  });

  it("is discarded if another operation has taken over its hold", async () => {
    await using fixture = await Fixture.create(STOP);
    const { swarm } = fixture;
    const hold = { id: "other", reason: "a move", until: swarm.clock.wall() + 60_000 };
    fixture.onTransfer = async () => swarm.setHold(fixture.row.id, hold);
    assert.match((await fixture.request("backup")) ?? "", /now held for a move/);
    assert.deepEqual([fixture.backups, fixture.row.hold], [[], hold]);
  });

  it("stops no task if its hook fails", async () => {
    await using fixture = await Fixture.create({ ...STOP, "kvorum.backup.hook": "dump" });
    const tasks = fixture.swarm.view.tasks;
    fixture.hookFailure = "exit code 1";
    assert.equal(await fixture.request("backup"), "the hook failed: exit code 1");
    assert.deepEqual(listRows(fixture.swarm.view.tasks), listRows(tasks));
    assert.deepEqual(fixture.reads, []);
  });

  it("postpones a scheduled hook while its service is being updated", async () => {
    await using fixture = await Fixture.create({
      "kvorum.backup": "1h",
      "kvorum.backup.hook": "id",
    });
    const { swarm } = fixture;
    await fixture.skip(3_597_000);
    swarm.setService(swarm.view.idOf("services", "db") ?? "", { Labels: { changed: "1" } });
    await fixture.skip(3_000);
    assert.equal(fixture.backups.length, 0);
    await fixture.skip(10_000);
    assert.equal(fixture.backups.length, 1);
  });

  it("postpones a scheduled hook while no task runs, and is late if that lasts", async () => {
    await using fixture = await Fixture.create({ ...STOP, "kvorum.backup.hook": "id" });
    const { swarm } = fixture;
    const Mode = { Replicated: { Replicas: 0 } };
    swarm.setService(swarm.view.idOf("services", "db") ?? "", { Mode });
    await fixture.run(500);
    await fixture.skip(3_600_000);
    assert.equal(fixture.problems, "");
    await fixture.skip(3_600_000);
    assert.match(fixture.problems, /is late; .* a running task for the hook/);
  });

  it("is neither late nor interrupted after the restore of an old snapshot", async () => {
    await using fixture = await Fixture.create(STOP);
    let snapshot: Uint8Array | undefined;
    fixture.onTransfer = async () => {
      snapshot ??= fixture.swarm.save();
    };
    await fixture.request("backup");
    await fixture.skip(7_200_000);
    fixture.swarm.restore(snapshot ?? assert.fail("no backup ran"));
    assert.equal(fixture.problems, "");
    await fixture.run(1_000);
    assert.deepEqual([fixture.problems, fixture.backups.length], ["", 2]);
  });

  it("runs no hook in a container with host privileges", async () => {
    await using fixture = await Fixture.create({ "kvorum.backup.hook": "id" }, [bind("/", "/h")]);
    assert.match((await fixture.request("backup")) ?? "", /service db has host privileges/);
  });
});

describe("a volume with an empty directory in place of its data", () => {
  it("is not backed up, even if the data vanishes while the job waits", async () => {
    await using fixture = await Fixture.create(STOP);
    await fixture.request("backup");
    fixture.onList = async () => {
      fixture.missingData = new TaskError("the disk is not mounted");
    };
    assert.match((await fixture.request("backup")) ?? "", /not mounted/);
    assert.equal(fixture.backups.length, 1);
  });
});

describe("a restore whose node loses power while it replaces the files", () => {
  async function interruptRestore(fixture: Fixture, missingData?: TaskError): Promise<void> {
    await fixture.request("backup");
    fixture.onCommit = hang;
    await fixture.request("restore", { replaces: true });
    await fixture.stopAgent();
    await fixture.skip(2 * BACKUP_LEASE_MS);
    fixture.missingData = missingData;
    fixture.onCommit = async () => fixture.swarm.counts.clear();
    fixture.swarm.counts.clear();
    await fixture.startAgent();
    await fixture.run(1_000);
    assert.equal(fixture.row.backup?.outcome?.error, "the restore was interrupted");
  }

  it("starts the task on the finished files, and accepts them", async () => {
    await using fixture = await Fixture.create(STOP);
    await interruptRestore(fixture);
    await fixture.startTask();
    assert.deepEqual([fixture.swarm.hosts("db"), fixture.problems], [fixture.host, ""]);
  });

  it("starts no task on a disk that was mounted after the cleanup", async () => {
    await using fixture = await Fixture.create(STOP);
    await interruptRestore(fixture, new TaskError("the disk is not mounted"));
    fixture.missingData = undefined;
    await fixture.run(2_000);
    assert.equal(fixture.swarm.hosts("db"), "");
    assert.match(fixture.swarm.pending(), /its restore did not finish/);
    assert.equal(fixture.row.backup?.outcome?.warnings, undefined);

    assert.equal(await fixture.request("restore", { replaces: true }), undefined);
    assert.deepEqual([fixture.swarm.hosts("db"), fixture.problems], [fixture.host, ""]);
  });
});

describe("a restore of the newest backup", () => {
  it("dates the missing writes from the start of the backup's job", async () => {
    await using fixture = await Fixture.create(STOP);
    await fixture.request("backup");
    const { capturedAt = 0 } = fixture.row.backup ?? {};
    assert.ok(capturedAt < (fixture.backups[0]?.time ?? 0));
    fixture.onCommit = async () => fixture.swarm.counts.clear();
    await fixture.request("restore", { replaces: true });
    const [, time = ""] = /, (\S+Z)\)/.exec(String(fixture.row.backup?.outcome?.warnings)) ?? [];
    assert.equal(Date.parse(time), capturedAt);
  });
});

describe("a volume on a new machine", () => {
  it("is not backed up or mounted until a restore has succeeded", async () => {
    await using fixture = await Fixture.create(STOP);
    const { swarm } = fixture;
    await fixture.request("backup");
    await fixture.replaceMachine();
    await fixture.skip(3_600_000);
    fixture.onTransfer = fail;
    assert.equal(await fixture.request("restore"), "no repository");
    fixture.onTransfer = hang;
    await fixture.request("restore");
    await fixture.stopAgent();
    await fixture.skip(2 * BACKUP_LEASE_MS);
    await fixture.startAgent();
    await fixture.run(1_000);
    assert.equal(fixture.row.backup?.outcome?.error, "the restore was interrupted");
    assert.match(swarm.pending(), /is missing on node/);
    assert.deepEqual([fixture.backups.length, swarm.counts.size], [1, 0]);

    fixture.onTransfer = async () => undefined;
    for (const [writer, count] of JSON.parse(fixture.backups[0]?.data ?? ""))
      swarm.counts.set(writer, count);
    await fixture.skip(3_600_000);
    assert.equal(await fixture.request("restore"), undefined);
    assert.deepEqual([swarm.hosts("db"), fixture.problems], [fixture.host, ""]);
  });

  it("can be restored if the snapshot was taken during a backup", async () => {
    await using fixture = await Fixture.create(STOP);
    let snapshot: Uint8Array | undefined;
    fixture.onTransfer = async () => {
      snapshot = fixture.swarm.save();
    };
    await fixture.request("backup");
    await fixture.skip(BACKUP_LEASE_MS);
    await fixture.replaceMachine(snapshot ?? assert.fail("no backup ran"));
    assert.equal(await fixture.request("restore"), undefined);
    assert.equal(fixture.swarm.hosts("db"), fixture.host);
  });

  it("starts a new series if the user lets it start empty", async () => {
    await using fixture = await Fixture.create(STOP);
    await fixture.request("backup");
    await fixture.replaceMachine();
    await fixture.swarm.control("Volume.Adopt", { targets: ["data"], empty: true });
    await fixture.run(500);
    await fixture.request("backup");
    assert.equal(new Set(fixture.backups.map(({ series }) => series)).size, 2);
    await fixture.replaceMachine();
    assert.equal(await fixture.request("restore", { needsOwnBackup: true }), undefined);
    assert.equal(fixture.row.backup?.outcome?.backupId, "0001");
  });
});

describe("a restore", () => {
  it("needs consent if the chosen backup is of a volume with another name", async () => {
    await using fixture = await Fixture.create(STOP);
    await fixture.request("backup");
    const [own = assert.fail()] = fixture.backups;
    fixture.backups.push({ ...own, id: "0001", volumeId: "other", name: "cache" });
    await fixture.replaceMachine();
    const refusal = await fixture.request("restore", { backupId: "0001", needsOwnBackup: true });
    assert.match(refusal ?? "", /of another volume, cache .* add --other-volume/);
    assert.equal(await fixture.request("restore", { backupId: "0001" }), undefined);
  });

  it("accepts the chosen backup of an earlier volume with the same name", async () => {
    await using fixture = await Fixture.create(STOP);
    await fixture.request("backup");
    for (const backup of fixture.backups) Object.assign(backup, { volumeId: "earlier" });
    await fixture.replaceMachine();
    const request = { backupId: "0000", needsOwnBackup: true };
    assert.equal(await fixture.request("restore", request), undefined);
  });

  it("gives a lost volume its own cluster's backup, although a drill has a newer one", async () => {
    await using fixture = await Fixture.create(STOP);
    await fixture.request("backup");
    const [own = assert.fail()] = fixture.backups;
    fixture.backups.push({ ...own, id: "0001", clusterId: "drill", time: own.time + 1 });
    await fixture.replaceMachine();
    await fixture.request("restore");
    const getOutcome = () => fixture.row.backup?.outcome ?? assert.fail();
    assert.equal(getOutcome().backupId, "0000");
    assert.match(String(getOutcome().warnings), /cluster drill has also .* --backup 0001/);
    fixture.onTransfer = async () => fixture.swarm.counts.clear();
    const refusal = await fixture.request("restore", { replaces: true });
    assert.match(refusal ?? "", /another cluster .* --backup: 0000 .* from this one, or 0001 /);
    assert.equal(await fixture.request("restore", { replaces: true, backupId: "0001" }), undefined);
  });

  it("neither expires nor replaces a cluster's backups with those of its recovered copy", async () => {
    await using fixture = await Fixture.create({ ...STOP, "kvorum.backup.retain": "1" });
    const { swarm, backups } = fixture;
    await fixture.request("backup");
    swarm.context.getRecoveryEpoch = () => "c.1.a";
    await fixture.request("backup");
    await fixture.request("backup");
    const periods = { retainDays: 0, retainMonths: 0 };
    assert.deepEqual(listExpiredBackups(backups, swarm.clock.wall(), periods), [backups[1]]);
    swarm.context.getRecoveryEpoch = () => undefined;
    await fixture.replaceMachine();
    await fixture.request("restore");
    assert.equal(fixture.row.backup?.outcome?.backupId, "0000");
    assert.match(String(fixture.row.backup?.outcome?.warnings), /another timeline .* 0002/);
  });

  for (const epochs of [
    [undefined, "c.1.a"],
    [undefined, "c.2.b"],
    ["c.2.b", undefined],
  ])
    it(`gives a recovered cluster the newer backup of the epochs ${epochs.map(String)}`, async () => {
      await using fixture = await Fixture.create(STOP);
      for (const epoch of epochs) {
        fixture.swarm.context.getRecoveryEpoch = () => epoch;
        await fixture.request("backup");
      }
      fixture.swarm.context.getRecoveryEpoch = () => "c.2.b";
      await fixture.replaceMachine();
      await fixture.request("restore");
      assert.equal(fixture.row.backup?.outcome?.backupId, "0001");
    });

  it("needs consent to replace data, and never abandons data on a live node", async () => {
    await using fixture = await Fixture.create(STOP);
    await fixture.request("backup");
    assert.match((await fixture.request("restore")) ?? "", /--force/);
    const { swarm } = fixture;
    const other = listRows(swarm.view.nodes).find(({ agentName }) => agentName !== fixture.host);
    const node = omitStoreMetadata(other ?? assert.fail());
    await assert.rejects(fixture.request("restore", { node: node.id }), /set backup.repository/);
    const description = { ...(node.description ?? assert.fail()), HasBackupRepository: true };
    swarm.write([{ table: "nodes", seen: undefined, put: { ...node, description } }]);
    await assert.rejects(fixture.request("restore", { node: node.id }), /kvorum volume move/);
  });

  it("returns the volume to its lost node if it fails on another", async () => {
    await using fixture = await Fixture.create(STOP);
    const { swarm, host } = fixture;
    const home = host === "h1" ? "h2" : "h1";
    await swarm.move(fixture.row.id, home);
    await swarm.run(500);
    await swarm.control("Volume.Remove", { target: `data@${host}` });
    await swarm.run(500);
    swarm.setPower(home, false);
    await swarm.run(1_000);
    assert.match((await fixture.request("restore", { node: host })) ?? "", /has no backup/);
    swarm.setPower(home, true);
    await swarm.run(2_000);
    assert.deepEqual([swarm.ls(), swarm.hosts("db")], [[`data ${home} in-use`], home]);
  });

  it("uses the backup of another volume with the same name only by name, and warns", async () => {
    await using fixture = await Fixture.create(STOP);
    await fixture.request("backup");
    for (const backup of fixture.backups) Object.assign(backup, { volumeId: "earlier" });
    fixture.swarm.counts.clear();
    await fixture.replaceMachine();
    const refusal = await fixture.request("restore", { needsOwnBackup: true });
    assert.match(refusal ?? "", /no backup of its own.* --backup 0000 data@h/);
    assert.equal(fixture.swarm.hosts("db"), "");
    assert.equal(await fixture.request("restore"), undefined);
    assert.match(fixture.row.backup?.outcome?.warnings?.[0] ?? "", /another volume that had its/);
  });

  it("asks for a choice if several other volumes had its name", async () => {
    await using fixture = await Fixture.create(STOP);
    for (const _ of ["first", "second"]) await fixture.request("backup");
    for (const backup of fixture.backups) Object.assign(backup, { volumeId: backup.id });
    await fixture.replaceMachine();
    assert.match((await fixture.request("restore")) ?? "", /several .* --backup: 0001 .*, 0000 /);
  });

  it("takes the backup of data that was restored after the snapshot", async () => {
    await using fixture = await Fixture.create(STOP);
    fixture.onTransfer = async () => fixture.swarm.counts.clear();
    await fixture.request("backup");
    const [own = assert.fail()] = fixture.backups;
    fixture.backups.push({ ...own, id: "0001", dataId: "later", time: own.time + 60_000 });
    await fixture.request("restore", { replaces: true });
    assert.equal(fixture.row.backup?.outcome?.backupId, "0001");
  });

  it("names the backup of a deleted volume after restoring its successor's own", async () => {
    await using fixture = await Fixture.create(STOP);
    await fixture.request("backup");
    const { swarm } = fixture;
    swarm.setService(swarm.view.idOf("services", "db") ?? "", {
      Mode: { Replicated: { Replicas: 0 } },
    });
    const earlier = { volumeId: "earlier", time: fixture.row.createdAt - 1 };
    for (const backup of fixture.backups) Object.assign(backup, earlier);
    await fixture.request("backup");
    assert.equal(await fixture.request("restore", { replaces: true }), undefined);
    assert.match(fixture.row.backup?.outcome?.warnings?.[0] ?? "", /earlier volume.* 0000 /);
    assert.match(fixture.row.backup?.outcome?.warnings?.[1] ?? "", /after this backup .*\dZ/);
    assert.equal(fixture.row.backup?.outcome?.warningCodes?.[1]?.code, "backup-age");
  });

  it("names the newer backup of a volume that replaced it after the snapshot", async () => {
    await using fixture = await Fixture.create(STOP);
    await fixture.request("backup");
    const own = fixture.backups[0] ?? assert.fail();
    fixture.backups.push(
      { ...own, id: "0001", volumeId: "later", time: own.time + 1 },
      { ...own, id: "0002", volumeId: "replica", node: "other", time: own.time + 2 },
    );
    await fixture.replaceMachine();
    assert.equal(await fixture.request("restore", { needsOwnBackup: true }), undefined);
    const { backupId, warnings = [] } = fixture.row.backup?.outcome ?? {};
    assert.equal(backupId, own.id);
    assert.match(warnings.join(), /later volume.* 0001 /);
  });

  it("does not queue behind a backup that waits for a lock, which says so", async () => {
    await using fixture = await Fixture.create(STOP);
    const { swarm, host } = fixture;
    const { id } = fixture.row;
    await fixture.request("backup");
    const constraints = [`node.hostname==${host}`];
    await swarm.deploy("web", { mounts: [volume("files")], constraints });
    await fixture.run(500);
    fixture.isLocked = true;
    const volumeId = findVolume(swarm.view, "files").id;
    await swarm.control("Backup.Request", { volumeId, kind: "backup" });
    await fixture.run(500);
    assert.match(findVolume(swarm.view, "files").backup?.job?.waitsFor ?? "", /PID 1 on lost/);
    swarm.counts.clear();
    swarm.setService(swarm.view.idOf("services", "db") ?? "", {
      Mode: { Replicated: { Replicas: 0 } },
    });
    await swarm.control("Backup.Request", { volumeId: id, kind: "restore", replaces: true });
    await fixture.run(1_000);
    const { kind, error } = findVolume(swarm.view, id).backup?.outcome ?? {};
    assert.deepEqual([kind, error], ["restore", undefined]);
  });

  it("brings back a deleted Swarm volume before its service exists", async () => {
    await using fixture = await Fixture.create(STOP);
    const { swarm, host } = fixture;
    await fixture.request("backup");
    await swarm.control("Service.Remove", { target: "db" });
    await fixture.run(500);
    await swarm.control("Volume.Remove", { target: "data" });
    await fixture.run(500);
    assert.deepEqual(swarm.ls(), []);
    await swarm.control("Volume.Adopt", { targets: ["data"], node: host, empty: true });
    assert.equal(await fixture.request("restore"), undefined);
    for (const [writer, count] of JSON.parse(fixture.backups[0]?.data ?? ""))
      swarm.counts.set(writer, count);
    await swarm.deploy("db", { mounts: [volume("data")] });
    await fixture.run(500);
    assert.equal(swarm.hosts("db"), host);
  });

  it("chooses a node for a new claim, or lets its tenant choose", async () => {
    await using fixture = await Fixture.create(STOP);
    const { swarm, host } = fixture;
    swarm.apply("PersistentVolumeClaim", "claim", { spec: CLAIM_SPEC });
    await swarm.run(200);
    const request = {
      volumeId: findVolume(swarm.view, "default/claim").id,
      kind: "restore",
    } as const;
    const rules = parseAclRules('kubernetes_namespace "default" { policy = "write" }');
    const tenant = { authorizer: createAuthorizer([rules], "deny"), state: swarm.store };
    BACKUP_ACL_CHECKS["Backup.Request"].authorize?.(tenant as AuthorizationContext, {
      ...request,
      node: host,
      options: { datacenter: "", token: "" },
    });
    await swarm.control("Backup.Request", request);
    assert.equal(findVolume(swarm.view, "default/claim").binding?.hostname, host);
  });

  it("says how to use or delete a stale copy on its target, which may be newer", async () => {
    await using fixture = await Fixture.create(STOP);
    const { swarm, host } = fixture;
    const target = host === "h1" ? "h2" : "h1";
    await swarm.move(fixture.row.id, target);
    await swarm.run(500);
    swarm.setPower(target, false);
    await swarm.run(1_000);
    const request = { volumeId: fixture.row.id, kind: "restore", node: host } as const;
    await assert.rejects(
      swarm.control("Backup.Request", request),
      new RegExp(`stale copy .* may be newer .* volume adopt.* kvorum volume rm data@${host} `),
    );
    const staleCopies = (fixture.row.staleCopies ?? []).map((one) => ({
      ...one,
      isSuperseded: true,
    }));
    const put = {
      ...omitStoreMetadata(fixture.row),
      staleCopies,
      backup: { savedAt: swarm.clock.wall() },
    };
    swarm.write([{ table: "volumes", seen: undefined, put }]);
    await assert.rejects(swarm.control("Backup.Request", request), /is older than the last backup/);
    await swarm.control("Volume.Remove", { target: `data@${host}` });
    await swarm.run(1_000);
    await swarm.control("Backup.Request", request);
    assert.equal(fixture.host, host);
  });

  it("refuses another claim's backup from before its namespace was created", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.apply("StatefulSet", "set", buildStatefulSet(1));
    await swarm.run(500);
    const row = listRows(swarm.view.volumes)[0] ?? assert.fail("no claim");
    const begin = async (allowsEarlierNamespace: boolean) => {
      const nodeId = row.binding?.nodeId ?? "";
      const expiresAt = Number.MAX_SAFE_INTEGER;
      const job = { id: "job", kind: "restore", nodeId, expiresAt, replaces: true } as const;
      const put = {
        ...omitStoreMetadata(row),
        backup: { job: { ...job, allowsEarlierNamespace } },
      };
      swarm.write([{ table: "volumes", seen: undefined, put }]);
      return swarm.control("Backup.Begin", { nodeId, volumeId: row.id, jobId: job.id });
    };
    assert.equal((await begin(true)).notBefore, undefined);
    const grant = await begin(false);
    const time = (grant.notBefore ?? assert.fail("no limit")) - 1;
    const backup = {
      kind: "volume",
      name: row.spec.Name,
      tenant: "default",
      volumeId: "old",
      time,
    };
    // The UID decides even if a wrong clock has dated the backup after the namespace.
    for (const stored of [backup, { ...backup, time: time + 2, namespaceUid: "other" }]) {
      const context = {
        repository: { list: async () => [stored] },
        volumes: { getLabels: async () => undefined },
        queues: { restore: { run: (work: () => unknown) => work() } },
      };
      await assert.rejects(
        restoreVolume(context as never, grant, {
          reportWait: () => undefined,
          watchQuery: (query: unknown) => query,
          renew: () => ({}),
        } as never),
        /--earlier-namespace/,
      );
    }
  });

  it("is open to a tenant only for the claims of its namespace", async () => {
    await using swarm = await VolumeSwarm.create();
    swarm.apply("StatefulSet", "set", buildStatefulSet(1));
    await swarm.run(500);
    const volumeId = listRows(swarm.view.volumes)[0]?.id ?? assert.fail("no claim");
    const options = { datacenter: "", token: "" };
    const asTenant = (namespace: string): AuthorizationContext => {
      const rules = parseAclRules(`kubernetes_namespace "${namespace}" { policy = "write" }`);
      const authorizer = createAuthorizer([rules], "deny");
      return { authorizer, state: swarm.store } as AuthorizationContext;
    };
    const restore =
      (namespace: string, node?: string, allowsEarlierNamespace = false) =>
      () =>
        BACKUP_ACL_CHECKS["Backup.Request"].authorize?.(asTenant(namespace), {
          ...{ volumeId, node, allowsEarlierNamespace, options },
          kind: "restore",
        });
    const read = (namespace: string, target: string) => () =>
      BACKUP_ACL_CHECKS["Backup.Status"].authorize?.(asTenant(namespace), { target, options });
    for (const allowed of [restore("default"), read("default", volumeId)]) allowed();
    for (const denied of [
      restore("other"),
      restore("default", "h2"),
      restore("default", undefined, true),
      read("other", volumeId),
      read("default", ""),
    ])
      assert.throws(denied, { code: "permission-denied" });
  });
});

describe("a VOLUME of a Compose service's image", () => {
  for (const [path, isOmitted] of [
    ["/data/pg", true],
    ["/data", false],
    ["/database", false],
  ] as const)
    it(`at ${path} is ${isOmitted ? "" : "not "}reported as missing from a backup of /data`, async () => {
      await using fixture = await Fixture.create({ "kvorum.backup": "1h" });
      const { swarm } = fixture;
      const service = omitStoreMetadata(listRows(swarm.view.services)[0] ?? assert.fail());
      const Owner = { FrontEnd: "compose", Kind: "project", Name: "shop" } as const;
      const put = { ...service, spec: { ...service.spec, Owner }, imageVolumes: [path] };
      swarm.write([{ table: "services", seen: undefined, put }]);
      assert.equal(await fixture.request("backup"), undefined);
      for (const text of [fixture.problems, String(fixture.row.backup?.outcome?.warnings)])
        assert.equal(text.includes(`its backups omit ${path},`), isOmitted, text);
    });
});

describe("a job stops no task", () => {
  it("if the task could not get its image after the backup", async () => {
    await using fixture = await Fixture.create(STOP);
    const before = listRows(fixture.swarm.view.tasks);
    fixture.onPrefetch = fail;
    assert.match((await fixture.request("backup")) ?? "", /no repository/);
    assert.deepEqual(listRows(fixture.swarm.view.tasks), before);
  });

  it("if the backup to restore does not fit on the disk", async () => {
    await using fixture = await Fixture.create({});
    await fixture.request("backup");
    const before = listRows(fixture.swarm.view.tasks);
    fixture.spareBytes = 0;
    assert.match((await fixture.request("restore", { replaces: true })) ?? "", /not enough disk/);
    assert.deepEqual(listRows(fixture.swarm.view.tasks), before);
  });
});
