import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { findInvalidBase64Offset } from "../../../../src/lib/util/encoding/base64.ts";

describe("findInvalidBase64Offset", () => {
  it("accepts padded text, and returns the offset of a mistake", () => {
    const texts = ["", "YQ==", "YWI=", "YW\r\nJj", "YWJjYQ", "YW!j", "Y===", "YQ==YQ=="];
    const valid = [undefined, undefined, undefined, undefined];
    assert.deepEqual(texts.map(findInvalidBase64Offset), [...valid, 4, 2, 1, 4]);
  });

  it("checks 48 MB without overflowing the stack", () => {
    assert.equal(findInvalidBase64Offset("A".repeat(48_000_000)), undefined);
  });
});
