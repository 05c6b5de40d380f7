import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { BufferArena } from "../../../../src/lib/util/buffer-arena.ts";

describe("BufferArena", () => {
  it("keeps views of every size intact, with at most a seventh more memory", () => {
    const arena = new BufferArena();
    const chunk = Buffer.alloc(65_536);
    const sizes = Array.from({ length: 2000 }, (_, at) => (at * 37) % 6000);
    const kept = sizes.map((size, at) => arena.retain(chunk.subarray(0, size).fill(at)));
    for (const [at, size] of sizes.entries()) assert.deepEqual(kept[at], Buffer.alloc(size, at));
    const blocks = [...new Set(kept.map(({ buffer }) => buffer))];
    const retainedBytes = blocks.reduce((sum, { byteLength }) => sum + byteLength, 0);
    assert.ok(retainedBytes <= sizes.reduce((sum, size) => sum + size) * (8 / 7));
  });

  it("does not copy a large view that nearly fills its memory", () => {
    const view = Buffer.alloc(100_000).subarray(100);
    assert.equal(new BufferArena().retain(view), view);
  });
});
