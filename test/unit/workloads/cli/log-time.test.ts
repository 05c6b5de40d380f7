import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseLogTime } from "../../../../src/workloads/cli/docker/log-time.ts";
import { kvorum, ScriptedAgent } from "../../cli/support.ts";

describe("the time range of logs", () => {
  it("accepts Unix times, RFC 3339 times, local dates and durations", () => {
    assert.equal(parseLogTime("since", "1700000000.5"), "1700000000.5");
    assert.equal(parseLogTime("since", "1970-01-01T02:00:01.5+01:00"), "3601.500");
    assert.equal(Number(parseLogTime("since", "2026-01-02")) * 1000, +new Date(2026, 0, 2));
    const before = Date.now();
    const atMs = Math.round(Number(parseLogTime("since", "1h30m")) * 1000) + 90 * 60_000;
    assert.ok(atMs >= before - 1000 && atMs <= Date.now() + 1000);
  });

  it("names the flag of an invalid time", () => {
    for (const text of ["yesterday", "2026-13-01", "5 m"])
      assert.throws(() => parseLogTime("until", text), /for --until: use a duration/);
  });

  it("is sent by compose logs, which does not follow a range that has ended", async () => {
    const owner = { FrontEnd: "compose", Kind: "project", Name: "shop" };
    const services = [{ id: "a1", spec: { Name: "shop_app", Labels: {}, Owner: owner } }];
    await using agent = await ScriptedAgent.start([
      {
        request: "GET /v1/workload/namespace/shop",
        answer: JSON.stringify({ services, tasks: [] }),
      },
      {
        request: "GET /v1/workload/logs/a1?since=60000&until=120000",
      },
    ]);
    const flags = ["--since=1970-01-01T00:01:00Z", "--until=1970-01-01T00:02:00Z", "-f"];
    const { code, err } = await kvorum(["compose", "-p", "shop", "logs", ...flags], agent);
    assert.equal(code, 0, `${err} ${agent.requests.at(-1)?.request}`);
    assert.deepEqual(agent.pendingRequests, []);
  });
});
