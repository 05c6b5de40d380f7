import assert from "node:assert/strict";
import { it } from "node:test";
import {
  getGoStructName,
  readGoInteger,
  readGoMapEntries,
  readGoSlice,
  readGoString,
} from "../../../../src/lib/util/encoding/go-json.ts";

const ROOT = { struct: "", path: "" };
const stringDecoder = { zero: "", read: readGoString };

it("accepts an integer type's minimum and maximum, and rejects values just outside that range", () => {
  for (const [range, min, max] of [
    ["safe", 1n - 2n ** 53n, 2n ** 53n - 1n],
    ["int64", -(2n ** 63n), 2n ** 63n - 1n],
    ["uint32", 0n, 2n ** 32n - 1n],
    ["uint64", 0n, 2n ** 64n - 1n],
  ] as const) {
    for (const value of [min, max]) assert.equal(readGoInteger(value, ROOT, range), value);
    for (const value of [min - 1n, max + 1n, 1.5])
      assert.throws(() => readGoInteger(value, ROOT, range, "T"), {
        name: "JsonDecodeError",
        message: `json: cannot unmarshal number ${value} into Go value of type T`,
      });
  }
});

it("names the struct and the field path when an element has the wrong type", () => {
  const location = { struct: getGoStructName("api.Service"), path: "Service.Tags" };
  assert.throws(() => readGoSlice([1], location, stringDecoder, "[]string"), {
    message:
      "json: cannot unmarshal number into Go struct field Service.Service.Tags of type string",
  });
});

it("decodes null elements of slices and maps to the zero value", () => {
  assert.deepEqual(readGoSlice([null, "a"], ROOT, stringDecoder, "[]string"), ["", "a"]);
  const entries = readGoMapEntries({ a: null }, ROOT, stringDecoder, "map[string]string");
  assert.deepEqual(entries, [["a", ""]]);
});
