import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MAX_FRAME_BYTES, MAX_REUSED_REPLY_BYTES } from "../../../../src/cluster/rpc/limits.ts";
import { ReplyReader, ReplyWriter } from "../../../../src/cluster/rpc/replies.ts";
import { encodeMsgpack } from "../../../../src/lib/util/encoding/msgpack.ts";

const read = (text: string, index = 7): object => ({
  value: [text],
  meta: { index, lastContactMs: 0, knownLeader: true },
});

describe("response cache", () => {
  it("encodes cached responses identically for any call ID", () => {
    const writer = new ReplyWriter();
    const [a, b] = [read("a"), read("b")];
    const values = [a, a, a, b, a, "text", "text", undefined, a];
    const ids = [1, 127, 128, 255, 256, 65_535, 65_536, 4_294_967_295, 4_294_967_296];
    for (const [at, value] of values.entries()) {
      const id = ids[at] ?? 0;
      assert.deepEqual(
        Buffer.from(writer.write(id, value)),
        Buffer.from(encodeMsgpack([id, value])),
      );
    }
  });

  it("decodes identical responses only once", () => {
    const reader = new ReplyReader();
    const decode = (id: number, value: unknown): readonly unknown[] =>
      reader.read(Buffer.from(encodeMsgpack([id, value]))) as readonly unknown[];
    const first = decode(1, read("a"));
    for (const id of [2, 200, 300, 70_000]) {
      const again = decode(id, read("a"));
      assert.equal(again[0], id);
      assert.equal(again[1], first[1]);
    }
    assert.deepEqual(decode(3, read("a", 8)), [3, read("a", 8)]);
    assert.deepEqual(decode(4, read("a")), [4, read("a")]);
    const long = read("a".repeat(MAX_FRAME_BYTES));
    assert.equal(decode(5, long)[1], decode(6, long)[1]);
    const oversized = read("a".repeat(MAX_REUSED_REPLY_BYTES));
    assert.notEqual(decode(7, oversized)[1], decode(8, oversized)[1]);
  });

  it("re-encodes responses that may have been mutated", () => {
    const writer = new ReplyWriter();
    const mutable = { peers: ["a"] };
    writer.write(1, mutable);
    mutable.peers.push("b");
    assert.deepEqual(
      Buffer.from(writer.write(2, mutable)),
      Buffer.from(encodeMsgpack([2, mutable])),
    );
  });
});
