import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { bytesToByteString } from "../../../../src/lib/util/byte-string.ts";
import { parseJson, parseSingleJsonValue } from "../../../../src/lib/util/encoding/json-parse.ts";
import {
  indentJson,
  type JsonValue,
  quoteJson,
  quoteJsonBytes,
  writeJson,
} from "../../../../src/lib/util/json.ts";

describe("writeJson (Go encoding/json)", () => {
  const cases: readonly (readonly [JsonValue, string])[] = [
    [null, "null"],
    [true, "true"],
    [18446744073709551615n, "18446744073709551615"],
    [1e-7, "1e-7"],
    [0.000001, "0.000001"],
    [1e21, "1e+21"],
    ["<a href='x'>&</a>", String.raw`"\u003ca href='x'\u003e\u0026\u003c/a\u003e"`],
    ['tab\t quote" back\\ \b\f\n\r', String.raw`"tab\t quote\" back\\ \u0008\u000c\n\r"`],
    ["\u2028\u2029", String.raw`"\u2028\u2029"`],
    ["grüße ☃ 日本 🍯", '"grüße ☃ 日本 🍯"'],
    ["\ud800", '"\ufffd"'],
    [{ b: 1, a: undefined, c: [] }, '{"b":1,"c":[]}'],
    [[1, "x", null, {}], '[1,"x",null,{}]'],
  ];
  for (const [value, text] of cases)
    it(`writes ${text}`, () => assert.equal(writeJson(value), text));

  it("escapes each invalid UTF-8 byte", () => {
    assert.equal(
      quoteJsonBytes(bytesToByteString(Uint8Array.of(0x61, 0xff, 0xfe, 0xe2, 0x98, 0x62))),
      String.raw`"a\ufffd\ufffd\ufffd\ufffdb"`,
    );
    assert.equal(quoteJsonBytes(bytesToByteString(Buffer.from("☃\ufffd<"))), '"☃\ufffd\\u003c"');
  });

  it("does not escape DEL, unlike other control characters", () =>
    assert.equal(quoteJson("\u007f\u0001"), '"\u007f\\u0001"'));
});

describe("indentJson (Go json.Indent)", () => {
  it("indents by four spaces and keeps empty arrays and objects on one line", () => {
    assert.equal(
      indentJson('{"a":[1,{"b":"x,{y}:\\"z"}],"c":[],"d":{}}'),
      '{\n    "a": [\n        1,\n        {\n            "b": "x,{y}:\\"z"\n        }\n    ],\n    "c": [],\n    "d": {}\n}',
    );
  });

  it("leaves scalar values unchanged", () => assert.equal(indentJson('"a:b"'), '"a:b"'));
});

describe("parseJson (Go json.Decoder)", () => {
  it("preserves integers beyond 2^53", () => {
    assert.deepEqual(
      parseJson("[18446744073709551615,-9007199254740993,9007199254740991,1.5,1e3]"),
      [18446744073709551615n, -9007199254740993n, 9007199254740991, 1.5, 1000],
    );
  });

  it("uses the last duplicate key and allows __proto__ as a key", () => {
    const value = parseJson('{"a":1,"a":2,"__proto__":3}');
    assert.deepEqual(Object.entries(value as object), [
      ["a", 2],
      ["__proto__", 3],
    ]);
  });

  it("decodes escapes and replaces lone surrogates", () => {
    assert.equal(parseJson(String.raw`"\u00e9\n\/\ud83c\udf6f\ud800x"`), "é\n/🍯\ufffdx");
  });

  it("ignores text after the first value", () => assert.deepEqual(parseJson(" [] trailing"), []));

  const errorCases: readonly (readonly [string, string])[] = [
    ["", "EOF"],
    ["  ", "EOF"],
    ['{"a":', "unexpected EOF"],
    ["nonsense", "invalid character 'o' in literal null (expecting 'u')"],
    ["rubbish", "invalid character 'r' looking for beginning of value"],
    ["{a:1}", "invalid character 'a' looking for beginning of object key string"],
    ['{"a" 1}', "invalid character '1' after object key"],
    ['{"a":1 "b"}', "invalid character '\"' after object key:value pair"],
    ["[1 2]", "invalid character '2' after array element"],
    ['"a\nb"', "invalid character '\\n' in string literal"],
    [String.raw`"\x"`, "invalid character 'x' in string escape code"],
    [String.raw`"\u00g0"`, "invalid character 'g' in \\u hexadecimal character escape"],
    ["-x", "invalid character 'x' in numeric literal"],
    ["1.x", "invalid character 'x' after decimal point in numeric literal"],
    ["1ex", "invalid character 'x' in exponent of numeric literal"],
    ["-1e999", "json: cannot unmarshal number -1e999 into Go value of type float64"],
    ["\ufeff{}", "invalid character 'ï' looking for beginning of value"],
  ];
  for (const [text, message] of errorCases)
    it(`rejects ${JSON.stringify(text)} with: ${message}`, () =>
      assert.throws(() => parseJson(text), { name: "JsonSyntaxError", message }));

  it("rejects an integer with too many digits", () =>
    assert.throws(
      () => parseJson(`[${"9".repeat(2_000_000)}]`),
      /cannot unmarshal a number of 2000000 digits/,
    ));
  it("rejects input that is nested too deeply", () =>
    assert.throws(() => parseJson("[".repeat(5_000)), /exceeded max depth/));
});

describe("parseSingleJsonValue (Go json.Unmarshal)", () => {
  it("rejects trailing text and empty input", () => {
    assert.deepEqual(parseSingleJsonValue(" {} "), Object.create(null));
    assert.throws(() => parseSingleJsonValue("{} x"), {
      message: "invalid character 'x' after top-level value",
    });
    assert.throws(() => parseSingleJsonValue(""), { message: "unexpected end of JSON input" });
  });
});
