import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { JobSupervisor } from "../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../src/lib/util/errors.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import { LOG_VERSION, PREVIOUS_RELEASE, SAFE_TO_REPEAT } from "../../../src/model/index.ts";
import { propose, type ServerContext } from "../../../src/server/context.ts";
import { checkSnapshotRestorable } from "../../../src/server/endpoints/snapshot.ts";
import { VERSION_POLL_MS } from "../../../src/server/limits.ts";
import { LogVersionTracker } from "../../../src/server/log-versions.ts";
import type { SnapshotArchive } from "../../../src/server/snapshot-archive/index.ts";
import { decodeCommand } from "../../../src/server/state/command-codec.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { key } from "./state/harness.ts";
import { createHarnessAtVersion, snapshotChunks } from "./state/versioned-states.ts";

const PREVIOUS = PREVIOUS_RELEASE.logVersion;

/** Returns a leader whose servers report these versions. `undefined` is a server that is down. */
function createLeader(storedVersion: number, reported: (number | undefined)[]) {
  const harness = createHarnessAtVersion(storedVersion);
  const clock = new ManualClock();
  const written: string[] = [];
  const servers = reported.map((_, id) => ({ id }));
  const status = { term: 1, configurationIndex: 1, configuration: { servers }, peers: [] };
  const logger = { named: () => logger, info() {}, warn() {} };
  const jobs = new JobSupervisor(clock);
  const policy = { isPostponed: false, onSnapshot: (): void => undefined };
  const options = {
    state: harness.store,
    platform: { clock, jobs, random: { bytes: randomBytes }, log: { logger } },
    quota: { reserve: () => 0, release() {} },
    raft: {
      status: () => ({ ...status }),
      readBarrier: async () => 0,
      async propose(entry: Uint8Array) {
        written.push(decodeCommand(entry)?.type ?? "");
        return harness.store.apply(++harness.index, entry);
      },
    },
    isPostponed: () => policy.isPostponed,
    async saveSnapshot() {
      policy.onSnapshot();
      written.push(`snapshot at ${harness.store.clusterVersion}`);
    },
    fetchStats: async ({ id }: { id: number }) => {
      if (reported[id] === undefined) throw new KvorumError("unavailable", "down");
      return { logVersion: reported[id] };
    },
  };
  const versions = new LogVersionTracker(options as never);
  const context = { ...options, logVersions: versions } as unknown as ServerContext;
  return { versions, context, clock, jobs, policy, status, written, store: harness.store };
}

describe("LogVersionTracker", () => {
  const write = { verb: "set", key: key("a"), value: Buffer.alloc(0), flags: 0n } as const;

  for (const [other, expected] of [
    [LOG_VERSION, LOG_VERSION],
    [PREVIOUS, PREVIOUS],
    [undefined, PREVIOUS],
  ])
    it(`raises an unused store to ${expected} before any write if a server reports ${other}`, async () => {
      const { context, written, store } = createLeader(2, [LOG_VERSION, other]);
      await Promise.all([
        propose(context, "kv.write", write, SAFE_TO_REPEAT),
        propose(context, "kv.write", write, SAFE_TO_REPEAT),
      ]);
      assert.deepEqual(written, ["version.raise", "kv.write", "kv.write"]);
      assert.equal(store.clusterVersion, expected);
      assert.notEqual(store.epoch, "");
    });

  it("raises the version once the last server is upgraded", async () => {
    const reported = [LOG_VERSION, PREVIOUS];
    const { versions, clock } = createLeader(0, reported);
    await using term = new Scope();
    await versions.start(term);
    await setImmediate();
    assert.equal(versions.common, PREVIOUS);
    versions.checkCanJoin({ address: "a:1", logVersion: PREVIOUS });
    reported[1] = LOG_VERSION;
    clock.advanceTo(VERSION_POLL_MS);
    await setImmediate();
    assert.equal(versions.common, LOG_VERSION);
    assert.throws(() => versions.checkCanJoin({ address: "a:1", logVersion: PREVIOUS }), {
      code: "conflict",
      message: /Upgrade it first/,
    });
  });

  /** Returns an upgraded leader whose store has data in the previous format. */
  async function createUpgradedLeader() {
    const reported = [LOG_VERSION, LOG_VERSION];
    const leader = createLeader(PREVIOUS, reported);
    await propose(leader.context, "kv.write", write, SAFE_TO_REPEAT);
    leader.written.length = 0;
    const runPolls = async (count: number): Promise<void> => {
      for (let poll = 0; poll < count; poll++) {
        leader.clock.advanceTo(leader.clock.now() + VERSION_POLL_MS);
        await setImmediate();
      }
    };
    return { ...leader, reported, runPolls };
  }

  it("saves a snapshot and raises the version only after the hold ends", async () => {
    const { versions, policy, written, runPolls } = await createUpgradedLeader();
    policy.isPostponed = true;
    await using term = new Scope();
    await versions.start(term);
    await runPolls(3);
    assert.deepEqual(written, []);
    policy.isPostponed = false;
    await runPolls(3);
    assert.deepEqual(written, [`snapshot at ${PREVIOUS}`, "version.raise"]);
  });

  for (const event of ["hold", "downgrade"] as const)
    it(`keeps the version after a ${event} during the snapshot`, async () => {
      const { versions, policy, reported, written, runPolls } = await createUpgradedLeader();
      policy.onSnapshot = {
        hold: () => (policy.isPostponed = true),
        downgrade: () => reported.fill(PREVIOUS),
      }[event];
      await using term = new Scope();
      await versions.start(term);
      await runPolls(3);
      assert.deepEqual(written, [`snapshot at ${PREVIOUS}`]);
    });

  it("keeps the version and reports the error while the snapshot fails", async () => {
    const { versions, policy, jobs, runPolls } = await createUpgradedLeader();
    policy.onSnapshot = () => {
      throw new KvorumError("disk", "full");
    };
    await using term = new Scope();
    await versions.start(term);
    await runPolls(100);
    assert.equal(versions.common, PREVIOUS);
    assert.deepEqual(jobs.list()[0]?.fault, { kind: "failing", error: "full" });
    policy.onSnapshot = () => undefined;
    await runPolls(40);
    assert.equal(versions.common, LOG_VERSION);
  });

  it("ignores a poll during which the servers changed", async () => {
    const { versions, context, status } = createLeader(0, [LOG_VERSION]);
    context.raft.status = () =>
      ({ ...status, configurationIndex: status.configurationIndex++ }) as never;
    await versions.waitForMinimum();
    assert.equal(versions.common, PREVIOUS);
  });
});

describe("checkSnapshotRestorable", () => {
  it("rejects a backup only if its version is newer than the oldest server supports", async () => {
    for (const backupVersion of [0, 1, 2]) {
      const chunks = snapshotChunks(createHarnessAtVersion(backupVersion));
      const archive = {
        header: { stateFormat: 1 },
        chunks: () => chunks,
      } as unknown as SnapshotArchive;
      for (const common of [0, 1, 2]) {
        const check = checkSnapshotRestorable(
          { logVersions: { common, async waitForMinimum() {} } } as ServerContext,
          archive,
        );
        await (backupVersion > common
          ? assert.rejects(check, { code: "unavailable", message: /Cannot use this snapshot/ })
          : check);
      }
    }
  });
});
