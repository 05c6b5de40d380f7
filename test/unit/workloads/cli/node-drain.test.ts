import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Exchange, kvorum, ScriptedAgent } from "../../cli/support.ts";

async function drainNode(volumeList: Omit<Exchange, "request">) {
  const node = { ID: "n2", Version: { Index: 7 }, Spec: {} };
  await using agent = await ScriptedAgent.start([
    { request: "GET /v1/engine/nodes/h2", answer: JSON.stringify(node) },
    { request: "POST /v1/engine/nodes/n2/update?version=7" },
    { request: "GET /v1/volumes", ...volumeList },
  ]);
  return await kvorum(["node", "update", "--availability", "drain", "h2"], { env: agent.env });
}

describe("node update --availability drain", () => {
  it("warns about the live Docker volumes that stay on the node", async () => {
    const volumes = [
      { name: "data", nodeId: "n2", state: "in-use" },
      { name: "moved", nodeId: "n2", state: "stale" },
      { name: "moved", nodeId: "n1", state: "in-use" },
      { name: "/srv", nodeId: "n2", state: "in-use", spec: { HostPath: "/srv" } },
    ];
    const { code, err } = await drainNode({ answer: JSON.stringify({ volumes }) });
    assert.match(err, /drained node: data\. To move them.*--move-volumes/);
    assert.equal(code, 0);
  });

  it("succeeds silently if the agent cannot list volumes", async () => {
    assert.deepEqual(await drainNode({ status: 404 }), { code: 0, out: "h2\n", err: "" });
  });
});
