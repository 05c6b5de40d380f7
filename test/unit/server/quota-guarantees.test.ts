import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { createRealPlatform } from "../../../src/lib/platform/index.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import {
  type KvReadOp,
  type KvWriteOp,
  LOG_VERSION,
  SAFE_TO_REPEAT,
} from "../../../src/model/index.ts";
import { propose, type ServerContext } from "../../../src/server/context.ts";
import type { StoreQuotaOptions } from "../../../src/server/quota/memory-limit.ts";
import { listQuotaProblems } from "../../../src/server/quota/problems.ts";
import { StoreQuota } from "../../../src/server/quota/quota.ts";
import { buildQuotaRecord } from "../../../src/server/quota/records.ts";
import { hashState } from "../../support/state-hash.ts";
import { bytes, key, OTHER, StoreHarness, service } from "./state/harness.ts";

const MIB = 2 ** 20;
/** Gives a default quota of 16 MiB. */
const MEMORY = { heapBytes: 112 * MIB, totalBytes: 2048 * MIB };

/** Starts a leader's quota on a store. Its log applies each entry in a later tick. */
function lead(scope: Scope, harness: StoreHarness, storeQuotaBytes = 0) {
  const state = harness.store;
  const raft = {
    status: () => ({ configuration: { servers: [] } }),
    getDiskShortage: () => undefined,
    readBarrier: async () => harness.index,
    propose: (entry: Uint8Array) => setImmediate().then(() => state.apply(++harness.index, entry)),
  };
  const platform = createRealPlatform(scope, { log: { level: "error", write: () => {} } });
  const options = {
    settings: { nodeName: "s1", storeQuotaBytes },
    platform: { ...platform, memory: MEMORY },
    raft,
    state,
    logVersions: {
      hasMinimum: true,
    },
  };
  const quota = new StoreQuota(options as unknown as StoreQuotaOptions);
  quota.start(scope);
  const context = { ...options, quota } as unknown as ServerContext;
  return {
    quota,
    raft,
    context,
    write: (op: KvWriteOp) => propose(context, "kv.write", op, SAFE_TO_REPEAT),
    txn: (...ops: (KvWriteOp | KvReadOp)[]) =>
      propose(context, "txn", { ops: ops.map((op) => ({ kind: "kv", op })) }, SAFE_TO_REPEAT),
  };
}

function createStore(version: number, sizeBytes: number): StoreHarness {
  const harness = new StoreHarness();
  harness.run("version.raise", { version });
  harness.set("filler", "x".repeat(sizeBytes));
  return harness;
}

const set = (name: string, size: number) =>
  ({ verb: "set", key: key(name), value: bytes("x".repeat(size)), flags: 0n }) as const;
const remove = (name: string) => ({ verb: "delete", key: key(name) }) as const;

describe("a write that does not grow a full store", () => {
  function setUp(scope: Scope) {
    const harness = createStore(LOG_VERSION, MIB);
    harness.write(set("dir/a", 10_000));
    harness.node();
    harness.service("old");
    harness.session();
    harness.session({ id: OTHER });
    harness.lock("held");
    return { harness, ...lead(scope, harness, MIB) };
  }

  it("commits if it deletes as much as it adds, and not a byte more", async () => {
    await using scope = new Scope();
    const { harness, txn } = setUp(scope);
    await assert.rejects(txn(remove("dir/a"), set("dir/b", 10_001)), { code: "quota" });
    assert.deepEqual((await txn(remove("dir/a"), set("dir/b", 10_000))).errors, []);
    assert.deepEqual((await txn(set("dir/b", 1), set("dir/c", 9000))).errors, []);
    await txn({ verb: "delete-tree", prefix: key("dir/") }, set("dir/d", 9000));
    assert.deepEqual(harness.store.kv.keys(key("dir/"), key("")).value, ["dir/d"]);
  });

  it("replaces a service in a transaction", async () => {
    await using scope = new Scope();
    const { harness, context } = setUp(scope);
    const ops = [
      { kind: "service", verb: "delete", index: 0, service: service("old") },
      { kind: "service", verb: "set", index: 0, service: service("new") },
    ] as const;
    await propose(context, "txn.remove", { ops, at: 1 }, SAFE_TO_REPEAT);
    assert.equal(harness.store.catalog.findInstance("n1", "new")?.id, "new");
  });

  it("counts a deletion for only one of the concurrent transactions that name it", async () => {
    await using scope = new Scope();
    const { txn } = setUp(scope);
    const moves = ["b", "c", "d"].map((name) => txn(remove("dir/a"), set(name, 9000)));
    const statuses = (await Promise.allSettled(moves)).map(({ status }) => status);
    assert.deepEqual(statuses, ["fulfilled", "rejected", "rejected"]);
  });

  it("reports a failed condition as usual, and changes nothing", async () => {
    await using scope = new Scope();
    const { harness, write, txn } = setUp(scope);
    await setImmediate();
    const hash = hashState(harness.store);
    const failed = { kind: "done", value: false };
    assert.deepEqual(await write({ ...set("new", 9000), verb: "cas", index: 7 }), failed);
    assert.deepEqual(await write({ ...set("held", 9000), verb: "lock", session: OTHER }), failed);
    const unlocked = await write({ ...set("new", 9000), verb: "lock", session: "" });
    assert.deepEqual(unlocked, { kind: "refused", message: "missing session" });
    const { errors } = await txn(set("new", 9000), { verb: "check-not-exists", key: key("held") });
    assert.deepEqual(errors, [{ opIndex: 1, what: 'key "held" exists' }]);
    assert.equal(hashState(harness.store), hash);
  });

  it("reports no failed condition from a leader that has lost its quorum", async () => {
    await using scope = new Scope();
    const { raft, write } = setUp(scope);
    raft.readBarrier = () => Promise.reject(new Error("deposed"));
    await assert.rejects(write({ ...set("new", 1), verb: "cas", index: 7 }), /deposed/);
  });
});

describe("a store that was above the default quota before quotas existed", () => {
  for (const version of [2, 3, 5])
    it(`gets room to grow and to restore once, when upgraded from log version ${version} [slow]`, async () => {
      await using scope = new Scope();
      const harness = createStore(version, 20 * MIB);
      if (version === 5)
        harness.run("config.write", buildQuotaRecord("quota-reserve", 20 * MIB, 1));
      const { quota, context, write } = lead(scope, harness);
      await propose(context, "version.raise", { version: LOG_VERSION }, SAFE_TO_REPEAT);
      assert.match(listQuotaProblems(quota)[0]?.Message ?? "", /limits\.store_quota_bytes/);
      await write(set("more", 8 * MIB));
      assert.ok(quota.memory.restoreRoomBytes > harness.store.sizeBytes);

      const next = lead(scope, harness);
      await next.write(set("small", 1));
      await assert.rejects(next.write(set("large", 3 * MIB)), { code: "quota" });
    });

  it("keeps a configured quota", async () => {
    await using scope = new Scope();
    const { write } = lead(scope, createStore(3, 20 * MIB), 16 * MIB);
    await assert.rejects(write(set("new", 1)), { code: "quota" });
  });

  it("is not confused with a store that filled up under its quota", async () => {
    for (const version of [5, LOG_VERSION]) {
      await using scope = new Scope();
      const harness = createStore(version, 17 * MIB);
      harness.run("config.write", buildQuotaRecord("quota-reserve", 16 * MIB, 1));
      await assert.rejects(lead(scope, harness).write(set("new", 1)), { code: "quota" });
    }
  });
});
