import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FakeSwarm } from "../support/fake-swarm.ts";

const DEADLINE_MS = 20_000;

/** Begins an update whose task never starts, and lets a quarter of its deadline pass. */
async function beginStuckUpdate(): Promise<FakeSwarm> {
  const swarm = new FakeSwarm({
    behaviour: { starts: ({ spec }) => spec.ContainerSpec?.Image !== "stuck" },
  });
  swarm.addNode("n1");
  swarm.addService("web", { Labels: { "kvorum.update.deadline": `${DEADLINE_MS}ms` } });
  await swarm.run(2_000);
  swarm.setImage("web", "stuck");
  await swarm.run(DEADLINE_MS / 4);
  return swarm;
}

const getState = (swarm: FakeSwarm) => swarm.service("web").updateStatus?.state;

describe("the deadline of an update [slow]", () => {
  it("continues under a new leader", async () => {
    await using swarm = await beginStuckUpdate();
    swarm.electLeader();
    await swarm.run(DEADLINE_MS * 0.9);
    assert.equal(getState(swarm), "paused");
  });

  for (const isElected of [true, false])
    it(`begins again if ${isElected ? "a new leader's clock is" : "the clock jumps"} past it`, async () => {
      await using swarm = await beginStuckUpdate();
      swarm.clock.wallOffsetMs = 900_000;
      if (isElected) swarm.electLeader();
      await swarm.run(DEADLINE_MS * 0.9);
      assert.equal(getState(swarm), "updating");
      await swarm.run(DEADLINE_MS * 0.3);
      assert.equal(getState(swarm), "paused");
    });
});
