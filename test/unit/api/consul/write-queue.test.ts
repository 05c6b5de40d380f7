import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { WriteQueue } from "../../../../src/api/consul/write-queue.ts";
import { FLOW_LEVELS } from "../../../../src/lib/platform/flow/levels.ts";
import { CancelledError } from "../../../../src/lib/util/errors.ts";
import type { MethodRequest } from "../../../../src/model/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { until } from "../../../support/until.ts";
import { ScriptedBackend, testOptions } from "./scripted-backend.ts";
import { put, start } from "./started.ts";
import { getResponseStatus } from "./wire-client.ts";

const { capacity, maxWaiting, timeoutMs = 0 } = FLOW_LEVELS["store-writes"];
const SHARE_BYTES = capacity / 2;
const LARGE_BYTES = 100_000;
const TXN = '[{"KV":{"Verb":"set","Key":"a"}}]';
const readCommit = (): boolean => true;

/** Creates a queue whose window for large writes is full until `unblock` fails the first write. */
function createBlockedQueue() {
  const clock = new ManualClock();
  const queue = new WriteQueue(clock, "dc1");
  const sent: string[] = [];
  const disconnects = new Map<string, () => void>();
  const createCall = (name: string, bytes: number) => ({
    caller: "",
    body: Buffer.allocUnsafe(bytes),
    onGone: (cancel: () => void) => void disconnects.set(name, cancel),
  });
  const write = async (name: string, bytes = LARGE_BYTES, datacenter = "") =>
    queue.run(createCall(name, bytes), datacenter, { send: () => sent.push(name), readCommit });
  let fail: (error: Error) => void;
  const blocked = new Promise<void>((_, reject) => {
    fail = reject;
  });
  const first = queue.run(createCall("first", SHARE_BYTES), "dc1", {
    send: () => blocked,
    readCommit,
  });
  const unblock = async (): Promise<void> => {
    fail(new Error("refused"));
    await assert.rejects(async () => first, /refused/);
  };
  return { clock, sent, disconnects, write, unblock };
}

describe("the write queue", () => {
  it("lets smaller and remote writes overtake large ones, which keep their order", async () => {
    const { sent, write, unblock } = createBlockedQueue();
    const waiting = [write("a", SHARE_BYTES), write("b")];
    await write("small", 100);
    await write("medium", 20_000);
    await write("remote", LARGE_BYTES, "dc2");
    await unblock();
    await Promise.all(waiting);
    assert.deepEqual(sent, ["small", "medium", "remote", "a", "b"]);
  });

  it("refuses writes when full, until a disconnected client's write is dropped", async () => {
    const { sent, disconnects, write, unblock } = createBlockedQueue();
    const abandoned = write("abandoned", maxWaiting);
    await assert.rejects(write("excess"), { code: "too-many-requests" });
    disconnects.get("abandoned")?.();
    await assert.rejects(abandoned, CancelledError);
    await Promise.all([write("retry"), unblock()]);
    assert.deepEqual(sent, ["retry"]);
  });

  for (const [operations, admitted] of [
    [1, 128],
    [64, 8],
  ] as const)
    it(`holds back a burst of small writes of ${operations} operations, but refuses none`, async () => {
      const clock = new ManualClock();
      const queue = new WriteQueue(clock, "dc1");
      const createCall = (caller: string) => ({ caller, body: Buffer.of(1), onGone: () => {} });
      let sent = 0;
      for (let count = 0; count < 200; count++)
        void queue.run(createCall("busy"), "", {
          send: () => new Promise(() => sent++),
          readCommit,
          operations,
        });
      assert.equal(
        await queue.run(createCall("quiet"), "", { send: () => sent, readCommit }),
        admitted,
      );
      clock.advanceTo(FLOW_LEVELS["small-writes"].timeoutMs ?? 0);
      await until("all writes are sent", () => sent === 200);
    });

  /** Creates a queue whose small writes take until the test finishes them. */
  function createTimedQueue() {
    const clock = new ManualClock();
    const queue = new WriteQueue(clock, "dc1");
    const running: (() => void)[] = [];
    const disconnects: (() => void)[] = [];
    const call = {
      caller: "",
      body: Buffer.of(1),
      onGone: (run: () => void) => disconnects.push(run),
    };
    const write = (operations = 1) =>
      queue.run(call, "", {
        send: () => new Promise<void>((resolve) => running.push(resolve)),
        readCommit,
        operations,
      });
    const finishAfter = async (ms: number): Promise<void> => {
      clock.advanceTo(clock.now() + ms);
      for (const finish of running.splice(0)) finish();
      await new Promise(setImmediate);
    };
    return { running, disconnects, write, finishAfter };
  }

  for (const [operations, connections] of [
    [1, 512],
    [64, 48],
  ] as const)
    it(`holds back none of ${connections} writes of ${operations} operations if commits take 25 ms`, async () => {
      const { running, write, finishAfter } = createTimedQueue();
      await Promise.all([write(), finishAfter(25)]);
      for (let count = 0; count < connections; count++) void write(operations);
      assert.equal(running.length, connections);
    });

  it("does not mistake a caller's own backlog for a slow commit", async () => {
    const { running, write, finishAfter } = createTimedQueue();
    await Promise.all([write(), finishAfter(2)]);
    for (let round = 0; round < 3; round++) {
      for (let count = 0; count < 128; count++) void write();
      await finishAfter(100);
    }
    for (let count = 0; count < 200; count++) void write();
    assert.equal(running.length, 128);
  });

  /** Runs 512 connections of one caller, and returns the most writes that ran in the last second. */
  async function runConnections(getCommitMs: (nowMs: number, running: number) => number) {
    const clock = new ManualClock();
    const queue = new WriteQueue(clock, "dc1");
    const call = { caller: "", body: Buffer.of(1), onGone: () => {} };
    const batch: (() => void)[] = [];
    const send = () => new Promise<void>((resolve) => batch.push(resolve));
    const writeForever = async (): Promise<never> => {
      for (;;) await queue.run(call, "", { send, readCommit });
    };
    const commit = async (): Promise<void> => {
      await new Promise(setImmediate);
      clock.advanceTo(clock.now() + getCommitMs(clock.now(), batch.length));
      for (const finish of batch.splice(0)) finish();
      await new Promise(setImmediate);
    };
    await Promise.all([queue.run(call, "", { send, readCommit }), commit()]);
    for (let count = 0; count < 512; count++) void writeForever();
    let most = 0;
    while (clock.now() < 25_000) {
      await commit();
      if (clock.now() > 24_000) most = Math.max(most, batch.length);
    }
    return most;
  }

  it("notices under load that commits have become slow", async () => {
    assert.equal(await runConnections((nowMs) => (nowMs === 0 ? 1 : 200)), 512);
  });

  it("keeps its limit under a lasting backlog", async () => {
    assert.equal(await runConnections((_, running) => 1 + running), 128);
  });

  for (const [name, path, body, response] of [
    ["a refused transaction", "/v1/txn", TXN, { results: [], errors: [{ opIndex: 0, what: "" }] }],
    ["a replayed transaction", "/v1/txn", TXN, { results: [], errors: [], index: 1 }],
    ["a refused put", "/v1/kv/quick", "x", false],
    ["a replayed put", "/v1/kv/quick", "x", 1],
  ] as const)
    it(`holds back no write after ${name} among slow commits [slow]`, async () => {
      const clock = new ManualClock();
      const platform = { ...testOptions(new ScriptedBackend({})).platform, clock };
      const commits: ((index: number) => void)[] = [];
      const script = {
        "Txn.Apply": () => response as never,
        "KV.Apply": ({ write }: MethodRequest<"KV.Apply">) =>
          "key" in write && write.key === "quick"
            ? (response as never)
            : new Promise<number>((resolve) => commits.push(resolve)),
      };
      const { port } = await start(script, {}, {}, { platform });
      const first = put(port, "/v1/kv/slow", "x");
      await until("the first write is sent", () => commits.length === 1);
      clock.advanceTo(clock.now() + 26);
      commits.pop()?.(1);
      await first;
      await put(port, path, body);
      const load = Array.from({ length: 150 }, () => put(port, "/v1/kv/slow", "x"));
      try {
        await until("all writes are sent", () => commits.length === load.length);
      } finally {
        clock.advanceTo(clock.now() + timeoutMs);
        await new Promise(setImmediate);
        for (const commit of commits) commit(2);
      }
      await Promise.all(load);
    });

  it("drops a small transaction that still waits when its caller leaves", async () => {
    const { running, disconnects, write, finishAfter } = createTimedQueue();
    for (let count = 0; count < 8; count++) void write(64);
    const abandoned = write(64);
    disconnects.at(-1)?.();
    await assert.rejects(Promise.race([abandoned, finishAfter(1)]), CancelledError);
    await finishAfter(1);
    assert.equal(running.length, 0);
  });

  it("never sends a write whose wait has timed out", async () => {
    const { clock, sent, write, unblock } = createBlockedQueue();
    const late = write("late");
    clock.advanceTo(timeoutMs);
    await assert.rejects(late, { code: "too-many-requests" });
    await unblock();
    assert.deepEqual(sent, []);
  });

  it("holds back large KV writes, transactions and registrations [slow]", async () => {
    const clock = new ManualClock();
    const platform = { ...testOptions(new ScriptedBackend({})).platform, clock };
    const commits: ((done: boolean) => void)[] = [];
    const script = { "KV.Apply": () => new Promise<boolean>((resolve) => commits.push(resolve)) };
    const { port } = await start(script, { kvMaxValueBytes: SHARE_BYTES }, {}, { platform });
    const first = put(port, "/v1/kv/first", "x".repeat(SHARE_BYTES));
    await until("the first write is sent", () => commits.length === 1);
    const statuses: number[] = [];
    const requests = Object.entries({
      "/v1/kv/a": "x",
      "/v1/txn": TXN,
      "/v1/catalog/register": '{"Node":"a","Address":"10.0.0.1"}',
    }).map(async ([path, body]) => {
      statuses.push(getResponseStatus(await put(port, path, body.padStart(LARGE_BYTES))));
    });
    await until("the other writes time out", () => {
      clock.advanceTo(clock.now() + timeoutMs);
      return statuses.length === requests.length;
    });
    assert.deepEqual(statuses, [429, 429, 429]);
    commits[0]?.(true);
    assert.equal(getResponseStatus(await first), 200);
  });
});
