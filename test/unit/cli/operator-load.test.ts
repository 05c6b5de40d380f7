import assert from "node:assert/strict";
import { it } from "node:test";
import { kvorum, ScriptedAgent } from "./support.ts";

it("operator load escapes names, and says which server is missing", async () => {
  const Prefixes = [{ Name: "a\nb/", Reads: 12.34, Writes: 0, Watches: 2 }];
  const answer = JSON.stringify({
    Tokens: [],
    Agents: [],
    Prefixes,
    Services: [],
    Unreported: ["10.0.0.2:8300"],
  });
  await using agent = await ScriptedAgent.start([
    { request: "GET /v1/operator/kvorum/load", answer },
  ]);
  const { out } = await kvorum(["operator", "load"], { env: { CONSUL_HTTP_ADDR: agent.address } });
  assert.deepEqual(out.trimEnd().split("\n"), [
    "Key prefix  Reads/s  Writes/s  Watches",
    "a\\nb/       12.3     0.0       2",
    "",
    "The server at 10.0.0.2:8300 did not report, so its calls are missing.",
  ]);
});
