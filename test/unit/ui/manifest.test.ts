import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  decodeSecret,
  formatManifest,
  parseManifest,
} from "../../../src/ui/pages/resources/manifest.ts";

describe("the YAML of an edited object", () => {
  it("preserves strings with blank lines", () => {
    const object = { values: [" \n", "\n \n", "", "yes", `${"a".repeat(50)}\r\n \nb`, " a\n \n"] };
    assert.deepEqual(parseManifest(formatManifest(object)), object);
  });

  it("does not depend on the order of a Secret's keys", () => {
    const format = (data: Record<string, string>) => formatManifest(decodeSecret({ data }));
    assert.equal(format({ a: "eA==", b: "/wAB" }), format({ b: "/wAB", a: "eA==" }));
  });
});
