import assert from "node:assert/strict";
import { it } from "node:test";
import { unlinkSourceFiles } from "../../scripts/release/manual-links.ts";

it("gives a package's manual no link to a file outside it", () => {
  const inside = "[keys](../keys.md#limits) and [Consul](https://example.com/a)";
  assert.equal(
    unlinkSourceFiles("reference/http/kv.md", `${inside}, [quota](../../../src/README.md#quota)`),
    `${inside}, quota (\`src/README.md\` in the source tree)`,
  );
});
