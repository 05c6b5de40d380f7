import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ProcessLogBroadcaster } from "../../../../src/lib/platform/logging/log.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { SteppedClock } from "./stepped-clock.ts";
import {
  check,
  KEEP_EXISTING_CHECKS,
  NODE,
  OneNodeCatalog,
  service,
  startAgent,
} from "./support.ts";

const TTL = check({ ttlMs: 60_000, name: "beat" });

function createEvidenceLog() {
  const clock = new SteppedClock();
  const log = new ProcessLogBroadcaster(clock, "agent");
  const list = () =>
    log
      .listRepeatedWarnings()
      .map(({ text }) => text)
      .join("\n");
  return { clock, logger: log.logger, list };
}

describe("anti-entropy", () => {
  it("syncs a service and its checks immediately in one write", async () => {
    const { agent, catalog, clock } = await startAgent();
    await agent.registerService(
      service("web", { checks: [TTL, check({ ttlMs: 1_000, status: "passing" })] }),
      KEEP_EXISTING_CHECKS,
    );
    await clock.pass(0);
    assert.deepEqual(catalog.writes, ["node", "web service:web:1=critical service:web:2=passing"]);
    assert.equal(agent.syncState, "partial");
  });

  it("syncs a status change immediately", async () => {
    const { agent, catalog, clock } = await startAgent();
    await agent.registerService(service("web", { checks: [TTL] }), KEEP_EXISTING_CHECKS);
    await clock.pass(0);
    await agent.report("service:web", "passing", "fine");
    await clock.pass(0);
    assert.equal(catalog.checks.get("service:web")?.output, "fine");
    assert.equal(catalog.writes.at(-1), "service:web=passing");
  });

  it("delays output-only check changes by check_update_interval, then syncs the latest output", async () => {
    const { agent, catalog, clock } = await startAgent({
      settings: { checkUpdateIntervalMs: 10_000, fullSyncIntervalMs: 1_000_000 },
    });
    await agent.registerCheck(check({ id: "c", name: "c", ttlMs: 600_000, status: "passing" }));
    await clock.pass(0);
    const before = catalog.writes.length;
    await agent.report("c", "passing", "one");
    await agent.report("c", "passing", "two");
    await clock.pass(4_999);
    assert.equal(catalog.writes.length, before);
    await clock.pass(1);
    assert.deepEqual(catalog.writes.slice(before), ["c=passing"]);
    assert.equal(catalog.checks.get("c")?.output, "two");
  });

  it("syncs the first output of a check that has never passed, and delays the next", async () => {
    const { agent, catalog, clock } = await startAgent({});
    await agent.registerCheck(check({ id: "c", name: "c", ttlMs: 600_000 }));
    await clock.pass(0);
    for (const output of ["refused", "refused again"]) {
      await agent.report("c", "critical", output);
      await clock.pass(15_000);
      assert.equal(catalog.checks.get("c")?.output, "refused");
    }
  });

  it("removes catalog entries that the agent does not have, except serfHealth and the consul service", async () => {
    const catalog = new OneNodeCatalog();
    const other = await startAgent({ catalog });
    await other.agent.registerService(service("old", { checks: [TTL] }), KEEP_EXISTING_CHECKS);
    await other.agent.registerService(service("consul"), KEEP_EXISTING_CHECKS);
    await other.agent.registerCheck(check({ id: "serfHealth", name: "x", ttlMs: 1 }));
    await other.clock.pass(0);
    await startAgent({ catalog });
    assert.deepEqual([...catalog.services.keys()], ["consul"]);
    assert.deepEqual([...catalog.checks.keys()], ["serfHealth"]);
  });

  it("removes nothing from another machine's node of its name, until the name is free", async (t) => {
    const catalog = new OneNodeCatalog();
    const holder = await startAgent({ catalog });
    await holder.agent.registerService(service("web"), KEEP_EXISTING_CHECKS);
    await holder.clock.pass(0);
    catalog.node = { ...NODE, id: "another", address: "192.0.2.9" };
    const { call } = catalog.backend;
    const refusal = t.mock.method(
      catalog.backend,
      "call",
      async (...args: Parameters<typeof call>) => {
        if (args[0] === "Catalog.Register")
          throw new KvorumError("internal", "The name is reserved");
        return call(...args);
      },
    );
    const { clock } = await startAgent({ catalog });
    await clock.pass(60_000);
    assert.deepEqual([...catalog.services.keys()], ["web"]);
    refusal.mock.restore();
    await clock.pass(60_000);
    assert.deepEqual([...catalog.services.keys()], []);
  });

  it("restores externally removed or changed entries at the next full sync", async () => {
    const { agent, catalog, clock } = await startAgent();
    await agent.registerService(service("a", { tags: ["v1"] }), KEEP_EXISTING_CHECKS);
    await agent.registerService(service("b"), KEEP_EXISTING_CHECKS);
    await clock.pass(0);
    const b = catalog.services.get("b");
    assert(b !== undefined);
    catalog.services.delete("a");
    catalog.services.set("b", { ...b, port: 99 });
    await clock.pass(59_999);
    assert.equal(catalog.services.size, 1);
    await clock.pass(1);
    assert.deepEqual(catalog.services.get("a")?.tags, ["v1"]);
    assert.equal(catalog.services.get("b")?.port, 0);
  });

  it("runs a full sync that becomes due during a partial sync", async () => {
    const { agent, catalog, clock } = await startAgent();
    await agent.registerService(service("a"), KEEP_EXISTING_CHECKS);
    await clock.pass(0);
    let response = (): void => undefined;
    catalog.held = new Promise((resolve) => {
      response = resolve;
    });
    await agent.registerService(service("b"), KEEP_EXISTING_CHECKS);
    await clock.pass(60_000);
    catalog.held = undefined;
    catalog.services.delete("a");
    response();
    await clock.pass(0);
    assert.deepEqual([...catalog.services.keys()].sort(), ["a", "b"]);
  });

  it("adopts the catalog's tags when enable_tag_override is set", async () => {
    const { agent, catalog, clock } = await startAgent();
    await agent.registerService(
      service("db", {
        tags: ["replica"],
        enableTagOverride: true,
        checks: [{ ...TTL, ttlMs: 600_000 }],
      }),
      KEEP_EXISTING_CHECKS,
    );
    await clock.pass(0);
    const db = catalog.services.get("db");
    const beat = catalog.checks.get("service:db");
    assert(db !== undefined && beat !== undefined);
    catalog.services.set("db", { ...db, tags: ["primary"] });
    catalog.checks.set("service:db", { ...beat, serviceTags: ["primary"] });
    const before = catalog.writes.length;
    await clock.pass(120_000);
    assert.equal(catalog.writes.length, before);
    assert.deepEqual(agent.service("db")?.service.tags, ["primary"]);
  });

  it("rewrites the node when the catalog's entry differs", async () => {
    const { catalog, clock } = await startAgent();
    catalog.node = { ...NODE, meta: { a: "b" } };
    await clock.pass(60_000);
    assert.deepEqual(catalog.node, NODE);
  });

  it("rewrites the node when its metadata changes during a write", async () => {
    const { agent, catalog, clock } = await startAgent();
    await clock.pass(0);
    await agent.registerService(service("web"), KEEP_EXISTING_CHECKS);
    catalog.asked = () =>
      agent.updateNodeSettings({ meta: { rack: "2" }, discardCheckOutput: false });
    await clock.pass(0);
    assert.deepEqual(catalog.node?.meta, { rack: "2" });
  });

  it("retries while there is no leader and runs a full sync once a leader is elected", async () => {
    const catalog = new OneNodeCatalog();
    catalog.fault = new KvorumError("no-leader", "No cluster leader");
    const { agent, clock } = await startAgent({ catalog });
    await agent.registerService(service("web"), KEEP_EXISTING_CHECKS);
    await clock.pass(0);
    assert.equal(agent.syncState, "retry");
    catalog.fault = undefined;
    await clock.pass(3_000);
    assert.equal(agent.syncState, "partial");
    assert.deepEqual([...catalog.services.keys()], ["web"]);
  });

  for (const code of ["quota", "permission-denied"] as const)
    it(`syncs changes immediately after the first sync failed with ${code}`, async () => {
      const catalog = new OneNodeCatalog();
      catalog.fault = new KvorumError(code, "Refused");
      const { agent, clock } = await startAgent({ catalog });
      await clock.pass(0);
      catalog.fault = undefined;
      await agent.registerCheck(check({ id: "c", name: "c", ttlMs: 600_000 }));
      await clock.pass(0);
      assert.equal(catalog.checks.get("c")?.status, "critical");
    });

  it("writes a missing node with the agent's token if a service's token may not", async () => {
    const { agent, catalog, clock } = await startAgent();
    await agent.registerService(
      service("web", { token: "without-node-write" }),
      KEEP_EXISTING_CHECKS,
    );
    await clock.pass(0);
    catalog.node = undefined;
    catalog.services.clear();
    agent.serverUp();
    await clock.pass(1_000);
    assert.deepEqual([...catalog.services.keys()], ["web"]);
  });

  it("names the service whose token the servers deny", async () => {
    const { logger, clock, list } = createEvidenceLog();
    const { agent, catalog } = await startAgent({ logger, clock });
    await clock.pass(0);
    catalog.fault = new KvorumError("permission-denied", "ACL not found");
    await agent.registerService(
      service("web", { token: "own", checks: [TTL] }),
      KEEP_EXISTING_CHECKS,
    );
    await clock.pass(10_000);
    await agent.report("service:web", "passing", "");
    await clock.pass(0);
    assert.match(list(), /Failed to sync.*ACL not found. Register the service \\?"web/);
  });

  it("reports a service that it keeps removing from the catalog, but not a single removal", async () => {
    const { logger, clock, list } = createEvidenceLog();
    const { agent, catalog } = await startAgent({ logger, clock });
    await agent.registerService(service("web"), KEEP_EXISTING_CHECKS);
    await clock.pass(0);
    const stray = { ...(catalog.services.get("web") ?? assert.fail()), id: "redis" };
    const removeStray = async () => {
      catalog.services.set("redis", stray);
      agent.serverUp();
      await clock.pass(20_000);
      assert.ok(!catalog.services.has("redis"));
    };
    await removeStray();
    assert.equal(list(), "");
    await removeStray();
    assert.match(list(), /not registered with its agent: service=redis/);
  });

  it("retries early when a server joins during a failing sync", async () => {
    const { agent, catalog, clock } = await startAgent();
    await agent.registerService(service("web"), KEEP_EXISTING_CHECKS);
    await clock.pass(0);
    catalog.services.delete("web");
    catalog.fault = new KvorumError("internal", "not yet");
    catalog.asked = () => agent.serverUp();
    await clock.pass(60_000);
    catalog.fault = undefined;
    catalog.asked = () => undefined;
    await clock.pass(6_000);
    assert.deepEqual([...catalog.services.keys()], ["web"]);
  });

  it("restores lost catalog entries soon after a server joins, even if the agent was already in sync", async () => {
    const { agent, catalog, clock } = await startAgent({ int: (below) => below - 1, members: 10 });
    await agent.registerService(
      service("web", { checks: [check({ ttlMs: 90_000 })] }),
      KEEP_EXISTING_CHECKS,
    );
    await clock.pass(10_000);
    catalog.services.clear();
    catalog.checks.clear();
    agent.serverUp();
    await clock.pass(100);
    assert.deepEqual(
      [...catalog.services.keys(), ...catalog.checks.keys()],
      ["web", "service:web"],
    );
  });

  it("draws one delay for several server events in a large pool, but syncs at once if asked alone", async () => {
    let isFirstDraw = true;
    const int = (below: number): number => (isFirstDraw ? below - 1 : 0);
    const { agent, catalog, clock } = await startAgent({ int, members: 5_000 });
    await agent.registerService(service("web"), KEEP_EXISTING_CHECKS);
    await clock.pass(0);
    catalog.services.clear();
    agent.serverUp();
    isFirstDraw = false;
    agent.serverUp();
    await clock.pass(20_000);
    assert.equal(catalog.services.size, 0);
    await clock.pass(1_000);
    assert.equal(catalog.services.size, 1);
    catalog.services.clear();
    isFirstDraw = true;
    agent.syncNow();
    await clock.pass(0);
    assert.equal(catalog.services.size, 1);
  });

  it("rewrites the service and runs a full sync when a check is rejected for an unknown service", async () => {
    const { agent, catalog, clock } = await startAgent();
    for (const name of ["db", "web"])
      await agent.registerService(
        service(name, { checks: [check({ ttlMs: 90_000 })] }),
        KEEP_EXISTING_CHECKS,
      );
    await clock.pass(0);
    catalog.services.clear();
    catalog.checks.clear();
    await agent.report("service:web", "warning", "");
    await clock.pass(0);
    assert.deepEqual([...catalog.services.keys()].sort(), ["db", "web"]);
    assert.deepEqual(
      [...catalog.checks.values()].map(({ checkId, status }) => `${checkId} ${status}`).sort(),
      ["service:db critical", "service:web warning"],
    );
  });

  it("retries a rejected write before the next full sync, without blocking other writes", async () => {
    const { agent, catalog, clock } = await startAgent();
    catalog.fault = new KvorumError("permission-denied", "Permission denied");
    await agent.registerService(service("web"), KEEP_EXISTING_CHECKS);
    await clock.pass(0);
    catalog.fault = undefined;
    await agent.registerService(service("db"), KEEP_EXISTING_CHECKS);
    await clock.pass(0);
    assert.deepEqual([...catalog.services.keys()], ["web", "db"]);
  });

  it("scales the full sync interval with the cluster size", async () => {
    const small = await startAgent({ members: 128 });
    const large = await startAgent({ members: 512 });
    for (const { catalog } of [small, large]) catalog.node = undefined;
    await small.clock.pass(60_000);
    await large.clock.pass(179_999);
    assert.notEqual(small.catalog.node, undefined);
    assert.equal(large.catalog.node, undefined);
    await large.clock.pass(1);
    assert.notEqual(large.catalog.node, undefined);
  });
});
