import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { decodeMsgpack, encodeMsgpack } from "../../../../src/lib/util/encoding/msgpack.ts";

describe("MessagePack", () => {
  it("returns a large result in memory of its own, which later calls do not overwrite", () => {
    const first = encodeMsgpack("a".repeat(100_000));
    encodeMsgpack("b".repeat(100_000));
    assert.equal(first.buffer.byteLength, first.length);
    assert.equal(decodeMsgpack(first), "a".repeat(100_000));
  });

  it("keeps keys that are named like the methods of objects", () => {
    const meta = { constructor: "a", toJSON: "b", hasOwnProperty: "c", toString: "d" };
    assert.deepEqual(decodeMsgpack(encodeMsgpack({ meta })), { meta });
  });

  for (const value of [
    0,
    -1,
    127,
    128,
    2 ** 32,
    Number.MAX_SAFE_INTEGER,
    -(2 ** 40),
    1.5,
    0n,
    18446744073709551615n,
    -9223372036854775808n,
    "",
    "text \u00e9 \ud83d\ude00",
    "x".repeat(70_000),
    true,
    null,
    undefined,
    [],
    [1, [2, [3]]],
    { a: 1, b: { c: undefined, d: "x" } },
    Array.from({ length: 70_000 }, (_, i) => i),
  ]) {
    it(`round-trips ${typeof value} ${String(JSON.stringify(value, (_, each: unknown) => (typeof each === "bigint" ? `${each}n` : each))).slice(0, 40)}`, () => {
      assert.deepEqual(decodeMsgpack(encodeMsgpack(value)), value);
    });
  }

  it("round-trips a __proto__ key as an ordinary property", () => {
    const value = { a: [{ ["__proto__"]: "x", constructor: "y", b: 1n, c: undefined }] };
    assert.deepEqual(decodeMsgpack(encodeMsgpack(value)), value);
    assert.equal(({} as Record<string, unknown>)["b"], undefined);
  });

  it("round-trips nested binary values", () => {
    const decoded = decodeMsgpack(
      encodeMsgpack({ value: Uint8Array.of(1, 2, 255), list: [Buffer.alloc(70_000, 7)] }),
    ) as {
      value: Uint8Array;
      list: Uint8Array[];
    };
    assert.deepEqual([...decoded.value], [1, 2, 255]);
    assert.equal(decoded.list[0]?.length, 70_000);
  });

  it("does not let input change an object's prototype", () => {
    const decoded = decodeMsgpack(
      Buffer.from([0x81, 0xa9, ...Buffer.from("__proto__"), 0x81, 0xa1, 0x61, 1]),
    ) as Record<string, unknown>;
    assert.equal(Object.getPrototypeOf(decoded), Object.prototype);
    assert.equal((decoded as { a?: number }).a, undefined);
  });

  it("rejects a bigint beyond 64 bits", () =>
    assert.throws(() => encodeMsgpack([2n ** 64n]), { code: "too-large" }));

  it("round-trips a nested object with more than 65,535 keys [slow]", () => {
    const value = {
      small: { a: 1 },
      large: Object.fromEntries(Array.from({ length: 65_600 }, (_, at) => [`s${at}`, [at]])),
    };
    assert.deepEqual(decodeMsgpack(encodeMsgpack(value)), value);
  });

  it("round-trips data nested slightly deeper than the JSON depth limit", () => {
    let value: unknown = 1;
    for (let depth = 0; depth < 1_050; depth++) value = depth % 2 === 0 ? [value] : { a: value };
    const encoded = encodeMsgpack(value);
    assert.ok(encodeMsgpack(decodeMsgpack(encoded)).equals(encoded));
  });

  for (const [description, bytes] of [
    ["nothing", []],
    ["a truncated string", [0xa5, 0x61]],
    ["a truncated long string", [0xdb, 0, 0, 1, 0, 0x61]],
    ["a truncated array", [0x92, 1]],
    ["an array that claims a billion elements", [0xdd, 0x40, 0, 0, 0, 1]],
    ["a map that claims a billion entries", [0xdf, 0x40, 0, 0, 0, 0xa1, 0x61, 1]],
    ["a map with a numeric key", [0x81, 1, 1]],
    ["trailing bytes", [1, 1]],
    ["a truncated length", [0xdb, 0, 0]],
    ["a msgpackr record definition", [0xd4, 0x72, 0x40]],
    ["an 8-byte extension", [0xd7, 0xff, 0, 0, 0, 0, 0, 0, 0, 0]],
    ["a variable-length extension", [0xc7, 1, 0x65, 0x90]],
    ["the reserved format 0xc1", [0xc1]],
    ["excessive nesting", [...Array.from({ length: 5_000 }, () => 0x91), 1]],
  ] as const) {
    it(`rejects ${description}`, () =>
      assert.throws(() => decodeMsgpack(Uint8Array.from(bytes)), { code: "corrupt" }));
  }

  it("decodes random bytes or rejects them as corrupt [slow]", () => {
    let state = 12345;
    for (let round = 0; round < 20_000; round++) {
      const bytes = Buffer.alloc(1 + (round % 40));
      for (let at = 0; at < bytes.length; at++) {
        state = (Math.imul(state, 1103515245) + 12345) >>> 0;
        bytes[at] = state >>> 16;
      }
      try {
        decodeMsgpack(bytes);
      } catch (error) {
        assert.equal((error as { code?: string }).code, "corrupt");
      }
    }
  });
});
