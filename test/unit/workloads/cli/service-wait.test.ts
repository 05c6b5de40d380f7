import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { kvorum, ScriptedAgent } from "../../cli/support.ts";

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

describe("service update", () => {
  it("keeps waiting through an election", async () => {
    const Spec = { ...SERVICE.Spec, UpdateConfig: { Monitor: 0 } };
    const answer = JSON.stringify({ ...SERVICE, Spec, Revision: 7 });
    const noLeader = { status: 500, answer: '{"message":"The swarm does not have a leader"}' };
    const filters = encodeURIComponent('{"service":["web"],"_up-to-date":["true"]}');
    const task = { Slot: 1, DesiredState: "running", Status: { State: "running" } };
    await using agent = await ScriptedAgent.start([
      { request: `GET ${PATH}?insertDefaults=false`, answer },
      { request: `POST ${PATH}/update?revision=1&rollback=previous&version=5`, answer },
      { request: `GET ${PATH}?revision=1`, ...noLeader },
      { request: `GET ${PATH}?revision=1`, answer },
      { request: `GET /v1/engine/tasks?filters=${filters}`, ...noLeader },
      { request: `GET /v1/engine/tasks?filters=${filters}`, answer: JSON.stringify([task]) },
    ]);
    const { code, out, err } = await kvorum(["service", "update", "--rollback", "web"], agent);
    assert.equal(code, 0, err);
    assert.match(err, /Waiting for the cluster: The swarm does not have a leader/);
    assert.match(out, /Service converged/);
  });
});
