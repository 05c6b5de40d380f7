import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FRAME_KIND } from "../../../../src/cluster/rpc/frames.ts";
import { RpcSendQueue } from "../../../../src/cluster/rpc/send-queue.ts";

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
