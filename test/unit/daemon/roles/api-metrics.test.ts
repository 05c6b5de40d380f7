import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { withApiMetrics } from "../../../../src/daemon/roles/api-metrics.ts";
import { MetricsRegistry } from "../../../../src/lib/platform/metrics/metrics.ts";
import { SyncFuture } from "../../../../src/lib/util/async/maybe-async.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { MethodResponse, RpcBackend } from "../../../../src/model/index.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { createFakeBackend, READ } from "../../cluster/rpc/helpers.ts";

describe("withApiMetrics", () => {
  it("counts catalog requests and their outcomes under Consul's metric names", async () => {
    const metrics = new MetricsRegistry({
      clock: new ManualClock(),
      prefix: "consul",
      hostName: undefined,
    });
    const inner = createFakeBackend({
      "Catalog.Datacenters": () => Promise.resolve(["dc1"]),
      "Catalog.Services": () => Promise.reject(new KvorumError("no-leader", "No cluster leader")),
    });
    const calls = withApiMetrics(inner, metrics);

    assert.deepEqual(await calls.call("Catalog.Datacenters", {}), ["dc1"]);
    await assert.rejects(
      async () => calls.call("Catalog.Services", { nodeMeta: {}, options: READ }),
      { code: "no-leader" },
    );
    await assert.rejects(async () => calls.call("Session.List", { options: READ }), {
      code: "not-found",
    });

    const counted = metrics
      .report()
      .Counters.flatMap(({ Name, Sum }) => (Sum > 0 ? [[Name, Sum]] : []));
    assert.deepEqual(counted, [
      ["consul.client.api.catalog_datacenters", 1],
      ["consul.client.api.catalog_services", 1],
      ["consul.client.api.success.catalog_datacenters", 1],
      ["consul.client.rpc.error.catalog_services", 1],
    ]);
  });

  it("passes synchronous and deferred results through and counts only catalog reads", () => {
    const metrics = new MetricsRegistry({
      clock: new ManualClock(),
      prefix: "consul",
      hostName: undefined,
    });
    const now: MethodResponse<"Catalog.Services"> = {
      value: {},
      meta: { index: 7, lastContactMs: 0, knownLeader: true },
    };
    const soon = new SyncFuture<typeof now>();
    const never = new SyncFuture<typeof now>();
    const outcomes: Record<string, () => unknown> = {
      now: () => now,
      soon: () => soon,
      never: () => never,
      thrown: () => {
        throw new KvorumError("internal", "No");
      },
    };
    const call = ((_method: string, { options }: { options: { filter: string } }) =>
      outcomes[options.filter]?.()) as RpcBackend["call"];
    const calls = withApiMetrics({ ...createFakeBackend({}), call }, metrics);
    const request = (filter: string) =>
      calls.call("Catalog.Services", { nodeMeta: {}, options: { ...READ, filter } });
    const results: unknown[] = [];
    const collect = (response: ReturnType<typeof request>): void => {
      assert.ok(response instanceof SyncFuture);
      response.on(
        (value) => results.push(value),
        (error) => results.push(error),
      );
    };

    assert.equal(request("now"), now);
    assert.throws(() => request("thrown"), { code: "internal" });
    collect(request("soon"));
    collect(request("never"));
    soon.settle(now);
    never.fail("gone");
    assert.deepEqual(results, [now, "gone"]);
    assert.equal(
      calls.call("KV.Keys", {
        prefix: "" as never,
        separator: "" as never,
        options: { ...READ, filter: "now" },
      }),
      now,
    );

    const counted = metrics
      .report()
      .Counters.flatMap(({ Name, Sum }) => (Sum > 0 ? [[Name, Sum]] : []));
    assert.deepEqual(counted, [
      ["consul.client.api.catalog_services", 4],
      ["consul.client.api.success.catalog_services", 2],
      ["consul.client.rpc.error.catalog_services", 2],
    ]);
  });
});
