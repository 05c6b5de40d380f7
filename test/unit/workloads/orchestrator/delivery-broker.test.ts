import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CowTree } from "../../../../src/lib/util/collections/cow-tree.ts";
import { formatDeliveredImage, withDeliveredFiles } from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import { DeliveryBroker } from "../../../../src/workloads/orchestrator/delivery-broker.ts";
import { SpareCopyPlanner } from "../../../../src/workloads/orchestrator/spare-copies.ts";
import { checkDeliveries } from "../../../../src/workloads/orchestrator/stops/deliveries.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const DIGEST = "a".repeat(64);
const IMAGE = formatDeliveredImage("shop-app:latest", { project: "shop", configDigest: DIGEST });

/** Creates a cluster of the nodes a, b, c and one with an old agent, where a has the only task. */
function createCluster(
  serviceName = "shop_app",
  spec: object = { ContainerSpec: { Image: IMAGE } },
  moreReceivers: readonly string[] = [],
) {
  const reads = { count: 0 };
  const createNode = (id: string): object => ({
    id,
    spec: {},
    status: { state: "ready", address: `${id}.test` },
    get description() {
      reads.count++;
      return id === "silent" ? undefined : {};
    },
  });
  const task = { serviceName, spec, desiredState: "running", status: { state: "preparing" } };
  const nodes = new CowTree<object>();
  for (const id of ["a", "b", "c", "silent", ...moreReceivers]) nodes.set(id, createNode(id));
  const view = {
    nodes: nodes.freeze(),
    volumesInTransfer: () => [],
    tasksOfNode: (id: string) => (id === "a" || moreReceivers.includes(id) ? [task] : []),
  } as unknown as WorkloadStateView;
  const clock = new ManualClock();
  const broker = new DeliveryBroker(clock, new SpareCopyPlanner(clock));
  const asked: string[] = [];
  const listener = { port: 1, key: "key" };
  return {
    clock,
    asked,
    reads,
    locate: (name: string) => broker.locate(view, name, (ids) => asked.push(...ids)),
    request: (nodeId = "a", name = IMAGE) =>
      broker.request(view, { nodeId, name, listener, avoided: [] }, (ids) => asked.push(...ids)),
    offer: (nodeId: string, names = [IMAGE], capacity = 1) =>
      broker.offer(view, { nodeId, names, capacity }),
  };
}

describe("the delivery broker", () => {
  for (const holder of ["c", "no node"])
    it(`decides on a rollback whose image is on ${holder}, and transfers nothing`, async () => {
      const { locate, offer, asked } = createCluster();
      await using swarm = new FakeSwarm();
      swarm.addService("app", {
        TaskTemplate: { ForceUpdate: 0, ContainerSpec: { Image: IMAGE } },
      });
      swarm.setImage("app", "next");
      const refusal = checkDeliveries(
        swarm.context,
        { target: "app", rollback: "previous" },
        locate,
      );
      for (const id of asked) assert.deepEqual(offer(id, id === holder ? [IMAGE] : []), []);
      await swarm.run(200);
      assert.equal((await refusal)?.code, holder === "c" ? undefined : "failed-precondition");
    });

  for (const [what, fields, holder, isRefused] of [
    ["a restart", { action: "restart" }, "c", false],
    ["a restart", { action: "restart" }, "no node", true],
    ["the stop of a restart", { action: "stop", beginsRestart: true }, "no node", true],
    ["a stop", { action: "stop" }, "no node", false],
  ] as const)
    it(`${isRefused ? "refuses" : "allows"} ${what} if the image is on ${holder}`, async () => {
      const { locate, offer, asked } = createCluster();
      await using swarm = new FakeSwarm();
      swarm.addNode("n1");
      swarm.addService("app");
      await swarm.run(500);
      const task = swarm.tasks("app")[0] ?? assert.fail();
      const put = { ...task, spec: { ...task.spec, ContainerSpec: { Image: IMAGE } } };
      swarm.write([{ table: "tasks", seen: task.modifyIndex, put }]);
      const change = { serviceIds: [task.serviceId], ...fields };
      const refusal = checkDeliveries(swarm.context, { change }, locate);
      for (const id of asked) offer(id, id === holder ? [IMAGE] : []);
      await swarm.run(200);
      assert.equal((await refusal)?.code, isRefused ? "failed-precondition" : undefined);
    });

  it("gives the receiver's key to one sender, and waits for a busy one", () => {
    const { request, offer, asked } = createCluster();
    request();
    assert.deepEqual(asked, ["b", "c"]);
    assert.deepEqual(offer("b", [IMAGE], 0), []);
    assert.equal(request().state, "searching");
    const endpoint = { host: "a.test", port: 1, key: "key" };
    assert.deepEqual(offer("b"), [{ name: IMAGE, endpoint }]);
    assert.deepEqual(offer("c"), []);
    assert.equal(request().state, "found");
  });

  it("reports a missing delivery once every node has denied having it or stayed silent", () => {
    const { request, offer, clock, asked } = createCluster();
    request();
    offer("b", []);
    while (request().state === "searching") clock.advanceTo(clock.now() + 1_000);
    assert.deepEqual(asked, ["b", "c", "c", "c"]);
  });

  it("reads each node once, however many nodes search at the same time", () => {
    const receivers = Array.from({ length: 300 }, (_, at) => `n${at}`);
    const { request, offer, reads, clock } = createCluster("shop_app", undefined, receivers);
    for (const id of receivers) request(id);
    assert.equal(reads.count, receivers.length + 4);
    assert.equal(offer("b", [IMAGE], 2).length, 2);
    clock.advanceTo(clock.now() + 6_000);
    assert.deepEqual(offer("b"), [], "the other searches have expired");
  });

  it("refuses a node without such a task, another project, and files without a bind mount", () => {
    const denied = { code: "permission-denied" };
    assert.throws(() => createCluster().request("b"), denied);
    assert.throws(() => createCluster("shopping_app").request(), denied);
    const requestFiles = (Type: string): string => {
      const mount = { Type, Source: "/p", Target: "/t", ReadOnly: true };
      const spec = withDeliveredFiles(
        { ContainerSpec: { Mounts: [mount] }, ForceUpdate: 0 },
        mount,
        DIGEST,
      );
      return createCluster("shop_app", spec).request("a", `files-${DIGEST}`).state;
    };
    assert.equal(requestFiles("bind"), "searching");
    assert.throws(() => requestFiles("volume"), denied);
  });
});
