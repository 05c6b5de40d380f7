import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  IDEMPOTENCY_WINDOW_MS,
  LOG_VERSION,
  type TxnResponse,
  type WriteId,
} from "../../../../src/model/index.ts";
import {
  type Command,
  encodeCommand,
  getEntryLogVersion,
  SkippedWrite,
} from "../../../../src/server/state/index.ts";
import { Generation } from "../../../../src/server/state/receipts/pool.ts";
import { leavesReceipt } from "../../../../src/server/state/receipts/table.ts";
import { REPLAY_RULES } from "../../../../src/server/state/replay-rules.ts";
import { hashState } from "../../../support/state-hash.ts";
import { bytes, key, SESSION, StoreHarness } from "./harness.ts";
import { snapshotChunks } from "./versioned-states.ts";

const EPOCH = "0123456789ab";
const SET: Command = {
  type: "kv.write",
  body: { verb: "set", key: key("k"), value: bytes("v"), flags: 0n },
};
const READ: Command = {
  type: "txn",
  body: { ops: [{ kind: "kv", op: { verb: "get", key: key("k") } }] },
};

class Replica extends StoreHarness {
  timeMs = 1_800_000_000_000;

  constructor() {
    super();
    this.run("version.raise", { version: LOG_VERSION, epoch: EPOCH });
  }

  /** Returns `applied`, the reason for a refusal, or the first result. */
  send(name: string, fields: Partial<WriteId> = {}, command = SET, note = ""): unknown {
    const id = {
      kind: "slot",
      writer: name.padEnd(16, "-"),
      sequence: 1,
      epoch: EPOCH,
      index: 1,
      ...fields,
    } as const;
    const entry = encodeCommand(command, LOG_VERSION, {
      timeMs: this.timeMs,
      writer: "",
      claim: { id, note },
    });
    assert.equal(getEntryLogVersion(entry), REPLAY_RULES.claims);
    const result = this.store.apply(++this.index, entry);
    if (!(result instanceof SkippedWrite)) return "applied";
    return typeof result.verdict === "string" ? result.verdict : result.verdict.result;
  }

  wait(ms: number): void {
    for (const end = this.timeMs + ms; this.timeMs < end; this.timeMs += 5_000)
      this.send("other", { sequence: this.index, index: this.index });
  }

  async copy(): Promise<Replica> {
    const [copy, chunks] = [new Replica(), snapshotChunks(this)];
    await copy.store.restore(async () => chunks.shift() ?? new Uint8Array(0));
    return Object.assign(copy, { index: this.index, timeMs: this.timeMs });
  }
}

const FIRST_RESULT = { kind: "done", value: true, index: 2 };

describe("receipts", () => {
  it("answer a repeat with the first result, also after a snapshot", async () => {
    const replica = new Replica();
    assert.equal(replica.send("a"), "applied");
    for (const server of [await replica.copy(), replica]) {
      assert.deepEqual(server.send("a"), FIRST_RESULT);
      assert.equal(server.store.kv.get(key("k")).value?.modifyIndex, 2);
    }
  });

  it("refuse a superseded write, another epoch, and another request under one key", () => {
    const replica = new Replica();
    replica.send("a", { sequence: 2 });
    replica.send("b", { kind: "key" });
    assert.equal(replica.send("a"), "expired");
    assert.equal(replica.send("c", { epoch: "ffffffffffff" }), "expired");
    assert.equal(replica.send("b", { kind: "key", sequence: 2 }), "reused");
  });

  it("keep a key for its window, even if the clock jumps, and then refuse its old mark", () => {
    const replica = new Replica();
    replica.send("a", { kind: "key" });
    replica.timeMs += 86_400_000;
    replica.wait(IDEMPOTENCY_WINDOW_MS);
    replica.timeMs += 86_400_000;
    assert.deepEqual(replica.send("a", { kind: "key" }), FIRST_RESULT);
    replica.wait(2 * IDEMPOTENCY_WINDOW_MS);
    assert.equal(replica.send("a", { kind: "key" }), "expired");
  });

  it("keep a key for its window in a later generation, however many writes follow", () => {
    const replica = new Replica();
    replica.wait(2 * IDEMPOTENCY_WINDOW_MS);
    const id = { kind: "key", index: replica.index } as const;
    replica.send("a", id);
    for (let sequence = 1; sequence <= 70; sequence++) {
      replica.timeMs += 1;
      replica.send("busy", { sequence, index: replica.index });
    }
    assert.deepEqual(replica.send("a", id), FIRST_RESULT);
  });

  it("refuse a forgotten write after generations in which its pool was unused", async () => {
    const replica = new Replica();
    replica.send("a", { kind: "marked-key" });
    replica.wait(4 * IDEMPOTENCY_WINDOW_MS);
    for (const server of [await replica.copy(), replica])
      assert.equal(server.send("a", { kind: "marked-key" }), "expired");
  });

  it("expire on the same clock after a snapshot", async () => {
    const replica = new Replica();
    replica.wait(1.5 * IDEMPOTENCY_WINDOW_MS);
    const copy = await replica.copy();
    for (const server of [replica, copy]) server.send("a", { kind: "key" });
    assert.equal(hashState(copy.store), hashState(replica.store));
  });

  it("keep a key for its window, even if its generation closes right after it", () => {
    const replica = new Replica();
    const ids: Partial<WriteId>[] = [];
    for (let step = 0; step < 70; step++) {
      ids.push({ kind: "key", index: replica.index });
      replica.send(`${step}`, ids[step]);
      const oldest = Math.max(0, step - 30);
      assert.deepEqual(replica.send(`${oldest}`, ids[oldest]), FIRST_RESULT);
      replica.timeMs += IDEMPOTENCY_WINDOW_MS / 30;
    }
  });

  it("count only the last result of a writer, and limit large results separately", () => {
    const generation = new Generation();
    for (const [writer, bytes] of [
      ["large", 2 ** 21],
      ["large", 2 ** 21],
      ["small", 500],
      ["small", 300],
    ] as const)
      generation.put({ writer, bytes, sequence: 1, result: "kept", note: "" });
    assert.equal(generation.bytes, 300);
    generation.put({ writer: "excess", bytes: 100_000, sequence: 1, result: "kept", note: "" });
    assert.deepEqual(
      [...generation.receipts.values()].map(({ result }) => result),
      ["kept", "kept", undefined],
    );
  });

  it("do not record a write that has conflicts, so that the leader can try again", () => {
    const verdicts = [[], [0]].map((conflicts) =>
      leavesReceipt({ kind: "done", value: { conflicts } }),
    );
    assert.deepEqual(verdicts, [true, false]);
  });

  it("skip only the writes that have a receipt during a salvage with gaps", () => {
    const replica = new Replica();
    replica.send("a", { kind: "key" });
    replica.store.tables.receipts.tolerateGaps();
    assert.deepEqual(replica.send("a", { kind: "key" }), FIRST_RESULT);
    assert.equal(replica.send("a", { kind: "key", sequence: 2 }), "applied");
    assert.equal(replica.send("b", { epoch: "ffffffffffff" }), "applied");
  });

  it("keep the values that a transaction has read, until one of its keys is purged", () => {
    const replica = new Replica();
    replica.set("read", "value");
    const ops = [
      { kind: "kv", op: { verb: "get", key: key("read") } },
      { kind: "kv", op: SET.body },
    ];
    replica.send("a", {}, { type: "txn", body: { ops } } as Command);
    replica.run("history.purge", { key: key("unrelated"), recurse: false });
    const { results } = replica.send("a") as TxnResponse;
    assert.deepEqual(
      results.map((one) => one.kind === "kv" && one.entry.value),
      ["value", ""],
    );
    replica.run("history.purge", { key: key("read"), recurse: false });
    assert.equal(replica.send("a"), undefined);
  });

  it("do not record a command that was refused", () => {
    const replica = new Replica();
    const lock = {
      type: "kv.write",
      body: { ...(SET.body as object), verb: "lock", session: SESSION },
    };
    replica.send("a", {}, lock as Command);
    assert.equal(replica.send("a"), "applied");
  });

  it("forget marked keys early when full, but refuse new unmarked ones [slow]", () => {
    for (const kind of ["key", "marked-key"] as const) {
      const replica = new Replica();
      replica.send("a", { kind });
      const { sizeBytes } = replica.store;
      const last: unknown = Array.from({ length: 450 }, (_, at) =>
        replica.send(`${at}`, { kind, index: replica.index }, SET, "x".repeat(60_000)),
      ).at(-1);
      assert.deepEqual(
        [last, replica.send("a", { kind })],
        kind === "key" ? ["full", FIRST_RESULT] : ["applied", "expired"],
      );
      assert.equal(replica.store.sizeBytes, sizeBytes);
    }
  });

  it("do not record a transaction that was rolled back", () => {
    const replica = new Replica();
    assert.deepEqual([replica.send("a", {}, READ), replica.send("a")], ["applied", "applied"]);
  });

  it("count the memory of each row in a result, and not only its text", () => {
    const replica = new Replica();
    replica.set("k", "v");
    const read = (count: number): Command => ({
      type: "txn",
      body: { ops: Array(count).fill({ kind: "kv", op: { verb: "get", key: key("k") } }) },
    });
    replica.send("few", {}, read(100));
    replica.send("many", {}, read(20_000));
    assert.equal((replica.send("few") as TxnResponse).results.length, 100);
    assert.equal(replica.send("many"), undefined);
  });

  it("drop a result that is too large or purged, and still recognize its write", () => {
    const replica = new Replica();
    replica.set("k", "x".repeat(3_000_000));
    replica.send("large", {}, READ);
    replica.set("k", "hunter2");
    replica.send("secret", {}, READ);
    replica.remove("k");
    replica.run("history.purge", { key: key("k"), recurse: false });
    assert.deepEqual([replica.send("large"), replica.send("secret")], [undefined, undefined]);
    assert.equal(Buffer.concat(snapshotChunks(replica)).includes("hunter2"), false);
  });

  it("apply no write twice and agree across snapshots, under random repeats and delays", async () => {
    let seed = 7;
    const pick = (count: number) => {
      seed = (seed * 48_271) % 2_147_483_647;
      return seed % count;
    };
    const replica = new Replica();
    let restarted = new Replica();
    const writes: { name: string; id: Partial<WriteId>; applied: number }[] = [];
    for (let step = 1; step <= 600; step++) {
      if (step % 2 === 1)
        writes.push({
          name: `${pick(40)}`,
          id: { sequence: step, index: replica.index },
          applied: 0,
        });
      const write =
        writes.at(-1 - pick(Math.min(writes.length, pick(2) ? 3 : 300))) ?? assert.fail();
      replica.timeMs += pick(20_000) - 2_000;
      restarted.timeMs = replica.timeMs;
      const outcome = replica.send(write.name, write.id);
      assert.deepEqual(restarted.send(write.name, write.id), outcome);
      if (outcome === "applied") assert.equal(++write.applied, 1, `step ${step}`);
      if (step % 37 === 0) restarted = await restarted.copy();
    }
    assert.equal(hashState(restarted.store), hashState(replica.store));
  });
});
