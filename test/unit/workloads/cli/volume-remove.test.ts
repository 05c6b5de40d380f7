import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { kvorum, ScriptedAgent } from "../../cli/support.ts";

describe("volume rm", () => {
  for (const name of ["db", "photos"])
    it(name === "db" ? "is silent about a name" : "warns about a short ID prefix", async () => {
      await using agent = await ScriptedAgent.start([
        { request: "GET /v1/volume/info/db", answer: JSON.stringify([{ id: "db7x", name }]) },
        { request: "GET /v1/volume/info/db", answer: JSON.stringify([{ id: "db7x", name }]) },
        { request: "DELETE /v1/volume/info/db", answer: "{}" },
      ]);
      const { code, err } = await kvorum(["volume", "rm", "db"], { env: agent.env });
      assert.match(err, name === "db" ? /^$/ : /the ID of photos starts with it/);
      assert.equal(code, 0);
    });

  it("waits until the node reports that an outside container has stopped", async () => {
    await using agent = await ScriptedAgent.start([
      ...["in-use", "unused"].map((state) => ({
        request: "GET /v1/volume/info/shop_db",
        answer: JSON.stringify([{ state, services: [] }]),
      })),
      { request: "DELETE /v1/volume/info/shop_db", answer: "{}" },
    ]);
    const { code, err } = await kvorum(["volume", "rm", "shop_db"], { env: agent.env });
    assert.deepEqual([code, err], [0, ""]);
  });
});
