import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  getRouteLabelError,
  parseRoutesFromLabels,
  type RoutingTableUpdate,
  type ServiceEndpointSpec,
  type TaskRow,
  type TaskSpec,
} from "../../../../src/model/workload/index.ts";
import { describeSecretOrConfigUsage } from "../../../../src/workloads/orchestrator/control/secrets-configs.ts";
import { warnAboutMissingRouteSecrets } from "../../../../src/workloads/orchestrator/control/services/labels.ts";
import { omitStoreMetadata } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { RoutingTablePublisher } from "../../../../src/workloads/orchestrator/routing/routing-publisher.ts";
import { VersionedRoutingTable } from "../../../../src/workloads/orchestrator/routing/routing-table.ts";
import { SERVER_CERT, SERVER_KEY } from "../../../support/tls.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

/**
 * Creates a swarm that runs the services `blue` and `green` in the namespace `shop`. A third
 * service, `other`, has the same labels but is in a different namespace.
 */
async function createSwarm(): Promise<FakeSwarm> {
  const swarm = new FakeSwarm();
  swarm.addCluster();
  swarm.addNode("n1");
  const ports = [{ Protocol: "tcp", TargetPort: 80, PublishedPort: 8080 }] as const;
  swarm.addService("blue", { EndpointSpec: { Ports: ports } });
  for (const name of ["green", "other"]) swarm.addService(name);
  await swarm.run(2_000);
  for (const [name, Namespace, Port] of [
    ["blue", "shop", 81],
    ["green", "shop", 82],
    ["other", "lab", 83],
  ] as const) {
    const ContainerSpec = {
      Image: "web",
      Ports: [{ Name: "http", Protocol: "tcp", Port }],
    } as const;
    const spec: TaskSpec = { ForceUpdate: 0, Namespace, Labels: { app: "web" }, ContainerSpec };
    changeTask(swarm, name, () => ({ spec }));
  }
  return swarm;
}

function changeTask(
  swarm: FakeSwarm,
  name: string,
  change: (task: TaskRow) => Partial<TaskRow>,
): void {
  for (const task of swarm.tasks(name))
    swarm.write([
      { table: "tasks", seen: undefined, put: { ...omitStoreMetadata(task), ...change(task) } },
    ]);
}

function putEndpoint(swarm: FakeSwarm, change: Partial<ServiceEndpointSpec> = {}): void {
  const spec: ServiceEndpointSpec = {
    Name: "web.shop",
    Labels: {},
    Namespace: "shop",
    Selector: { app: "web" },
    Ports: [{ Name: "www", Protocol: "tcp", Port: 80, TargetPort: "http" }],
    ...change,
  };
  swarm.write([{ table: "endpoints", seen: undefined, put: { id: "e1", spec } }]);
}

describe("endpoints and routes in the routing table", () => {
  it("select ready tasks from several services and resolve a named port for each task", async () => {
    await using swarm = await createSwarm();
    const table = new VersionedRoutingTable();
    const listTasks = (id: string) => {
      table.applyView(swarm.view);
      return table.since(0).services.find((one) => one.id === id)?.tasks ?? [];
    };
    const listPorts = () =>
      listTasks("e1")
        .map(({ ports }) => ports[0]?.PublishedPort)
        .sort();
    const setReady = (ready: boolean): void =>
      changeTask(swarm, "blue", ({ status }) => ({ status: { ...status, ready } }));
    putEndpoint(swarm);
    assert.deepEqual(listPorts(), [81, 82]);
    setReady(false);
    assert.deepEqual([listPorts(), listTasks("blue").length], [[82], 0]);
    setReady(true);
    assert.deepEqual([listPorts(), listTasks("blue").length], [[81, 82], 1]);
    setReady(false);
    putEndpoint(swarm, { IncludeNotReady: true });
    assert.deepEqual(listPorts(), [81, 82]);
    assert.equal(table.retire(swarm.tasks("green")[0]?.id ?? ""), table.version);
    assert.deepEqual(listPorts(), [81]);
    putEndpoint(swarm, { Selector: { app: "db" } });
    assert.deepEqual(listPorts(), []);
  });

  it("include routes from both route objects and labels, and send private keys only to cluster members", async () => {
    await using swarm = await createSwarm();
    putEndpoint(swarm);
    const publisher = new RoutingTablePublisher(swarm.context);
    const poll = (nodeId: string, seen: string): Promise<RoutingTableUpdate> =>
      publisher.changes({ nodeId, seen, busy: [], waitMs: 0 });
    const { seen } = await poll("n1", "");
    const Backend = { Kind: "endpoint", Name: "web.shop", Port: "www" } as const;
    const Rules = [{ Host: "Shop.test", Path: "/", Match: "prefix", Backend }] as const;
    const Data = Buffer.from(`password\n${SERVER_KEY}\n${SERVER_CERT}`).toString("base64");
    swarm.write([
      { table: "routes", seen: 0, put: { id: "r1", spec: { Name: "r", Labels: {}, Rules } } },
      { table: "secrets", seen: 0, put: { id: "s1", spec: { Name: "pem", Labels: {}, Data } } },
    ]);
    swarm.addService("api", {
      Labels: { "kvorum.route": "a.test/v1:90", "kvorum.route.tls": "pem" },
    });
    const changes = await poll("n1", seen);
    assert.deepEqual(
      changes.services.map(({ id }) => id),
      ["api"],
    );
    assert.deepEqual(changes.ingress, {
      needsTls: true,
      routes: [
        { host: "shop.test", path: "/", match: "prefix", backend: { id: "e1", port: 80 } },
        { host: "a.test", path: "/v1", match: "prefix", backend: { id: "api", port: 90 } },
      ],
      certificates: [
        { name: "pem", hosts: ["a.test"], certificate: SERVER_CERT.trim(), key: SERVER_KEY.trim() },
      ],
    });
    assert.deepEqual((await poll("removed", "")).ingress?.certificates, []);
    assert.equal((await poll("n1", changes.seen)).ingress, undefined);
  });
});

it("parses the routes in the route label and names an invalid route in the error", () => {
  assert.deepEqual(parseRoutesFromLabels({ "kvorum.route": "Shop.test:80, *.a.test/x:81,/y:82" }), [
    { host: "shop.test", path: "/", port: 80 },
    { host: "*.a.test", path: "/x", port: 81 },
    { host: "", path: "/y", port: 82 },
  ]);
  for (const text of ["shop.test", "http://shop.test:80", "shop.test:70000"])
    assert(getRouteLabelError({ "kvorum.route": `:80,${text}` })?.includes(`"${text}"`), text);
  assert.match(getRouteLabelError({ "kvorum.route": " " }) ?? "", /expected/);
});

it("allows the removal of a route's secret, and warns while the secret is missing", async () => {
  await using swarm = new FakeSwarm();
  swarm.addCluster();
  swarm.addService("api", { Labels: { "kvorum.route": ":90", "kvorum.route.tls": "pem" } });
  const row = { id: "s1", createIndex: 1, modifyIndex: 1, createdAt: 0, updatedAt: 0 };
  const spec = { Name: "pem", Labels: {}, Data: "" };
  const Owner = { FrontEnd: "compose", Kind: "project", Name: "shop" } as const;
  const owned = { ...row, spec: { ...spec, Owner } };
  assert.equal(describeSecretOrConfigUsage(swarm.view, "secret", owned), undefined);
  const warnings = warnAboutMissingRouteSecrets(swarm.view, swarm.service("api").spec);
  assert.match(warnings.join(), /Secret pem of label kvorum.route.tls does not exist/);
});

it("publishes each route's target port on the node when a task has no network", async () => {
  await using swarm = new FakeSwarm();
  swarm.addCluster();
  swarm.addNode("n1");
  swarm.addService("api", { Labels: { "kvorum.route": "a.test:90,b.test:90" } });
  await swarm.run(2_000);
  assert.deepEqual(
    swarm.tasks("api").map(({ ports }) => ports),
    [[{ Protocol: "tcp", TargetPort: 90, PublishMode: "ingress" }]],
  );
});

it("the routing table lists a task's backend ports until the task has ended", async () => {
  const swarm = await createSwarm();
  const table = new VersionedRoutingTable();
  const ports = [{ Protocol: "tcp", TargetPort: 80, PublishedPort: 40_000 }] as const;
  const listChanges = (state: TaskRow["status"]["state"]) => {
    const since = state === "starting" ? 0 : table.version;
    changeTask(swarm, "blue", ({ status }) => ({ status: { ...status, state, ports } }));
    table.applyView(swarm.view);
    const { taskPorts = [], removed } = table.since(since);
    assert.deepEqual(removed, []);
    return taskPorts.map((task) => task.ports);
  };
  assert.deepEqual(listChanges("starting"), [ports]);
  assert.deepEqual(listChanges("running"), []);
  assert.deepEqual(listChanges("shutdown"), [[]]);
});

it("lists a route's previous port only for outdated tasks, and only under the same restrictions", async () => {
  await using swarm = new FakeSwarm();
  swarm.addCluster();
  swarm.addNode("n1");
  const allow = { "kvorum.route.allow": "10.0.0.0/8" };
  swarm.addService("api", { Labels: { "kvorum.route": ":80", ...allow } });
  await swarm.run(2_000);
  const table = new VersionedRoutingTable();
  table.applyView(swarm.view);
  const update = (labels: object) => {
    swarm.setService("api", {
      Labels: { "kvorum.route": ":90", ...labels },
      TaskTemplate: { ForceUpdate: 1 },
    });
    table.applyView(swarm.view);
    return table.since(0).services[0]?.tasks.map((task) => task.previousRoutePorts);
  };
  assert.deepEqual(update(allow), [[{ port: 90, previous: 80 }]]);
  assert.deepEqual(update({}), [undefined]);
});

it("announces a restore, and drains the tasks that it has erased", async () => {
  await using swarm = await createSwarm();
  const table = new VersionedRoutingTable();
  table.applyView(swarm.view);
  const { version } = table;
  const { id } = swarm.tasks("blue")[0] ?? assert.fail();
  swarm.write([{ table: "tasks", seen: undefined, delete: id }]);
  table.markRestore(7);
  table.applyView(swarm.view);
  assert.equal(table.since(version).ingress?.restoreIndex, 7);
  assert(table.retire(id) > version);
});
