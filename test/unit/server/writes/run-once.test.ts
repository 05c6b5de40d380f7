import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type ErrorCode, KvorumError } from "../../../../src/lib/util/errors.ts";
import {
  LOG_VERSION,
  type MethodName,
  type ReceiptNote,
  type WriteId,
  WriteOrigin,
} from "../../../../src/model/index.ts";
import { propose, type ServerContext } from "../../../../src/server/context.ts";
import { RestoreFence } from "../../../../src/server/restore-fence.ts";
import { authorizeRepeat, readWriteMark, runOnce } from "../../../../src/server/writes/run-once.ts";
import { UNLIMITED_QUOTA } from "../../../support/unlimited-quota.ts";
import { bytes, key, StoreHarness } from "../state/harness.ts";

const EPOCH = "0123456789ab";
const FIRST: WriteId = {
  kind: "slot",
  writer: "w".repeat(16),
  sequence: 1,
  epoch: EPOCH,
  index: 1,
  isRepeat: false,
};
const REPEAT: WriteId = { ...FIRST, isRepeat: true };
const KEYED: WriteId = { ...FIRST, kind: "key" };
const MARKED: WriteId = { ...FIRST, kind: "marked-key" };

const failWith = (code: ErrorCode) => () => Promise.reject(new KvorumError(code, code));

/** A leader without a lease, which commits each proposal at once and denies every token. */
class Leader extends StoreHarness {
  method: MethodName = "KV.Apply";
  nowMs = 1_000;
  readonly logVersions = {
    hasMinimum: true,
    common: LOG_VERSION,
    waitForMinimum: async () => {},
  };
  readonly raft = {
    holdsLease: () => false,
    readBarrier: async (): Promise<unknown> => undefined,
    propose: async (entry: Uint8Array) => this.store.apply(++this.index, entry),
  };
  readonly context = {
    state: this.store,
    raft: this.raft,
    logVersions: this.logVersions,
    restoreFence: new RestoreFence(),
    quota: UNLIMITED_QUOTA,
    platform: { clock: { wall: () => this.nowMs, now: () => this.nowMs } },
    getStateAgeMs: () => 5,
    access: { call: () => Promise.reject(new Error("Permission denied")) },
  } as unknown as ServerContext;

  constructor() {
    super();
    this.run("version.raise", { version: LOG_VERSION, epoch: EPOCH });
  }

  /** The default handler, which writes a key. */
  readonly put = async (writeId: WriteId, note?: ReceiptNote): Promise<unknown> => {
    const body = { verb: "set", key: key("k"), value: bytes("v"), flags: 0n } as const;
    const origin = WriteOrigin.of({ options: { writeId } });
    await propose(this.context, "kv.write", body, note ? origin.withNote(note) : origin);
    return "written";
  };

  attempt(writeId: WriteId, handle = this.put, fields = {}, token = ""): Promise<unknown> {
    const id = { ...writeId };
    const request = { ...fields, options: { writeId: id, token } };
    const attempt = { method: this.method, request: request as never, id };
    return runOnce(this.context, attempt, () => handle(id) as never);
  }

  attemptWithoutPermission(id: WriteId): Promise<unknown> {
    const attempt = { method: this.method, request: {} as never, id };
    return authorizeRepeat(this.context, attempt, () => assert.fail("the handler ran"));
  }
}

describe("an attempt of a write", () => {
  it("needs one log entry, and its repeat needs none", async () => {
    const leader = new Leader();
    assert.deepEqual([await leader.attempt(KEYED), await leader.attempt(KEYED)], ["written", true]);
    assert.equal(leader.index, 2);
  });

  it("returns the result of a concurrent attempt that commits first", async () => {
    const leader = new Leader();
    const responses = await Promise.all([leader.attempt(FIRST), leader.attempt(REPEAT)]);
    assert.deepEqual(responses, ["written", true]);
  });

  for (const [name, id, delayed] of [
    ["a repeat", REPEAT, FIRST],
    ["a marked key", MARKED, MARKED],
  ] as const) {
    it(`does not take effect after ${name} was answered without a command`, async () => {
      const leader = new Leader();
      await leader.attempt(id, async () => false);
      assert.equal(await leader.attempt(delayed), false);
    });

    it(`does not take effect after ${name} was answered with an error`, async () => {
      const leader = new Leader();
      await assert.rejects(leader.attempt(id, failWith("not-found")), { code: "not-found" });
      await assert.rejects(leader.attempt(delayed), { code: "not-found" });
    });
  }

  it("does not take effect after the command of its repeat was rolled back", async () => {
    const leader = new Leader();
    await leader.attempt(REPEAT, async (writeId) => {
      const ops = [{ kind: "kv", op: { verb: "get", key: key("absent") } }] as const;
      await propose(leader.context, "txn", { ops }, WriteOrigin.of({ options: { writeId } }));
      return false;
    });
    assert.equal(await leader.attempt(FIRST), false);
  });

  for (const [name, id, code] of [
    ["a transient error", REPEAT, "no-leader"],
    ["an error under an unmarked key", KEYED, "not-found"],
  ] as const)
    it(`can take effect after ${name}`, async () => {
      const leader = new Leader();
      await assert.rejects(leader.attempt(id, failWith(code)), { code });
      assert.equal(await leader.attempt(id), "written");
    });

  it("can take effect after a dry run with the same key", async () => {
    const leader = new Leader();
    await leader.attempt(KEYED, async () => "planned", { dryRun: true });
    await leader.attempt(KEYED, async () => "unchanged", { dryRun: false });
    assert.equal(await leader.attempt(KEYED), "unchanged");
  });

  it("reports success instead of its error if an earlier attempt was still being applied", async () => {
    const leader = new Leader();
    leader.raft.readBarrier = () => leader.attempt(KEYED);
    assert.equal(await leader.attempt(KEYED, failWith("not-found")), true);
  });

  it("is not answered from the receipt of another epoch or another request", async () => {
    const leader = new Leader();
    await leader.attempt(KEYED);
    await assert.rejects(leader.attempt({ ...KEYED, epoch: "other" }), { code: "expired-write" });
    await assert.rejects(leader.attempt({ ...KEYED, sequence: 2 }), { code: "reused-key" });
  });

  it("waits for a restarted leader to apply its log before the handler runs", async () => {
    const leader = new Leader();
    leader.logVersions.hasMinimum = false;
    leader.raft.readBarrier = async () => {
      leader.logVersions.hasMinimum = true;
    };
    const handle: typeof leader.put = (id) => {
      assert.ok(leader.logVersions.hasMinimum);
      return leader.put(id);
    };
    assert.deepEqual(
      [await leader.attempt(FIRST, handle), await leader.attempt(REPEAT)],
      ["written", true],
    );
  });

  it("keeps no copy of a Kubernetes Secret in its receipt", async () => {
    const leader = new Leader();
    leader.method = "Kubernetes.Write";
    const request = { target: { kind: "Secret", namespace: "default", name: "deleted" } };
    await leader.attempt(KEYED, async () => ({ kind: "stored", object: "hunter2" }), request);
    await assert.rejects(leader.attempt(KEYED, leader.put, request), /no longer available/);
  });

  it("reports that a token was created, even if it has since been deleted", async () => {
    const leader = new Leader();
    leader.method = "Acl.Write";
    await leader.put(FIRST, { subject: { table: "aclTokens", id: "deleted" } });
    await assert.rejects(leader.attempt(REPEAT), /applied once/);
  });
});

describe("an attempt whose token is denied", () => {
  it("reports the denial only if there was no earlier attempt", async () => {
    const leader = new Leader();
    await assert.rejects(leader.attemptWithoutPermission(KEYED), /Permission denied/);
    await assert.rejects(leader.attemptWithoutPermission(REPEAT), /may have been applied/);
  });

  it("learns that its write has succeeded", async () => {
    const leader = new Leader();
    await leader.attempt(FIRST);
    assert.equal(await leader.attemptWithoutPermission(REPEAT), true);
  });

  it("does not get a response that contains data", async () => {
    const leader = new Leader();
    await leader.attempt(REPEAT, async () => ({ secret: "hunter2", warning: undefined }));
    await assert.rejects(leader.attemptWithoutPermission(REPEAT), /may no longer see its result/);
  });
});

describe("the mark for new writes", () => {
  it("includes the entries that a leader without a lease has yet to apply", async () => {
    const leader = new Leader();
    leader.raft.readBarrier = async () => leader.set("k");
    assert.deepEqual(await readWriteMark(leader.context), {
      epoch: EPOCH,
      index: 2,
      minEpochAgeMs: 5,
    });
  });
});

describe("the room for idempotency keys", () => {
  it("stays open to other tokens while one is refused, and returns to that one [slow]", async () => {
    const leader = new Leader();
    let count = 0;
    const write = (token: string) => {
      const id = { ...KEYED, writer: String(++count).padStart(16, "0"), index: leader.index };
      return leader.attempt(id, async () => "x".repeat(60_000), {}, token);
    };
    await assert.rejects(
      async () => {
        while (count < 1_000) await write("busy");
      },
      { code: "too-many-requests" },
    );
    assert.ok(count > 380, "one token may use nearly all of the room");
    for (let round = 0; round < 5; round++) await write("quiet");
    for (let round = 0; round < 35; round++) {
      leader.nowMs += 10_000;
      await Promise.allSettled([write("busy")]);
    }
    for (let round = 0; round < 5; round++) await write("busy");
  });
});
