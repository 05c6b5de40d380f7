import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { checkSamples, formatInput, fuzz } from "./fuzz.ts";
import { TARGETS } from "./targets.ts";

/** The number of inputs per target. Use `npm run fuzz` to try more seeds for a longer time. */
const INPUTS = 1_500;
const SLOW_PARSERS_MS = 1_000;

describe("parsers under fuzzing", () => {
  for (const target of TARGETS)
    it(target.name, async () => {
      await checkSamples(target);
      const until = performance.now() + SLOW_PARSERS_MS;
      const found = await fuzz(target, 1, (tried) => tried < INPUTS && performance.now() < until);
      assert.equal(
        found &&
          `npm run fuzz -- --only ${target.name} --seed ${found.seed}: ${formatInput(found.input)}\n${found.failure}`,
        undefined,
      );
    });

  it("reports the seed and the minimized input of a failure", async () => {
    const check = (input: Buffer): void => assert.ok(!input.includes("]["), "it has both");
    const target = { name: "odd", samples: ["a[bc]d", "[[x]]"], check };
    const found = await fuzz(target, 1, (tried) => tried < 100_000);
    assert.equal(found?.input.toString(), "][");
    assert.equal(
      (await fuzz(target, found?.seed ?? 0, (tried) => tried < 1))?.input.toString(),
      "][",
    );
  });
});
