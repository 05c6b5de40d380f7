import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  DockerFrameReader,
  encodeDockerFrame,
  stripFrameHeaders,
} from "../../../../src/lib/docker-client/index.ts";

describe("Docker stream frames", () => {
  const stream = Buffer.concat([
    encodeDockerFrame(1, Buffer.from("out")),
    encodeDockerFrame(2, Buffer.from("")),
    encodeDockerFrame(2, Buffer.from("errors")),
  ]);

  it("parses frames across any chunk boundary", () => {
    for (let size = 1; size <= stream.length; size++) {
      const reader = new DockerFrameReader();
      const found: string[] = [];
      for (let at = 0; at < stream.length; at += size) {
        for (const frame of reader.take(stream.subarray(at, at + size)))
          found.push(`${frame.stream}:${frame.payload.toString()}`);
      }
      assert.deepEqual(found, ["1:out", "2:", "2:errors"], `in pieces of ${size}`);
    }
  });

  it("rejects an oversized frame", () => {
    assert.throws(
      () => new DockerFrameReader().take(Buffer.from([1, 0, 0, 0, 255, 255, 255, 255])),
      {
        code: "internal",
      },
    );
  });

  it("concatenates the payloads of both streams in order", () => {
    assert.equal(stripFrameHeaders(stream).toString(), "outerrors");
  });
});
