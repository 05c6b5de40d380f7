import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { RaftNode } from "../../../src/cluster/raft/index.ts";
import { propose, type ServerContext } from "../../../src/server/context.ts";
import { checkSnapshotRestorable } from "../../../src/server/endpoints/snapshot.ts";
import { LogVersionTracker } from "../../../src/server/log-versions.ts";
import type { SnapshotArchive } from "../../../src/server/snapshot-archive/index.ts";
import { LOG_VERSION } from "../../../src/server/state/index.ts";
import { readStamp } from "../../../src/server/state/write-stamp.ts";
import { key, StoreHarness } from "./state/harness.ts";
import { createHarnessAtVersion, snapshotChunks } from "./state/versioned-states.ts";

function createLeader(clusterVersion: number) {
  const state = { clusterVersion };
  const status = { role: "leader" };
  let notify = (): void => undefined;
  const onLeadership = (listener: () => void): Disposable => {
    notify = listener;
    return { [Symbol.dispose]: () => undefined };
  };
  const versions = new LogVersionTracker(
    { status: () => status, onLeadership } as unknown as RaftNode,
    state,
  );
  const changeRole = (role: string): void => {
    status.role = role;
    notify();
  };
  return { versions, state, changeRole };
}

describe("LogVersionTracker", () => {
  it("allows only log version 0 until every server has reported its version to the current leader", () => {
    const { versions, changeRole } = createLeader(0);
    assert.equal(versions.common, 0);
    versions.setReported(1);
    assert.equal(versions.common, 1);
    changeRole("leader");
    assert.equal(versions.common, 0);
  });

  it("allows a new cluster version only after the log entry that raises it is applied", () => {
    const { versions, state } = createLeader(0);
    versions.setReported(LOG_VERSION);
    assert.equal(versions.common, 1);
    state.clusterVersion = LOG_VERSION;
    assert.equal(versions.common, LOG_VERSION);
  });

  it("keeps the cluster version without waiting for servers that are down", () => {
    const { versions } = createLeader(LOG_VERSION);
    assert.equal(versions.common, LOG_VERSION);
    assert.equal(versions.negotiation, undefined);
  });

  it("unblocks writes that are waiting for version negotiation when leadership is lost", async () => {
    const { versions, changeRole } = createLeader(0);
    const { negotiation } = versions;
    assert(negotiation !== undefined);
    changeRole("follower");
    await negotiation;
    assert.equal(versions.negotiation, undefined);
  });

  it("rejects a joining server that is older than the current or pending cluster version", () => {
    const { versions } = createLeader(1);
    assert.throws(() => versions.checkCanJoin({ address: "a:1" }), {
      code: "conflict",
      message: /Upgrade it first/,
    });
    versions.checkCanJoin({ address: "a:1", logVersion: 1 });
    versions.setReported(LOG_VERSION);
    assert.throws(() => versions.checkCanJoin({ address: "a:1", logVersion: 1 }), {
      code: "conflict",
    });
  });
});

describe("the first write of a new cluster", () => {
  it("has a time even if it arrives before the servers have reported their versions", async () => {
    const { versions, state } = createLeader(0);
    const context = {
      logVersions: versions,
      state: new StoreHarness().store,
      platform: { clock: { wall: () => 1_234 } },
      quota: { reserve: () => 0, release() {} },
      raft: { propose: readStamp },
    } as unknown as ServerContext;
    const write = { verb: "set", key: key("a"), value: Buffer.alloc(0), flags: 0n } as const;
    const stamp = propose(context, "kv.write", write);
    state.clusterVersion = LOG_VERSION;
    versions.endNegotiation();
    assert.deepEqual(await stamp, { timeMs: 1_234, writer: "" });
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
          { logVersions: { common } } as ServerContext,
          archive,
        );
        await (backupVersion > common
          ? assert.rejects(check, { code: "unavailable", message: /Cannot use this snapshot/ })
          : check);
      }
    }
  });
});
