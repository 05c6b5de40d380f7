import assert from "node:assert/strict";
import { createSecretKey, randomBytes } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { DirectoryDestination } from "../../../../src/daemon/backup/destination/directory.ts";
import {
  type BackupOptions,
  BackupScheduler,
  DestinationGuard,
} from "../../../../src/daemon/backup/index.ts";
import { enforceMaxRejoinAge } from "../../../../src/daemon/roles/membership/rejoin-age.ts";
import { type Clock, createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import type { StoredBackup } from "../../../../src/model/workload/index.ts";
import {
  RepositoryScheduler,
  type RepositorySchedulerOptions,
} from "../../../../src/workloads/daemon/backup-repository.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { kvorum } from "../../cli/support.ts";

const HOUR_MS = 3_600_000;
const ARCHIVE = readFileSync(
  new URL("../../../fixtures/consul-snapshots/keys-and-sessions.snap", import.meta.url),
);

function createFixture(t: TestContext) {
  const scope = new Scope();
  const root = createTempDirectory("backups");
  t.after(async () => {
    await scope[Symbol.asyncDispose]();
    removeDirectory(root);
  });
  const real = createRealPlatform(scope, { log: { level: "error", write: () => {} } });
  const state = { now: Date.parse("2030-01-01T00:00:00Z"), age: -1, failures: 0 };
  const time = () => state.now;
  let setBackMs = 0;
  const clock = {
    now: () => state.now + setBackMs,
    wall: time,
    after: real.clock.after.bind(real.clock),
  } as Clock;
  const metrics = {
    gauge: () => ({ set: (value: number) => void Object.assign(state, { age: value }) }),
    counter: () => ({ add: () => void state.failures++ }),
    histogram: () => ({ observe: () => {} }),
  };
  const platform = { ...real, clock, metrics };
  const directory = join(root, "backups");
  const create = (changes: Partial<BackupOptions> = {}) => {
    const options: BackupOptions = {
      destination: new DirectoryDestination(directory, { platform }),
      settings: { intervalMs: HOUR_MS, retain: 2 },
      datacenter: "dc1",
      serverId: "s1",
      isNewCluster: true,
      dataDir: root,
      getEpoch: () => "",
      platform,
      failures: new Map(),
      isLeader: () => true,
      saveSnapshot: async () => ({ index: 1, chunks: stream(ARCHIVE) }),
      getMasterKey: () => undefined,
      ...changes,
    };
    const scheduler = new BackupScheduler(options, new DestinationGuard(options));
    return (afterMs = 0): Promise<void> => {
      state.now += afterMs;
      setBackMs += Math.max(0, -afterMs);
      return scheduler.check(scope.signal);
    };
  };
  const list = () =>
    readdirSync(directory)
      .filter((name) => !name.startsWith("."))
      .sort();
  const countFaults = () => platform.jobs.list().filter(({ fault }) => fault !== undefined).length;
  return { root, directory, state, platform, create, list, countFaults };
}

async function* stream(bytes: Buffer, error?: Error): AsyncGenerator<Uint8Array> {
  yield bytes;
  if (error !== undefined) throw error;
}

describe("scheduled backups", () => {
  it("saves one private file per interval and keeps the newest", async (t) => {
    const { directory, create, list, state } = createFixture(t);
    const check = create();
    await check();
    writeFileSync(join(directory, "notes.txt"), "");
    for (const ms of [HOUR_MS / 2, HOUR_MS / 2, HOUR_MS, 90_000]) await check(ms);
    assert.deepEqual(list(), [
      "kvorum-dc1-20300101T010000.000Z.snap",
      "kvorum-dc1-20300101T020000.000Z.snap",
      "notes.txt",
    ]);
    assert.equal(statSync(directory).mode & 0o777, 0o700);
    assert.equal(statSync(join(directory, list()[0] ?? "")).mode & 0o777, 0o600);
    assert.equal(state.age, 90);
  });

  it("rotates out a backup that a wrong clock dated in the future", async (t) => {
    const { create, list } = createFixture(t);
    const check = create();
    await check(1000 * HOUR_MS);
    await check(-1000 * HOUR_MS);
    assert.equal(list().length, 2);
    await check(HOUR_MS);
    assert.deepEqual(list(), [
      "kvorum-dc1-20300101T000000.000Z.snap",
      "kvorum-dc1-20300101T010000.000Z.snap",
    ]);
  });

  it("fails rather than take the disk space that Raft's next snapshot needs", async (t) => {
    const { create, list, state, directory, platform } = createFixture(t);
    const getKeptBytes = (): number => Number.MAX_SAFE_INTEGER;
    await create({
      destination: new DirectoryDestination(directory, { platform, getKeptBytes }),
    })();
    assert.deepEqual([list(), state.failures], [[], 1]);
    await create()();
    assert.equal(list().length, 1);
  });

  it("continues the schedule after a restart, and saves only on the leader", async (t) => {
    const { create, list, state } = createFixture(t);
    await create()();
    await create()(60_000);
    await create({ isLeader: () => false })(HOUR_MS);
    assert.deepEqual([list().length, state.age], [1, 3660]);
    await create()();
    assert.equal(list().length, 2);
  });

  it("keeps the old backups when a new one is incomplete or damaged, and retries", async (t) => {
    const { countFaults, create, list, state } = createFixture(t);
    await create()();
    await create()(HOUR_MS);
    const before = list();
    const attempts = [
      stream(ARCHIVE, new KvorumError("disk", "no space left on device")),
      stream(ARCHIVE.subarray(0, 900)),
      stream(ARCHIVE),
    ];
    const check = create({
      saveSnapshot: async () => ({ index: 1, chunks: attempts.shift() ?? assert.fail() }),
    });
    for (const ms of [HOUR_MS, 1000, 60_000]) await check(ms);
    assert.deepEqual([list(), state.failures, countFaults()], [before, 2, 1]);
    await check(60_000);
    assert.deepEqual([list()[0], state.age, countFaults()], [before[1], 0, 0]);
  });

  it("cleans up after a crash", async (t) => {
    const { directory, create, list } = createFixture(t);
    const check = create();
    await check(1000);
    writeFileSync(join(directory, "kvorum-dc1-20300101T000002.000Z.snap.partial"), "");
    writeFileSync(join(directory, "kvorum-dc1-20990101T000000.000Z.snap"), "");
    await check(HOUR_MS);
    assert.deepEqual(
      list().map((name) => name.slice(11, 26)),
      ["20300101T000001", "20300101T010001", "20990101T000000"],
    );
  });

  it("encrypts backups so that they can be read only with the key file", async (t) => {
    const { root, directory, create, list } = createFixture(t);
    const key = randomBytes(32);
    await create({ getMasterKey: () => createSecretKey(key) })();
    const path = join(directory, list()[0] ?? "");
    const keyFile = join(root, "key");
    const inspect = (...flags: string[]) => kvorum(["snapshot", "inspect", ...flags, path]);
    assert.match((await inspect()).err, /encrypted: specify -key-file/);
    writeFileSync(keyFile, randomBytes(32).toString("base64"));
    assert.match(
      (await inspect(`-key-file=${keyFile}`)).err,
      /no key in the key file can decrypt it/,
    );
    writeFileSync(keyFile, `${randomBytes(32).toString("base64")}\n${key.toString("base64")}\n`);
    assert.match((await inspect(`-key-file=${keyFile}`)).out, /^KVS +8 /m);
    writeFileSync(path, readFileSync(path).subarray(0, -1));
    assert.equal((await inspect(`-key-file=${keyFile}`)).code, 1);
  });
});

describe("server_rejoin_age_max", () => {
  it("prevents a server from starting only if its downtime exceeds the limit", async (t) => {
    const { root, platform, state } = createFixture(t);
    mkdirSync(join(root, "raft"));
    const start = async (afterMs: number, serverRejoinAgeMaxMs = 6 * HOUR_MS): Promise<void> => {
      state.now += afterMs;
      (await enforceMaxRejoinAge({ dataDir: root, serverRejoinAgeMaxMs }, platform))[
        Symbol.dispose
      ]();
    };
    for (const ms of [0, 5 * HOUR_MS, 5 * HOUR_MS]) await start(ms);
    await assert.rejects(start(7 * HOUR_MS), { code: "config", message: /server_rejoin_age_max/ });
    await start(0, 0);
    await start(0);
  });
});

describe("the repository's scheduler", () => {
  const createScheduler = (
    t: TestContext,
    repository: Partial<RepositorySchedulerOptions["repository"]>,
    changes: Partial<RepositorySchedulerOptions> = {},
  ) => {
    const { platform, state } = createFixture(t);
    const failures = new Map();
    const scheduler = new RepositoryScheduler({
      ...{ platform, datacenter: "dc1", nodeName: "n1" },
      settings: { intervalMs: HOUR_MS, retain: 0, retainDays: 0, retainMonths: 0 },
      repository: {
        list: async () => [],
        save: async () => "1",
        verify: async () => undefined,
        remove: async () => undefined,
        findExclusiveLock: async () => undefined,
        removeAllLocks: async () => undefined,
        ...repository,
      },
      failures,
      isLeader: () => true,
      getClusterId: () => "cluster",
      saveSnapshot: async () => stream(ARCHIVE),
      getMasterKey: () => undefined,
      ...changes,
    });
    return { scheduler, state, failures };
  };

  it("expires only its own snapshots after a recovery", async (t) => {
    const stored: StoredBackup[] = [];
    const removed: string[] = [];
    for (const [hour, epoch] of [undefined, "c.1.a", "c.1.a"].entries()) {
      const { scheduler, state } = createScheduler(
        t,
        {
          list: async () => [...stored],
          save: async (description): Promise<string> => {
            stored.push({ ...description, id: `${hour}`, time: state.now });
            return `${hour}`;
          },
          remove: async (ids) => void removed.push(...ids),
        },
        {
          settings: { intervalMs: HOUR_MS, retain: 1, retainDays: 0, retainMonths: 0 },
          getRecoveryEpoch: () => epoch,
        },
      );
      state.now += hour * HOUR_MS;
      await scheduler.check(t.signal);
    }
    assert.deepEqual(removed, ["1"]);
  });

  it("retries soon after the first failure, and backs off to once a minute", async (t) => {
    const attempts: number[] = [];
    let seconds = 0;
    const { scheduler, state, failures } = createScheduler(t, {
      list: async () => {
        attempts.push(seconds);
        if (seconds < 200) throw new Error("cannot open the repository");
        return [];
      },
    });
    for (; seconds < 280; seconds += 5, state.now += 5_000) await scheduler.check(t.signal);
    assert.deepEqual(attempts, [0, 5, 15, 35, 75, 135, 195, 255]);
    assert.equal(failures.size, 0);
  });

  it("removes a lock that is abandoned within 15 minutes, and reports one that lasts", async (t) => {
    let lock: string | undefined;
    const { scheduler, state, failures } = createScheduler(t, {
      findExclusiveLock: async () => lock,
      removeAllLocks: async () => {
        lock = undefined;
      },
    });
    await scheduler.check(t.signal);
    lock = "abandoned";
    for (let minute = 1; minute <= 15; minute++) {
      state.now += 60_000;
      await scheduler.check(t.signal);
      if (minute === 7) assert.equal(lock, "abandoned");
    }
    assert.deepEqual([lock, failures.size], [undefined, 0]);
    for (let renewal = 0; renewal < 18; renewal++) {
      lock = `renewed ${renewal}`;
      state.now += 300_000;
      await scheduler.check(t.signal);
    }
    assert.equal(failures.get("repository")?.Code, "backup-snapshot-failed");
  });
});
