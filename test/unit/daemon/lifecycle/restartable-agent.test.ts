import assert from "node:assert/strict";
import { it } from "node:test";
import { RestartableAgent } from "../../../../src/daemon/lifecycle/restartable-agent.ts";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { createServerConfig } from "../../server/cluster.ts";

/** Starts an agent whose later starts all fail. */
async function startOnce(scope: Scope) {
  const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
  const config = { ...createServerConfig(1), bootstrap: true };
  let failures = 0;
  const readConfig = async () => {
    if (failures-- > 0) throw new KvorumError("unavailable", "the port is taken");
    return config;
  };
  const options = { platform, readConfig, startNode: async () => undefined };
  const agent = await RestartableAgent.start(options, "configured", "");
  failures = Number.POSITIVE_INFINITY;
  return { agent, restart: () => agent.change({ state: "configured", leaves: false }) };
}

it("an agent stops if it can start neither in its new role nor in the previous one", async () => {
  await using scope = new Scope();
  const { agent, restart } = await startOnce(scope);
  scope.use(agent);
  await assert.rejects(restart, /the port is taken/);
  assert.equal(await agent.stopped, "restart-failed");
});

it("stops after a failed restart even if the previous agent did not close cleanly", async () => {
  await using scope = new Scope();
  const { agent, restart } = await startOnce(scope);
  const close = agent.agent[Symbol.asyncDispose].bind(agent.agent);
  agent.agent[Symbol.asyncDispose] = async () => {
    await close();
    throw new KvorumError("unavailable", "the disk is full");
  };
  await assert.rejects(restart, /the disk is full/);
  assert.equal(await Promise.race([agent.stopped, "running"]), "restart-failed");
});
