import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { canonicalizeQuantity, parseQuantity } from "../../../../src/model/kubernetes/index.ts";
import { createSeededRandom } from "../../../support/numbers.ts";

describe("Kubernetes quantities", () => {
  it("have the canonical form of Kubernetes", () => {
    const inputs = ["0.01", "1000m", "1.5Gi", "1024Mi", "0.5Ki", "2000", "12e6", "0Gi", "0.1n"];
    const expected = ["10m", "1", "1536Mi", "1Gi", "512", "2k", "12e6", "0", "1n"];
    assert.deepEqual(inputs.map(canonicalizeQuantity), expected);
  });

  it("are rejected if malformed", () => {
    for (const text of ["", ".", "1K", "1mb", "1 Gi", "1e999", "Gi"])
      assert.equal(parseQuantity(text), undefined, text);
  });

  it("have the same value after conversion to canonical form", () => {
    const suffixes = ["", "m", "k", "M", "Ki", "Gi", "e3", "e-2"];
    for (let seed = 1; seed <= 500; seed++) {
      const random = createSeededRandom(seed);
      const text = `${random(5000)}.${random(100)}${suffixes[random(suffixes.length)]}`;
      const canonical = canonicalizeQuantity(text) ?? "";
      assert.equal(parseQuantity(canonical), parseQuantity(text), text);
      assert.equal(canonicalizeQuantity(canonical), canonical, text);
    }
  });
});
