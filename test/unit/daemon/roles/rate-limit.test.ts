import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LimitedBackend } from "../../../../src/daemon/roles/rate-limit.ts";
import { RealMetrics } from "../../../../src/lib/platform/metrics.ts";
import { TokenBucket } from "../../../../src/lib/util/token-bucket.ts";
import type { Backend } from "../../../../src/model/index.ts";
import { HandClock } from "../../../support/hand-clock.ts";
import { backendOf, READ } from "../../cluster/rpc/helpers.ts";

function taken(bucket: TokenBucket, tries: number): number {
  return Array.from({ length: tries }, () => bucket.take()).filter(Boolean).length;
}

describe("TokenBucket", () => {
  it("gives its burst at once and then at its rate, never more than the burst", () => {
    const clock = new HandClock();
    const bucket = new TokenBucket({ perSecond: 2, burst: 3 }, clock);
    assert.equal(taken(bucket, 10), 3);
    clock.turn(499);
    assert.equal(taken(bucket, 10), 0);
    clock.turn(1_000);
    assert.equal(taken(bucket, 10), 2);
    clock.turn(100_000);
    assert.equal(taken(bucket, 10), 3);
  });

  it("knows no bound at an infinite rate, and none passes at 0 and no burst", () => {
    const clock = new HandClock();
    assert.equal(taken(new TokenBucket({ perSecond: Number.POSITIVE_INFINITY, burst: 0 }, clock), 1_000), 1_000);
    assert.equal(taken(new TokenBucket({ perSecond: 5, burst: 0 }, clock), 10), 0);
  });

  it("changes its rate while it is used", () => {
    const clock = new HandClock();
    const bucket = new TokenBucket({ perSecond: Number.POSITIVE_INFINITY, burst: 1_000 }, clock);
    assert.equal(taken(bucket, 5_000), 5_000);
    bucket.change({ perSecond: 1, burst: 2 });
    assert.equal(taken(bucket, 10), 2);
    clock.turn(1_000);
    assert.equal(taken(bucket, 10), 1);
  });
});

describe("LimitedBackend", () => {
  it("refuses a call too many with Consul's words, and counts it", async () => {
    const clock = new HandClock();
    const metrics = new RealMetrics({ clock, prefix: "consul", hostName: undefined });
    const inner = backendOf({
      "Status.Leader": () => Promise.resolve("127.0.0.1:8300"),
      "Session.List": () => Promise.resolve({ value: [], meta: { index: 1, knownLeader: true, lastContactMs: 0 } }),
    });
    const backend = new LimitedBackend(inner, new TokenBucket({ perSecond: 1, burst: 1 }, clock), metrics);

    assert.equal(await backend.call("Status.Leader", { datacenter: "" }), "127.0.0.1:8300");
    await assert.rejects(async () => backend.call("Session.List", { options: READ }), { code: "rate-limited", message: "RPC rate limit exceeded" });
    await assert.rejects(backend.saveSnapshot({ options: READ }), { code: "rate-limited" });

    const sums = metrics.report().Counters.map(({ Name, Sum }) => [Name, Sum]);
    assert.deepEqual(sums, [
      ["consul.client.rpc", 3],
      ["consul.client.rpc.exceeded", 2],
    ]);
  });

  it("hands on what is read without a promise, and refuses a read too many", async () => {
    const clock = new HandClock();
    const metrics = new RealMetrics({ clock, prefix: "consul", hostName: undefined });
    const list = { value: [], meta: { index: 1, knownLeader: true, lastContactMs: 0 } };
    const inner = { ...backendOf({}), call: (() => list) as unknown as Backend["call"] };
    const backend = new LimitedBackend(inner, new TokenBucket({ perSecond: 1, burst: 1 }, clock), metrics);

    assert.equal(backend.call("Session.List", { options: READ }), list);
    await assert.rejects(async () => backend.call("Session.List", { options: READ }), { code: "rate-limited" });

    assert.deepEqual(
      metrics.report().Counters.map(({ Sum }) => Sum),
      [2, 1],
    );
  });
});
