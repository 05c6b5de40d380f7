import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { kvorum, ScriptedAgent } from "../../cli/support.ts";

const ID = "a".repeat(25);
const SPEC = {
  Name: "web",
  TaskTemplate: { ContainerSpec: { Image: "nginx:1" } },
  Mode: { Replicated: { Replicas: 3 } },
};
const FAILED = {
  DesiredState: "shutdown",
  Slot: 1,
  CreatedAt: "2026-01-01T00:00:00Z",
  Status: { State: "failed", Err: "task: non-zero exit (1)" },
};
const TASKS_REQUEST = `GET /v1/engine/tasks?filters=${encodeURIComponent(JSON.stringify({ service: [ID], "_up-to-date": ["true"] }))}`;

/** Starts an agent that reports the specified update state after a service change. */
function withUpdate(
  change: string,
  state: string,
  message: string,
  { Spec = SPEC as object, later = [] as readonly { request: string; answer: string }[] } = {},
) {
  const service = { ID, Version: { Index: 12 }, Spec };
  return ScriptedAgent.start([
    {
      request: "GET /v1/engine/services/web?insertDefaults=false",
      answer: JSON.stringify(service),
    },
    { request: `POST /v1/engine/services/${ID}/update?${change}`, answer: "{}" },
    {
      request: `GET /v1/engine/services/${ID}?revision=1`,
      answer: JSON.stringify({ ...service, UpdateStatus: { State: state, Message: message } }),
    },
    { request: TASKS_REQUEST, answer: JSON.stringify([FAILED]) },
    ...later,
  ]);
}

describe("service update and rollback", () => {
  it("fail and print the reason when an update stops", async () => {
    await using agent = await withUpdate(
      "registryAuthFrom=spec&revision=1&version=12",
      "paused",
      "update paused due to failure",
    );
    const { code, err } = await kvorum(["service", "update", "--env-add", "A=1", "web"], {
      env: agent.env,
    });
    assert.deepEqual(
      [code, err],
      [1, "service update paused: update paused due to failure: task: non-zero exit (1)\n"],
    );
  });

  it("wait for the proxies before they report a rejected revision", async () => {
    await using agent = await withUpdate(
      "registryAuthFrom=spec&revision=1&version=12",
      "paused",
      "update paused because the new revision failed 100% of its requests, and the old one 0%",
      { later: [{ request: "GET /v1/engine/swarm/routing", answer: "" }] },
    );
    const { code } = await kvorum(["service", "update", "--env-add", "A=1", "web"], agent);
    assert.deepEqual([code, agent.pendingRequests], [1, []]);
  });

  it("succeed and print the promote command when an update pauses after its canaries", async () => {
    await using agent = await withUpdate(
      "registryAuthFrom=spec&revision=1&version=12",
      "paused",
      "1 of 3 tasks are updated as canaries: promote the service to update the others",
      {
        Spec: { ...SPEC, Labels: { "kvorum.update.canary": "1" } },
        later: [
          {
            request: `GET /v1/engine/swarm/why?kind=service&name=${ID}`,
            answer: '{"awaitsPromotion":true}',
          },
        ],
      },
    );
    const { code, out } = await kvorum(["service", "update", "--env-add", "A=1", "web"], {
      env: agent.env,
    });
    assert.equal(code, 0);
    assert.match(
      out,
      /1 of 3 tasks are updated as canaries: promote the service to update the others\n {4}\$ kvorum service promote web\n$/,
    );
  });

  it("roll back to a numbered version", async () => {
    await using agent = await withUpdate(
      "revision=1&rollback=3&version=12",
      "rollback_paused",
      "rollback paused",
    );
    const { code } = await kvorum(["service", "rollback", "--to", "3", "web"], { env: agent.env });
    assert.equal(code, 1);
    assert.equal(agent.requests.length, 4);
  });
});
