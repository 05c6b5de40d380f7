import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FrameReader } from "../../../../src/cluster/rpc/frame-reader.ts";
import { encodeFrame, encodePartChunks, FRAME_KIND } from "../../../../src/cluster/rpc/frames.ts";
import { MAX_FRAME_BYTES } from "../../../../src/cluster/rpc/limits.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { createSeededRandom } from "../../../support/numbers.ts";

describe("FrameReader", () => {
  it("keeps no part of a borrowed chunk", () => {
    const texts = ["first", "second"];
    const stream = Buffer.concat(
      texts.map((text) => encodeFrame(FRAME_KIND.call, Buffer.from(text))),
    );
    for (let split = 0; split <= stream.length; split++) {
      const bodies: Buffer[] = [];
      const reader = new FrameReader(MAX_FRAME_BYTES, (_kind, body) => bodies.push(body));
      for (const part of [stream.subarray(0, split), stream.subarray(split)]) {
        const lent = Buffer.from(part);
        reader.push(lent, true);
        lent.fill(0);
      }
      assert.deepEqual(bodies.map(String), texts);
    }
  });

  it("yields the same frames for any chunking of the input [slow]", () => {
    const frames = [
      encodeFrame(FRAME_KIND.ping, Buffer.alloc(0)),
      encodeFrame(FRAME_KIND.call, Buffer.from("abc")),
      encodeFrame(FRAME_KIND.reply, Buffer.alloc(60_000, 7)),
    ];
    const stream = Buffer.concat(frames);
    for (let seed = 1; seed <= 50; seed++) {
      const next = createSeededRandom(seed);
      const seen: [number, number][] = [];
      const reader = new FrameReader(MAX_FRAME_BYTES, (kind, body) =>
        seen.push([kind, body.byteLength]),
      );
      for (let at = 0; at < stream.byteLength; ) {
        const length = 1 + next(seed % 2 === 0 ? 10 : 30_000);
        reader.push(stream.subarray(at, at + length));
        at += length;
      }
      assert.deepEqual(seen, [
        [FRAME_KIND.ping, 0],
        [FRAME_KIND.call, 3],
        [FRAME_KIND.reply, 60_000],
      ]);
    }
  });

  it("reassembles interleaved multi-part messages", () => {
    const seen: string[] = [];
    const reader = new FrameReader(MAX_FRAME_BYTES, (kind, body) =>
      seen.push(`${kind} ${body.toString()}`),
    );
    const part = (id: number, text: string, last: boolean): void =>
      reader.push(Buffer.concat(encodePartChunks({ id, last, bytes: Buffer.from(text) })));

    part(1, "\u0004one", false);
    part(2, "\u0004t", false);
    part(2, "wo", true);
    part(1, "!", true);

    assert.deepEqual(seen, ["4 two", "4 one!"]);
  });

  it("rejects nested parts and empty messages", () => {
    for (const bytes of [Buffer.from([FRAME_KIND.part, 1]), Buffer.alloc(0)]) {
      const reader = new FrameReader(MAX_FRAME_BYTES, () => undefined);
      assert.throws(
        () => reader.push(Buffer.concat(encodePartChunks({ id: 1, last: true, bytes }))),
        {
          code: "corrupt",
        },
      );
    }
  });

  it("throws only `corrupt` or `too-large` on random input (1,000 seeds)", () => {
    for (let seed = 1; seed <= 1_000; seed++) {
      const next = createSeededRandom(seed);
      const reader = new FrameReader(MAX_FRAME_BYTES, () => undefined);
      try {
        for (let round = 0; round < 5; round++) {
          const bytes = Buffer.from(
            Array.from({ length: next(64) }, () => (next(3) === 0 ? next(256) : next(10))),
          );
          if (next(2) === 0 && bytes.byteLength > 4) bytes.writeUInt32BE(next(40), 0);
          reader.push(bytes);
        }
      } catch (error) {
        assert.ok(error instanceof KvorumError, String(error));
        assert.ok(error.code === "corrupt" || error.code === "too-large");
      }
    }
  });
});
