import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { readRangeAroundBadBlocks } from "../../../../src/cluster/storage/read-errors.ts";
import type { FileSystem } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";

const BLOCK_BYTES = 4096;
const CONTENT = Buffer.from(Array.from({ length: 5.5 * BLOCK_BYTES }, (_, at) => 1 + (at % 251)));
const [BAD_START, BAD_END] = [2 * BLOCK_BYTES, 3 * BLOCK_BYTES];

const files = {
  size: async () => CONTENT.length,
  async readAt(_path: string, offset: number, length: number) {
    if (offset < BAD_END && BAD_START < offset + length)
      throw new KvorumError("disk", "read failed", { cause: { code: "EIO" } });
    return CONTENT.subarray(offset, offset + length);
  },
} as Partial<FileSystem> as FileSystem;

describe("readRangeAroundBadBlocks", () => {
  it("replaces only the bad block with zeros, for aligned and unaligned ranges", async () => {
    const expected = Buffer.from(CONTENT).fill(0, BAD_START, BAD_END);
    const offsets = [0, 40, BAD_START - 1, BAD_START + 1, BAD_END, CONTENT.length + 1];
    for (const start of offsets)
      for (const end of [...offsets, Number.POSITIVE_INFINITY])
        assert.deepEqual(
          await readRangeAroundBadBlocks(files, "file", start, end),
          expected.subarray(start, end),
          `${start} to ${end}`,
        );
  });
});
