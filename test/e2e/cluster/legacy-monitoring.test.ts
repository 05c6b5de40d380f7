// Checks what a monitoring system reads, with and without the options for the results of 0.5.0.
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
async function observe(server: ServerProcess, flags: readonly string[]): Promise<number[]> {
  const { code } = await kvorum(["status", `-http-addr=${server.address}:8500`, ...flags]);
  const { body } = await server.api.request("GET", "/v1/agent/metrics?format=prometheus");
  const series = [...body.toString().matchAll(/^consul_store_problems\{.*\} (\d+)$/gm)];
  assert(series.length > 0);
  return [code, series.reduce((sum, [, value]) => sum + Number(value), 0)];
}

const CASES = [
  {
    title: "as in 0.5.0 with the options",
    flags: ["-legacy-exit-codes"],
    settings: { telemetry: { store_problems_only: true } },
    results: { failing: [2, 0], maintenance: [1, 0], lost: [0, 0] },
  },
  {
    title: "by default",
    results: { failing: [1, 1], maintenance: [1, 1], lost: [2, 1] },
  },
];

describe("status and the store's problem metric", { timeout: 540_000 }, () => {
  for (const { title, flags = [], settings, results } of CASES)
    it(`judge failing and lost instances ${title}`, async () => {
      const config = { ...CONFIG, ...settings };
      await using cluster = await Cluster.form({ servers: 1, config });
      const server = await cluster.leader();
      const put = async (path: string, body = {}): Promise<void> => {
        const options = { body: JSON.stringify(body) };
        assert.equal((await server.api.request("PUT", `/v1/agent/${path}`, options)).status, 200);
      };
      const expectState = (state: keyof typeof results) =>
        untilSucceeds(state, async () =>
          assert.deepEqual(await observe(server, flags), results[state]),
        );
      const hasBatch = async (): Promise<boolean> =>
        (await server.api.request("GET", "/v1/catalog/services")).body.includes("batch");

      await put("service/register", { Name: "web", ID: "a" });
      await put("service/register", { Name: "web", ID: "b", Check: { TTL: "1h" } });
      await expectState("failing");

      await put("check/pass/service:b");
      await put("service/maintenance/b?enable=true");
      await expectState("maintenance");

      await put("service/deregister/b");
      const Check = { TTL: "1h", Status: "passing", DeregisterCriticalServiceAfter: "1s" };
      await put("service/register", { Name: "batch", Check });
      await until("the service is registered", hasBatch);
      await put("check/fail/service:batch");
      await until("the service is removed", async () => !(await hasBatch()));
      await expectState("lost");
    });
});
