import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { encodeMessage, explain } from "../../../../src/model/index.ts";
import type { ServiceSpec, WorkloadChange } from "../../../../src/model/workload/index.ts";
import { describeTask } from "../../../../src/workloads/orchestrator/plan/why/describe-task.ts";
import { StatusReportBatcher } from "../../../../src/workloads/orchestrator/reports.ts";
import { admitNode } from "./support/admit-node.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const replicas = (count: number): ServiceSpec["Mode"] => ({ Replicated: { Replicas: count } });

async function withNodes(names: readonly string[]): Promise<FakeSwarm> {
  const swarm = new FakeSwarm();
  for (const name of names) swarm.addNode(name);
  await swarm.run(200);
  return swarm;
}

describe("node lifecycle", () => {
  it("keeps the tasks of a node that returns before they are replaced", async () => {
    await using swarm = await withNodes(["n1"]);
    swarm.addService("web", { Mode: replicas(3) });
    await swarm.run(1_000);
    const before = swarm.nodes.get("n1")?.running;
    const node = swarm.nodes.get("n1");
    if (node !== undefined) node.connected = false;
    swarm.setMemberStatus("n1", "failed");
    await swarm.run(30_000);
    assert.equal(swarm.view.nodes.get("n1")?.status.state, "down");
    if (node !== undefined) node.connected = true;
    swarm.setMemberStatus("n1", "alive");
    await swarm.run(2_000);
    assert.deepEqual(node?.running, before);
    assert.equal(swarm.tasks("web").length, 3);
  });

  it("replaces hundreds of tasks on lost nodes and marks the old tasks for shutdown [slow]", async () => {
    const names = Array.from({ length: 12 }, (_, at) => `n${at}`);
    await using swarm = await withNodes(names);
    swarm.addService("web", { Mode: replicas(720) });
    await swarm.run(2_000);
    const lost = names.slice(0, 5);
    for (const name of lost) {
      Object.assign(swarm.nodes.get(name) ?? {}, { connected: false });
      swarm.setMemberStatus(name, "failed");
    }
    await swarm.run(15_000);
    const wanted = swarm.tasks("web").filter(({ desiredState }) => desiredState === "running");
    assert.equal(wanted.length, 720);
    assert.ok(
      wanted.every(({ nodeId, status }) => !lost.includes(nodeId) && status.state === "running"),
    );
  });

  it("schedules onto an unresponsive node only when tasks fit nowhere else", async () => {
    await using swarm = await withNodes(["n1", "n2", "n3"]);
    swarm.silent.add("n1");
    swarm.addService("web", { Mode: replicas(4) });
    await swarm.run(1_000);
    assert.deepEqual(
      swarm
        .running("web")
        .map((place) => place.split("@")[1])
        .sort(),
      ["n2", "n2", "n3", "n3"],
    );

    const Placement = { Constraints: ["node.id==n1"] };
    swarm.addService("there", { Mode: replicas(1), TaskTemplate: { ForceUpdate: 0, Placement } });
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("there"), ["1@n1"]);
  });

  it("stops replaced tasks when their node returns", async () => {
    await using swarm = await withNodes(["n1", "n2"]);
    swarm.addService("web", { Mode: replicas(2) });
    await swarm.run(1_000);
    const node = swarm.nodes.get("n1");
    if (node !== undefined) node.connected = false;
    swarm.setMemberStatus("n1", "failed");
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("web"), ["1@n2", "2@n2"]);
    assert.equal(node?.running.length, 1);
    if (node !== undefined) node.connected = true;
    swarm.setMemberStatus("n1", "alive");
    await swarm.run(1_000);
    assert.deepEqual(node?.running, []);
    assert.deepEqual(swarm.running("web"), ["1@n2", "2@n2"]);
  });

  it("moves tasks off a drained node and keeps them on a paused node", async () => {
    await using swarm = await withNodes(["n1", "n2"]);
    swarm.addService("web", { Mode: replicas(4) });
    await swarm.run(1_000);
    swarm.setNode("n1", { Availability: "pause" });
    swarm.setService("web", { Mode: replicas(6) });
    await swarm.run(1_000);
    assert.equal(swarm.nodes.get("n1")?.running.length, 2);
    assert.equal(swarm.nodes.get("n2")?.running.length, 4);
    swarm.setNode("n1", { Availability: "drain" });
    await swarm.run(1_000);
    assert.equal(swarm.running("web").length, 6);
    assert.equal(swarm.nodes.get("n1")?.running.length, 0);
  });

  it("drains a node without downtime for a start-first service", async () => {
    await using swarm = await withNodes(["n1", "n2"]);
    swarm.addService("web", {
      Mode: replicas(4),
      UpdateConfig: { Parallelism: 1, MaxFailureRatio: 0, Order: "start-first" },
    });
    await swarm.run(1_000);
    swarm.setNode("n1", { Availability: "drain" });
    let minRunning = 4;
    await swarm.run(2_000, () => {
      minRunning = Math.min(minRunning, swarm.running("web").length);
    });
    assert.equal(minRunning, 4);
    assert.equal(swarm.nodes.get("n1")?.running.length, 0);
  });

  it("moves tasks off a leaving node without downtime for a start-first service", async () => {
    await using swarm = new FakeSwarm();
    for (const name of ["n1", "n2"]) swarm.addNode(name);
    swarm.addService("web", {
      Mode: { Replicated: { Replicas: 4 } },
      UpdateConfig: { Parallelism: 1, MaxFailureRatio: 0, Order: "start-first" },
    });
    await swarm.run(2_000);
    await new StatusReportBatcher(swarm.context).submit({
      nodeId: "n1",
      leaving: true,
      statuses: [],
    });
    let minRunning = 4;
    await swarm.run(5_000, () => {
      minRunning = Math.min(minRunning, swarm.running("web").length);
    });
    assert.equal(minRunning, 4);
    assert.deepEqual(swarm.running("web"), ["1@n2", "2@n2", "3@n2", "4@n2"]);
  });

  it("keeps the tasks of nodes that were unreachable while there was no quorum [slow]", async () => {
    let quorum = true;
    const tamper = (changes: readonly WorkloadChange[]): readonly WorkloadChange[] => {
      if (!quorum) throw new KvorumError("unavailable", "there is no quorum");
      return changes;
    };
    await using swarm = new FakeSwarm({ tamper });
    for (const name of ["n1", "n2", "n3"]) swarm.addNode(name);
    swarm.addService("web", { Mode: { Replicated: { Replicas: 6 } } });
    await swarm.run(2_000);
    const before = swarm.tasks("web").map(({ id }) => id);
    quorum = false;
    for (const name of ["n2", "n3"]) swarm.setMemberStatus(name, "failed");
    await swarm.run(60_000);
    assert.equal(swarm.running("web").length, 6);
    for (const name of ["n2", "n3"]) swarm.setMemberStatus(name, "alive");
    quorum = true;
    await swarm.run(10_000);
    assert.deepEqual(
      swarm.tasks("web").map(({ id }) => id),
      before,
    );
  });

  it("stops the tasks of a drained node even if no other node is available", async () => {
    await using swarm = await withNodes(["n1"]);
    swarm.addService("web");
    await swarm.run(1_000);
    swarm.setNode("n1", { Availability: "drain" });
    await swarm.run(1_000);
    assert.deepEqual(
      swarm
        .tasks("web")
        .map(({ desiredState, status: { state, error } }) => [desiredState, state, error])
        .sort(),
      [
        ["running", "pending", "no suitable node (1 node not available for new tasks)"],
        ["shutdown", "shutdown", ""],
      ],
    );
    swarm.setNode("n1", { Availability: "active" });
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("web"), ["1@n1"]);
  });

  it("marks a node that left as down and reschedules its tasks", async () => {
    await using swarm = await withNodes(["n1", "n2"]);
    swarm.addService("web", { Mode: replicas(2) });
    await swarm.run(1_000);
    await new StatusReportBatcher(swarm.context).submit({
      nodeId: "n1",
      leaving: true,
      statuses: [],
    });
    swarm.setMemberStatus("n1", "leaving");
    await swarm.run(600);
    assert.deepEqual(swarm.running("web"), ["1@n2", "2@n2"]);
    swarm.nodes.get("n1")?.die();
    swarm.setMemberStatus("n1", "left");
    await swarm.run(500);
    assert.deepEqual(swarm.view.nodes.get("n1")?.status, {
      ...swarm.view.nodes.get("n1")?.status,
      state: "down",
      ...encodeMessage(explain("node-left")),
    });
    assert.deepEqual(swarm.running("web"), ["1@n2", "2@n2"]);
  });

  it("drains a node that announces it is leaving, and marks the node ready if its agent restarts without leaving", async () => {
    await using swarm = await withNodes(["n1", "n2"]);
    swarm.addCluster();
    swarm.addService("web", { Mode: replicas(2) });
    await swarm.run(1_000);
    await new StatusReportBatcher(swarm.context).submit({
      nodeId: "n1",
      leaving: true,
      statuses: [],
    });
    await swarm.run(1_000);
    assert.equal(swarm.view.nodes.get("n1")?.status.state, "disconnected");
    assert.deepEqual(swarm.running("web"), ["1@n2", "2@n2"]);
    assert.equal(swarm.nodes.get("n1")?.running.length, 0);
    const agent = { agentName: "n1", agentId: "n1", address: "10.0.0.1", managerAddress: "" };
    await admitNode(swarm.context, { secret: "", ...agent, availability: "active" });
    await swarm.run(200);
    assert.equal(swarm.view.nodes.get("n1")?.status.state, "ready");
  });

  it("marks a node ready as soon as it reports its description", async () => {
    await using swarm = await withNodes(["n1"]);
    const node = swarm.view.nodes.get("n1") ?? assert.fail();
    const { description } = node;
    const status = { ...node.status, state: "unknown" as const };
    swarm.write([
      { table: "nodes", seen: node.modifyIndex, put: { ...node, description: undefined, status } },
    ]);
    const reports = new StatusReportBatcher(swarm.context);
    await reports.submit({ nodeId: "n1", tunnelKey: "key", statuses: [] });
    assert.equal(swarm.view.nodes.get("n1")?.status.state, "unknown");
    await reports.submit({ nodeId: "n1", description, statuses: [] });
    assert.equal(swarm.view.nodes.get("n1")?.status.state, "ready");
  });

  it("rejects an agent that claims the ID of a running node", async () => {
    await using swarm = await withNodes(["n1"]);
    swarm.addCluster();
    const address = swarm.view.nodes.get("n1")?.status.address ?? "";
    const claims = (address: string) =>
      admitNode(swarm.context, {
        secret: "worker-secret",
        agentName: "copy",
        agentId: "n1",
        address,
        managerAddress: "",
        availability: "active",
      });
    await assert.rejects(claims("10.0.0.9"), {
      code: "permission-denied",
      message: /^Agent n1 is already in this cluster as node n1/,
    });
    swarm.setNode("n1", { Role: "manager" });
    await assert.rejects(claims(address), { code: "permission-denied" });
    assert.equal(swarm.view.nodes.get("n1")?.agentName, "n1");
  });

  it("moves a task when its node no longer meets a constraint", async () => {
    await using swarm = await withNodes(["n1", "n2"]);
    for (const name of ["n1", "n2"]) swarm.setNode(name, { Labels: { disk: "ssd" } });
    swarm.addService("web", {
      TaskTemplate: { ForceUpdate: 0, Placement: { Constraints: ["node.labels.disk==ssd"] } },
    });
    await swarm.run(1_000);
    const [place = ""] = swarm.running("web");
    const name = place.slice(2);
    swarm.setNode(name, { Labels: { disk: "hdd" } });
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("web"), [name === "n1" ? "1@n2" : "1@n1"]);
  });

  it("evicts the newest tasks when a node's resources shrink, unless the node is paused", async () => {
    await using swarm = await withNodes(["n1", "n2"]);
    const reserved = (NanoCPUs: number): Partial<ServiceSpec> => ({
      TaskTemplate: { ForceUpdate: 0, Resources: { Reservations: { NanoCPUs } } },
    });
    swarm.setNode("n2", { Availability: "pause" });
    for (const name of ["a", "b", "c"]) {
      swarm.addService(name, reserved(1e9));
      await swarm.run(1_000);
    }
    swarm.setNode("n1", { Availability: "pause" });
    swarm.setNode("n2", { Availability: "active" });
    const description = swarm.view.nodes.get("n1")?.description;
    assert(description !== undefined);
    await new StatusReportBatcher(swarm.context).submit({
      nodeId: "n1",
      description: { ...description, Resources: { NanoCPUs: 2e9, MemoryBytes: 1 } },
      statuses: [],
    });
    await swarm.run(1_000);
    assert.deepEqual(
      ["a", "b", "c"].flatMap((name) => swarm.running(name)),
      ["1@n1", "1@n1", "1@n1"],
    );
    swarm.setNode("n1", { Availability: "active" });
    await swarm.run(1_000);
    assert.deepEqual(
      ["a", "b", "c"].flatMap((name) => swarm.running(name)),
      ["1@n1", "1@n1", "1@n2"],
    );
    const moved = swarm.tasks("c").find(({ nodeId }) => nodeId === "n1");
    assert(moved !== undefined);
    assert.match(
      describeTask(moved, swarm.view.nodes.get("n1"), 2).Text,
      /^Stopped on n1; its node no longer has enough resources, /,
    );
  });

  it("starts a global task when a node joins and stops it when the node is drained", async () => {
    await using swarm = await withNodes(["n1", "n2"]);
    swarm.addService("all", { Mode: { Global: {} } });
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("all"), ["0@n1", "0@n2"]);
    swarm.addNode("n3");
    await swarm.run(500);
    assert.deepEqual(swarm.running("all"), ["0@n1", "0@n2", "0@n3"]);
    swarm.setNode("n1", { Availability: "drain" });
    await swarm.run(500);
    assert.deepEqual(swarm.running("all"), ["0@n2", "0@n3"]);
    swarm.setNode("n1", { Availability: "active" });
    await swarm.run(500);
    assert.deepEqual(swarm.running("all"), ["0@n1", "0@n2", "0@n3"]);
  });
});
