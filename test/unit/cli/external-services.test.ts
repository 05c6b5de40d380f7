import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Client } from "../../../src/api/client/index.ts";
import { explainCatalogService } from "../../../src/cli/catalog/explain.ts";
import { CatalogApi } from "../../../src/library/apis/catalog.ts";
import { kvorum, ScriptedAgent } from "./support.ts";

const CHECK = { CheckID: "service:db", Status: "passing", Definition: { TCP: "host:1" } };

describe("an external service", () => {
  for (const [Port, status, title] of [
    [1, "passing", "keeps its status when it is registered again"],
    [2, undefined, "loses its status when its check gets another target"],
  ] as const)
    it(title, async () => {
      const script = [
        { request: "GET /v1/health/node/external-host", answer: JSON.stringify([CHECK]) },
        { request: "PUT /v1/catalog/register" },
      ];
      await using agent = await ScriptedAgent.start([...script, ...script]);
      using client = new Client({ address: agent.address });
      await new CatalogApi(client).registerExternal({ Name: "db", Address: "host", Port });
      await kvorum(`catalog register -name=db -address=host -port=${Port}`.split(" "), agent);
      const writes = agent.requests.filter(({ body }) => body !== "");
      const statuses = writes.map(({ body }) => JSON.parse(body).Check.Status);
      assert.deepEqual(statuses, [status, status]);
    });

  it("is explained as unchecked if agents run only the other checks of its node", async () => {
    const Node = { Node: "host", Address: "host" };
    const instances = ["a", "b"].map((ID) => ({ Node, Service: { ID, Port: 1 }, Checks: [CHECK] }));
    const Nodes = [{ Name: "host", Condition: "degraded", UncheckedServices: ["a"] }];
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/health/service/db", answer: JSON.stringify(instances) },
      { request: "GET /v1/internal/ui/overview", answer: JSON.stringify({ Nodes }) },
      { request: "GET /v1/agent/journal?instances=1&kind=check&limit=10&service=db", answer: "[]" },
    ]);
    using client = new Client({ address: agent.address });
    const [first, second] = (await explainCatalogService(client, "db"))?.instances ?? [];
    assert.deepEqual([first?.status, second?.status], ["unchecked", "passing"]);
    assert.match(`${first?.remedies}`, /enable_external_checks.*token/);
  });
});
