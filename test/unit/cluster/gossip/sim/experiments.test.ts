import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LAN_TIMING } from "../../../../../src/cluster/gossip/core/index.ts";
import {
  measureDetection,
  measureFalsePositives,
  measureSpread,
} from "../../../../support/gossip/experiments.ts";

describe("gossip measurements (see npm run gossip-sim for more)", () => {
  for (const [n, loss] of [
    [30, 0],
    [100, 0.25],
  ] as const) {
    it(`spreads an update to ${n} members at ${loss * 100}% loss within 1.5 times the time predicted by Serf's model [slow]`, () => {
      for (const { share, measuredMs, modelMs } of measureSpread({
        n,
        loss,
        seed: 7,
        changes: 9,
        shares: [0.5, 0.9],
      }))
        assert.ok(measuredMs <= 1.5 * modelMs, `${share}: ${measuredMs} ms, model ${modelMs} ms`);
    });
  }

  it("detects a killed member within 30 s in a pool of 100 [slow]", () => {
    const { firstMs, allMs } = measureDetection({ n: 100, loss: 0, seed: 3 });
    assert.ok(firstMs >= 8_000 && allMs <= 30_000, `${firstMs} ms, ${allMs} ms`);
  });

  it("has far fewer false positives than plain SWIM when members stall repeatedly (Lifeguard §V) [slow]", () => {
    const base = {
      n: 64,
      stalled: 24,
      stallMs: 8_000,
      betweenMs: 5,
      loss: 0.01,
      seed: 1,
      runMs: 120_000,
    };
    const plain = measureFalsePositives({ ...base, timing: { ...LAN_TIMING, plainSwim: true } });
    const full = measureFalsePositives({ ...base, timing: LAN_TIMING });
    assert.ok(plain.aboutHealthy > 0);
    assert.ok(
      full.aboutHealthy <= 0.02 * plain.aboutHealthy,
      `${full.aboutHealthy} of ${plain.aboutHealthy}`,
    );
  });
});
