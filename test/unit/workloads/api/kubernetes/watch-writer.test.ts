import assert from "node:assert/strict";
import { Writable } from "node:stream";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import {
  MAX_UNSENT_WATCH_BYTES,
  MAX_WATCH_BLOCKED_MS,
} from "../../../../../src/workloads/api/kubernetes/limits.ts";
import { WatchWriter } from "../../../../../src/workloads/api/kubernetes/watch-writer.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";

const PAGE_BYTES = MAX_UNSENT_WATCH_BYTES / 8;
const TEXT = "x".repeat(PAGE_BYTES);

class TurnClock extends ManualClock {
  override soon(run: () => void): void {
    globalThis.setImmediate(run);
  }
}

function createFixture() {
  const clock = new TurnClock();
  const writer = new WatchWriter();
  const encoded: string[] = [];
  const send = (token: string, { isRead = true, bytes = PAGE_BYTES } = {}) => {
    const res = new Writable({ write: (_data, _encoding, done) => isRead && setTimeout(done) });
    const end = new AbortController();
    res.once("close", () => end.abort());
    const encode = (): string => {
      encoded.push(token);
      return TEXT.slice(0, bytes);
    };
    const written = writer.write({ res, token, clock, signal: end.signal }, { bytes, encode });
    const outcome = written.then(
      () => "sent",
      () => "closed",
    );
    return { res, outcome };
  };
  return { clock, encoded, send };
}

async function runTurns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await setImmediate();
}

describe("the writer of watch events", () => {
  it("encodes another token's page before the queued pages of a token with many watches", async () => {
    const { encoded, send } = createFixture();
    const watches = [..."aaaaaab"].map((token) => send(token));
    await Promise.all(watches.map(({ outcome }) => outcome));
    assert.equal(encoded.join(""), "abaaaaa");
  });

  it("stops encoding large pages at its budget, and then closes the oldest unread watch", async () => {
    const { clock, encoded, send } = createFixture();
    const unread = Array.from({ length: 8 }, () => send("a", { isRead: false }));
    const waiting = send("a");
    await runTurns(50);
    assert.equal(encoded.length, 8);
    assert.equal(await send("a", { bytes: 100 }).outcome, "sent");
    assert.ok(unread.every(({ res }) => !res.destroyed));

    clock.advanceTo(MAX_WATCH_BLOCKED_MS);
    assert.equal(await waiting.outcome, "sent");
    assert.equal(await unread[0]?.outcome, "closed");
    assert.equal(unread.filter(({ res }) => res.destroyed).length, 1);
  });

  it("does not encode the queued pages of closed watches", async () => {
    const { encoded, send } = createFixture();
    const watches = [..."aaa"].map((token) => send(token));
    for (const { res } of watches.slice(1)) res.destroy();
    await Promise.all(watches.map(({ outcome }) => outcome));
    assert.deepEqual(encoded, ["a"]);
  });
});
