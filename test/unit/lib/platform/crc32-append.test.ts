import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { crc32 } from "node:zlib";
import { prepareCrc32Append } from "../../../../src/lib/platform/crc32-append.ts";

describe("prepareCrc32Append", () => {
  it("continues any checksum as zlib does", () => {
    for (const length of [0, 1, 2, 255, 256, 65_537, 1_000_003]) {
      const bytes = Buffer.alloc(length, "some bytes");
      const append = prepareCrc32Append(bytes);
      for (const previous of [0, 1, 0x8000_0000, 0xffff_ffff, 0x1234_abcd])
        assert.equal(append(previous), crc32(bytes, previous), `${length} bytes after ${previous}`);
    }
  });
});
