import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { kvorum, ScriptedAgent } from "./support.ts";

describe("volume restore --missing", () => {
  it("names the missing volumes that it skips", async () => {
    const volumes = [
      { id: "v1", name: "data", node: "h1", state: "missing" },
      { id: "v2", name: "cache", node: "h1", state: "in-use" },
    ];
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/backup/volumes?volume=", answer: "[]" },
      { request: "GET /v1/volumes", answer: JSON.stringify({ volumes }) },
    ]);
    const { err } = await kvorum(["volume", "restore", "--missing"], { env: agent.env });
    assert.match(err, /^Warning: skipping data on h1, .* kvorum volume restore v1\n$/);
  });
});
