import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import type { SharedNetworks } from "../../../../src/agent/tasks/ports.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { JsonObject } from "../../../../src/lib/util/json.ts";
import { type NetworkRow, taskName } from "../../../../src/model/index.ts";
import { removeFolder, scratchFolder } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";
import { MockEngine } from "./mock-engine.ts";
import { TestNode } from "./node.ts";
import { Servers, task } from "./servers.ts";

describe("tasks as containers", () => {
  const folder = scratchFolder("engine");
  after(() => removeFolder(folder));

  it("are started side by side, with as few requests as possible", async () => {
    await using engine = await MockEngine.start(folder);
    engine.together = 20;
    const servers = new Servers();
    await using _node = new TestNode(servers, { engine: engine.url, folder });
    const tasks = Array.from({ length: 20 }, () => task({ Image: "a" }));
    for (const one of tasks) servers.assign(one);
    for (const { id } of tasks) await servers.reached(id, "running");
    await until("they are watched", () => engine.calls.filter((call) => call === "GET * json").length >= 40);
    const counts = Object.fromEntries(["POST create", "POST * start", "GET * json"].map((call) => [call, engine.calls.filter((one) => one === call).length]));
    assert.deepEqual(counts, { "POST create": 20, "POST * start": 20, "GET * json": 40 });
  });

  it("are replaced at once when they die, whatever the catalog does", async () => {
    await using engine = await MockEngine.start(folder);
    const servers = new Servers();
    await using node = new TestNode(servers, { engine: engine.url, folder });
    let release = (): void => undefined;
    node.onDeregister = () => new Promise<void>((resolve) => (release = resolve));
    const one = task({ Image: "a" });
    servers.assign(one);
    await servers.reached(one.id, "running");
    engine.exit(taskName(one), 3);
    assert.equal((await servers.reached(one.id, "failed")).error, "task: non-zero exit (3)");
    assert(node.registered.has(one.id));
    release();
    await until("it is out of the catalog", () => !node.registered.has(one.id));
  });

  it("leave no address behind on a shared network when they end while the agent is away", async () => {
    await using engine = await MockEngine.start(folder);
    const Containers = { c1: { Name: "guest", IPv4Address: "10.0.1.5/24" } };
    engine.networks = [{ Name: "app", Id: "e1", Labels: { "io.kvorum.network.id": "app0" }, Containers }];
    const kept: unknown[] = [];
    const sharedNetworks: SharedNetworks = {
      nameServers: [],
      settingsOf: () => assert.fail("the engine has it"),
      adopt: async () => undefined,
      expect: () => undefined,
      nameAttached: async () => undefined,
      keepAddresses: async (id, addresses) => void kept.push([id, ...addresses]),
      onAttachable: (listener) => void setTimeout(listener, 50, [{ id: "app0", spec: { Name: "app", Driver: "overlay" } } as NetworkRow]),
    };
    await using _node = new TestNode(new Servers(), { engine: engine.url, folder, sharedNetworks });
    await until("they are compared", () => kept.length > 0);
    assert.deepEqual(kept, [["app0", "10.0.1.5"]]);
  });

  it("share their networks with other containers, whose names are told when they join, and again when they come back", async () => {
    await using engine = await MockEngine.start(folder);
    const label = { "io.kvorum.network.id": "app0" };
    engine.networks = [{ Name: "app", Id: "e1", Labels: label }];
    const container = (id: string, Labels: Readonly<Record<string, string>>, Networks: JsonObject): JsonObject => ({
      Id: id,
      Names: [`/other/${id}`, `/${id}-name`],
      Labels,
      NetworkSettings: { Networks },
    });
    const app = (address: string): JsonObject => ({ app: { IPAddress: address, Aliases: ["www", "c1"] } });
    engine.others = [
      container("c1", {}, { ...app("10.0.1.5"), bridge: { IPAddress: "172.17.0.2", Aliases: [] } }),
      container("c2", { "com.docker.swarm.task.id": "t1" }, app("10.0.1.6")),
      container("c3", {}, { bridge: { IPAddress: "172.17.0.3", Aliases: [] } }),
    ];
    const told: unknown[] = [];
    let away = true;
    const sharedNetworks: SharedNetworks = {
      nameServers: [],
      settingsOf: () => assert.fail("the engine has it"),
      adopt: async () => undefined,
      expect: () => undefined,
      keepAddresses: async () => undefined,
      nameAttached: async (...what) => {
        if (away) throw new KvorumError("unavailable", "no leader");
        told.push(what);
      },
      onAttachable: () => undefined,
    };
    await using _node = new TestNode(new Servers(), { engine: engine.url, folder, sharedNetworks });
    const looks = (): number => engine.calls.filter((call) => call === "GET json").length;
    await until("it has been tried", () => looks() > 1);
    away = false;
    await until("they are told", () => told.length > 0);
    assert.deepEqual(told, [["app0", "10.0.1.5", ["c1-name", "www", "c1"]]]);
    const joins = (id: string, timeNano: number): void =>
      engine.tell({ Type: "network", Action: "connect", Actor: { ID: "e1", Attributes: { container: id } }, timeNano });
    joins("c2", 1);
    joins("c1", 2);
    await until("one is told again", () => told.length > 1);
    engine.tell({ Type: "container", Action: "start", Actor: { ID: "c1", Attributes: { name: "c1-name" } }, timeNano: 3 });
    await until("and once more", () => told.length > 2);
    assert.deepEqual([told[1], told[2]], [told[0], told[0]]);
  });

  it("are never started a second time by an agent that was started anew", async () => {
    await using engine = await MockEngine.start(folder);
    const servers = new Servers();
    const one = task({ Image: "a" });
    servers.assign(one);
    {
      await using _node = new TestNode(servers, { engine: engine.url, folder });
      await servers.reached(one.id, "running");
    }
    engine.exit(taskName(one), 0);
    servers.tasks.set(one.id, { ...one, status: { ...one.status, state: "starting" } }); // its last report was lost
    await using _node = new TestNode(servers, { engine: engine.url, folder });
    await servers.reached(one.id, "complete");
    assert.equal(engine.calls.filter((call) => call === "POST * start").length, 1);
  });
});
