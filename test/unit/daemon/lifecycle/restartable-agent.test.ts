import assert from "node:assert/strict";
import { it } from "node:test";
import { RestartableAgent } from "../../../../src/daemon/lifecycle/restartable-agent.ts";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { createServerConfig } from "../../server/cluster.ts";

it("an agent stops if it can start neither in its new role nor in the previous one", async () => {
  await using scope = new Scope();
  const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
  const config = { ...createServerConfig(1), bootstrap: true };
  let failures = 0;
  const readConfig = async () => {
    if (failures-- > 0) throw new KvorumError("unavailable", "the port is taken");
    return config;
  };
  const options = { platform, readConfig, startNode: async () => undefined };
  await using agent = await RestartableAgent.start(options, "configured", "");
  const restart = () => agent.change({ state: "configured", leaves: false });
  failures = 2;
  await assert.rejects(restart, /the port is taken/);
  assert.equal(await agent.stopped, "restart-failed");
});
