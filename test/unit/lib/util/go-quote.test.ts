import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ByteString } from "../../../../src/lib/util/byte-string.ts";
import { utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";
import { quoteGoBytes, quoteGoString } from "../../../../src/lib/util/encoding/go-quote.ts";

describe("quoteGoString (Go strconv.Quote)", () => {
  for (const [text, quoted] of [
    ["plain/key", '"plain/key"'],
    ['a "b" \\', '"a \\"b\\" \\\\"'],
    ["\n\t\r\x00\x7f", '"\\n\\t\\r\\x00\\x7f"'],
    ["caf\u00e9 \u4e16\u754c \ud83d\ude00", '"caf\u00e9 \u4e16\u754c \ud83d\ude00"'],
    ["\u00a0\u200b\ufeff", '"\\u00a0\\u200b\\ufeff"'],
    ["\ufffd", '"\ufffd"'],
  ] as const) {
    it(`produces ${quoted}`, () => {
      assert.equal(quoteGoString(text), quoted);
      assert.equal(quoteGoBytes(utf8ToByteString(text)), quoted);
    });
  }

  it("escapes invalid UTF-8 bytes in hex", () => {
    assert.equal(quoteGoBytes("a\xff\xc3(\xe2\x82" as ByteString), '"a\\xff\\xc3(\\xe2\\x82"');
    assert.equal(quoteGoBytes("\xed\xa0\x80" as ByteString), '"\\xed\\xa0\\x80"');
  });
});
