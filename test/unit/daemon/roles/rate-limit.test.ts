import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RateLimitedBackend } from "../../../../src/daemon/roles/rate-limit.ts";
import { MetricsRegistry } from "../../../../src/lib/platform/metrics/metrics.ts";
import { TokenBucket } from "../../../../src/lib/util/async/token-bucket.ts";
import type { RpcBackend } from "../../../../src/model/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { createFakeBackend, READ } from "../../cluster/rpc/helpers.ts";

function countTaken(bucket: TokenBucket, tries: number): number {
  return Array.from({ length: tries }, () => bucket.take()).filter(Boolean).length;
}

describe("TokenBucket", () => {
  it("allows an initial burst, then refills at its rate up to the burst size", () => {
    const clock = new ManualClock();
    const bucket = new TokenBucket({ perSecond: 2, burst: 3 }, clock);
    assert.equal(countTaken(bucket, 10), 3);
    clock.advanceTo(499);
    assert.equal(countTaken(bucket, 10), 0);
    clock.advanceTo(1_000);
    assert.equal(countTaken(bucket, 10), 2);
    clock.advanceTo(100_000);
    assert.equal(countTaken(bucket, 10), 3);
  });

  it("allows all calls if the rate is infinite, and none if the rate is finite and the burst is 0", () => {
    const clock = new ManualClock();
    assert.equal(
      countTaken(new TokenBucket({ perSecond: Number.POSITIVE_INFINITY, burst: 0 }, clock), 1_000),
      1_000,
    );
    assert.equal(countTaken(new TokenBucket({ perSecond: 5, burst: 0 }, clock), 10), 0);
  });

  it("applies a rate change while in use", () => {
    const clock = new ManualClock();
    const bucket = new TokenBucket({ perSecond: Number.POSITIVE_INFINITY, burst: 1_000 }, clock);
    assert.equal(countTaken(bucket, 5_000), 5_000);
    bucket.setRate({ perSecond: 1, burst: 2 });
    assert.equal(countTaken(bucket, 10), 2);
    clock.advanceTo(1_000);
    assert.equal(countTaken(bucket, 10), 1);
  });
});

describe("RateLimitedBackend", () => {
  it("rejects an excess call with Consul's message and counts it", async () => {
    const clock = new ManualClock();
    const metrics = new MetricsRegistry({ clock, prefix: "consul", hostName: undefined });
    const inner = createFakeBackend({
      "Status.Leader": () => Promise.resolve("127.0.0.1:8300"),
      "Session.List": () =>
        Promise.resolve({ value: [], meta: { index: 1, knownLeader: true, lastContactMs: 0 } }),
    });
    const backend = new RateLimitedBackend(
      inner,
      new TokenBucket({ perSecond: 1, burst: 1 }, clock),
      metrics,
    );

    assert.equal(await backend.call("Status.Leader", { datacenter: "" }), "127.0.0.1:8300");
    await assert.rejects(async () => backend.call("Session.List", { options: READ }), {
      code: "rate-limited",
      message: "RPC rate limit exceeded",
    });
    await assert.rejects(backend.saveSnapshot({ options: READ }), { code: "rate-limited" });

    const sums = metrics.report().Counters.map(({ Name, Sum }) => [Name, Sum]);
    assert.deepEqual(sums, [
      ["consul.client.rpc", 3],
      ["consul.client.rpc.exceeded", 2],
    ]);
  });

  it("passes synchronous reads through and rejects an excess read", async () => {
    const clock = new ManualClock();
    const metrics = new MetricsRegistry({ clock, prefix: "consul", hostName: undefined });
    const list = { value: [], meta: { index: 1, knownLeader: true, lastContactMs: 0 } };
    const inner = { ...createFakeBackend({}), call: (() => list) as unknown as RpcBackend["call"] };
    const backend = new RateLimitedBackend(
      inner,
      new TokenBucket({ perSecond: 1, burst: 1 }, clock),
      metrics,
    );

    assert.equal(backend.call("Session.List", { options: READ }), list);
    await assert.rejects(async () => backend.call("Session.List", { options: READ }), {
      code: "rate-limited",
    });

    assert.deepEqual(
      metrics.report().Counters.map(({ Sum }) => Sum),
      [2, 1],
    );
  });
});
