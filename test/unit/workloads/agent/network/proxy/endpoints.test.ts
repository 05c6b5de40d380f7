import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { describe, it } from "node:test";
import { parseCidrs } from "../../../../../../src/lib/util/net/subnet.ts";
import { Scope } from "../../../../../../src/lib/util/scope.ts";
import { EndpointDnsResolver } from "../../../../../../src/workloads/agent/network/proxy/endpoint-dns.ts";
import { isClientAllowed } from "../../../../../../src/workloads/agent/network/proxy/route.ts";
import { freeLoopback } from "../../../../../support/addresses.ts";
import { TestDns } from "../../../../../support/dns/servers.ts";
import { cannotRun, HAS_LOOPBACK_RANGE, LOOPBACK_RANGE } from "../../../../../support/missing.ts";
import { until } from "../../../../../support/until.ts";
import { PublishedService } from "./published-service.ts";
import { buildEndpoint, buildTask, TestRouter } from "./test-router.ts";

describe("endpoints on a node", () => {
  it("resolve under cluster.local as in Kubernetes", async () => {
    const names = new EndpointDnsResolver({ work: true });
    assert.equal(names.find("web.shop.svc.cluster.local"), undefined, "the domain is unused");
    const networks = [{ networkId: "pods", addresses: [], aliases: [] }];
    const tasks = [
      buildTask("db-0", "10.244.0.2", 5432),
      { ...buildTask("db-1", "10.244.0.3", 5432), networks },
    ];
    for (const endpoint of [
      buildEndpoint("web.shop", [], { address: "10.96.0.5" }),
      buildEndpoint("db.shop", tasks),
      buildEndpoint("mail.shop", [], { externalName: "mail.example.com." }),
      buildEndpoint("www.shop", [], { externalName: "web.shop.svc.cluster.local" }),
    ])
      names.update(undefined, endpoint);
    const clientZone = {
      find: (name: string) => names.find(name),
      resolveExternal: async () => ["192.0.2.7"],
    };
    await using dns = await TestDns.start({}, { udpAnswerLimit: 100 }, { clientZone });
    const resolver = new Resolver();
    resolver.setServers([`127.0.0.1:${dns.port}`]);
    const full = (name: string): string => `${name}.svc.cluster.local`;
    for (const [name, addresses] of Object.entries({
      "WEB.shop": ["10.96.0.5"],
      "db.shop": ["10.244.0.2", "10.244.0.3"],
      "db-1.db.shop": ["10.244.0.3"],
      "10-244-0-2.db.shop": ["10.244.0.2"],
      "mail.shop": ["192.0.2.7"],
      "www.shop": ["10.96.0.5"],
    }))
      assert.deepEqual((await resolver.resolve4(full(name))).sort(), addresses, name);
    const listTargets = async (name: string): Promise<readonly string[]> =>
      (await resolver.resolveSrv(full(name))).map((one) => `${one.name}:${one.port}`).sort();
    assert.deepEqual(await listTargets("_http._tcp.web.shop"), [`${full("web.shop")}:80`]);
    assert.deepEqual(
      await listTargets("_http._tcp.db.shop"),
      tasks.map(({ name }) => `${full(`${name}.db.shop`)}:5432`),
    );
    assert.deepEqual(await resolver.resolveCname(full("mail.shop")), ["mail.example.com"]);
    assert.deepEqual(await resolver.resolvePtr("3.0.244.10.in-addr.arpa"), [full("db-1.db.shop")]);
    assert.deepEqual(await resolver.resolvePtr("5.0.96.10.in-addr.arpa"), [full("web.shop")]);
    assert.equal(names.find("2.0.244.10.in-addr.arpa"), undefined, "a node's address");
    await assert.rejects(resolver.resolve6(full("web.shop")), { code: "ENODATA" });
    for (const name of [full("db-2.db.shop"), full("example.com.shop"), "web.cluster.local"])
      await assert.rejects(resolver.resolve4(name), { code: "ENOTFOUND" });
    await assert.rejects(resolver.resolve4("example.com"), { code: "EREFUSED" });
  });

  it("route a client to one task with session affinity, and only to local tasks when local-only is set", async (t) => {
    if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
    await using service = await PublishedService.create();
    const tasks = await Promise.all(
      ["a", "b"].map((id) => service.task(id, (socket) => socket.end(id))),
    );
    const collect = async (details: { isSticky?: true; isLocalOnly?: true }): Promise<number> => {
      service.setTasks(tasks, buildEndpoint("s1", [], { published: [8080], ...details }));
      await service.setTasksAndWait(tasks);
      await service.open();
      const seen = new Set<string>();
      for (let count = 0; count < 4; count++) seen.add(await service.roundTrip(""));
      return seen.size;
    };
    for (const task of tasks.slice(1)) task.info = { ...task.info, nodeId: "n2" };
    assert.equal(await collect({}), 2);
    assert.equal(await collect({ isSticky: true }), 1);
    assert.equal(await collect({ isLocalOnly: true }), 1);
  });
});

describe("a port with source ranges", () => {
  it("serves only TCP clients in its current ranges", async (t) => {
    if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
    await using service = await PublishedService.create();
    const tasks = [await service.task("a", (socket) => socket.end("a"))];
    const [first, second] = [service.host, service.host.replace(/1$/, "2")];
    const isServed = (localAddress: string): Promise<boolean> =>
      new Promise((resolve) => {
        const socket = connect({ host: service.host, port: 8080, localAddress });
        socket.on("data", () => resolve(true)).on("error", () => resolve(false));
      });
    for (const allowed of [first, second]) {
      const restrictedPorts = [{ TargetPort: 80, PublishedPort: 8080, Allow: [`${allowed}/32`] }];
      service.setTasks(tasks, buildEndpoint("s1", [], { restrictedPorts }));
      await service.setTasksAndWait(tasks);
      for (const client of [first, second])
        assert.equal(await isServed(client), client === allowed);
    }
  });

  it("forwards only the datagrams of clients in its ranges", async (t) => {
    if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
    await using scope = new Scope();
    const prefix = await freeLoopback();
    const bind = async (host: number) => {
      const socket = createSocket("udp4").bind(0, `${prefix}.${host}`);
      scope.defer(() => void socket.close());
      await once(socket, "listening");
      return socket;
    };
    const [server, friend, stranger] = [await bind(1), await bind(2), await bind(3)];
    const received: string[] = [];
    server.on("message", (bytes) => received.push(String(bytes)));
    const port = { Protocol: "udp", TargetPort: 80 } as const;
    const ports = [{ ...port, PublishedPort: server.address().port }];
    const task = { ...buildTask("a", `${prefix}.1`, 0), ports };
    const restrictedPorts = [{ ...port, PublishedPort: 8080, Allow: [`${prefix}.2/32`] }];
    const node = new TestRouter(scope, `${prefix}.1`);
    await node.set([buildEndpoint("dns", [task], { restrictedPorts })]);
    await new Promise((resolve) => stranger.send("stranger", 8080, `${prefix}.1`, resolve));
    friend.send("friend", 8080, `${prefix}.1`);
    await until("a datagram arrives", () => received.length > 0);
    assert.deepEqual(received, ["friend"]);
  });

  it("compares a client with the ranges of its own IP version", () => {
    const clients = ["10.0.0.1", "::ffff:10.0.0.1", "::ffff:11.0.0.1", "fd00::1", ""];
    const admit = (range: string) =>
      clients.filter((client) => isClientAllowed(parseCidrs([range]), client));
    assert.deepEqual(admit("10.0.0.0/8"), ["10.0.0.1", "::ffff:10.0.0.1"]);
    assert.deepEqual(admit("::/0"), ["fd00::1"]);
  });
});

it("an endpoint does not get a port of the agent, even while it is free", async (t) => {
  if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
  await using scope = new Scope();
  const node = new TestRouter(scope, `${await freeLoopback()}.1`, { agentPorts: [8500] });
  await node.set([buildEndpoint("thief", [], { published: [8500, 8501] })]);
  await node.waitForLog("port 8500 is reserved for the agent");
  await node.waitForLog("Opened a published port: port=8501/tcp");
  assert(!node.log.some((line) => /Opened.*8500/.test(line)));
});

it("an endpoint listens on the node's address if its port is taken on the usual one", async (t) => {
  if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
  await using scope = new Scope();
  const prefix = await freeLoopback();
  const stub = createServer().listen(5353, `${prefix}.1`);
  scope.defer(() => void stub.close());
  await once(stub, "listening");
  const node = new TestRouter(scope, `${prefix}.1`, { nodeAddress: `${prefix}.2` });
  await node.set([buildEndpoint("dns", [], { published: [5353] })]);
  await node.waitForLog("Opened a published port: port=5353/tcp");
  const client = connect(5353, `${prefix}.2`);
  await once(client, "connect");
  client.destroy();
});

it("a service gets the port of an optional listener, but no other port of the agent", async (t) => {
  if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
  await using scope = new Scope();
  const reserved = { agentPorts: [8500], optionalAgentPorts: [6443] };
  const node = new TestRouter(scope, `${await freeLoopback()}.1`, reserved);
  const { endpoint: _endpoint, ...service } = buildEndpoint("web", [], { published: [8500, 6443] });
  await node.set([service]);
  await node.waitForLog("port 8500 is reserved for the agent");
  await node.waitForLog("Opened a published port: port=6443/tcp");
});

it("a published port with a host address listens only on that address", async (t) => {
  if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
  const prefix = await freeLoopback();
  const port = { PublishedPort: 8080, TargetPort: 80, HostIp: `${prefix}.2` };
  await using service = await PublishedService.create({ host: `${prefix}.1`, published: port });
  await service.setTasksAndWait([
    await service.task("a", (socket) => socket.resume().end("HTTP/1.0 200 OK\r\n\r\na")),
  ]);
  await until("the port responds", () =>
    fetch(`http://${prefix}.2:8080`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  await assert.rejects(service.roundTrip(""), { code: "ECONNREFUSED" });
});
