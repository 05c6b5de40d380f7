import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { LocalAgent } from "../../../../src/agent/discovery/index.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { check, service, startAgent } from "./support.ts";

const TTL_MS = 15_000;
const HEARTBEAT = check({ id: "beat", ttlMs: TTL_MS, deregisterCriticalServiceAfterMs: 60_000 });

function register(agent: LocalAgent, owner: string, checks = [HEARTBEAT]): Promise<void> {
  return agent.registerService(service("web", { checks }), { replaceExistingChecks: true, owner });
}

async function startWithTwoOwners(directory = "") {
  const fixture = await startAgent({ directory });
  for (const owner of ["old", "new"]) await register(fixture.agent, owner);
  return fixture;
}

describe("a service with owners", () => {
  for (const [first, last] of [
    ["old", "new"],
    ["new", "old"],
  ])
    it(`stays until its last owner leaves, if the ${first} one leaves first`, async () => {
      const { agent } = await startWithTwoOwners();
      await agent.deregisterService("web", first);
      assert.equal(agent.services().length, 1);
      await agent.deregisterService("web", last);
      assert.equal(agent.services().length, 0);
    });

  it("is removed by a request that names no owner", async () => {
    const { agent } = await startWithTwoOwners();
    await agent.deregisterService("web");
    assert.equal(agent.services().length, 0);
  });

  it("is not kept by an owner whose lease has expired", async () => {
    const { agent, clock } = await startWithTwoOwners();
    await clock.pass(TTL_MS);
    await agent.deregisterService("web", "new");
    assert.equal(agent.services().length, 0);
  });

  it("must be registered again after the author of its definition has left", async () => {
    const { agent } = await startWithTwoOwners();
    await agent.report("beat", "passing", "", "old");
    await agent.deregisterService("web", "new");
    await assert.rejects(agent.report("beat", "passing", "", "old"), { code: "conflict" });
    await register(agent, "old");
    await agent.report("beat", "passing", "", "old");
  });

  it("is reaped only after its critical heartbeats have stopped", async () => {
    const { agent, clock } = await startWithTwoOwners();
    for (let beats = 0; beats < 12; beats++) {
      await agent.report("beat", "critical", "", "new");
      await clock.pass(10_000);
    }
    assert.equal(agent.services().length, 1);
    await clock.pass(60_000);
    assert.equal(agent.services().length, 0);
  });

  it("keeps its owners through a restart of the agent", async (t) => {
    const directory = createTempDirectory("owners");
    t.after(() => removeDirectory(directory));
    await (await startWithTwoOwners(directory)).agent[Symbol.asyncDispose]();
    await using agent = (await startAgent({ directory })).agent;
    await agent.deregisterService("web", "old");
    assert.equal(agent.services().length, 1);
  });

  const MAINTENANCE = { enable: true, reason: "bad disk", token: "operator" };
  const getReason = (agent: LocalAgent) =>
    agent.checks().find(({ type }) => type === "maintenance")?.notes;

  for (const exit of ["deregistered", "crashed"])
    it(`returns in maintenance mode after its owners have ${exit}, and the agent restarted`, async (t) => {
      const directory = createTempDirectory("owners");
      t.after(() => removeDirectory(directory));
      const first = await startWithTwoOwners(directory);
      await first.agent.serviceMaintenance("web", MAINTENANCE);
      if (exit === "crashed") await first.clock.pass(150_000);
      else for (const owner of ["old", "new"]) await first.agent.deregisterService("web", owner);
      assert.deepEqual([...first.agent.services(), ...first.agent.checks()], []);
      await first.agent[Symbol.asyncDispose]();
      const { agent, catalog, clock } = await startAgent({ directory });
      await using _agent = agent;
      await register(agent, "next");
      await clock.pass(0);
      assert.equal(getReason(agent), "bad disk");
      assert.match(String(catalog.writes.find((write) => write.startsWith("web"))), /maintenance/);
      await agent.serviceMaintenance("web", { ...MAINTENANCE, enable: false });
      await agent.deregisterService("web", "next");
      await register(agent, "last");
      assert.equal(getReason(agent), undefined);
    });

  it("loses its maintenance mode after a request without an owner, or under another name", async () => {
    const { agent } = await startWithTwoOwners();
    await agent.serviceMaintenance("web", MAINTENANCE);
    await agent.deregisterService("web");
    await register(agent, "next");
    assert.equal(getReason(agent), undefined);
    await agent.serviceMaintenance("web", MAINTENANCE);
    await agent.deregisterService("web", "next");
    await agent.registerService(service("api", { id: "web" }), { replaceExistingChecks: true });
    assert.equal(getReason(agent), undefined);
  });

  it("is refused without a TTL check, or with too long an owner", async () => {
    const { agent } = await startAgent();
    await assert.rejects(register(agent, "a", []), /needs a TTL check/);
    await assert.rejects(register(agent, "a".repeat(129)), /at most 128/);
    assert.equal(agent.services().length, 0);
  });
});
