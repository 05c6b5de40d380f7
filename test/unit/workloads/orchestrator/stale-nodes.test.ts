import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { NetworkPolicyPublisher } from "../../../../src/workloads/orchestrator/network-policy/publisher.ts";
import { RoutingTablePublisher } from "../../../../src/workloads/orchestrator/routing/routing-publisher.ts";
import { StaleNodeFinder } from "../../../../src/workloads/orchestrator/stale-nodes.ts";
import { buildWorkload, KubeSwarm } from "./kubernetes/support.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const EndpointSpec = {
  Ports: [{ Protocol: "tcp", TargetPort: 80, PublishedPort: 8080, PublishMode: "ingress" }],
} as const;

/** Returns the IDs of the stale nodes, or `undefined` if the search takes longer than `ms`. */
async function listStale(swarm: FakeSwarm, finder: StaleNodeFinder, ms = 3_000) {
  let ids: readonly string[] | undefined;
  void finder.list({ nodeId: "caller", awaited: [] }).then(({ nodes }) => {
    ids = nodes.map(({ id }) => id);
  });
  await swarm.run(ms);
  return ids;
}

describe("StaleNodeFinder", () => {
  it("lists a node until it confirms the last removal, and waits for it only once", async () => {
    await using swarm = new FakeSwarm();
    await using term = new Scope();
    swarm.addCluster();
    swarm.addNode("n1");
    swarm.addService("web", { EndpointSpec });
    await swarm.run(2_000);
    const routes = new RoutingTablePublisher(swarm.context);
    const finder = new StaleNodeFinder(swarm.context, [routes], term.signal);
    const confirm = async (...busy: readonly string[]): Promise<void> => {
      const request = { nodeId: "n1", seen: "", busy, waitMs: 0 };
      await routes.changes({ ...request, seen: (await routes.changes(request)).seen });
    };
    const scale = async (Replicas: number): Promise<void> => {
      swarm.setService("web", { Mode: { Replicated: { Replicas } } });
      await swarm.run(20_000);
    };
    assert.deepEqual(await listStale(swarm, finder), ["n1"], "a new leader trusts no node");
    await confirm();
    await scale(3);
    assert.deepEqual(await listStale(swarm, finder, 100), [], "new tasks do not count");
    await scale(2);
    assert.deepEqual(await listStale(swarm, finder), ["n1"]);
    assert.deepEqual(await listStale(swarm, finder, 100), ["n1"]);
    await confirm("gone");
    assert.deepEqual(await listStale(swarm, finder, 100), ["n1"], "it may still be connecting");
    await confirm();
    assert.deepEqual(await listStale(swarm, finder, 100), []);
  });

  it("lists a node that isolates a pod and has missed the end of another pod", async () => {
    await using swarm = await KubeSwarm.start();
    await using term = new Scope();
    const policies = new NetworkPolicyPublisher(swarm.context, term);
    const finder = new StaleNodeFinder(swarm.context, [policies], term.signal);
    swarm.apply("NetworkPolicy", "deny", { spec: { podSelector: {} } });
    swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 2 }));
    await swarm.run(3_000);
    const { version: since } = await policies.changes({ since: "", waitMs: 0 });
    for (const [nodeId] of swarm.view.nodes.entries())
      void policies.changes({ nodeId, since, waitMs: 1 });
    assert.deepEqual(await listStale(swarm, finder), []);
    swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 1 }));
    await swarm.run(5_000);
    assert.equal((await listStale(swarm, finder))?.length, 1);
  });
});
