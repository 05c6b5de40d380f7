import assert from "node:assert/strict";
import { it } from "node:test";
import { runScenario } from "./scenario.ts";

it("refuses a reload that turns HTTPS on with a missing certificate [slow]", () => {
  let https = {};
  return runScenario({ seed: 1, servers: 1, clients: 0, settings: () => https }, async (world) => {
    const files = { cert_file: "/missing.pem", key_file: "/missing.key" };
    https = { ports: { https: 8501 }, tls: { https: files } };
    const { status, text } = await world.getAgent(0).http("PUT", "/v1/agent/reload");
    assert.equal(status, 500);
    assert.match(text, /cert_file: open \/missing.pem: no such file/);
  });
});
