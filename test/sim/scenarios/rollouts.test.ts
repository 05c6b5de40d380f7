import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SimAgent } from "../world/agent.ts";
import type { Api } from "../world/api.ts";
import type { Fleet } from "../world/rollouts/fleet.ts";
import type { ReleaseKind } from "../world/rollouts/program.ts";
import type { AgentWorld } from "../world/world.ts";
import { waitForWarmUp } from "./consumer-warm-up.ts";
import { expectWithin, runScenario } from "./scenario.ts";

interface Rollout {
  readonly world: AgentWorld;
  readonly api: Api;
  readonly server: SimAgent;
  readonly fleet: Fleet;
  readonly token: string;
  publish(kind: ReleaseKind): Promise<void>;
}

/** Runs a script with one server and four instances, of which the first is on the last agent. */
function runRollout(clients: number, script: (rollout: Rollout) => Promise<void>): Promise<void> {
  const options = { seed: 1, servers: 1, clients, featureNames: ["acls"], usesDefaults: true };
  return runScenario(options, async (world, api, modules) => {
    const { token } = await api.withRules("shop", 'key_prefix "rollouts/" { policy = "read" }');
    const server = world.getAgent(0);
    const agents = [world.getAgent(clients), server, server, server];
    const fleet = new modules.Fleet(world, api.random, { name: "shop", agents, token });
    const publish = async (kind: ReleaseKind): Promise<void> => {
      await api.put(`kv/${fleet.key}`, fleet.createDocument(kind));
      fleet.readStore();
    };
    await publish("good");
    await fleet.start();
    await waitForWarmUp(world);
    await waitUntilSettled({ world, fleet });
    await script({ world, api, server, fleet, token, publish });
    assert.equal(fleet.rules.violation, undefined);
  });
}

function waitUntilSettled({ world, fleet }: Pick<Rollout, "world" | "fleet">): Promise<void> {
  return expectWithin(world, 120_000, () => fleet.findUnsettled() === undefined);
}

describe("a rollout [slow]", () => {
  it("waits for a client that has not rejoined the only server after that one's restart", () =>
    runRollout(1, async ({ world, server, fleet }) => {
      server.crash(false);
      using _cut = world.partition([server], world.agents);
      server.start();
      await expectWithin(world, 30_000, () => world.leader() !== undefined);
      // The list must stay incomplete for as long as the client is cut off during the warm-up.
      await world.scheduler.sleep(5_000);
      const listed = await server.http("GET", `/v1/consumers?key=${fleet.key}`);
      assert.equal(listed.json<{ IsComplete: boolean }>().IsComplete, false);
    }));

  it("stays stopped when the stored settings become invalid", () =>
    runRollout(0, async (rollout) => {
      const { world, api, fleet, publish } = rollout;
      await publish("crash");
      await waitUntilSettled(rollout);
      await api.delete(`kv/${fleet.key}`);
      // The rules fail if another instance restarts during this period.
      await world.scheduler.sleep(30_000);
    }));

  it("stays stopped when the instances' token is deleted, and their agent restarts", () =>
    runRollout(0, async (rollout) => {
      const { world, api, server, token, publish } = rollout;
      await publish("crash");
      await waitUntilSettled(rollout);
      await api.delete(
        `acl/token/${await api.withToken(token).get("acl/token/self", "AccessorID")}`,
      );
      server.restart();
      // The rules fail if another instance restarts during this period.
      await world.scheduler.sleep(30_000);
    }));
});
