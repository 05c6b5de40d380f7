import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type {
  ServiceRoutingInfo,
  TaskRoutingInfo,
} from "../../../../../../src/model/workload/index.ts";
import { ServiceNameResolver } from "../../../../../../src/workloads/agent/network/proxy/service-names.ts";

type Attachment = readonly [networkId: string, address: string, ...aliases: string[]];

function task(id: string, ...attachments: readonly Attachment[]): TaskRoutingInfo {
  const networks = attachments.map(([networkId, address, ...aliases]) => ({
    networkId,
    aliases,
    addresses: [`${address}/24`],
  }));
  return {
    id,
    name: `web.1.${id}`,
    hostname: `host-${id}`,
    nodeId: "n1",
    host: "10.0.0.1",
    ports: [],
    networks,
  };
}

function service(
  id: string,
  name: string,
  ...tasks: readonly TaskRoutingInfo[]
): ServiceRoutingInfo {
  return {
    id,
    name,
    labels: {},
    ports: [],
    virtualIps: [{ networkId: "front", address: "10.1.0.2/24" }],
    tasks,
  };
}

describe("ServiceNameResolver", () => {
  it("resolves Swarm services, but not Kubernetes workloads, as NAME.cluster.local", () => {
    const names = new ServiceNameResolver();
    names.update("s1", service("s1", "web", task("a", ["front", "10.1.0.3"])));
    names.update("s2", {
      ...service("s2", "db", task("b", ["front", "10.1.0.4"])),
      runsPods: true,
    });
    const find = (name: string) => names.find(name, "10.1.0.9");
    assert.deepEqual(
      ["Web.cluster.local", "web.svc.cluster.local", "db.cluster.local", "db"].map(find),
      [["10.1.0.3"], undefined, undefined, ["10.1.0.4"]],
    );
  });

  it("resolves a Compose service without tasks, and resolves it to itself for its own task", () => {
    const names = new ServiceNameResolver({ work: true });
    const aliases = [{ networkId: "front", names: ["web", "Site"] }];
    names.update("s1", { ...service("s1", "shop_web"), aliases });
    names.update("s2", service("s2", "api"));
    names.clients = [
      { ...task("a", ["front", "10.1.0.3", "web", "Site"]), serviceId: "s1" },
      { ...task("b", ["front", "10.1.0.4"]), serviceId: "s2" },
      { ...task("c", ["front", "10.1.0.4", "web"]), serviceId: "s1", status: { state: "failed" } },
    ];
    for (const name of ["web", "site", "shop_web"]) {
      assert.deepEqual(names.find(name, "10.1.0.4"), ["10.1.0.2"]);
      assert.deepEqual(names.find(name, "10.1.0.3"), ["10.1.0.3"]);
    }
    assert.deepEqual(names.find("api", "10.1.0.4"), ["10.1.0.2"], "Swarm answers the virtual IP");
    names.update("s1", undefined);
    assert.equal(names.find("web", "10.1.0.4"), undefined);
  });

  it("answers from one network, and prefers the client's project even while it has no task", () => {
    const names = new ServiceNameResolver();
    const addDatabase = (project: string, networkId: string, ...addresses: string[]): void => {
      const tasks = addresses.map((address) => task(project, [networkId, address, "db"]));
      const aliases = [{ networkId, names: ["db"] }];
      names.update(project, { ...service(project, `${project}_db`, ...tasks), project, aliases });
    };
    addDatabase("wiki", "front", "10.1.0.3");
    addDatabase("live", "own", "10.2.0.3");
    names.update("app", { ...service("app", "live_app"), project: "live" });
    names.clients = [
      { ...task("a", ["front", "10.1.0.8"], ["own", "10.2.0.8"]), serviceId: "app" },
      task("proxy", ["front", "10.1.0.9"], ["own", "10.2.0.9"]),
    ];
    assert.deepEqual(names.find("db", "10.1.0.8"), ["10.2.0.3"]);
    assert.deepEqual(names.find("wiki_db", "10.1.0.8"), ["10.1.0.3"]);
    assert.deepEqual(names.find("db", "10.2.0.9"), ["10.1.0.3"]);
    addDatabase("live", "own");
    assert.deepEqual(names.find("db", "10.1.0.8"), []);
  });

  it("does not resolve the host name that a pod has chosen", () => {
    const names = new ServiceNameResolver();
    const pod = { ...task("a", ["front", "10.1.0.3"]), hostname: "vault.service.consul" };
    names.update("s1", { ...service("s1", "web-shop", pod), runsPods: true });
    const find = (name: string) => names.find(name, "10.1.0.9");
    assert.deepEqual([pod.hostname, "web-shop"].map(find), [undefined, ["10.1.0.3"]]);
  });

  it("resolves service names, aliases and task names on networks shared with the client", () => {
    const names = new ServiceNameResolver();
    names.update(
      "s1",
      service(
        "s1",
        "Web",
        task("a", ["front", "10.1.0.3", "www"], ["back", "10.2.0.3"]),
        task("b", ["front", "10.1.0.4", "www"]),
      ),
    );
    names.clients = [
      task("x", ["front", "10.1.0.9"]),
      task("y", ["back", "10.2.0.9"]),
      task("z", ["other", "10.3.0.9"]),
    ];

    const table: readonly (readonly [
      name: string,
      client: string,
      found: readonly string[] | undefined,
    ])[] = [
      ["web", "10.1.0.9", ["10.1.0.3", "10.1.0.4"]],
      ["TASKS.web", "10.1.0.9", ["10.1.0.3", "10.1.0.4"]],
      ["www", "10.1.0.9", ["10.1.0.3", "10.1.0.4"]],
      ["web.1.a", "10.1.0.9", ["10.1.0.3"]],
      ["host-b", "10.1.0.9", ["10.1.0.4"]],
      ["web", "10.2.0.9", ["10.2.0.3"]],
      ["www", "10.2.0.9", []],
      ["web", "10.3.0.9", undefined],
      ["nosuch", "10.1.0.9", undefined],
      // a standalone container, identified by its subnet
      ["web", "10.1.0.77", ["10.1.0.3", "10.1.0.4"]],
      ["web", "10.4.0.1", undefined],
    ];
    for (const [name, client, found] of table)
      assert.deepEqual(names.find(name, client), found, `${name} for ${client}`);
  });

  it("returns the same results after incremental updates as after a single full update [slow]", () => {
    const [a, b, c] = [
      task("a", ["front", "10.1.0.3", "www"]),
      task("b", ["front", "10.1.0.4", "www"]),
      task("c", ["front", "10.1.0.5", "api"]),
    ];
    const lists = [
      [],
      [a],
      [b],
      [a, b],
      [b, a],
      [a, c],
      [a, b, c],
      [c, b],
      [task("a", ["front", "10.1.0.6", "api"]), b],
    ];
    const resolveAfter = (...steps: readonly (readonly TaskRoutingInfo[])[]): unknown => {
      const names = new ServiceNameResolver();
      for (const tasks of steps) names.update("s1", service("s1", "web", ...tasks));
      return ["web", "www", "api", "host-a", "web.1.b", "host-c"].map((name) =>
        names.find(name, "10.1.0.9"),
      );
    };
    for (const first of lists)
      for (const second of lists)
        for (const last of lists)
          assert.deepEqual(resolveAfter(first, second, last), resolveAfter(last));
  });

  it("resolves service names and aliases to the virtual IP when available, and task names to tasks", () => {
    const balance = { work: true };
    const names = new ServiceNameResolver(balance);
    names.update(
      "s1",
      service(
        "s1",
        "web",
        task("a", ["front", "10.1.0.3", "www"], ["back", "10.2.0.3"]),
        task("b", ["front", "10.1.0.4", "www"]),
      ),
    );
    names.update("s2", {
      ...service("s2", "turns", task("c", ["front", "10.1.0.5", "www"])),
      virtualIps: [],
    });
    names.clients = [task("x", ["front", "10.1.0.9"])];
    const found = (name: string): readonly string[] | undefined => names.find(name, "10.1.0.9");
    assert.deepEqual(
      [found("web"), found("tasks.web"), found("web.1.a")],
      [["10.1.0.2"], ["10.1.0.3", "10.1.0.4"], ["10.1.0.3"]],
    );
    assert.deepEqual(
      [found("www"), found("tasks.www"), found("turns")],
      [["10.1.0.2", "10.1.0.5"], ["10.1.0.3", "10.1.0.4", "10.1.0.5"], ["10.1.0.5"]],
    );
    balance.work = false;
    assert.deepEqual(found("web"), ["10.1.0.3", "10.1.0.4"]);
  });

  it("removes a task name when its last task is removed, and a service name when the service is removed", () => {
    const names = new ServiceNameResolver();
    names.clients = [task("x", ["front", "10.1.0.9"])];
    names.update("s1", service("s1", "web", task("a", ["front", "10.1.0.3", "www"])));
    names.update("s1", service("s1", "web"));
    assert.deepEqual(
      [names.find("web", "10.1.0.9"), names.find("www", "10.1.0.9")],
      [[], undefined],
    );
    names.update("s1", undefined);
    assert.equal(names.find("web", "10.1.0.9"), undefined);
  });

  it("resolves standalone containers on any node for clients on the same network", () => {
    const names = new ServiceNameResolver();
    names.clients = [
      task("x", ["front", "10.1.0.9"], ["back", "10.2.0.9"]),
      task("y", ["other", "10.3.0.9"]),
    ];
    names.networks = [
      {
        id: "front",
        containers: [
          { nodeId: "n2", address: "10.1.0.5/24", names: ["Guest", "visitor"] },
          { nodeId: "n2", address: "10.1.0.6/24" },
          { nodeId: "n1", address: "10.9.0.2/24" },
        ],
      },
      { id: "back", containers: [{ nodeId: "n3", address: "10.2.0.5/24", names: ["guest"] }] },
    ];
    names.clear(); // The table is cleared like this when the leader sends a full update.
    names.update("s1", service("s1", "web", task("a", ["front", "10.1.0.3", "visitor"])));
    const table: readonly (readonly [
      name: string,
      client: string,
      found: readonly string[] | undefined,
    ])[] = [
      ["guest", "10.1.0.9", ["10.1.0.5"]],
      ["VISITOR", "10.1.0.9", ["10.1.0.5", "10.1.0.3"]],
      ["guest", "10.2.0.77", ["10.2.0.5"]], // the client is a standalone container too
      ["web", "10.9.0.2", ["10.1.0.3"]], // the only container in another subnet of the network
      ["guest", "10.3.0.9", undefined],
      ["tasks.guest", "10.1.0.9", undefined],
    ];
    for (const [name, client, found] of table)
      assert.deepEqual(names.find(name, client), found, `${name} for ${client}`);
    names.networks = [];
    assert.equal(names.find("guest", "10.1.0.9"), undefined);
  });
});
