import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { getSerfHealth, holdKey, isHeld, QUICK_GOSSIP } from "../../support/catalog.ts";
import { Cluster, RAFT_MULTIPLIER } from "../../support/cluster.ts";
import { queryDns } from "../../support/dns/client.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const SETTINGS = {
  ...QUICK_GOSSIP,
  performance: { raft_multiplier: RAFT_MULTIPLIER, leave_drain_time: "100ms" },
};

describe("a client agent", { timeout: 400_000 }, () => {
  let cluster: Cluster;
  let client: ServerProcess;
  let directory: string;

  before(async () => {
    // The tests kill servers one at a time. Disable dead server cleanup, so that a server that
    // restarts slowly is still a voter when the next server is killed.
    cluster = await Cluster.form({
      servers: 3,
      config: { ...SETTINGS, autopilot: { cleanup_dead_servers: false } },
    });
    directory = createTempDirectory("client");
    client = new ServerProcess({
      program: PROGRAM,
      name: "c1",
      address: `${await freeLoopback()}.1`,
      directory: join(directory, "c1"),
      config: { ...SETTINGS, server: false },
    });
  });
  after(async () => {
    await client.kill();
    await cluster[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  it("returns 500 until it has joined a server, like Consul 1.8.7", async () => {
    client.start(["-retry-join=127.0.0.254", "-retry-interval=1s"]);
    const response = await until("the client responds", () =>
      client.api.request("GET", "/v1/kv/formed"),
    );
    assert.equal(response.status, 500);
    assert.equal(response.body.toString(), "No known Consul servers");
    const [first] = cluster.servers;
    assert.equal(
      (await client.api.request("PUT", `/v1/agent/join/${first?.address ?? ""}`)).status,
      200,
    );
    await until(
      "the client can read a key",
      async () => (await client.api.get("formed")) === "yes",
    );
  });

  it("appears in the catalog without services and owns the sessions created through it", async () => {
    await until(
      "the client is passing",
      async () => (await getSerfHealth(client)).get("c1") === "passing",
    );
    const services = (await client.api.json("GET", "/v1/catalog/node/c1")) as {
      readonly Services: object;
    };
    assert.deepEqual(Object.keys(services.Services), []);
    await holdKey(client, "held/client");
    const sessions = (await client.api.json("GET", "/v1/session/node/c1")) as readonly object[];
    assert.equal(sessions.length, 1);
  });

  it("resolves DNS names through the servers and returns NXDOMAIN for unknown datacenters", async () => {
    const requested = (text: string) =>
      queryDns({ server: client.address, port: 8600, text }, 20_000);
    const servers = cluster.servers.map(({ address }) => `consul.service.consul 0 IN A ${address}`);
    await until(
      "DNS returns all servers",
      async () =>
        (await requested("A consul.service.consul"))?.answer.join() === servers.sort().join(),
    );
    // Each query goes to an arbitrary server, which may lag behind the others.
    await until(
      "DNS returns all name servers",
      async () => (await requested("NS consul"))?.answer.length === 3,
    );
    assert.deepEqual((await requested("A c1.node.consul"))?.answer, [
      `c1.node.consul 0 IN A ${client.address}`,
    ]);
    const reverse = `${client.address.split(".").reverse().join(".")}.in-addr.arpa`;
    assert.deepEqual((await requested(`PTR ${reverse}`))?.answer, [
      `${reverse} 0 IN PTR c1.node.dc1.consul`,
    ]);
    assert.equal(
      (
        await client.api.request("POST", "/v1/query", {
          body: JSON.stringify({ Name: "servers", Service: { Service: "consul" } }),
        })
      ).status,
      200,
    );
    await until(
      "the query finds all servers",
      async () => (await requested("A servers.query.consul"))?.answer.length === 3,
    );
    for (const name of [
      "nobody.query",
      "nobody.service",
      "nobody.node",
      "c1.node.dc7",
      "consul.service.dc7",
    ])
      assert.equal((await requested(`A ${name}.consul`))?.head, "NXDOMAIN qr aa rd", name);
  });

  it("forwards writes, stale and consistent reads, blocking queries and snapshots", async () => {
    assert.equal(await client.api.put("by/client", "1"), true);
    for (const mode of ["", "consistent"])
      assert.equal(await client.api.get("by/client", mode), "1");
    await until(
      "a stale read returns the value",
      async () => (await client.api.get("by/client", "stale")) === "1",
    );
    const before = await client.api.requestWithRetry("GET", "/v1/kv/by/client");
    const waiting = client.api.request(
      "GET",
      `/v1/kv/by/client?raw&index=${String(before.headers["x-consul-index"])}&wait=10m`,
      { timeoutMs: 60_000 },
    );
    await cluster.servers[0]?.api.put("by/client", "2");
    assert.equal((await waiting).body.toString(), "2");
    const saved = await client.api.request("GET", "/v1/snapshot");
    assert.equal(saved.status, 200);
    await client.api.put("by/client", "3");
    assert.equal(
      (await client.api.request("PUT", "/v1/snapshot", { body: saved.body })).status,
      200,
    );
    assert.equal(await client.api.get("by/client"), "2");
  });

  it("fails over to another server, including blocking queries, when its server is killed", async () => {
    for (const victim of cluster.servers) {
      const before = await client.api.requestWithRetry("GET", "/v1/kv/by/client");
      const waiting = client.api.request(
        "GET",
        `/v1/kv/by/client?raw&index=${String(before.headers["x-consul-index"])}&wait=10m`,
        { timeoutMs: 120_000 },
      );
      await victim.kill();
      await until("a write succeeds", () => client.api.put("by/client", victim.name));
      assert.equal((await waiting).body.toString(), victim.name);
      victim.start();
      await cluster.waitForVoters();
    }
  });

  it("is marked critical and loses its sessions when killed, and is deregistered when it leaves", async () => {
    const [first] = cluster.servers;
    assert(first !== undefined);
    await holdKey(client, "held/again");
    await client.kill();
    await until(
      "the client is critical",
      async () => (await getSerfHealth(first)).get("c1") === "critical",
    );
    assert.equal(await isHeld(first, "held/again"), false);
    const starts = (): number => client.process.log().split("Client started").length;
    const before = starts();
    client.start();
    await until(
      "the client rejoins automatically",
      async () => (await getSerfHealth(first)).get("c1") === "passing",
    );
    // Wait for startup to complete before sending the signal, because the client rejoins the gossip
    // pool before it installs its signal handlers.
    await until("the client has installed its signal handlers", () => starts() > before);
    assert.equal(await client.stop(), 0);
    await until("the client is deregistered", async () => !(await getSerfHealth(first)).has("c1"));
  });
});
