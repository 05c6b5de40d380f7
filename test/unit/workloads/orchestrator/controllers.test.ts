import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FakeSwarm } from "./support/fake-swarm.ts";

describe("Controllers", () => {
  it("spreads, scales and removes the replicas of a service", async () => {
    await using swarm = new FakeSwarm();
    for (const name of ["n1", "n2", "n3"]) swarm.addNode(name);
    swarm.addService("web", { Mode: { Replicated: { Replicas: 3 } } });
    await swarm.run(1_000);
    assert.equal(new Set(swarm.running("web").map((place) => place.split("@")[1])).size, 3);
    swarm.setService("web", { Mode: { Replicated: { Replicas: 5 } } });
    await swarm.run(1_000);
    assert.equal(swarm.running("web").length, 5);
    swarm.setService("web", { Mode: { Replicated: { Replicas: 2 } } });
    await swarm.run(1_000);
    assert.equal(swarm.running("web").length, 2);
    assert.equal(swarm.tasks("web").length, 2);
    swarm.removeService("web");
    await swarm.run(1_000);
    assert.deepEqual(swarm.tasks("web"), []);
    assert.deepEqual(
      [...swarm.nodes.values()].flatMap(({ running }) => running),
      [],
    );
  });

  it("replaces the tasks of a failed node immediately", async () => {
    await using swarm = new FakeSwarm();
    for (const name of ["n1", "n2"]) swarm.addNode(name);
    swarm.addService("web", { Mode: { Replicated: { Replicas: 4 } } });
    await swarm.run(1_000);
    swarm.nodes.get("n1")?.die();
    swarm.setMemberStatus("n1", "failed");
    await swarm.run(500);
    assert.deepEqual(swarm.running("web"), ["1@n2", "2@n2", "3@n2", "4@n2"]);
  });

  it("restarts a crash-looping task after a delay", async () => {
    await using swarm = new FakeSwarm({
      behaviour: { ends: (_task, ranMs) => (ranMs >= 1_000 ? "failed" : undefined) },
    });
    swarm.addNode("n1");
    swarm.addService("web");
    await swarm.run(2_700);
    assert.deepEqual(
      swarm
        .tasks("web")
        .map(({ desiredState, status }) => [desiredState, status.state])
        .sort(),
      [
        ["ready", "ready"],
        ["shutdown", "failed"],
        ["shutdown", "failed"],
      ],
    );
    await swarm.run(5_000);
    assert.equal(swarm.running("web").length, 1);
    await swarm.run(60_000);
    // Expect one current task and four tasks in the history.
    assert.equal(swarm.tasks("web").length, 5);
  });
});
