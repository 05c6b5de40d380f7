import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { kvorum, ScriptedAgent } from "./support.ts";

describe("files of service definitions", () => {
  const service = 'service { name = "a" tags = ["#1"] }';
  const refused = [
    ["", /no service is defined/],
    ["{}", /no service is defined/],
    ["service { port = 1 }", /name/i],
  ] as const;
  for (const [input, message] of refused)
    it(`fail the command if they contain only ${JSON.stringify(input)}`, async () => {
      await using agent = await ScriptedAgent.start([]);
      for (const command of input.includes("port") ? ["deregister"] : ["register", "deregister"]) {
        const { code, err } = await kvorum(["services", command, "-"], { env: agent.env, input });
        assert.equal(code, 1);
        assert.match(err, message);
      }
    });

  it("may end a comment with CR alone", async () => {
    await using agent = await ScriptedAgent.start([
      { request: "PUT /v1/agent/service/deregister/a", answer: "" },
    ]);
    const input = `# web\r${service}\rlog_level = "info"\r# end\r`;
    const { out } = await kvorum(["services", "deregister", "-"], { env: agent.env, input });
    assert.equal(out, "Deregistered service: a\n");
  });
});
