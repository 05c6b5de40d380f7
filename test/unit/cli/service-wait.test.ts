import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { kvorum, ScriptedAgent } from "./support.ts";

const ID = "a".repeat(25);
const TASKS = `GET /v1/engine/tasks?filters=${encodeURIComponent(JSON.stringify({ service: [ID], "_up-to-date": ["true"] }))}`;
const TEMPLATE = { ContainerSpec: { Image: "app:1" } };
const RUN_1 = { JobIteration: { Index: 1 } };

interface Poll {
  readonly service: object;
  readonly tasks: readonly object[];
  /** Additional requests expected during this poll, with their responses. */
  readonly more?: Readonly<Record<string, unknown>>;
}

/** Runs `service update` against a fake agent that returns the scripted poll results in order. */
async function update(spec: object, polls: readonly Poll[]) {
  const service = {
    ID,
    Version: { Index: 12 },
    Spec: { Name: "app", TaskTemplate: TEMPLATE, ...spec },
  };
  const script = [
    {
      request: "GET /v1/engine/services/app?insertDefaults=false",
      answer: JSON.stringify(service),
    },
    {
      request: `POST /v1/engine/services/${ID}/update?registryAuthFrom=spec&version=12`,
      answer: "{}",
    },
    ...polls.flatMap((poll) => [
      {
        request: `GET /v1/engine/services/${ID}`,
        answer: JSON.stringify({ ...service, ...poll.service }),
      },
      { request: TASKS, answer: JSON.stringify(poll.tasks) },
      ...Object.entries(poll.more ?? {}).map(([request, response]) => ({
        request,
        answer: `${JSON.stringify(response)}\n`,
      })),
    ]),
  ];
  await using agent = await ScriptedAgent.start(script);
  const result = await kvorum(["service", "update", "--label-add", "a=1", "app"], {
    env: agent.env,
  });
  assert.equal(agent.requests.length, script.length);
  return result;
}

describe("waiting for a service", () => {
  const failed = {
    ...RUN_1,
    Slot: 1,
    CreatedAt: "1",
    DesiredState: "shutdown",
    Status: { State: "failed", Err: "task: non-zero exit (3)" },
  };

  it("fails when a job has failed and will not restart", async () => {
    const { code, err } = await update({ Mode: { ReplicatedJob: {} } }, [
      { service: { JobStatus: RUN_1 }, tasks: [failed] },
    ]);
    assert.deepEqual([code, err], [1, "job failed: task: non-zero exit (3)\n"]);
  });

  it("succeeds when a global job completes after a retry, while another node is down", async () => {
    const complete = {
      ...failed,
      Slot: 0,
      NodeID: "n1",
      CreatedAt: "2",
      DesiredState: "complete",
      Status: { State: "complete" },
    };
    const tasks = [
      { ...failed, Slot: 0, NodeID: "n1" },
      complete,
      { ...complete, NodeID: "n2", Status: { State: "running" } },
    ];
    const nodes = [
      { ID: "n1", Status: { State: "ready" } },
      { ID: "n2", Status: { State: "down" } },
    ];
    const { code, out } = await update({ Mode: { GlobalJob: {} } }, [
      { service: { JobStatus: RUN_1 }, tasks, more: { "GET /v1/engine/nodes": nodes } },
    ]);
    assert.equal(code, 0);
    assert.match(out, /1 out of 1 complete/);
  });

  it("returns immediately if the update does not trigger a new job run", async () => {
    const { code } = await update({ Mode: { ReplicatedJob: {} } }, [
      { service: { JobStatus: { JobIteration: {} } }, tasks: [] },
    ]);
    assert.equal(code, 0);
  });

  it("does not report convergence while the update is in progress", async () => {
    const tasks = [{ Slot: 1, DesiredState: "running", Status: { State: "running" } }];
    const polls = ["updating", "paused"].map((State) => ({
      service: { UpdateStatus: { State } },
      tasks,
    }));
    const { code } = await update(
      { Mode: { Replicated: { Replicas: 1 } }, UpdateConfig: { Monitor: 0 } },
      polls,
    );
    assert.equal(code, 1);
  });

  it("prints a repeated task error once, with the task's last log lines", async () => {
    const tasks = ["t1", "t2"].map((ID) => ({ ...failed, ID }));
    const more = { "GET /v1/engine/tasks/t1/logs?stderr=1&stdout=1&tail=5": "no such file" };
    const running = { Slot: 1, DesiredState: "running", Status: { State: "running" } };
    const { err } = await update(
      { Mode: { Replicated: { Replicas: 1 } }, UpdateConfig: { Monitor: 0 } },
      [
        { service: {}, tasks, more },
        { service: {}, tasks: [...tasks, running] },
      ],
    );
    assert.equal(err, 'task failed: non-zero exit (3)\n  | "no such file"\n');
  });

  it("recognizes an update that is paused after its canaries, regardless of the status message", async () => {
    const more = {
      [`GET /v1/engine/swarm/why?kind=service&name=${ID}`]: { awaitsPromotion: true },
    };
    const poll = {
      service: { UpdateStatus: { State: "paused", Message: "reworded" } },
      tasks: [],
      more,
    };
    const { code, out } = await update(
      { Mode: { Replicated: { Replicas: 2 } }, Labels: { "kvorum.update.canary": "1" } },
      [poll],
    );
    assert.equal(code, 0);
    assert.match(out, /kvorum service promote app/);
  });
});

describe("service release", () => {
  it("passes the slot and the node, and prints the new binding", async () => {
    const response = JSON.stringify({ released: [{ slot: "db.2", from: "n1", to: "n3" }] });
    await using agent = await ScriptedAgent.start([
      { request: "POST /v1/engine/services/db/release?node=n3&slot=2", answer: response },
    ]);
    const { code, out } = await kvorum(["service", "release", "--node", "n3", "db.2"], {
      env: agent.env,
    });
    assert.deepEqual([code, out], [0, "db.2 bound to n3\n"]);
  });
});
