import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Client } from "../../../src/index.ts";
import { Cluster } from "../../support/cluster.ts";
import { removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";

describe("the library's helpers", { concurrency: 2 }, () => {
  it("serve the last known instances, and recover when the agent returns empty", async () => {
    await using cluster = await Cluster.form({ servers: 1 });
    const server = await cluster.leader();
    using client = new Client({ address: `${server.address}:8500` });
    await using _web = await client.register({ Name: "web", Port: 80 }, { ttlMs: 6_000 });
    await using web = await client.resolve("web");
    await until("the instance is healthy", () => web.instances.length === 1);

    await server.kill();
    await until("the resolver notices", () => web.error !== undefined);
    assert.equal(web.pick()?.address, server.address);
    const elected = client.elect("leader");

    removeDirectory(server.dataDirectory);
    server.start(["-bootstrap"]);
    await until("the instance is back", () => web.error === undefined && web.pick()?.port === 80);
    await using leadership = await elected;
    assert.equal(leadership.lost.aborted, false);
  });

  it("resolve a service without a quorum", async () => {
    await using cluster = await Cluster.form({ servers: 2 });
    const server = await cluster.leader();
    using client = new Client({ address: `${server.address}:8500` });
    await client.catalog.register({ Node: "n", Address: "192.0.2.1", Service: { Service: "db" } });
    await cluster.servers.find((each) => each !== server)?.kill();
    await until("there is no leader", async () => (await client.status.leader()) === undefined);
    await using db = await client.resolve("db");
    assert.equal(db.pick()?.address, "192.0.2.1");
  });

  it("keep a new instance healthy through a crash of the agent", async () => {
    await using cluster = await Cluster.form({ servers: 1 });
    const server = await cluster.leader();
    using client = new Client({ address: `${server.address}:8500` });
    await using _web = await client.register({ Name: "web" }, { ttlMs: 600_000 });
    await server.kill();
    server.start(["-bootstrap"]);
    const readCheck = async () => (await client.agent.checks())["heartbeat:web"];
    assert.equal((await until("the agent is back", readCheck)).Status, "passing");
  });

  it("report a lost semaphore slot before it is reassigned, if the agent hangs", async () => {
    await using cluster = await Cluster.form({ servers: 3 });
    const server = await cluster.leader();
    const hanging = cluster.running.find((each) => each !== server);
    assert(hanging);
    using client = new Client({ address: `${server.address}:8500` });
    using stranded = new Client({ address: `${hanging.address}:8500` });
    await using _first = await client.lock("pool", { limit: 2 });
    await using second = await until("it has a slot", () => stranded.lock("pool", { limit: 2 }));
    hanging.freeze();
    // With one server frozen, a pause of another costs the leader its quorum for a moment.
    await using _third = await until("a slot is free", () => client.lock("pool", { limit: 2 }));
    const wasLost = second.lost.aborted;
    hanging.thaw();
    assert.equal(wasLost, true);
  });

  it("report lost leadership while the agent does not respond", async () => {
    await using cluster = await Cluster.form({ servers: 1 });
    const server = await cluster.leader();
    using client = new Client({ address: `${server.address}:8500` });
    await using leadership = await client.elect("leader");
    server.freeze();
    await until("leadership is reported as lost", () => leadership.lost.aborted);
    server.thaw();
  });
});
