import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { encodeError, explain } from "../../../src/model/index.ts";
import {
  type ServiceSpec,
  serviceSpecSchema,
  type TaskRow,
} from "../../../src/model/workload/index.ts";
import { applyService } from "../../../src/orchestrator/control/apply/services.ts";
import { runTransaction } from "../../../src/orchestrator/control/transaction.ts";
import { evictTask, omitStoreMetadata } from "../../../src/orchestrator/plan/index.ts";
import { VersionedRoutingTable } from "../../../src/orchestrator/routing/routing-table.ts";
import { judgeUnhealthyTask } from "../../../src/orchestrator/unhealthy-tasks.ts";
import type { Behaviour } from "./support/fake-node.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const Owner = { FrontEnd: "compose", Kind: "project", Name: "shop" } as const;
const TaskTemplate = { ForceUpdate: 0, ContainerSpec: { Image: "web:1" } };
const PORT = {
  Protocol: "tcp",
  TargetPort: 80,
  PublishedPort: 80,
  PublishMode: "ingress",
} as const;

/** Starts the Compose service `web` on n1. */
async function startWeb(
  behaviour: Partial<Behaviour> = {},
  spec: Partial<ServiceSpec> = {},
): Promise<FakeSwarm> {
  const swarm = new FakeSwarm({ behaviour });
  swarm.addCluster();
  swarm.addNode("n1");
  swarm.addService("web", { Owner, EndpointSpec: { Ports: [PORT] }, ...spec });
  await swarm.run(600);
  return swarm;
}

function editTasks(swarm: FakeSwarm, edit: (task: TaskRow) => TaskRow): void {
  for (const task of swarm.tasks("web"))
    swarm.write([{ table: "tasks", seen: undefined, put: omitStoreMetadata(edit(task)) }]);
}

describe("the last backend", () => {
  function listBackends(swarm: FakeSwarm, table = new VersionedRoutingTable()): string[] {
    table.applyView(swarm.view);
    const { services } = table.since(0, { partial: true, extended: true });
    return services.flatMap(({ tasks }) => tasks.map(({ nodeId }) => nodeId));
  }

  async function loseAgent(swarm: FakeSwarm): Promise<void> {
    Object.assign(swarm.nodes.get("n1") ?? assert.fail(), { connected: false });
    swarm.setMemberStatus("n1", "failed");
    await swarm.run(1_000);
    assert.equal(swarm.view.nodes.get("n1")?.status.state, "down");
  }

  it("keeps its traffic without its agent until another is ready", async () => {
    let mayStart = false;
    await using swarm = await startWeb({ starts: ({ nodeId }) => nodeId === "n1" || mayStart });
    const table = new VersionedRoutingTable();
    table.applyView(swarm.view);
    swarm.addNode("n2");
    await loseAgent(swarm);
    assert.deepEqual(listBackends(swarm, table), ["n1"]);
    mayStart = true;
    await swarm.run(300);
    assert.deepEqual(listBackends(swarm, table), ["n2"]);
  });

  it("loses its traffic when a user gives it up", async () => {
    await using swarm = await startWeb();
    await loseAgent(swarm);
    editTasks(swarm, (task) => evictTask(task, swarm.clock.wall()));
    assert.deepEqual(listBackends(swarm), []);
  });

  it("loses its traffic when its container exits", async () => {
    await using swarm = await startWeb();
    const exit = { ready: false, ...encodeError(explain("exit-unconfirmed")) };
    editTasks(swarm, (task) => ({ ...task, status: { ...task.status, ...exit } }));
    assert.deepEqual(listBackends(swarm), []);
  });
});

describe("unhealthy replicas", () => {
  const Mode = { Replicated: { Replicas: 3 } };
  const judge = (swarm: FakeSwarm): string[] =>
    swarm
      .tasks("web")
      .toSorted((a, b) => a.slot - b.slot)
      .map(({ id }) => judgeUnhealthyTask(swarm.view, id));

  it("are spared while an indirect dependency is down", async () => {
    await using swarm = await startWeb({}, { Mode });
    swarm.addService("db");
    swarm.addService("api", { DependsOn: [{ Service: "db", Condition: "started" }] });
    swarm.setService("web", { DependsOn: [{ Service: "api", Condition: "started" }] });
    await swarm.run(1_500);
    assert.deepEqual(judge(swarm), ["confirm", "confirm", "confirm"]);
    swarm.setService("db", { Suspended: true });
    await swarm.run(300);
    assert.deepEqual(judge(swarm), ["spare", "spare", "spare"]);
  });

  it("are spared, except for the first, while none is healthy", async () => {
    await using swarm = await startWeb({ ready: () => false }, { Mode });
    assert.deepEqual(judge(swarm), ["confirm", "spare", "spare"]);
  });
});

describe("a working Compose task", () => {
  for (const Condition of ["any", "none"] as const)
    it(`with restart condition ${Condition} stays on a drained node until another can run it`, async () => {
      await using swarm = await startWeb(
        {},
        { TaskTemplate: { ...TaskTemplate, RestartPolicy: { Condition } } },
      );
      swarm.setNode("n1", { Availability: "drain" });
      await swarm.run(600);
      assert.deepEqual(swarm.running("web"), ["1@n1"]);
      swarm.addNode("n2");
      await swarm.run(1_500);
      assert.deepEqual(swarm.running("web"), ["1@n2"]);
    });

  it("keeps its host port and reservation until its successor has the image", async () => {
    const Resources = { Reservations: { NanoCPUs: 3e9, MemoryBytes: 0 } };
    await using swarm = await startWeb(
      { prepares: ({ spec }) => spec.ContainerSpec?.Image !== "typo" },
      {
        TaskTemplate: { ...TaskTemplate, Resources },
        EndpointSpec: { Ports: [{ ...PORT, PublishMode: "host" }] },
      },
    );
    const node = swarm.nodes.get("n1") ?? assert.fail();
    const original = node.running;
    swarm.setImage("web", "typo");
    await swarm.run(1_000);
    assert.deepEqual(node.running, original);
    swarm.setImage("web", "web:2");
    await swarm.run(1_000, () => assert.ok(node.running.length <= 1));
    assert.deepEqual(swarm.images("web"), ["web:2"]);
  });
});

it("starts a Compose service at once when it is applied during its restart backoff", async () => {
  let canPull = false;
  await using swarm = await startWeb(
    { prepares: () => canPull },
    { TaskTemplate, EndpointSpec: {} },
  );
  canPull = true;
  await swarm.run(600);
  assert.deepEqual(swarm.running("web"), []);
  const row = swarm.service("web");
  const spec = serviceSpecSchema(row.spec, "spec");
  await runTransaction(swarm.context, undefined, (tx) => applyService(tx, spec, row));
  await swarm.run(600);
  assert.deepEqual(swarm.running("web"), ["1@n1"]);
});
