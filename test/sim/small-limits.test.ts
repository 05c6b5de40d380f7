import assert from "node:assert/strict";
import { it } from "node:test";
import { ROOT } from "./sandbox/bundle.ts";
import { rewriteLimits } from "./sandbox/variable-limits.ts";

it("each constant that test/sim/small-limits.ts shrinks exists in the product", () => {
  assert.deepEqual(rewriteLimits(ROOT).missing, []);
});
