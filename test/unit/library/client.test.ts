import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { type Agent, type Client, startAgent } from "../../../src/index.ts";
import { until } from "../../support/until.ts";

describe("the typed client", () => {
  let agent: Agent;
  let client: Client;
  before(async () => {
    agent = await startAgent();
    client = agent.client();
  });
  after(() => agent[Symbol.asyncDispose]());

  it("registers a service whose ID needs escaping, and follows its health", async () => {
    const ID = "db/1 ?é";
    const Checks = [{ CheckID: ID, TTL: "1h" }];
    await client.agent.registerService({ Name: "db", ID, Port: 5432, Tags: ["a", "b"], Checks });
    assert.equal((await client.agent.services())[ID]?.Port, 5432);
    await until("the catalog has it", async () => (await client.catalog.service("db")).value[0]);
    const critical = await client.health.service("db", { passing: true });
    assert.deepEqual(critical.value, []);

    const changed = client.health.service("db", { passing: true, index: critical.index });
    await client.agent.updateCheck(ID, { Status: "passing" });
    assert.equal((await changed).value[0]?.Service.ID, ID);
    assert.deepEqual((await client.catalog.services()).value["db"], ["a", "b"]);
    assert.deepEqual((await client.health.service("db", { tags: ["a", "c"] })).value, []);

    await client.agent.setMaintenance(true, { serviceId: ID, reason: "repair" });
    assert(Object.values(await client.agent.checks()).some(({ Notes }) => Notes === "repair"));
    await client.agent.deregisterService(ID);
    assert.equal((await client.agent.services())[ID], undefined);
  });

  it("registers, filters and removes an external node", async () => {
    const Checks = [{ CheckID: "ping", Name: "ping", Status: "warning" }] as const;
    await client.catalog.register({ Node: "far", Address: "192.0.2.1", Checks });
    const { value } = await client.catalog.nodes({ filter: 'Node == "far"', consistent: true });
    assert.deepEqual(
      value.map(({ Address }) => Address),
      ["192.0.2.1"],
    );
    assert.deepEqual(
      (await client.health.state("warning")).value,
      (await client.health.node("far")).value,
    );
    await client.catalog.deregister({ Node: "far" });
    assert.deepEqual((await client.health.node("far")).value, []);
    assert.deepEqual(await client.catalog.datacenters(), ["dc1"]);
    assert.equal((await client.agent.members())[0]?.Name, agent.name);
  });

  it("refuses a value that is neither a string nor bytes, and keeps the key", async () => {
    await client.kv.put("typed", "kept");
    for (const value of [1, { a: 1 }, null])
      await assert.rejects(client.kv.put("typed", value as never), { code: "bad-request" });
    assert.equal((await client.kv.get("typed")).value?.value.toString(), "kept");
  });

  it("reports an ended session as a value", async () => {
    const id = await until("the node is registered", () => client.sessions.create({ TTL: "1h" }));
    assert.equal(await client.sessions.renew(id), true);
    assert.deepEqual((await client.sessions.list()).value, [(await client.sessions.get(id)).value]);
    await client.sessions.destroy(id);
    assert.equal(await client.sessions.renew(id), false);
    assert.equal((await client.sessions.get(id)).value, undefined);
  });

  it("commits a transaction with binary values, or names the step that failed", async () => {
    const create = { verb: "cas", key: "t", index: 0, value: Buffer.of(0, 255) } as const;
    const first = await client.transaction([
      { ...create, flags: 2n ** 63n },
      { verb: "get", key: "t" },
    ]);
    assert(first.committed);
    assert.deepEqual([first.entries[1]?.value, first.entries[1]?.flags], [create.value, 2n ** 63n]);
    const second = await client.transaction([{ verb: "set", key: "u", value: "" }, create]);
    assert.deepEqual(second.committed || second.errors.map(({ operation }) => operation), [1]);
    assert.equal((await client.kv.get("u")).value, undefined);
  });

  it("names the key when an election finds a value that is not a lock", async () => {
    await client.kv.put("plain", "x");
    await assert.rejects(client.elect("plain"), /plain was not written by a lock/);
  });

  it("loses no update when concurrent callers move a value between two keys", async () => {
    const transfer = () =>
      client.update(async (keys) => {
        keys.put("from", String(Number((await keys.get("from")) ?? 0) - 1));
        keys.put("to", String(Number((await keys.get("to")) ?? 0) + 1));
        return Number(await keys.get("to"));
      });
    const totals = await Promise.all(Array.from({ length: 8 }, transfer));
    assert.deepEqual(totals.sort(), [1, 2, 3, 4, 5, 6, 7, 8]);
    assert.equal(String((await client.kv.get("from")).value?.value), "-8");
  });

  it("runs an update again if it threw after reading two versions of the keys", async () => {
    const set = (value: string) =>
      client.transaction(["x", "y"].map((key) => ({ verb: "set", key, value })));
    await set("old");
    const value = await client.update(async (keys) => {
      const x = String(await keys.get("x"));
      if (x === "old") await set("new");
      assert.equal(String(await keys.get("y")), x);
      return x;
    });
    assert.equal(value, "new");
  });

  it("rejects a write that checks the session of a former leader", async () => {
    const leadership = await client.elect("fenced");
    const fence = { verb: "check-session", key: "fenced", session: leadership.session } as const;
    assert.equal((await client.transaction([fence])).committed, true);
    await leadership[Symbol.asyncDispose]();
    await using _successor = await client.elect("fenced");
    assert.equal((await client.transaction([fence])).committed, false);
  });

  it("writes nothing if an update throws", async () => {
    const failing = client.update((keys) => {
      keys.put("unwritten", "x");
      throw new Error("no funds");
    });
    await assert.rejects(failing, /no funds/);
    assert.equal((await client.kv.get("unwritten")).value, undefined);
  });

  it("reports each leader of an election, and its absence", async () => {
    const leaders = client.watchLeader("observed");
    assert.deepEqual(await leaders.next(), { value: undefined, done: false });
    const leadership = await client.elect("observed", { value: "a:80" });
    assert.equal((await leaders.next()).value, "a:80");
    await leadership[Symbol.asyncDispose]();
    assert.deepEqual(await leaders.next(), { value: undefined, done: false });
    await leaders.return();
  });

  it("changes a leader's value only while it leads", async () => {
    const leadership = await client.elect("proclaimed", { value: "a" });
    assert.equal(await client.proclaim(leadership, "b"), true);
    assert.equal(String((await client.kv.get("proclaimed")).value?.value), "b");
    const elected = client.elect("proclaimed");
    await leadership[Symbol.asyncDispose]();
    await using _successor = await elected;
    assert.equal(await client.proclaim(leadership, "c"), false);
  });

  for (const limit of [1, 2])
    it(`replaces a session that ends while it waits for a lock with limit ${limit} [slow]`, async () => {
      const key = `waited-${limit}`;
      const first = await client.lock(key, { limit });
      await using _second = limit === 2 ? await client.lock(key, { limit }) : undefined;
      const waiting = client.lock(key, { limit, name: key });
      const { ID } = await until("it has a session", async () =>
        (await client.sessions.list()).value.find(({ Name }) => Name === key),
      );
      await client.sessions.destroy(ID);
      await first[Symbol.asyncDispose]();
      await using lock = await waiting;
      assert.notEqual(lock.session, ID);
    });

  it("undoes a lock or a registration that is canceled during its write", async (t) => {
    using own = agent.client();
    let cancel = new AbortController();
    t.mock.method(own, "call", async (...args: Parameters<Client["call"]>) => {
      const response = await client.call(...args);
      if (args[0] === "PUT" && /kv|register/.test(args[1])) cancel.abort();
      return response;
    });
    await assert.rejects(own.lock("undone", { signal: cancel.signal }), { name: "AbortError" });
    assert.equal((await client.kv.get("undone")).value, undefined);
    cancel = new AbortController();
    await assert.rejects(own.register({ Name: "undone" }, { signal: cancel.signal }));
    assert.equal((await client.agent.services())["undone"], undefined);
  });

  it("watches the entries of a prefix", async () => {
    const entries = client.watchPrefix("tree/");
    assert.deepEqual((await entries.next()).value, []);
    await client.kv.put("tree/a", "1");
    assert.equal(String((await entries.next()).value?.[0]?.value), "1");
    await entries.return();
  });

  it("ends a watch that is waiting for a change", async () => {
    for (const watch of [client.watchKey("q"), client.watchLeader("q"), client.watchPrefix("q")]) {
      await watch.next();
      const pending = watch.next();
      await watch.return();
      assert.equal((await pending).done, true);
    }
  });

  it("reads the Raft status, a node, a service's checks and a prepared query", async () => {
    assert.deepEqual(await client.status.peers(), [await client.status.leader()]);
    const Checks = [{ CheckID: "up", Name: "up", ServiceID: "q", Status: "passing" }] as const;
    const Service = { Service: "q" };
    await client.catalog.register({ Node: "n", Address: "192.0.2.2", Service, Checks });
    assert.equal((await client.catalog.node("n")).value?.Services["q"]?.Service, "q");
    assert.equal((await client.catalog.node("absent")).value, null);
    assert.equal((await client.health.checks("q")).value[0]?.CheckID, "up");
    await client.ask("POST", "/v1/query", { body: JSON.stringify({ Name: "q", Service }) });
    assert.equal((await client.health.query("q", { limit: 1 }))[0]?.Node.Node, "n");
  });

  it("fires an event with a binary payload", async () => {
    const id = await client.events.fire("deploy", Buffer.of(0, 255));
    const event = await until("the event arrives", async () =>
      (await client.events.list({ name: "deploy" })).value.at(-1),
    );
    assert.deepEqual([event.ID, event.Payload], [id, Buffer.of(0, 255)]);
  });

  it("rejects a canceled call, and a refused one with its status", async () => {
    const signal = AbortSignal.abort();
    await assert.rejects(client.kv.put("never", "", {}, { signal }), { name: "TransportError" });
    await assert.rejects(client.elect("never", { signal }), { name: "AbortError" });
    await assert.rejects(client.agent.registerService({ Name: "" }), { status: 400 });
    await assert.rejects(client.workloads.plan({ compose: "services: 1" }), { status: 400 });
  });

  it("keeps the typed calls in a client with another token", async () => {
    using other = client.withToken("other");
    assert.deepEqual(await other.catalog.datacenters(), ["dc1"]);
  });

  it("keeps maintenance mode when a registration restores its instance", async () => {
    let heartbeats = 0;
    const options = { ttlMs: 300, check: () => ++heartbeats };
    await using registration = await client.register({ Name: "kept" }, options);
    const serviceId = registration.id;
    const waitForHeartbeat = (from = heartbeats) =>
      until("a heartbeat", () => heartbeats > from + 1);
    for (const enable of [true, false]) {
      await client.agent.setMaintenance(enable, { serviceId, reason: "repair" });
      await waitForHeartbeat();
      await client.agent.deregisterService(serviceId);
      await waitForHeartbeat();
      const checks = await client.agent.checks();
      assert("heartbeat:kept" in checks);
      assert.equal(checks["_service_maintenance:kept"]?.Notes, enable ? "repair" : undefined);
    }
  });

  it("resolves the instances whose own check succeeds, in turn", async () => {
    let isHealthy = true;
    await using web = await client.resolve("web");
    assert.equal(web.pick(), undefined);
    await using _first = await client.register({ Name: "web", Port: 1 });
    {
      const options = { ttlMs: 600, check: () => isHealthy };
      await using _second = await client.register({ Name: "web", Port: 2 }, options);
      await until("both are healthy", () => web.instances.length === 2);
      assert.deepEqual([web.pick()?.port, web.pick()?.port].sort(), [1, 2]);
      isHealthy = false;
      await until("one is critical", () => web.instances.length === 1);
    }
    assert.deepEqual(Object.keys(await client.agent.services()), ["web-1"]);
  });
});
