import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { WatchManager } from "../../../../src/agent/watch/index.ts";
import { Client, loadConfig, startAgent } from "../../../../src/index.ts";

const MASTER = "11111111-2222-3333-4444-555555555555";

describe("an agent's watches", () => {
  it("are retried when the agent gets a default token [slow]", async (t) => {
    const settings = { acl: { enabled: true, default_policy: "deny", tokens: { master: MASTER } } };
    await using agent = await startAgent({ config: await loadConfig({ dev: true, settings }) });
    using client = new Client({ address: agent.httpAddress, token: MASTER });
    const retryNow = t.mock.method(WatchManager.prototype, "retryNow");
    await client.ask("PUT", "/v1/agent/token/default", { body: JSON.stringify({ Token: MASTER }) });
    assert.equal(retryNow.mock.callCount(), 1);
  });
});
