import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FLOW_LEVELS } from "../../../../src/lib/platform/flow/levels.ts";
import { until } from "../../../support/until.ts";
import { createServerConfig, TestCluster } from "../../server/cluster.ts";

const VALUE = "x".repeat(16 * 1024);
const WAITING = 12;
const [NOISY, QUIET] = ["noisy-secret", "quiet-secret"];

describe("an overloaded agent", () => {
  it("delays and refuses the token that sends a burst, and reports that in metrics [slow]", async (t) => {
    const level = FLOW_LEVELS["store-writes"];
    const original = { ...level };
    t.after(() => Object.assign(level, original));
    Object.assign(level, { capacity: 1, maxWaiting: WAITING * VALUE.length, timeoutMs: 600_000 });
    const http = { ...createServerConfig(1).http, listen: ["127.0.0.1:0"] };
    await using cluster = await TestCluster.start(1, { http });
    const { raft, httpAddresses } = cluster.leader;
    const url = `http://${httpAddresses[0]}/v1`;
    const responses: string[] = [];
    const put = async (token: string, body = VALUE): Promise<void> => {
      const headers = { "X-Consul-Token": token };
      const response = await fetch(`${url}/kv/${token}`, { method: "PUT", headers, body });
      await response.text();
      responses.push(`${token} ${response.status}`);
    };
    const readMetrics = async (): Promise<string> =>
      (await fetch(`${url}/agent/metrics?format=prometheus`)).text();
    // The first large write hangs on its way into the log, so that the others have to wait.
    let resume = (): void => undefined;
    const resumed = new Promise<void>((resolve) => {
      resume = resolve;
    });
    const propose = raft.propose.bind(raft);
    t.mock.method(raft, "propose", async (...args: Parameters<typeof propose>) => {
      if (args[0].length > VALUE.length) await resumed;
      return propose(...args);
    });

    const burst = Array.from({ length: 1 + WAITING + 1 }, () => put(NOISY));
    await until("the queue is full", () => responses.length === 1);
    const quiet = put(QUIET);
    await until("another write is refused", () => responses.length === 2);
    await put("small", "x");
    const whileFull = await readMetrics();
    resume();
    await Promise.all([quiet, ...burst]);

    assert.deepEqual(responses.splice(0, 3), [`${NOISY} 429`, `${NOISY} 429`, "small 200"]);
    assert.ok(responses.every((response) => response.endsWith("200")));
    assert.ok(responses.indexOf(`${QUIET} 200`) < WAITING / 2, responses.join());
    assert.match(whileFull, /^consul_queue_length\{level="store-writes"\} 12$/m);
    assert.match(whileFull, /^consul_queue_rejected\{level="store-writes"\} 2$/m);
    assert.match(await readMetrics(), /^consul_queue_wait_count\{level="store-writes"\} 12$/m);
    assert.doesNotMatch(whileFull, /-secret/);
  });
});
