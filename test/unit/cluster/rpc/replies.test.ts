import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { maxFrameBytes } from "../../../../src/cluster/rpc/limits.ts";
import { ReplyReader, ReplyWriter } from "../../../../src/cluster/rpc/replies.ts";
import { encodeMsgpack } from "../../../../src/lib/util/msgpack.ts";

const read = (text: string, index = 7): object => ({ value: [text], meta: { index, lastContactMs: 0, knownLeader: true } });

describe("answers to many calls", () => {
  it("are the bytes that each would have alone, whatever the number of the call", () => {
    const writer = new ReplyWriter();
    const [a, b] = [read("a"), read("b")];
    const said = [a, a, a, b, a, "text", "text", undefined, a];
    const ids = [1, 127, 128, 255, 256, 65_535, 65_536, 4_294_967_295, 4_294_967_296];
    for (const [at, value] of said.entries()) {
      const id = ids[at] ?? 0;
      assert.deepEqual(Buffer.from(writer.write(id, value)), Buffer.from(encodeMsgpack([id, value])));
    }
  });

  it("are read once when they are the same", () => {
    const reader = new ReplyReader();
    const hear = (id: number, value: unknown): readonly unknown[] => reader.read(Buffer.from(encodeMsgpack([id, value]))) as readonly unknown[];
    const first = hear(1, read("a"));
    for (const id of [2, 200, 300, 70_000]) {
      const again = hear(id, read("a"));
      assert.equal(again[0], id);
      assert.equal(again[1], first[1]);
    }
    assert.deepEqual(hear(3, read("a", 8)), [3, read("a", 8)]);
    assert.deepEqual(hear(4, read("a")), [4, read("a")]);
    const long = read("a".repeat(maxFrameBytes));
    assert.notEqual(hear(5, long)[1], hear(6, long)[1]);
  });

  it("are written anew when they may have changed since", () => {
    const writer = new ReplyWriter();
    const living = { peers: ["a"] };
    writer.write(1, living);
    living.peers.push("b");
    assert.deepEqual(Buffer.from(writer.write(2, living)), Buffer.from(encodeMsgpack([2, living])));
  });
});
