import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it } from "node:test";
import { Client } from "../../../../src/api/client/index.ts";
import {
  explainCatalogService,
  formatCatalogExplanation,
} from "../../../../src/cli/catalog/explain.ts";
import { type Exchange, kvorum, ScriptedAgent } from "../../cli/support.ts";

const request = "GET /v1/health/service/db";

/** Builds an instance with a critical check, or a healthy one if the check's ID is empty. */
function buildInstance(CheckID: string, Tags: readonly string[] = []) {
  const Checks = CheckID === "" ? [] : [{ CheckID, Name: CheckID, Status: "critical", Output: "" }];
  return { Node: { Node: "n", Address: "host" }, Service: { ID: CheckID, Port: 1, Tags }, Checks };
}

async function runWhy(...script: readonly Exchange[]): Promise<string> {
  await using agent = await ScriptedAgent.start(script);
  using client = new Client({ address: agent.address });
  const explanation = await explainCatalogService(client, "db");
  assert(explanation);
  return formatCatalogExplanation(explanation).join("\n");
}

describe("why for a catalog service", () => {
  it("names the instances that DNS can fail open to if none passes", async () => {
    const instances = [buildInstance("http"), buildInstance("_node_maintenance")];
    const output = await runWhy({ request, answer: JSON.stringify(instances) });
    assert.match(output, /http on .* not in DNS unless dns_config.fail_open is set$/m);
    assert.match(output, /maintenance on .* not in DNS$/m);
  });

  it("mentions failing open only for a tag without a passing instance", async () => {
    const instances = [
      buildInstance("", ["V1"]),
      buildInstance("old", ["v1"]),
      buildInstance("new", ["v2"]),
    ];
    const output = await runWhy({ request, answer: JSON.stringify(instances) });
    assert.match(output, /old on .* not in DNS$/m);
    assert.match(output, /new on .*fail_open/);
  });

  it("falls back to a stale read without a leader, and says so [slow]", async (t) => {
    const agent = createServer(({ url }, response) => {
      if (url === "/v1/health/service/db?stale=") response.end(JSON.stringify([buildInstance("")]));
      else response.writeHead(500).end("No cluster leader");
    });
    await once(agent.listen(0, "127.0.0.1"), "listening");
    t.after(() => agent.close().closeAllConnections());
    const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${(agent.address() as AddressInfo).port}` };
    const { out } = await kvorum(["why", "db"], { env });
    assert.match(out, /1 of 1 passing .*may be out of date.*No cluster leader/);
    assert.match((await kvorum(["why", "other"], { env })).err, /No cluster leader/);
  });
});
