import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import type { JsonObject } from "../../../../../src/lib/util/json.ts";
import { buildTaskName, type NetworkRow } from "../../../../../src/model/workload/index.ts";
import type { OverlayNetworkProvider } from "../../../../../src/workloads/agent/tasks/interfaces.ts";
import { createTempDirectory, removeDirectory } from "../../../../support/processes.ts";
import { until } from "../../../../support/until.ts";
import { MockEngine } from "./mock-engine.ts";
import { TestNode } from "./node.ts";
import { FakeServers, task } from "./servers.ts";

describe("container tasks", () => {
  const directory = createTempDirectory("engine");
  after(() => removeDirectory(directory));

  it("starts containers concurrently with a minimal number of requests [slow]", async () => {
    await using engine = await MockEngine.start(directory);
    engine.together = 20;
    const servers = new FakeServers();
    await using _node = new TestNode(servers, { engine: engine.url, directory });
    const tasks = Array.from({ length: 20 }, () => task({ Image: "a" }));
    for (const one of tasks) servers.assign(one);
    for (const { id } of tasks) await servers.reached(id, "running");
    await until(
      "all containers are inspected",
      () => engine.calls.filter((call) => call === "GET * json").length >= 40,
    );
    const counts = Object.fromEntries(
      ["POST create", "POST * start", "GET * json"].map((call) => [
        call,
        engine.calls.filter((one) => one === call).length,
      ]),
    );
    assert.deepEqual(counts, { "POST create": 20, "POST * start": 20, "GET * json": 40 });
  });

  it("reports an exit immediately, without waiting for deregistration", async () => {
    await using engine = await MockEngine.start(directory);
    const servers = new FakeServers();
    await using node = new TestNode(servers, { engine: engine.url, directory });
    let release = (): void => undefined;
    node.onDeregister = () => new Promise<void>((resolve) => (release = resolve));
    const one = task({ Image: "a" });
    servers.assign(one);
    await servers.reached(one.id, "running");
    engine.exit(buildTaskName(one), 3);
    assert.equal((await servers.reached(one.id, "failed")).error, "task: non-zero exit (3)");
    assert(node.registered.has(one.id));
    release();
    await until("the task is deregistered", () => !node.registered.has(one.id));
  });

  it("releases the overlay addresses of containers that exited while the agent was stopped", async () => {
    await using engine = await MockEngine.start(directory);
    const Containers = { c1: { Name: "guest", IPv4Address: "10.0.1.5/24" } };
    engine.networks = [
      { Name: "app", Id: "e1", Labels: { "io.kvorum.network.id": "app0" }, Containers },
    ];
    const retained: unknown[] = [];
    const sharedNetworks: OverlayNetworkProvider = {
      nameServers: [],
      getDriverSettings: () => assert.fail("the network already exists"),
      adopt: async () => undefined,
      expect: () => undefined,
      nameAttached: async () => undefined,
      confine: async () => undefined,
      admitPod: async () => undefined,
      keepAddresses: async (id, addresses) => void retained.push([id, ...addresses]),
      onAttachable: (listener) =>
        void setTimeout(listener, 50, [
          { id: "app0", spec: { Name: "app", Driver: "overlay" } } as NetworkRow,
        ]),
    };
    await using _node = new TestNode(new FakeServers(), {
      engine: engine.url,
      directory,
      sharedNetworks,
    });
    await until("the addresses are reported", () => retained.length > 0);
    assert.deepEqual(retained, [["app0", "10.0.1.5"]]);
  });

  it("reports the names of standalone containers each time they join a network", async () => {
    await using engine = await MockEngine.start(directory);
    const label = { "io.kvorum.network.id": "app0" };
    engine.networks = [{ Name: "app", Id: "e1", Labels: label }];
    const container = (
      id: string,
      Labels: Readonly<Record<string, string>>,
      Networks: JsonObject,
    ): JsonObject => ({
      Id: id,
      Names: [`/other/${id}`, `/${id}-name`],
      Labels,
      NetworkSettings: { Networks },
    });
    const app = (address: string): JsonObject => ({
      app: { IPAddress: address, Aliases: ["www", "c1"] },
    });
    engine.others = [
      container("c1", {}, { ...app("10.0.1.5"), bridge: { IPAddress: "172.17.0.2", Aliases: [] } }),
      container("c2", { "com.docker.swarm.task.id": "t1" }, app("10.0.1.6")),
      container("c3", {}, { bridge: { IPAddress: "172.17.0.3", Aliases: [] } }),
    ];
    const reported: unknown[] = [];
    let isUnavailable = true;
    const sharedNetworks: OverlayNetworkProvider = {
      nameServers: [],
      getDriverSettings: () => assert.fail("the network already exists"),
      adopt: async () => undefined,
      expect: () => undefined,
      confine: async () => undefined,
      admitPod: async () => undefined,
      keepAddresses: async () => undefined,
      nameAttached: async (...what) => {
        if (isUnavailable) throw new KvorumError("unavailable", "no leader");
        reported.push(what);
      },
      onAttachable: () => undefined,
    };
    await using _node = new TestNode(new FakeServers(), {
      engine: engine.url,
      directory,
      sharedNetworks,
    });
    const countListCalls = (): number => engine.calls.filter((call) => call === "GET json").length;
    await until("a report was attempted", () => countListCalls() > 1);
    isUnavailable = false;
    await until("the names are reported", () => reported.length > 0);
    assert.deepEqual(reported, [["app0", "10.0.1.5", ["c1-name", "www", "c1"]]]);
    const joins = (id: string, timeNano: number): void =>
      engine.emit({
        Type: "network",
        Action: "connect",
        Actor: { ID: "e1", Attributes: { container: id } },
        timeNano,
      });
    joins("c2", 1);
    joins("c1", 2);
    await until("the names are reported after a reconnect", () => reported.length > 1);
    engine.emit({
      Type: "container",
      Action: "start",
      Actor: { ID: "c1", Attributes: { name: "c1-name" } },
      timeNano: 3,
    });
    await until("the names are reported after a restart", () => reported.length > 2);
    assert.deepEqual([reported[1], reported[2]], [reported[0], reported[0]]);
  });

  it("does not start a container again after an agent restart", async () => {
    await using engine = await MockEngine.start(directory);
    const servers = new FakeServers();
    const one = task({ Image: "a" });
    servers.assign(one);
    {
      await using _node = new TestNode(servers, { engine: engine.url, directory });
      await servers.reached(one.id, "running");
    }
    engine.exit(buildTaskName(one), 0);
    // Simulate a lost status report.
    servers.tasks.set(one.id, { ...one, status: { ...one.status, state: "starting" } });
    await using _node = new TestNode(servers, { engine: engine.url, directory });
    await servers.reached(one.id, "complete");
    assert.equal(engine.calls.filter((call) => call === "POST * start").length, 1);
  });
});
