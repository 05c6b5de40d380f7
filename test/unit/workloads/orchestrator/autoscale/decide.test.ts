import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  decideReplicas,
  type ScalingInput,
} from "../../../../../src/workloads/orchestrator/autoscale/decide.ts";
import { summarizeScalingDecision } from "../../../../../src/workloads/orchestrator/autoscale/describe.ts";
import { createScalingHistory } from "../../../../../src/workloads/orchestrator/autoscale/history.ts";
import {
  DEFAULT_SCALE_DOWN_RULES,
  DEFAULT_SCALE_UP_RULES,
  type ScalingPolicy,
} from "../../../../../src/workloads/orchestrator/autoscale/policy.ts";
import { buildSample } from "./support.ts";

const NOW = 1_000_000;
const CPU = {
  resource: "cpu",
  target: { percent: 50 },
  base: { name: "limit", amount: 1 },
} as const;
const POLICY: ScalingPolicy = {
  min: 1,
  max: 20,
  metrics: [CPU],
  unsupportedMetrics: [],
  up: DEFAULT_SCALE_UP_RULES,
  down: DEFAULT_SCALE_DOWN_RULES,
};

/** Returns the summary of a decision. A number stands for a task that uses that many cores. */
function decide(
  tasks: readonly (number | "starting" | "warming" | "missing")[],
  overrides: Partial<ScalingPolicy> = {},
  more: Partial<ScalingInput> = {},
): string {
  const policy = { ...POLICY, ...overrides };
  const decision = decideReplicas({
    policy,
    current: tasks.length,
    tasks: tasks.map((task) =>
      typeof task === "number"
        ? { state: "measured", usage: buildSample(task, 2 ** 28) }
        : { state: task },
    ),
    obstacle: undefined,
    history: { recommendations: [], changes: [] },
    now: NOW,
    ...more,
  });
  return summarizeScalingDecision(decision, policy).Text;
}

describe("the scaling decision", () => {
  it("is proportional to usage, and ignores differences of up to 10%", () => {
    assert.equal(
      decide([1, 1]),
      "scaling from 2 to 4 replicas: CPU is at 100% of the limit (target 50%), which needs 4 replicas",
    );
    assert.match(decide([0.2, 0.2, 0.2]), /^scaling from 3 to 2 /);
    for (const usage of [0.45, 0.55])
      assert.match(decide(Array(10).fill(usage)), /^keeping 10 .*needs no change/);
    assert.match(decide(Array(10).fill(0.44)), /^scaling from 10 to 9 /);
    assert.match(decide(Array(10).fill(0.56)), /^scaling from 10 to 12 /);
  });

  it("follows the metric that needs the most replicas", () => {
    const memory = { resource: "memory", target: { amount: 2 ** 27 }, base: undefined } as const;
    assert.match(decide([0, 0], { metrics: [CPU, memory] }), /to 4 replicas: memory is at 256 MiB/);
  });

  it("stays within the minimum and maximum, and does not scale up a service with 0 replicas", () => {
    assert.match(decide([1, 1], { max: 3 }), /to 3 .*but the maximum is 3/);
    assert.match(decide([0, 0], { min: 2 }), /^keeping 2 .*but the minimum is 2/);
    assert.equal(decide(["missing"], { min: 2 }), "scaling from 1 to 2 replicas: the minimum is 2");
    assert.match(decide([], { min: 2 }), /^keeping 0 replicas: autoscaling is off/);
  });

  it("does not scale down on incomplete data", () => {
    assert.match(decide(["missing", "missing"]), /^keeping 2 .*missing for 2 tasks/);
    assert.match(decide([0, 0, "missing"]), /^keeping 3 .*missing for 1 task/);
    assert.match(decide([0, 0, "warming"]), /^keeping 3 .*just started/);
    assert.match(decide([0, 0], { metrics: [{ ...CPU, container: "other" }] }), /^keeping 2 /);
    assert.match(
      decide([0, 0], { metrics: [{ ...CPU, base: undefined }] }),
      /^keeping 2 .*no cpu request/,
    );
    assert.match(
      decide([0, 0], { unsupportedMetrics: ["Pods"] }),
      /^keeping 2 .*not supported: Pods/,
    );
  });

  it("counts unmeasured tasks as idle when it scales up", () => {
    assert.match(decide([1, 1, "missing", "starting"]), /^keeping 4 /);
    assert.match(decide([1, 1, "warming"]), /^scaling from 3 to 4 /);
  });

  it("scales down when load is low, even if some replicas are still starting", () => {
    assert.match(decide([0.1, "starting", "starting"]), /^scaling from 3 to 1 /);
  });

  it("does not scale down during a rollout, and does not scale up while the rollout is paused", () => {
    assert.match(
      decide([0, 0], {}, { obstacle: "rollout" }),
      /^keeping 2 .*rollout is in progress/,
    );
    assert.match(decide([1, 1], {}, { obstacle: "rollout" }), /^scaling from 2 to 4 /);
    assert.match(decide([1, 1], {}, { obstacle: "paused" }), /^keeping 2 .*update is paused/);
  });

  it("scales down no further than the highest recommendation in the window", () => {
    const after = (replicas: number, ageMs: number): string =>
      decide([0, 0, 0, 0], {}, { history: createScalingHistory(replicas, NOW - ageMs) });
    assert.match(after(4, 200_000), /^keeping 4 .*delays scaling down for another 1m40s/);
    assert.match(after(3, 200_000), /^scaling from 4 to 3 .*highest need/);
    assert.match(after(4, 300_000), /^scaling from 4 to 1 /);
  });

  it("calculates the selected rate limit from the replica count at the start of the limit's period", () => {
    const rates = [
      { unit: "replicas", value: 3, periodMs: 60_000 },
      { unit: "percent", value: 50, periodMs: 60_000 },
    ] as const;
    const history = { recommendations: [], changes: [{ at: NOW - 30_000, delta: -2 }] };
    const select = (select: "max" | "min" | "disabled"): string =>
      decide(
        Array(10).fill(0),
        { down: { ...DEFAULT_SCALE_DOWN_RULES, rates, select } },
        { history },
      );
    assert.match(select("max"), /to 6 .*rate of scaling down is limited/);
    assert.match(select("min"), /to 9 /);
    assert.match(select("disabled"), /^keeping 10 .*scaling down is disabled/);
    assert.match(decide([9]), /^scaling from 1 to 5 /);
  });
});
