import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FrameReader } from "../../../../src/cluster/rpc/frame-reader.ts";
import { FRAME_KIND } from "../../../../src/cluster/rpc/frames.ts";
import { MAX_FRAME_BYTES } from "../../../../src/cluster/rpc/limits.ts";
import { RpcSendQueue } from "../../../../src/cluster/rpc/send-queue.ts";
import { createSeededRandom } from "../../../support/numbers.ts";

const MIB = 1024 * 1024;
const REPLY = Buffer.from("the reply");

/** Creates a queue whose connection is full after every write. */
function createSlowQueue(): { queue: RpcSendQueue; writes: Buffer[] } {
  const writes: Buffer[] = [];
  const queue = new RpcSendQueue({
    write: (bytes) => {
      writes.push(Buffer.from(bytes));
      return false;
    },
  });
  return { queue, writes };
}

describe("RpcSendQueue", () => {
  it("sends a reply early while Raft keeps the connection full", () => {
    const { queue, writes } = createSlowQueue();
    for (let count = 0; count < 8; count++) queue.urgent(FRAME_KIND.raft, Buffer.alloc(MIB));
    queue.flush();
    queue.bulk(FRAME_KIND.reply, REPLY);
    for (let count = 0; count < 4; count++) {
      queue.urgent(FRAME_KIND.raft, Buffer.alloc(MIB));
      queue.drained();
    }
    const offset = Buffer.concat(writes).indexOf(REPLY);
    assert.ok(offset > 0 && offset < 3 * MIB, `the reply is at offset ${offset}`);
  });

  it("sends a small reply with the next write, however many large ones are queued", () => {
    const { queue, writes } = createSlowQueue();
    for (let count = 0; count < 32; count++) queue.bulk(FRAME_KIND.reply, Buffer.alloc(400_000));
    queue.flush();
    queue.bulk(FRAME_KIND.reply, REPLY);
    queue.drained();
    assert.ok(writes[1]?.includes(REPLY));
  });

  it("delivers messages intact through a read buffer that is overwritten [slow]", () => {
    for (let seed = 1; seed <= 20; seed++) {
      const next = createSeededRandom(seed);
      const { queue, writes } = createSlowQueue();
      const sent = Array.from({ length: 20 }, (_, number) =>
        Buffer.alloc(1 + next([20, 70_000, 300_000][next(3)] ?? 0), Buffer.of(number, 101, 102)),
      );
      for (const body of sent) queue[next(2) === 0 ? "urgent" : "bulk"](FRAME_KIND.reply, body);
      while (queue.urgentBytes + queue.bulkBytes > 0) queue.drained();
      const stream = Buffer.concat(writes);
      const shared = Buffer.alloc(16_384);
      const received: Buffer[] = [];
      const reader = new FrameReader(MAX_FRAME_BYTES, (_kind, body) => {
        received.push(body);
        shared.fill(255);
      });
      for (let at = 0; at < stream.length; ) {
        const count = stream.copy(shared, 0, at, at + 1 + next(next(2) === 0 ? 4 : shared.length));
        reader.push(shared.subarray(0, count), true);
        at += count;
      }
      received.sort(Buffer.compare);
      assert.ok(
        sent.every((body, at) => received[at]?.equals(body)),
        `seed ${seed}`,
      );
    }
  });

  it("keeps Raft messages in order and ahead of most of a large reply", () => {
    const { queue, writes } = createSlowQueue();
    queue.bulk(FRAME_KIND.reply, Buffer.alloc(8 * MIB));
    const labels = ["first", "second", "third", "fourth", "fifth"];
    for (const label of labels)
      queue.urgent(FRAME_KIND.raft, Buffer.concat([Buffer.from(label), Buffer.alloc(MIB)]));
    while (queue.urgentBytes > 0) queue.drained();
    const sent = Buffer.concat(writes);
    assert.deepEqual(sent.toString("latin1").match(new RegExp(labels.join("|"), "g")), labels);
    assert.ok(sent.byteLength < 6 * MIB);
  });
});
