import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RESTORE_NOTES_HEADER } from "../../../src/model/index.ts";
import type { StateStore } from "../../../src/server/state/index.ts";
import { expectWithin, runScenario } from "./scenario.ts";

/** The moments at which the leader dies, by the state of the first server that reaches them. */
const MOMENTS = {
  "before the commit": (state: StateStore) => state.restoring !== undefined,
  "at the commit": (state: StateStore, epoch: string) => state.epoch !== epoch,
};

describe("a restore whose leader dies", () => {
  for (const [moment, isReached] of Object.entries(MOMENTS))
    for (const caller of ["a client", "a follower"])
      it(`${moment} tells ${caller} its true outcome [slow]`, () =>
        runScenario({ seed: 1, clients: 1, featureNames: ["acls"] }, async (world, api) => {
          await api.put("kv/color", "old");
          const leader = world.leader() ?? assert.fail("no leader");
          const { body } = await leader.http("GET", "/v1/snapshot");
          await api.put("kv/color", "new");
          const epoch = leader.server?.state.epoch ?? "";
          world.features.set("killer", {
            onApplied: (_, state) => {
              if (leader.run !== undefined && isReached(state, epoch)) leader.crash(false);
            },
          });
          const others = world.agents.filter((agent) => agent !== leader);
          const agent = (caller === "a client" ? others.at(-1) : others[0]) ?? assert.fail();

          const result = await agent.http("PUT", "/v1/snapshot", { body, timeoutMs: 60_000 });
          assert.equal(leader.run, undefined);
          const color = (await agent.http("GET", "/v1/kv/color?raw")).text;
          if (moment === "before the commit") {
            assert.match(result.text, /has changed nothing, so it is safe to repeat/);
            assert.deepEqual([result.headers["x-kvorum-outcome"], color], [undefined, "new"]);
            return;
          }
          assert.deepEqual([result.status, color], [200, "old"]);
          const notes = decodeURIComponent(
            String(result.headers[RESTORE_NOTES_HEADER.toLowerCase()]),
          );
          assert.match(notes, RegExp(`run on ${leader.name}: kvorum .*before-restore-\\d+\\.snap`));
          const events = await agent.http("GET", "/v1/agent/journal");
          assert.match(events.text, /"Undo":"kvorum snapshot restore .*before-restore/);
        }));
});

describe("a restore of the cluster's own past", () => {
  it("does not bring back an agent that has left since [slow]", () =>
    runScenario({ seed: 1, clients: 1 }, async (world) => {
      const leader = world.leader() ?? assert.fail("no leader");
      const client = world.agents.at(-1) ?? assert.fail();
      const isListed = (state = leader.server?.state) =>
        state?.catalog.node(client.name).value !== undefined;
      await expectWithin(world, 60_000, () => isListed());
      const { body } = await leader.http("GET", "/v1/snapshot");
      client.stop(true);
      await expectWithin(world, 60_000, () => !isListed());

      const epoch = leader.server?.state.epoch;
      const sightings: boolean[] = [];
      world.features.set("observer", {
        onApplied: (_, state) => {
          if (state.epoch !== epoch) sightings.push(isListed(state));
        },
      });
      assert.equal((await leader.http("PUT", "/v1/snapshot", { body })).status, 200);
      assert.deepEqual([...new Set(sightings)], [false]);
    }));
});
