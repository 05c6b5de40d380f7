import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { runAllSteps } from "../../../../src/lib/util/steps.ts";
import { encodeError, explain, SAFE_TO_REPEAT } from "../../../../src/model/index.ts";
import {
  type ServiceSpec,
  serviceSpecSchema,
  type TaskRow,
  type WorkloadChange,
} from "../../../../src/model/workload/index.ts";
import { applyService } from "../../../../src/workloads/orchestrator/control/apply/services.ts";
import { runTransaction } from "../../../../src/workloads/orchestrator/control/transaction.ts";
import { evictTask, omitStoreMetadata } from "../../../../src/workloads/orchestrator/plan/index.ts";
import {
  getServiceStatus,
  ServiceTaskCounter,
} from "../../../../src/workloads/orchestrator/queries/task-counts.ts";
import { VersionedRoutingTable } from "../../../../src/workloads/orchestrator/routing/routing-table.ts";
import { judgeUnhealthyTask } from "../../../../src/workloads/orchestrator/unhealthy-tasks.ts";
import type { Behaviour } from "./support/fake-node.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";
import { VolumeSwarm } from "./support/volume-swarm.ts";
import { budget, createSwarm, listActive, template, updateConfig } from "./support/workloads.ts";

const Owner = { FrontEnd: "compose", Kind: "project", Name: "shop" } as const;
const TaskTemplate = { ForceUpdate: 0, ContainerSpec: { Image: "web:1" } };
const START_FIRST = updateConfig({ Order: "start-first" });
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
    const { services } = table.since(0);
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

  it("stops only after the nodes know that its service was removed", async () => {
    await using swarm = await startWeb();
    const table = new VersionedRoutingTable();
    table.applyView(swarm.view);
    const { version } = table;
    const { id, serviceId } = swarm.tasks("web")[0] ?? assert.fail();
    swarm.write([{ table: "services", seen: undefined, delete: serviceId }]);
    table.applyView(swarm.view);
    assert(table.retire(id) > version);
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

  it("stays if its node stops meeting a constraint during a drain", async () => {
    await using swarm = createSwarm(1);
    const Labels = { disk: "ssd" };
    const Placement = { Constraints: ["node.labels.disk==ssd"] };
    swarm.setNode("n1", { Labels });
    swarm.addService("web", { Owner, TaskTemplate: template({ Placement }) });
    await swarm.run(1_000);
    for (const Availability of ["drain", "active"] as const) {
      swarm.setNode("n1", { Availability, Labels: {} });
      await swarm.run(600);
      assert.deepEqual(swarm.running("web"), ["1@n1"]);
    }
    swarm.addNode("n2");
    swarm.setNode("n2", { Labels });
    await swarm.run(1_500);
    assert.deepEqual(swarm.running("web"), ["1@n2"]);
  });

  it("stays if its successor needs a volume on a drained node", async () => {
    await using swarm = new VolumeSwarm();
    const Mounts = [{ Type: "volume", Source: "data", Target: "/data" }] as const;
    const withData = template({ ContainerSpec: { Image: "app:2", Mounts } });
    swarm.addCluster();
    swarm.addNode("n1");
    swarm.addService("db", { Owner, TaskTemplate: withData });
    await swarm.run(1_000);
    swarm.addNode("n2");
    swarm.setNode("n1", { Availability: "drain" });
    swarm.addService("web", { Owner, TaskTemplate: template() });
    await swarm.run(1_000);
    swarm.setService("web", { TaskTemplate: withData });
    await swarm.run(1_000);
    assert.deepEqual(swarm.images("web"), ["app:1"]);
  });
});

describe("a working task on a full node", () => {
  const limits: Readonly<Record<string, Partial<ServiceSpec>>> = {
    "host port": { EndpointSpec: { Ports: [{ ...PORT, PublishMode: "host" }] } },
    reservation: { TaskTemplate: template({ Resources: { Reservations: { NanoCPUs: 3e9 } } }) },
  };
  const services: Readonly<Record<string, Partial<ServiceSpec>>> = {
    "stop-first Compose": { Owner },
    "start-first Compose": { Owner, UpdateConfig: START_FIRST },
    "start-first Swarm": { UpdateConfig: START_FIRST },
    "global Swarm": { Mode: { Global: {} } },
  };
  for (const [limit, needs] of Object.entries(limits))
    for (const [kind, service] of Object.entries(services))
      it(`of a ${kind} service keeps its ${limit} until its successor has the image`, async () => {
        await using swarm = createSwarm(1, {
          ready: () => undefined,
          startMs: 0,
          stopMs: 200,
          prepares: ({ spec }) => spec.ContainerSpec?.Image !== "typo",
        });
        swarm.addService("web", { ...service, ...needs });
        await swarm.run(300);
        const node = swarm.nodes.get("n1") ?? assert.fail();
        const [original] = node.running;
        swarm.setImage("web", "typo");
        await swarm.run(500);
        assert.deepEqual(node.running, [original]);
        swarm.setImage("web", "web:2");
        await swarm.run(700, () => assert.ok(node.running.length <= 1));
        assert.deepEqual(swarm.images("web"), ["web:2"]);
      });
});

describe("a Deployment's pod on a drained node", () => {
  const deployment = {
    Owner: { FrontEnd: "kubernetes", Kind: "Deployment", Name: "web" },
    UpdateConfig: budget(1, 0),
  } as const;

  it("runs until another node can run it", async () => {
    await using swarm = await startWeb({}, deployment);
    swarm.setNode("n1", { Availability: "drain" });
    await swarm.run(400);
    assert.deepEqual(swarm.running("web"), ["1@n1"]);
    swarm.addNode("n2");
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("web"), ["1@n2"]);
  });
});

describe("a start-first update that supersedes another", () => {
  it("adds no task while the stop of the superseded one conflicts", async () => {
    let conflicts = 0;
    let mostTasks = 0;
    const outdateFirstStop = (change: WorkloadChange): WorkloadChange => {
      mostTasks = Math.max(mostTasks, listActive(swarm, "web").length);
      const isStop =
        change.table === "tasks" && "put" in change && change.put.desiredState === "shutdown";
      return isStop && conflicts++ === 0 ? { ...change, seen: 1 } : change;
    };
    await using swarm = new FakeSwarm({ tamper: (changes) => changes.map(outdateFirstStop) });
    swarm.addNode("n1");
    swarm.addService("web", { UpdateConfig: START_FIRST });
    await swarm.run(500);
    swarm.setImage("web", "web:2");
    await swarm.run(100);
    swarm.setImage("web", "web:3");
    await swarm.run(600);
    assert.equal(mostTasks, 2);
    assert.deepEqual(swarm.images("web"), ["web:3"]);
  });

  it("keeps only one of two tasks that are ready", async () => {
    await using swarm = createSwarm(1, { ready: () => undefined });
    swarm.addService("web", { UpdateConfig: START_FIRST });
    await swarm.run(500);
    swarm.setImage("web", "web:2");
    await swarm.run(100);
    editTasks(swarm, (task) => ({ ...task, status: { ...task.status, state: "running" } }));
    swarm.setImage("web", "web:3");
    await swarm.run(100);
    assert.equal(listActive(swarm, "web").length, 2);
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
  await runTransaction(swarm.context, SAFE_TO_REPEAT, undefined, (tx) =>
    applyService(tx, spec, row),
  );
  await swarm.run(600);
  assert.deepEqual(swarm.running("web"), ["1@n1"]);
});

it("does not count a task that is stopping as a running replica", async () => {
  await using swarm = createSwarm(1, { stopMs: 5_000 });
  swarm.addService("web", { TaskTemplate: template() });
  await swarm.run(1_000);
  swarm.setImage("web", "app:2");
  await swarm.run(1_000);
  assert.ok(swarm.tasks("web").some(({ status }) => status.state === "running" && status.ready));
  const counts = runAllSteps(new ServiceTaskCounter().count(swarm.view));
  assert.equal(getServiceStatus(counts, swarm.service("web")).RunningTasks, 0);
});
