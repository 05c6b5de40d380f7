import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../src/lib/util/errors.ts";
import type { ServiceSpec, SwarmChange } from "../../../src/model/index.ts";
import { admit } from "../../../src/orchestrator/admissions.ts";
import { sentenceOf } from "../../../src/orchestrator/plan/why/sentence.ts";
import { Reports } from "../../../src/orchestrator/reports.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const replicas = (count: number): ServiceSpec["Mode"] => ({ Replicated: { Replicas: count } });

async function withNodes(names: readonly string[]): Promise<FakeSwarm> {
  const swarm = new FakeSwarm();
  for (const name of names) swarm.addNode(name);
  await swarm.run(200);
  return swarm;
}

describe("a node", () => {
  it("that comes back before its tasks are replaced keeps them", async () => {
    await using swarm = await withNodes(["n1"]);
    swarm.addService("web", { Mode: replicas(3) });
    await swarm.run(1_000);
    const before = swarm.nodes.get("n1")?.running;
    const node = swarm.nodes.get("n1");
    if (node !== undefined) node.connected = false;
    swarm.sight("n1", "failed");
    await swarm.run(30_000);
    assert.equal(swarm.view.nodes.get("n1")?.status.state, "down");
    if (node !== undefined) node.connected = true;
    swarm.sight("n1", "alive");
    await swarm.run(2_000);
    assert.deepEqual(node?.running, before);
    assert.equal(swarm.tasks("web").length, 3);
  });

  it("that is lost with hundreds of tasks has them replaced, and then stopped", async () => {
    const names = Array.from({ length: 12 }, (_, at) => `n${at}`);
    await using swarm = await withNodes(names);
    swarm.addService("web", { Mode: replicas(720) });
    await swarm.run(2_000);
    const lost = names.slice(0, 5);
    for (const name of lost) {
      Object.assign(swarm.nodes.get(name) ?? {}, { connected: false });
      swarm.sight(name, "failed");
    }
    await swarm.run(15_000);
    const wanted = swarm.tasks("web").filter(({ desiredState }) => desiredState === "running");
    assert.equal(wanted.length, 720);
    assert.ok(wanted.every(({ nodeId, status }) => !lost.includes(nodeId) && status.state === "running"));
  });

  it("whose agent the leader does not hear gets new tasks only when they fit nowhere else", async () => {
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

  it("that comes back after that stops what runs elsewhere by now", async () => {
    await using swarm = await withNodes(["n1", "n2"]);
    swarm.addService("web", { Mode: replicas(2) });
    await swarm.run(1_000);
    const node = swarm.nodes.get("n1");
    if (node !== undefined) node.connected = false;
    swarm.sight("n1", "failed");
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("web"), ["1@n2", "2@n2"]);
    assert.equal(node?.running.length, 1);
    if (node !== undefined) node.connected = true;
    swarm.sight("n1", "alive");
    await swarm.run(1_000);
    assert.deepEqual(node?.running, []);
    assert.deepEqual(swarm.running("web"), ["1@n2", "2@n2"]);
  });

  it("that is drained loses its tasks to others, one that is paused keeps them", async () => {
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

  it("that is drained is emptied without a gap where the service is updated start-first", async () => {
    await using swarm = await withNodes(["n1", "n2"]);
    swarm.addService("web", { Mode: replicas(4), UpdateConfig: { Parallelism: 1, MaxFailureRatio: 0, Order: "start-first" } });
    await swarm.run(1_000);
    swarm.setNode("n1", { Availability: "drain" });
    let least = 4;
    await swarm.run(2_000, () => {
      least = Math.min(least, swarm.running("web").length);
    });
    assert.equal(least, 4);
    assert.equal(swarm.nodes.get("n1")?.running.length, 0);
  });

  it("that leaves is emptied without a gap where the service is updated start-first", async () => {
    await using swarm = new FakeSwarm();
    for (const name of ["n1", "n2"]) swarm.addNode(name);
    swarm.addService("web", { Mode: { Replicated: { Replicas: 4 } }, UpdateConfig: { Parallelism: 1, MaxFailureRatio: 0, Order: "start-first" } });
    await swarm.run(2_000);
    await new Reports(swarm.context).take({ nodeId: "n1", leaving: true, statuses: [] });
    let least = 4;
    await swarm.run(5_000, () => {
      least = Math.min(least, swarm.running("web").length);
    });
    assert.equal(least, 4);
    assert.deepEqual(swarm.running("web"), ["1@n2", "2@n2", "3@n2", "4@n2"]);
  });

  it("keeps its tasks when it was silent while nothing could be written", async () => {
    let quorum = true;
    const tamper = (changes: readonly SwarmChange[]): readonly SwarmChange[] => {
      if (!quorum) throw new KvorumError("unavailable", "there is no quorum");
      return changes;
    };
    await using swarm = new FakeSwarm({ tamper });
    for (const name of ["n1", "n2", "n3"]) swarm.addNode(name);
    swarm.addService("web", { Mode: { Replicated: { Replicas: 6 } } });
    await swarm.run(2_000);
    const before = swarm.tasks("web").map(({ id }) => id);
    quorum = false;
    for (const name of ["n2", "n3"]) swarm.sight(name, "failed");
    await swarm.run(60_000);
    assert.equal(swarm.running("web").length, 6);
    for (const name of ["n2", "n3"]) swarm.sight(name, "alive");
    quorum = true;
    await swarm.run(10_000);
    assert.deepEqual(
      swarm.tasks("web").map(({ id }) => id),
      before,
    );
  });

  it("that is drained is emptied even when there is no other", async () => {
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

  it("that left is down until somebody removes it, and its tasks are elsewhere", async () => {
    await using swarm = await withNodes(["n1", "n2"]);
    swarm.addService("web", { Mode: replicas(2) });
    await swarm.run(1_000);
    await new Reports(swarm.context).take({ nodeId: "n1", leaving: true, statuses: [] });
    swarm.sight("n1", "leaving");
    await swarm.run(600);
    assert.deepEqual(swarm.running("web"), ["1@n2", "2@n2"]);
    swarm.nodes.get("n1")?.die();
    swarm.sight("n1", "left");
    await swarm.run(500);
    assert.deepEqual(swarm.view.nodes.get("n1")?.status, { ...swarm.view.nodes.get("n1")?.status, state: "down", message: "the node has left the cluster" });
    assert.deepEqual(swarm.running("web"), ["1@n2", "2@n2"]);
  });

  it("that announces its leave is emptied first, and is a node like any other when it is started anew instead", async () => {
    await using swarm = await withNodes(["n1", "n2"]);
    swarm.addCluster();
    swarm.addService("web", { Mode: replicas(2) });
    await swarm.run(1_000);
    await new Reports(swarm.context).take({ nodeId: "n1", leaving: true, statuses: [] });
    await swarm.run(1_000);
    assert.equal(swarm.view.nodes.get("n1")?.status.state, "disconnected");
    assert.deepEqual(swarm.running("web"), ["1@n2", "2@n2"]);
    assert.equal(swarm.nodes.get("n1")?.running.length, 0);
    const agent = { agentName: "n1", agentId: "n1", address: "10.0.0.1", managerAddress: "" };
    await admit(swarm.context, { secret: "", ...agent, availability: "active" });
    await swarm.run(200);
    assert.equal(swarm.view.nodes.get("n1")?.status.state, "ready");
  });

  it("is ready in the moment in which the cluster can say what it is", async () => {
    await using swarm = await withNodes(["n1"]);
    const node = swarm.view.nodes.get("n1") ?? assert.fail();
    const { description } = node;
    const status = { ...node.status, state: "unknown" as const };
    swarm.write([{ table: "nodes", seen: node.modifyIndex, put: { ...node, description: undefined, status } }]);
    const reports = new Reports(swarm.context);
    await reports.take({ nodeId: "n1", tunnelKey: "key", statuses: [] });
    assert.equal(swarm.view.nodes.get("n1")?.status.state, "unknown");
    await reports.take({ nodeId: "n1", description, statuses: [] });
    assert.equal(swarm.view.nodes.get("n1")?.status.state, "ready");
  });

  it("that is at work is not replaced by an agent that claims its id", async () => {
    await using swarm = await withNodes(["n1"]);
    swarm.addCluster();
    const address = swarm.view.nodes.get("n1")?.status.address ?? "";
    const claims = (address: string) =>
      admit(swarm.context, { secret: "worker-secret", agentName: "copy", agentId: "n1", address, managerAddress: "", availability: "active" });
    await assert.rejects(claims("10.0.0.9"), { code: "permission-denied", message: /^Agent n1 is in this cluster already, as node n1/ });
    swarm.setNode("n1", { Role: "manager" });
    await assert.rejects(claims(address), { code: "permission-denied" });
    assert.equal(swarm.view.nodes.get("n1")?.agentName, "n1");
  });

  it("that no longer meets a constraint loses the task", async () => {
    await using swarm = await withNodes(["n1", "n2"]);
    for (const name of ["n1", "n2"]) swarm.setNode(name, { Labels: { disk: "ssd" } });
    swarm.addService("web", { TaskTemplate: { ForceUpdate: 0, Placement: { Constraints: ["node.labels.disk==ssd"] } } });
    await swarm.run(1_000);
    const [place = ""] = swarm.running("web");
    const name = place.slice(2);
    swarm.setNode(name, { Labels: { disk: "hdd" } });
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("web"), [name === "n1" ? "1@n2" : "1@n1"]);
  });

  it("whose resources shrink gives up the newest of the tasks that it has no room for, unless it is paused", async () => {
    await using swarm = await withNodes(["n1", "n2"]);
    const reserved = (NanoCPUs: number): Partial<ServiceSpec> => ({ TaskTemplate: { ForceUpdate: 0, Resources: { Reservations: { NanoCPUs } } } });
    swarm.setNode("n2", { Availability: "pause" });
    for (const name of ["a", "b", "c"]) {
      swarm.addService(name, reserved(1e9));
      await swarm.run(1_000);
    }
    swarm.setNode("n1", { Availability: "pause" });
    swarm.setNode("n2", { Availability: "active" });
    const description = swarm.view.nodes.get("n1")?.description;
    assert(description !== undefined);
    await new Reports(swarm.context).take({ nodeId: "n1", description: { ...description, Resources: { NanoCPUs: 2e9, MemoryBytes: 1 } }, statuses: [] });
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
    assert.match(sentenceOf(moved, swarm.view.nodes.get("n1"), 2), /^Stopped on n1; its node has become too small, /);
  });

  it("gets the task of a global service as soon as it joins, and gives it up when it is drained", async () => {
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
