import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { NodeRow, SwarmSpec } from "../../../../src/model/workload/index.ts";
import {
  getNodeStatusCode,
  hasLeftCluster,
  omitStoreMetadata,
  RESTART_GRACE_LABEL,
} from "../../../../src/workloads/orchestrator/plan/index.ts";
import { StatusReportBatcher } from "../../../../src/workloads/orchestrator/reports.ts";
import { RoutingTablePublisher } from "../../../../src/workloads/orchestrator/routing/routing-publisher.ts";
import { ApiSwarm } from "./control/support.ts";
import { admitNode } from "./support/admit-node.ts";

const GRACE = { Labels: { [RESTART_GRACE_LABEL]: "4s" } };

/** Returns a cluster of two nodes with one task on n1. */
async function startCluster(spec: Partial<SwarmSpec> = GRACE): Promise<ApiSwarm> {
  const swarm = new ApiSwarm();
  swarm.addCluster();
  const cluster = swarm.view.cluster ?? assert.fail();
  swarm.write([
    {
      table: "clusters",
      seen: undefined,
      put: { ...omitStoreMetadata(cluster), spec: { ...cluster.spec, ...spec } },
    },
  ]);
  swarm.addNode("n1");
  swarm.addService("web");
  await swarm.run(500);
  swarm.addNode("n2");
  await swarm.run(200);
  return swarm;
}

const getNode = (swarm: ApiSwarm, id = "n1"): NodeRow => swarm.view.nodes.get(id) ?? assert.fail();
const announceStop = (swarm: ApiSwarm) =>
  new StatusReportBatcher(swarm.context).submit({ nodeId: "n1", stopping: true, statuses: [] });

async function restart(swarm: ApiSwarm): Promise<void> {
  swarm.setMemberStatus("n1", "alive");
  await admitNode(swarm.context, {
    secret: "",
    agentName: "n1",
    agentId: "n1",
    address: "10.0.0.1",
    managerAddress: "",
    availability: "active",
  });
  await swarm.run(500);
}

const STOPS: Readonly<Record<string, (swarm: ApiSwarm) => Promise<void>>> = {
  "a manager that announced its stop": async (swarm) => {
    await announceStop(swarm);
    await swarm.run(200);
    swarm.setMemberStatus("n1", "failed");
  },
  "a worker of an earlier version that left the gossip pool": async (swarm) => {
    swarm.setMemberStatus("n1", "leaving");
    await swarm.run(200);
    swarm.setMemberStatus("n1", "left");
  },
};

for (const [name, stop] of Object.entries(STOPS)) {
  describe(name, () => {
    it("keeps the node's tasks if the agent returns within the grace period, even across a leader change", async () => {
      await using swarm = await startCluster();
      const tasks = swarm.tasks("web");
      await stop(swarm);
      await swarm.run(2_000);
      swarm.electLeader();
      swarm.addService("new", { Mode: { Replicated: { Replicas: 2 } } });
      await swarm.run(1_000);
      assert.equal(getNode(swarm).status.state, "unknown");
      assert.deepEqual(swarm.running("new"), ["1@n2", "2@n2"]);
      await restart(swarm);
      assert.deepEqual(getNode(swarm).status, { state: "ready", message: "", address: "10.0.0.1" });
      await swarm.run(5_000);
      assert.deepEqual(swarm.tasks("web"), tasks);
    });

    it("reschedules the node's tasks when the grace period ends", async () => {
      await using swarm = await startCluster();
      await stop(swarm);
      await swarm.run(3_500);
      assert.deepEqual(swarm.running("web"), ["1@n1"]);
      await swarm.run(2_000);
      assert.equal(getNode(swarm).status.state, "down");
      assert.deepEqual(swarm.running("web"), ["1@n2"]);
    });
  });
}

describe("the restart grace period", () => {
  it("delays an ACME validation until the node's proxy has the challenge", async () => {
    await using swarm = await startCluster();
    await announceStop(swarm);
    await swarm.run(200);
    const publisher = new RoutingTablePublisher(swarm.context);
    let isDone = false;
    void publisher.waitForNodes(60_000).then(() => (isDone = true));
    for (const nodeId of ["n2", "n1"]) {
      assert.equal(isDone, false);
      const request = { nodeId, busy: [], waitMs: 0 };
      const { seen } = await publisher.changes({ ...request, seen: "" });
      await publisher.changes({ ...request, seen });
      await swarm.run(100);
    }
    assert.equal(isDone, true);
  });

  it("ends when the agent rejoins, even if gossip never detected that the agent had stopped", async () => {
    await using swarm = await startCluster();
    await announceStop(swarm);
    await swarm.run(200);
    await new StatusReportBatcher(swarm.context).submit({
      nodeId: "n1",
      description: getNode(swarm).description,
      statuses: [],
    });
    assert.equal(getNode(swarm).status.state, "unknown");
    await restart(swarm);
    assert.equal(getNode(swarm).status.state, "ready");
    swarm.setMemberStatus("n1", "failed");
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("web"), ["1@n2"]);
  });

  it("does not apply to a node without tasks", async () => {
    await using swarm = await startCluster();
    swarm.setMemberStatus("n2", "left");
    await swarm.run(200);
    assert(hasLeftCluster(getNode(swarm, "n2")));
  });

  it("is rejected if it is negative or not a valid duration", async () => {
    await using swarm = await startCluster();
    for (const value of ["soon", "-1s"]) {
      const path = `POST /swarm/update?version=${swarm.view.cluster?.modifyIndex}`;
      assert.match(
        await swarm.requestError(path, { Labels: { [RESTART_GRACE_LABEL]: value } }),
        /^400 invalid value .* kvorum.restart-grace/,
      );
    }
  });
});

describe("a longer heartbeat period", () => {
  it("also applies to a stopped agent whose grace period is shorter", async () => {
    await using swarm = await startCluster({ ...GRACE, Dispatcher: { HeartbeatPeriod: 8e9 } });
    await announceStop(swarm);
    swarm.setMemberStatus("n1", "failed");
    await swarm.run(7_000);
    assert.deepEqual(swarm.running("web"), ["1@n1"]);
    await swarm.run(4_000);
    assert.deepEqual(swarm.running("web"), ["1@n2"]);
  });

  it("delays the failover of an unresponsive node, which receives no new tasks during the delay", async () => {
    await using swarm = await startCluster({ Dispatcher: { HeartbeatPeriod: 7e9 } });
    swarm.setMemberStatus("n1", "failed");
    await swarm.run(200);
    swarm.addService("new", { Mode: { Replicated: { Replicas: 2 } } });
    await swarm.run(5_000);
    assert.deepEqual(
      [getNode(swarm).status.state, ...swarm.running("web"), ...swarm.running("new")],
      ["ready", "1@n1", "1@n2", "2@n2"],
    );
    await swarm.run(2_000);
    assert.deepEqual(swarm.running("web"), ["1@n2"]);
  });
});

describe("the code of a node status", () => {
  const address = "10.0.0.1";

  it("is derived from the status message for nodes stored by earlier versions", () => {
    assert.equal(
      getNodeStatusCode({ state: "down", message: "the node has left the cluster", address }),
      "left",
    );
    assert.equal(
      getNodeStatusCode({
        state: "disconnected",
        message: "the node leaves the cluster as soon as its tasks run elsewhere",
        address,
      }),
      "leaving",
    );
    assert.equal(
      getNodeStatusCode({ state: "down", message: "heartbeat failure", address }),
      undefined,
    );
  });

  it("is independent of the status message, and is ignored if it contradicts the node's state", () => {
    assert.equal(
      getNodeStatusCode({ state: "down", message: "reworded", address, code: "left" }),
      "left",
    );
    assert.equal(
      getNodeStatusCode({ state: "ready", message: "", address, code: "stopped" }),
      undefined,
    );
  });
});
