// Checks what a monitoring system reads.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { kvorum } from "../../unit/cli/support.ts";

const CONFIG = {
  engine: "none",
  check_reap_interval: "200ms",
  check_deregister_interval_min: "1s",
};

/** Returns the exit code of `status`, and the sum of `consul_store_problems`. */
async function observe(server: ServerProcess): Promise<number[]> {
  const { code } = await kvorum(["status", `-http-addr=${server.address}:8500`]);
  const { body } = await server.api.request("GET", "/v1/agent/metrics?format=prometheus");
  const series = [...body.toString().matchAll(/^consul_store_problems\{.*\} (\d+)$/gm)];
  assert(series.length > 0);
  return [code, series.reduce((sum, [, value]) => sum + Number(value), 0)];
}

describe("status and the store's problem metric", { timeout: 540_000 }, () => {
  it("judge failing and lost instances", async () => {
    await using cluster = await Cluster.form({ servers: 1, config: CONFIG });
    const server = await cluster.leader();
    const put = async (path: string, body = {}): Promise<void> => {
      const options = { body: JSON.stringify(body) };
      assert.equal((await server.api.request("PUT", `/v1/agent/${path}`, options)).status, 200);
    };
    const expectState = (state: string, expected: readonly number[]) =>
      untilSucceeds(state, async () => assert.deepEqual(await observe(server), expected));
    const hasBatch = async (): Promise<boolean> =>
      (await server.api.request("GET", "/v1/catalog/services")).body.includes("batch");

    await put("service/register", { Name: "web", ID: "a" });
    await put("service/register", { Name: "web", ID: "b", Check: { TTL: "1h" } });
    await expectState("failing", [1, 1]);

    await put("check/pass/service:b");
    await put("service/maintenance/b?enable=true");
    await expectState("maintenance", [1, 1]);

    await put("service/deregister/b");
    const Check = { TTL: "1h", Status: "passing", DeregisterCriticalServiceAfter: "1s" };
    await put("service/register", { Name: "batch", Check });
    await until("the service is registered", hasBatch);
    await put("check/fail/service:batch");
    await until("the service is removed", async () => !(await hasBatch()));
    await expectState("lost", [2, 1]);
  });
});
