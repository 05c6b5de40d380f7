import assert from "node:assert/strict";
import { describe, it, mock } from "node:test";
import { FairQueue } from "../../../../src/lib/platform/index.ts";
import type { NodeAdmissionRequest } from "../../../../src/model/workload/index.ts";
import { NodeAdmissionQueue } from "../../../../src/workloads/orchestrator/admissions.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const joinRequest = (
  agentId: string,
  more: Partial<NodeAdmissionRequest> = {},
): NodeAdmissionRequest => ({
  ...{
    secret: "worker-secret",
    agentName: agentId,
    agentId,
    address: "10.0.0.1",
    managerAddress: "",
    availability: "active",
  },
  ...more,
});

describe("a join under the name of a running node", () => {
  for (const agentName of ["web", "WEB"])
    it(`is refused as ${agentName}, until that node has failed`, async () => {
      await using swarm = new FakeSwarm();
      swarm.addCluster();
      swarm.addNode("web");
      swarm.setMemberStatus("web", "alive");
      const admissions = new NodeAdmissionQueue(
        swarm.context,
        new FairQueue("commits", swarm.clock),
      );
      const request = joinRequest("newcomer", { agentName, address: "10.9.9.9" });
      await assert.rejects(admissions.submit(request), /"web" belongs to the running node/);
      swarm.setMemberStatus("web", "failed");
      assert.equal((await admissions.submit(request)).role, "worker");
    });
});

describe("concurrent admissions", () => {
  it("admits all valid agents in one write and rejects the invalid one", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    const admissions = new NodeAdmissionQueue(swarm.context, new FairQueue("commits", swarm.clock));
    const before = swarm.view.index;
    const rejected = admissions.submit(joinRequest("stranger", { secret: "guessed" }));
    const joining = Array.from({ length: 50 }, (_, at) =>
      admissions.submit(joinRequest(`agent${at}`, at === 7 ? { secret: "manager-secret" } : {})),
    );
    await assert.rejects(rejected, { code: "permission-denied" });
    const admitted = await Promise.all(joining);

    assert.deepEqual(
      new Set(admitted.map(({ nodeId }) => swarm.view.nodes.get(nodeId)?.createIndex)),
      new Set([before + 1]),
    );
    assert.deepEqual(
      [new Set(admitted.map(({ nodeId }) => nodeId)).size, swarm.view.nodes.size],
      [50, 50],
    );
    assert.deepEqual(
      admitted.flatMap(({ role }, at) => (role === "manager" ? [at] : [])),
      [7],
    );
  });

  it("uses the gossip name of an agent that has no join token", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    swarm.setMemberStatus("member", "alive");
    const { nodeId } = await new NodeAdmissionQueue(
      swarm.context,
      new FairQueue("commits", swarm.clock),
    ).submit(joinRequest("member", { secret: "", agentName: "another" }));
    assert.equal(swarm.view.nodes.get(nodeId)?.agentName, "member");
  });

  it("refuses an agent without a join token unless it is a live member itself", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    swarm.setMemberStatus("member", "alive");
    swarm.setMemberStatus("failed", "failed");
    const admissions = new NodeAdmissionQueue(swarm.context, new FairQueue("commits", swarm.clock));
    for (const agentId of ["stranger", "failed"])
      await assert.rejects(
        admissions.submit(joinRequest(agentId, { secret: "" })),
        /not yet known/,
      );
  });

  it("fails the waiting requests once if the write queue refuses them", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    const writes = new FairQueue("commits", swarm.clock);
    const admissions = new NodeAdmissionQueue(swarm.context, writes);
    mock.method(writes, "run", () => Promise.reject(new Error("The queue is full")), { times: 1 });
    await assert.rejects(admissions.submit(joinRequest("refused")), /queue is full/);
    await admissions.submit(joinRequest("admitted"));
    assert.equal(swarm.view.nodes.size, 1);
  });

  it("keeps only one node when the same agent joins twice", async () => {
    await using swarm = new FakeSwarm();
    swarm.addCluster();
    const admissions = new NodeAdmissionQueue(swarm.context, new FairQueue("commits", swarm.clock));
    const [first, second] = await Promise.all([
      admissions.submit(joinRequest("agent")),
      admissions.submit(joinRequest("agent")),
    ]);
    assert.notEqual(first?.nodeId, second?.nodeId);
    assert.deepEqual(
      [...swarm.view.nodes.entries()].map(([id]) => id),
      [second?.nodeId],
    );
  });
});
