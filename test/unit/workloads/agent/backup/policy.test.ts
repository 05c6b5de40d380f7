import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getNextCronTime } from "../../../../../src/lib/platform/index.ts";
import {
  getNextBackupAttemptTime,
  type Labels,
  listVolumeBackups,
  type StoredBackup,
  type VolumeRow,
} from "../../../../../src/model/workload/index.ts";
import {
  chooseSeries,
  listExpiredBackups,
} from "../../../../../src/workloads/agent/backup/retention.ts";

const HOUR_MS = 3_600_000;

function getAttemptTime(labels: Labels, backup: VolumeRow["backup"] = {}): number {
  const metadata = { id: "v", createIndex: 1, modifyIndex: 1, createdAt: 0, updatedAt: 0 };
  const row = { ...metadata, spec: { Name: "v", Labels: labels }, backup };
  return getNextBackupAttemptTime(row, getNextCronTime);
}

function createBackup(time: number, fields: Partial<StoredBackup> = {}): StoredBackup {
  const origin = { name: "data", node: "n", clusterId: "c", volumeId: "v", tenant: "" };
  return { id: `${time}`, time, kind: "volume", series: "s", retain: 2, ...origin, ...fields };
}

const listIds = (backups: readonly StoredBackup[]): string => backups.map(({ id }) => id).join();

describe("a backup schedule", () => {
  it("counts from the last backup, or from the volume's creation", () => {
    assert.equal(getAttemptTime({ "kvorum.backup": "1h30m" }), 1.5 * HOUR_MS);
    assert.equal(getAttemptTime({ "kvorum.backup": "0 3 * * *" }), 3 * HOUR_MS);
    assert.equal(
      getAttemptTime({ "kvorum.backup": "@daily" }, { savedAt: 25 * HOUR_MS }),
      48 * HOUR_MS,
    );
    assert.equal(getAttemptTime({ "kvorum.backup.stop": "true" }), Number.POSITIVE_INFINITY);
  });

  it("retries after a delay that doubles up to an hour", () => {
    const outcome = { jobId: "j", kind: "backup", at: 24 * HOUR_MS, error: "failed" } as const;
    const delays = [1, 2, 30].map(
      (failures) => getAttemptTime({ "kvorum.backup": "24h" }, { outcome, failures }) - outcome.at,
    );
    assert.deepEqual(delays, [60_000, 120_000, HOUR_MS]);
  });

  it("rejects labels that it cannot follow", () => {
    for (const schedule of ["true", "", "1s", "1d", "-1h", "* * * * * *", "61 * * * *", "@never"])
      assert.throws(() => getAttemptTime({ "kvorum.backup": schedule }), { code: "bad-request" });
    for (const key of ["stop", "retain", "keep"])
      assert.throws(() => getAttemptTime({ [`kvorum.backup.${key}`]: "yes" }), new RegExp(key));
  });
});

describe("backup retention", () => {
  const expire = (backups: StoredBackup[]): string => listIds(listExpiredBackups(backups, 100));

  it("follows the newest backup of each series", () => {
    const old = [1, 2, 3].map((time) => createBackup(time));
    assert.equal(expire(old), "1");
    assert.equal(expire([...old, createBackup(4, { retain: 1 })]), "1,2,3");
    assert.equal(expire([...old, createBackup(4, { retain: 0 })]), "");
    assert.equal(expire([...old, createBackup(4, { retain: 1, series: "empty" })]), "1");
  });

  it("keeps the last matching backups of two volumes until they have newer ones", () => {
    const createSet = (time: number): StoredBackup[] =>
      ["v", "wal"].map((volumeId, at) =>
        createBackup(time + at, { volumeId, set: `${time}`, retain: 1 }),
      );
    const alone = [3, 4].map((time) => createBackup(time, { set: `${time}`, retain: 1 }));
    assert.equal(expire([...createSet(1), ...alone]), "3");
    assert.equal(expire([...createSet(1), ...alone, ...createSet(5)]), "1,3,4,2");
  });

  it("does not count a backup from a clock that ran ahead", () => {
    assert.equal(expire([1, HOUR_MS].map((time) => createBackup(time, { retain: 1 }))), "");
  });
});

describe("a backup series", () => {
  /** Saves a backup for each data ID ("-" is none), and returns the IDs of those that are kept. */
  function listKept(dataIds: string, clusterIds = ""): string {
    let stored: StoredBackup[] = [];
    for (const [time, dataId] of [...dataIds].entries()) {
      const clusterId = clusterIds[time] ?? "c";
      const next = createBackup(time, { retain: 1, clusterId, ...(dataId !== "-" && { dataId }) });
      stored.push({ ...next, series: chooseSeries(stored, next) });
      const expired = listExpiredBackups(stored, 100);
      stored = stored.filter((backup) => !expired.includes(backup));
    }
    return listIds(stored);
  }

  it("expires separately in each cluster that has the data", () => {
    assert.equal(listKept("aaaa", "xxyy"), "1,3");
    assert.equal(listKept("aaaa", "xyxy"), "2,3");
  });

  it("is not continued by other or unidentified data", () => {
    assert.equal(listKept("aabb--"), "1,3,5");
  });

  it("continues when its data is restored", () => {
    assert.equal(listKept("aba"), "1,2");
  });

  it("continues backups without a data ID only in the cluster that saved them", () => {
    assert.equal(listKept("--ab"), "2,3");
    assert.equal(listKept("-aa", "xyy"), "0,2");
  });
});

describe("the backups of a claim", () => {
  it("include those of its name, but none from outside its namespace", () => {
    const claim = { volumeId: "v", name: "a/data", tenant: "a" };
    const backups = [
      createBackup(1, claim),
      createBackup(2, { ...claim, volumeId: "earlier" }),
      createBackup(3, { ...claim, tenant: "b" }),
      createBackup(4, { ...claim, tenant: "" }),
      createBackup(5, { ...claim, kind: "cluster" }),
    ];
    assert.equal(listIds(listVolumeBackups(backups, claim)), "1,2");
  });
});
