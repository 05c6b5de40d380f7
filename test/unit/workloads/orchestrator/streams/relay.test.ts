import assert from "node:assert/strict";
import { randomBytes, randomInt } from "node:crypto";
import { describe, it } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import {
  MAX_STREAM_SEND_BYTES,
  type StreamFrame,
  TaskStream,
} from "../../../../../src/model/workload/index.ts";
import {
  MAX_STREAM_BUFFER_BYTES,
  MAX_STREAM_NOTIFY_ATTEMPTS,
  MAX_STREAMS,
  STREAM_IDLE_TIMEOUT_MS,
  STREAM_LONG_POLL_TIMEOUT_MS,
  STREAM_NOTIFY_RETRY_INTERVAL_MS,
} from "../../../../../src/workloads/orchestrator/streams/limits.ts";
import { StreamRelay } from "../../../../../src/workloads/orchestrator/streams/relay.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";

const REQUEST = { taskId: "task", action: { kind: "connect", port: 80 } } as const;

class Harness {
  readonly clock = new ManualClock();
  readonly relay = new StreamRelay({
    clock: this.clock,
    random: { int: (below) => randomInt(below), bytes: randomBytes },
  });
  wakeUps = 0;
  isTokenValid = true;

  open(): Promise<string> {
    return this.relay.open("node", REQUEST, {
      wakeNode: () => this.wakeUps++,
      checkAccess: () => {
        if (!this.isTokenValid) throw new KvorumError("permission-denied", "ACL not found");
      },
    });
  }

  async connect(): Promise<{ client: string; node: string }> {
    const opening = this.open();
    const [offer] = await this.relay.accept("node");
    assert(offer !== undefined);
    await this.relay.send(offer.key, []);
    return { client: await opening, node: offer.key };
  }

  wrap(key: string): TaskStream {
    return new TaskStream({
      send: (frames) => this.relay.send(key, frames),
      receive: () => this.relay.receive(key),
      keepAlive: () => this.relay.keepAlive(key),
      close: async () => this.relay.close(key),
    });
  }

  async advance(ms: number): Promise<void> {
    for (let elapsed = 0; elapsed < ms; elapsed += 1000) {
      this.clock.advanceTo(this.clock.now() + 1000);
      await settle();
    }
  }
}

function data(bytes: Uint8Array): StreamFrame {
  return { kind: "data", data: bytes };
}

describe("stream relay", () => {
  it("blocks a sender until the receiver reads, and loses no data", async () => {
    const harness = new Harness();
    const keys = await harness.connect();
    const [client, node] = [harness.wrap(keys.client), harness.wrap(keys.node)];
    const sent = randomBytes(4 * MAX_STREAM_BUFFER_BYTES);
    let isSent = false;
    void node.send([data(sent), { kind: "exit", code: 3 }]).then(() => {
      isSent = true;
      return node.close();
    });
    await harness.advance(2 * STREAM_IDLE_TIMEOUT_MS);
    assert.equal(isSent, false);
    const chunks: Uint8Array[] = [];
    const code = await client.readOutput(async (frame) => {
      if (frame.kind === "data") chunks.push(frame.data);
    });
    assert.equal(code, 3);
    assert(Buffer.concat(chunks).equals(sent));
  });

  it("keeps a finished command's output for a slow client", async () => {
    const harness = new Harness();
    const keys = await harness.connect();
    const client = harness.wrap(keys.client);
    await harness.relay.send(keys.node, [{ kind: "exit", code: 5 }]);
    harness.relay.close(keys.node);
    await client.send([{ kind: "end" }]);
    await harness.advance(2 * STREAM_IDLE_TIMEOUT_MS);
    assert.equal(await client.readOutput(async () => undefined), 5);
  });

  it("aborts the stream on the node when the client disappears before its input is read", async () => {
    const harness = new Harness();
    const keys = await harness.connect();
    const node = harness.wrap(keys.node);
    await harness.relay.send(keys.client, [data(Buffer.from("unread"))]);
    await harness.advance(STREAM_IDLE_TIMEOUT_MS - 1000);
    assert.equal(node.signal.aborted, false);
    await harness.advance(1000);
    assert.equal(node.signal.aborted, true);
  });

  it("fails an open stream when the server loses leadership", async () => {
    const harness = new Harness();
    const client = harness.wrap((await harness.connect()).client);
    const output = client.readOutput(async () => undefined);
    harness.relay.closeAll();
    await assert.rejects(output, { code: "unavailable" });
  });

  it("notifies only the target node of a new stream, and retries until the request times out", async () => {
    const harness = new Harness();
    const timedOut = assert.rejects(harness.open(), { code: "timeout" });
    const other = harness.relay.accept("other");
    const [offer] = await harness.relay.accept("node");
    await harness.advance(MAX_STREAM_NOTIFY_ATTEMPTS * STREAM_NOTIFY_RETRY_INTERVAL_MS);
    await timedOut;
    assert.equal(harness.wakeUps, MAX_STREAM_NOTIFY_ATTEMPTS);
    assert.deepEqual(await other, []);
    await assert.rejects(harness.relay.send(offer?.key ?? "", []), { code: "permission-denied" });
  });

  it("sends no wake-up event to a node that is already polling for streams", async () => {
    const harness = new Harness();
    const offers = harness.relay.accept("node");
    void harness.open();
    assert.deepEqual((await offers)[0]?.request, REQUEST);
    assert.equal(harness.wakeUps, 0);
  });

  it("rejects oversized frames and streams beyond the concurrency limit", async () => {
    const harness = new Harness();
    const keys = await harness.connect();
    const oversized = [data(Buffer.alloc(MAX_STREAM_SEND_BYTES))];
    await assert.rejects(harness.relay.send(keys.client, oversized), { code: "too-large" });
    for (let count = 1; count < MAX_STREAMS; count++) await harness.connect();
    await assert.rejects(harness.open(), { code: "too-many-requests" });
    for (const key of [keys.client, keys.node]) harness.relay.close(key);
    await harness.connect();
  });
});

describe("a stream whose token is deleted", () => {
  const REVOKED = /no longer allows this stream: ACL not found/;

  for (const sender of ["client", "node"] as const)
    it(`relays nothing more from the ${sender}`, async () => {
      const harness = new Harness();
      const keys = await harness.connect();
      const [client, node] = [harness.wrap(keys.client), harness.wrap(keys.node)];
      const input = node.receive();
      const output = client.readOutput(async () => assert.fail("received output"));
      harness.isTokenValid = false;
      await { client, node }[sender].send([data(Buffer.from("secret"))]);
      await assert.rejects(output, REVOKED);
      assert.equal(await input, undefined);
      await settle();
      assert.equal(node.signal.aborted, true);
    });

  it("ends although it is idle", async () => {
    const harness = new Harness();
    const keys = await harness.connect();
    const [client, node] = [harness.wrap(keys.client), harness.wrap(keys.node)];
    const ended = assert.rejects(
      client.readOutput(async () => undefined),
      REVOKED,
    );
    harness.isTokenValid = false;
    await harness.advance(STREAM_LONG_POLL_TIMEOUT_MS);
    await ended;
    assert.equal(node.signal.aborted, true);
  });
});
