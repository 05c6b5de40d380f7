import assert from "node:assert/strict";
import { createSecretKey, randomBytes } from "node:crypto";
import { readdirSync, readFileSync, rmSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import type { RaftLogEntry } from "../../../../src/cluster/raft/index.ts";
import { scanFrames } from "../../../../src/daemon/backup/frames.ts";
import {
  type BackupPoint,
  BackupScheduler,
  buildFromBackups,
  ChainChecker,
  LogArchiver,
} from "../../../../src/daemon/backup/index.ts";
import { createOfflineStore } from "../../../../src/daemon/backup/offline-state.ts";
import type { Clock } from "../../../../src/lib/platform/index.ts";
import { asLogIndex } from "../../../../src/lib/util/ids.ts";
import { Listeners } from "../../../../src/lib/util/listeners.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { writeArchive } from "../../../../src/server/snapshot-archive/index.ts";
import { until } from "../../../support/until.ts";
import { flipBit } from "../../cluster/storage/file-damage.ts";
import { command, metaAt, StorageFixture } from "../../cluster/storage/fixture.ts";
import { EPOCH, listKeys, put, raiseVersion } from "./commands.ts";

const HOUR_MS = 3_600_000;
const master = createSecretKey(randomBytes(32));

/** A store and its Raft log, whose leaders back it up a hundred times faster than usual. */
async function createStore(t: TestContext, sharedDirectory?: string) {
  const fixture = await StorageFixture.create();
  const scope = new Scope();
  scope.use(fixture);
  t.after(() => scope[Symbol.asyncDispose]());
  const directory = sharedDirectory ?? fixture.directory;
  const control = {
    now: Date.parse("2030-01-01T00:00:00Z"),
    compactedTo: 0,
    term: 0,
    master,
    disk: Promise.resolve(),
  };
  const time = () => control.now;
  const after: Clock["after"] = (ms, run) => fixture.platform.clock.after(ms / 100, run);
  const files: typeof fixture.platform.files = Object.create(fixture.platform.files);
  files.size = (path) => control.disk.then(() => fixture.platform.files.size(path));
  const state = createOfflineStore();
  const log: RaftLogEntry[] = [];
  const applied = new Listeners<void>();
  const apply = (data: Uint8Array) => {
    log.push({ ...command(log.length + 1), kind: "command", data });
    state.apply(log.length, data);
    applied.emit();
  };
  apply(raiseVersion());
  const options = {
    settings: { directory, intervalMs: HOUR_MS, retain: 2 },
    datacenter: "dc1",
    dataDir: "",
    platform: { ...fixture.platform, files, clock: { now: time, wall: time, after } as Clock },
    failures: new Map(),
    getSnapshotBytes: () => 0,
    getEpoch: () => state.epoch,
    isLeader: () => true,
    getMasterKey: () => control.master,
    saveSnapshot: async () => {
      const content = Buffer.concat([...state.snapshot().chunks()]);
      return writeArchive({
        meta: metaAt(state.lastIndex),
        id: `1-1-${control.now}`,
        sizeBytes: content.length,
        chunks: [content],
      });
    },
    state,
    getTerm: () => control.term,
    raft: {
      readBarrier: async () => asLogIndex(log.length),
      onApplied: (listener: () => void) => applied.add(listener),
      listAppliedAfter: (index: number) =>
        index < control.compactedTo ? undefined : log.slice(index),
    },
  };
  const chain = new ChainChecker(options);
  const scheduler = new BackupScheduler(options, chain);
  const list = (kind: string) =>
    readdirSync(directory)
      .sort()
      .filter((name) => name.endsWith(`.${kind}.enc`))
      .map((name) => join(directory, name));
  const isSaved = () =>
    list("snap").some((path) => path.endsWith(`-${state.lastIndex}.snap.enc`)) ||
    list("log").some(
      (path) => scanFrames(readFileSync(path)).frames.at(-1)?.last === state.lastIndex,
    );
  const untilSaved = () => until("the backup has the last write", isSaved);
  const write = (name: string) => {
    control.now += 1_000;
    apply(put(name, "secret", control.now));
  };
  /** Starts a leader, and writes each key in a frame of its own. */
  const lead = async (...names: string[]) => {
    control.term += 1;
    const term = scope.use(new Scope());
    term.spawn("archiver", (signal) =>
      new LogArchiver({ ...options, scheduler, chain }).run(signal),
    );
    await untilSaved();
    for (const name of names) {
      write(name);
      await untilSaved();
    }
    return term;
  };
  return {
    ...options,
    control,
    list,
    write,
    lead,
    untilSaved,
    serveTerm: async (...names: string[]) => (await lead(...names))[Symbol.asyncDispose](),
    check: () => scheduler.saveIfDue(scope.signal),
    passInterval: () => {
      control.now += HOUR_MS;
      return scheduler.saveIfDue(scope.signal);
    },
    build: async (at: BackupPoint = {}, epoch = "", from = directory) =>
      listKeys(
        (
          await buildFromBackups({
            files,
            directories: [from],
            masters: [control.master],
            epoch,
            at,
          })
        ).state,
      ).join(""),
  };
}

describe("continuous backup", () => {
  it("restores to an index or a time across an election, from encrypted files", async (t) => {
    const store = await createStore(t);
    await store.serveTerm("a", "b");
    store.write("c");
    const timeMs = store.control.now;
    await store.serveTerm("d");
    assert.deepEqual(
      [await store.build(), await store.build({ index: 2 }), await store.build({ timeMs })],
      ["abcd", "a", "abc"],
    );
    assert.equal(store.list("snap").length, 1);
    assert.ok(store.list("log").every((path) => !readFileSync(path).includes("secret")));
    await assert.rejects(store.build({ index: 9 }), /after index 5/);
  });

  it("saves a snapshot if Raft has dropped the next entry, and refuses a point in the gap", async (t) => {
    const store = await createStore(t);
    await store.serveTerm("a");
    for (const name of "bc") store.write(name);
    store.control.compactedTo = 4;
    await store.serveTerm("d");
    assert.equal(await store.build(), "abcd");
    await assert.rejects(store.build({ timeMs: store.control.now - 2_000 }), /-at=2/);
  });

  it("refuses a damaged frame or a missing file, but not a last frame that is cut off", async (t) => {
    const store = await createStore(t);
    await store.serveTerm("a");
    await store.serveTerm("b", "c");
    const [first = "", second = ""] = store.list("log");
    flipBit(second, 0.9);
    await assert.rejects(store.build(), /-at=3/);
    truncateSync(second, statSync(second).size - 1);
    assert.equal(await store.build(), "ab");
    rmSync(first);
    await assert.rejects(store.build(), /-at=1/);
  });

  it("keeps the logs after the oldest snapshot, which stand in for a damaged newer one", async (t) => {
    const store = await createStore(t);
    for (const name of "abc") {
      await store.serveTerm(name);
      await store.passInterval();
    }
    assert.deepEqual([store.list("snap").length, store.list("log").length], [2, 1]);
    flipBit(store.list("snap")[1] ?? "");
    assert.equal(await store.build(), "abc");
  });

  it("expires no backup of another epoch, and makes the operator choose one", async (t) => {
    const store = await createStore(t);
    await store.serveTerm("a");
    store.state.beginEpoch("recovery", 2);
    await store.serveTerm("b");
    for (let hour = 0; hour < 3; hour++) await store.passInterval();
    await assert.rejects(store.build(), /choose one of the histories/);
    assert.deepEqual(
      [await store.build({}, EPOCH), await store.build({}, store.state.epoch)],
      ["a", "ab"],
    );
  });

  it("is a problem while the directory hangs, and then catches up", async (t) => {
    const store = await createStore(t);
    await store.lead("a");
    let resume = () => {};
    store.control.disk = new Promise((resolve) => {
      resume = resolve;
    });
    store.write("b");
    await until("a problem", () => store.failures.size === 1).finally(resume);
    store.write("c");
    await store.untilSaved();
    await until("no problem", () => store.failures.size === 0);
    assert.equal(await store.build(), "abc");
  });

  it("bridges a file that goes missing with one snapshot", async (t) => {
    const store = await createStore(t);
    for (const name of "abc") await store.serveTerm(name);
    await store.check();
    assert.equal(store.list("snap").length, 1);
    rmSync(store.list("log")[1] ?? "");
    await store.check();
    assert.equal(await store.build(), "abc");
    const snapshots = store.list("snap");
    await store.serveTerm("d");
    await store.check();
    assert.deepEqual(store.list("snap"), snapshots);
  });

  it("replaces a snapshot that is cut short", async (t) => {
    const store = await createStore(t);
    await store.serveTerm("a");
    truncateSync(store.list("snap")[0] ?? "", 100);
    await assert.rejects(store.build(), /no intact snapshot/);
    await store.check();
    assert.equal(await store.build(), "a");
  });

  it("needs only the new key after a rotation", async (t) => {
    const store = await createStore(t);
    await store.lead("a");
    store.control.master = createSecretKey(randomBytes(32));
    await store.check();
    store.write("b");
    await store.untilSaved();
    assert.equal(await store.build(), "ab");
  });

  it("bridges damage in the file that it is writing", async (t) => {
    const store = await createStore(t);
    await store.lead("a", "b", "c");
    await store.check();
    flipBit(store.list("log")[0] ?? "");
    await assert.rejects(store.build(), /missing or damaged/);
    store.control.now += 60_000;
    await store.check();
    assert.equal(await store.build(), "abc");
  });

  for (const written of ["a", "axyz"])
    it(`sets aside the writes that a store from old disks lacks: ${written}`, async (t) => {
      const original = await createStore(t);
      await original.serveTerm("a", "b", "c");
      const { directory } = original.settings;
      const store = await createStore(t, directory);
      for (const name of written) store.write(name);
      await store.check();
      const aside = join(directory, `kvorum-diverged-${EPOCH}-4`);
      assert.deepEqual([await store.build(), await store.build({}, "", aside)], [written, "abc"]);
      assert.equal(store.failures.size, 1);
      rmSync(aside, { recursive: true });
      await store.check();
      assert.equal(store.failures.size, 0);
    });

  it("starts again with a snapshot after its files were deleted", async (t) => {
    const store = await createStore(t);
    await store.lead("a");
    for (const path of [...store.list("snap"), ...store.list("log")]) rmSync(path);
    store.write("b");
    await store.untilSaved();
    assert.equal(await store.build(), "ab");
  });
});
