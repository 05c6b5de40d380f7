import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { TxnOp } from "../../../../src/model/index.ts";
import {
  type CommandGrowth,
  estimateGrowth,
} from "../../../../src/server/state/growth/estimate.ts";
import { check, node, StoreHarness, service } from "./harness.ts";

const TAG_BYTES = 100_000;
const TAGGED = service("web", { tags: ["x".repeat(TAG_BYTES)] });
const CHECKS = ["web", "Web", "WEB"].map((serviceId, at) => check(`c${at}`, { serviceId }));
const MIN_GROWTH_BYTES = TAG_BYTES * (1 + CHECKS.length);

const sum = (growth: CommandGrowth) => growth.reduce((total, row) => total + (row?.bytes ?? 0), 0);

describe("the growth estimate counts each check's copy of its service's tags", () => {
  const { tables } = new StoreHarness().store;

  it("when a registration spells the service ID in another case", () => {
    const body = { node: node("n1"), skipNodeUpdate: false, service: TAGGED, checks: CHECKS };
    const bytes = sum(estimateGrowth(tables, "catalog.register", body, () => false));
    assert.ok(bytes > MIN_GROWTH_BYTES, `${bytes} bytes`);
  });

  it("when the same transaction writes the service", () => {
    const ops: TxnOp[] = [
      { kind: "service", verb: "set", index: 0, service: TAGGED },
      ...CHECKS.map((input): TxnOp => ({ kind: "check", verb: "set", index: 0, check: input })),
    ];
    const bytes = sum(estimateGrowth(tables, "txn", { ops }, () => false));
    assert.ok(bytes > MIN_GROWTH_BYTES, `${bytes} bytes`);
  });
});

describe("the growth estimate of a row that already exists", () => {
  it("counts only the difference in size", () => {
    const harness = new StoreHarness();
    const register = (tagBytes: number) => ({
      node: node("n1"),
      skipNodeUpdate: false,
      service: service("web", { tags: ["x".repeat(tagBytes)] }),
      checks: [],
    });
    harness.run("catalog.register", register(TAG_BYTES));
    const estimate = (tagBytes: number) =>
      sum(
        estimateGrowth(harness.store.tables, "catalog.register", register(tagBytes), () => false),
      );
    assert.ok(estimate(TAG_BYTES) < TAG_BYTES / 10, `${estimate(TAG_BYTES)} bytes`);
    assert.ok(estimate(2 * TAG_BYTES) >= TAG_BYTES, `${estimate(2 * TAG_BYTES)} bytes`);
  });
});
