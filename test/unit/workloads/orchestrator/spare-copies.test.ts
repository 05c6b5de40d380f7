import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CowTree } from "../../../../src/lib/util/collections/cow-tree.ts";
import { formatDeliveredImage } from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import { DeliveryBroker } from "../../../../src/workloads/orchestrator/delivery-broker.ts";
import { SpareCopyPlanner } from "../../../../src/workloads/orchestrator/spare-copies.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

const IMAGE = formatDeliveredImage("app", { project: "shop", configDigest: "a".repeat(64) });

/** Creates a cluster with one service, whose copies go to the nodes in alphabetical order. */
function createCluster(nodeIds: string, Name = "shop_app", Constraints: readonly string[] = []) {
  const [nodes, services] = [new CowTree<object>(), new CowTree<object>()];
  const setNode = (id: string, state: string): void => {
    const description = {};
    nodes.set(id, { id, spec: { Availability: "active" }, status: { state }, description });
  };
  for (const id of nodeIds) setNode(id, "ready");
  const TaskTemplate = { ContainerSpec: { Image: IMAGE }, Placement: { Constraints } };
  services.set("0", { id: "0", spec: { Name, Labels: {}, TaskTemplate } });
  const getView = () =>
    ({
      nodes: nodes.freeze(),
      services: services.freeze(),
      tasksOfNode: () => [],
      volumesInTransfer: () => [],
    }) as unknown as WorkloadStateView;
  const clock = new ManualClock();
  const planner = new SpareCopyPlanner(clock);
  /** Returns the nodes that are asked, as one string. */
  const plan = (): string => {
    const steps = planner.plan(getView());
    for (;;) {
      const step = steps.next();
      if (step.done) return step.value.join("");
    }
  };
  return { clock, planner, plan, setNode, services, getView };
}

describe("the spare copies of a delivery", () => {
  it("go to three nodes, and are safe once two have confirmed", () => {
    const { planner, plan } = createCluster("abcde");
    assert.equal(plan(), "abc");
    assert.deepEqual([planner.record("b", []), planner.record("d", [])], [[IMAGE], []]);
    planner.record("a", [IMAGE]);
    assert.equal(planner.describe()[0]?.state, "copying");
    planner.record("b", [IMAGE]);
    assert.equal(planner.describe()[0]?.state, "safe");
  });

  it("are replaced when a holder is lost or has pruned its copy", () => {
    const { planner, plan, setNode, clock } = createCluster("abcde");
    for (const id of plan()) planner.record(id, [IMAGE]);
    assert.equal(plan(), "");
    setNode("a", "down");
    assert.equal(plan(), "d");
    clock.advanceTo(clock.now() + 120_000);
    assert.equal(plan(), "bcd");
    planner.record("b", []);
    plan();
    assert.deepEqual(planner.record("b", []), [IMAGE]);
  });

  it("report a failure, and are tried again later", () => {
    const { planner, plan, clock } = createCluster("ab");
    plan();
    planner.record("a", [IMAGE]);
    planner.record("b", [], [{ name: IMAGE, error: "disk full" }]);
    assert.equal(plan(), "");
    assert.deepEqual(planner.describe(), [{ name: IMAGE, state: "failed", error: "disk full" }]);
    clock.advanceTo(clock.now() + 30_000);
    assert.equal(plan(), "b");
  });

  it("are not visited by the report of a node that has none", (t) => {
    const { planner, plan } = createCluster("abcd");
    plan();
    const getState = t.mock.method(planner, "getState");
    planner.record("d", []);
    assert.equal(getState.mock.callCount(), 0);
    planner.record("a", []);
    assert.equal(getState.mock.callCount(), 1);
  });

  it("reach only nodes that may run a service of the image's project", () => {
    assert.equal(createCluster("abc", "other_app").plan(), "");
    const { planner, plan, clock, getView, services } = createCluster("abc", "shop_app", [
      "node.id!=a",
    ]);
    assert.equal(plan(), "bc");
    const broker = new DeliveryBroker(clock, planner);
    const fields = { name: IMAGE, listener: { port: 1, key: "key" }, avoided: [] };
    const request = (nodeId: string) => broker.request(getView(), { ...fields, nodeId }, () => {});
    assert.equal(request("b").state, "searching");
    assert.throws(() => request("a"), { code: "permission-denied" });
    services.delete("0");
    plan();
    assert.throws(() => request("c"), { code: "permission-denied" });
  });
});
