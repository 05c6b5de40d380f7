import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SerialQueue } from "../../../src/lib/util/serial-queue.ts";
import type { Admission } from "../../../src/model/index.ts";
import { Admissions } from "../../../src/orchestrator/admissions.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const ask = (agentId: string, more: Partial<Admission> = {}): Admission => ({
  ...{ secret: "worker-secret", agentName: agentId, agentId, address: "10.0.0.1", managerAddress: "", availability: "active" },
  ...more,
});

describe("agents that join together", () => {
  it("become nodes in one write, but for those that are refused", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    const admissions = new Admissions(swarm.context, new SerialQueue(10));
    const before = swarm.view.index;
    const refused = admissions.take(ask("stranger", { secret: "guessed" }));
    const joining = Array.from({ length: 50 }, (_, at) => admissions.take(ask(`agent${at}`, at === 7 ? { secret: "manager-secret" } : {})));
    await assert.rejects(refused, { code: "permission-denied" });
    const admitted = await Promise.all(joining);

    assert.deepEqual(new Set(admitted.map(({ nodeId }) => swarm.view.nodes.get(nodeId)?.createIndex)), new Set([before + 1]));
    assert.deepEqual([new Set(admitted.map(({ nodeId }) => nodeId)).size, swarm.view.nodes.size], [50, 50]);
    assert.deepEqual(
      admitted.flatMap(({ role }, at) => (role === "manager" ? [at] : [])),
      [7],
    );
  });

  it("get the name that they have in the pool when they come without a join token", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    swarm.sight("member", "alive");
    const { nodeId } = await new Admissions(swarm.context, new SerialQueue(10)).take(ask("member", { secret: "", agentName: "another" }));
    assert.equal(swarm.view.nodes.get(nodeId)?.agentName, "member");
  });

  it("are one node when they are one agent that asks twice", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    const admissions = new Admissions(swarm.context, new SerialQueue(10));
    const [first, second] = await Promise.all([admissions.take(ask("agent")), admissions.take(ask("agent"))]);
    assert.notEqual(first?.nodeId, second?.nodeId);
    assert.deepEqual(
      [...swarm.view.nodes.entries()].map(([id]) => id),
      [second?.nodeId],
    );
  });
});
