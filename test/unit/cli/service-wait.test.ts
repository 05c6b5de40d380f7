import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { kvorum, ScriptedAgent } from "./support.ts";

const PATH = "/v1/engine/services/web";
const SERVICE = {
  ID: "web",
  Version: { Index: 5 },
  Spec: { Name: "web", Mode: { Replicated: { Replicas: 1 } }, TaskTemplate: {} },
};

describe("service rollback", () => {
  for (const [event, status, answer, error] of [
    ["superseded", 200, { ...SERVICE, Revision: 8 }, /superseded: another command has changed web/],
    ["removed", 404, { message: "service web not found" }, /service web not found/],
  ] as const)
    it(`fails if its revision is ${event} while it waits`, async () => {
      await using agent = await ScriptedAgent.start([
        { request: `GET ${PATH}?insertDefaults=false`, answer: JSON.stringify(SERVICE) },
        {
          request: `POST ${PATH}/update?revision=1&rollback=previous&version=5`,
          answer: '{"Revision":7}',
        },
        { request: `GET ${PATH}?revision=1`, status, answer: JSON.stringify(answer) },
      ]);
      const { code, err } = await kvorum(["service", "rollback", "web"], { env: agent.env });
      assert.equal(code, 1);
      assert.match(err, error);
    });
});
