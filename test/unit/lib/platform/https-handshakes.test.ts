import assert from "node:assert/strict";
import { Server } from "node:net";
import { PassThrough } from "node:stream";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import {
  type MonotonicMs,
  paceHttpsHandshakes,
  realClock,
} from "../../../../src/lib/platform/index.ts";
import { TIME_SLICE_MS } from "../../../../src/lib/platform/limits.ts";

const TLS_HANDSHAKE_RECORD = Buffer.from([22, 3, 1]);

describe("paceHttpsHandshakes", () => {
  it("starts one slice of handshakes per tick, each with its first bytes", async () => {
    let nowMs = 0;
    const clock = { ...realClock, now: () => nowMs as MonotonicMs };
    const received: unknown[] = [];
    const server = new Server((socket) => {
      nowMs += TIME_SLICE_MS;
      received.push(socket.read());
    });
    paceHttpsHandshakes(server, clock, 60_000);
    const sockets = Array.from({ length: 4 }, () => new PassThrough());
    for (const socket of sockets) server.emit("connection", socket);
    for (const socket of sockets) socket.write(TLS_HANDSHAKE_RECORD);
    await new Promise(process.nextTick);
    for (let started = 1; started < sockets.length; started++) {
      assert.equal(received.length, started);
      await setImmediate();
    }
    assert.deepEqual(received, Array(sockets.length).fill(TLS_HANDSHAKE_RECORD));
  });
});
