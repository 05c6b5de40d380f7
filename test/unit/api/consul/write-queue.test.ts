import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { WRITE_QUEUE_TIMEOUT_MS } from "../../../../src/api/consul/limits.ts";
import { WriteQueue } from "../../../../src/api/consul/write-queue.ts";
import { RequestQueue } from "../../../../src/lib/platform/index.ts";
import {
  MAX_QUEUED_WRITE_BYTES,
  MIN_WAITING_WRITE_BYTES,
  WRITE_WINDOW_BYTES,
} from "../../../../src/lib/platform/limits.ts";
import { CancelledError } from "../../../../src/lib/util/errors.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { until } from "../../../support/until.ts";
import { ScriptedBackend, testOptions } from "./scripted-backend.ts";
import { put, start } from "./started.ts";
import { getResponseStatus } from "./wire-client.ts";

const LARGE_BYTES = 100_000;

/** Creates a queue whose window for large writes is full until `unblock` fails the first write. */
function createBlockedQueue() {
  const clock = new ManualClock();
  const queue = new WriteQueue(clock, "dc1");
  const sent: string[] = [];
  const disconnects = new Map<string, () => void>();
  const createCall = (name: string, bytes: number) => ({
    body: Buffer.allocUnsafe(bytes),
    onGone: (cancel: () => void) => void disconnects.set(name, cancel),
  });
  const write = async (name: string, bytes = LARGE_BYTES, datacenter = "") =>
    queue.run(createCall(name, bytes), datacenter, () => sent.push(name));
  let fail: (error: Error) => void;
  const blocked = new Promise<void>((_, reject) => {
    fail = reject;
  });
  const first = queue.run(createCall("first", WRITE_WINDOW_BYTES), "dc1", () => blocked);
  const unblock = async (): Promise<void> => {
    fail(new Error("refused"));
    await assert.rejects(async () => first, /refused/);
  };
  return { clock, sent, disconnects, write, unblock };
}

describe("the write queue", () => {
  it("lets smaller and remote writes overtake large ones, which keep their order", async () => {
    const { sent, write, unblock } = createBlockedQueue();
    const waiting = [write("a", WRITE_WINDOW_BYTES), write("b")];
    await write("small", 100);
    await write("medium", 20_000);
    await write("remote", LARGE_BYTES, "dc2");
    await unblock();
    await Promise.all(waiting);
    assert.deepEqual(sent, ["small", "medium", "remote", "a", "b"]);
  });

  it("bounds the number of waiting writes that have no body", async () => {
    const queue = new RequestQueue(new ManualClock());
    const request = {
      kind: "",
      bodyBytes: 0,
      costBytes: WRITE_WINDOW_BYTES,
      onGone: () => undefined,
    };
    const write = () => queue.run(request, async () => undefined);
    const accepted = Array.from(
      { length: MAX_QUEUED_WRITE_BYTES / MIN_WAITING_WRITE_BYTES + 1 },
      write,
    );
    await assert.rejects(write(), { code: "too-many-requests" });
    await Promise.all(accepted);
  });

  it("refuses writes when full, until a disconnected client's write is dropped", async () => {
    const { sent, disconnects, write, unblock } = createBlockedQueue();
    const abandoned = write("abandoned", MAX_QUEUED_WRITE_BYTES);
    await assert.rejects(write("excess"), { code: "too-many-requests" });
    disconnects.get("abandoned")?.();
    await assert.rejects(abandoned, CancelledError);
    await Promise.all([write("retry"), unblock()]);
    assert.deepEqual(sent, ["retry"]);
  });

  it("never sends a write whose wait has timed out", async () => {
    const { clock, sent, write, unblock } = createBlockedQueue();
    const late = write("late");
    clock.advanceTo(WRITE_QUEUE_TIMEOUT_MS);
    await assert.rejects(late, { code: "too-many-requests" });
    await unblock();
    assert.deepEqual(sent, []);
  });

  it("holds back large KV writes, transactions and registrations", async () => {
    const clock = new ManualClock();
    const platform = { ...testOptions(new ScriptedBackend({})).platform, clock };
    const commits: ((done: boolean) => void)[] = [];
    const script = { "KV.Apply": () => new Promise<boolean>((resolve) => commits.push(resolve)) };
    const { port } = await start(script, { kvMaxValueBytes: WRITE_WINDOW_BYTES }, {}, { platform });
    const first = put(port, "/v1/kv/first", "x".repeat(WRITE_WINDOW_BYTES));
    await until("the first write is sent", () => commits.length === 1);
    const statuses: number[] = [];
    const requests = Object.entries({
      "/v1/kv/a": "x",
      "/v1/txn": '[{"KV":{"Verb":"set","Key":"a"}}]',
      "/v1/catalog/register": '{"Node":"a","Address":"10.0.0.1"}',
    }).map(async ([path, body]) => {
      statuses.push(getResponseStatus(await put(port, path, body.padStart(LARGE_BYTES))));
    });
    await until("the other writes time out", () => {
      clock.advanceTo(clock.now() + WRITE_QUEUE_TIMEOUT_MS);
      return statuses.length === requests.length;
    });
    assert.deepEqual(statuses, [429, 429, 429]);
    commits[0]?.(true);
    assert.equal(getResponseStatus(await first), 200);
  });
});
