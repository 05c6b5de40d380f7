import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FrameReader, framed, unframed } from "../../../../src/lib/docker-client/index.ts";

describe("frames of a Docker stream", () => {
  const stream = Buffer.concat([framed(1, Buffer.from("out")), framed(2, Buffer.from("")), framed(2, Buffer.from("errors"))]);

  it("are found wherever the stream is cut", () => {
    for (let size = 1; size <= stream.length; size++) {
      const reader = new FrameReader();
      const found: string[] = [];
      for (let at = 0; at < stream.length; at += size) {
        for (const frame of reader.take(stream.subarray(at, at + size))) found.push(`${frame.stream}:${frame.payload.toString()}`);
      }
      assert.deepEqual(found, ["1:out", "2:", "2:errors"], `in pieces of ${size}`);
    }
  });

  it("are refused when they are longer than an engine writes them", () => {
    assert.throws(() => new FrameReader().take(Buffer.from([1, 0, 0, 0, 255, 255, 255, 255])), { code: "internal" });
  });

  it("give the bytes of both streams in order", () => {
    assert.equal(unframed(stream).toString(), "outerrors");
  });
});
