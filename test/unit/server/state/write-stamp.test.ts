import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { measureStamp, readStamp, writeStamp } from "../../../../src/server/state/write-stamp.ts";

describe("the stamp of a log entry", () => {
  it("names its own writer among others of the same length", () => {
    const writers = ["token-a", "token-b", "Token-b", "token-a"];
    const entries = writers.map((writer) => {
      const stamp = { timeMs: 1_000, writer };
      const entry = Buffer.alloc(measureStamp(stamp));
      writeStamp(entry, stamp);
      return entry;
    });
    const readWriters = entries.map((entry) => readStamp(entry).writer);
    assert.deepEqual(readWriters, writers);
  });
});
