import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { matchesLabelRequirements } from "../../../../../src/lib/util/label-selector.ts";
import { Scope } from "../../../../../src/lib/util/scope.ts";
import { listResources } from "../../../../../src/model/index.ts";
import { toResourceEntry } from "../../../../../src/workloads/orchestrator/network-policy/entries.ts";
import { NetworkPolicyPublisher } from "../../../../../src/workloads/orchestrator/network-policy/publisher.ts";
import { summarizeWorkloads } from "../../../../../src/workloads/orchestrator/overview/summary.ts";
import { StatusReportBatcher } from "../../../../../src/workloads/orchestrator/reports.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./support.ts";

const DENY_WEB = { spec: { podSelector: { matchLabels: { app: "web" } } } };

function listPolicyProblems(swarm: KubeSwarm): readonly string[] {
  const steps = summarizeWorkloads(swarm.view, swarm.clock.wall());
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  return step.value.problems.flatMap(({ Code, Node, Resource }) =>
    Code === "policy-unenforced" ? (Resource ?? Node) : [],
  );
}

async function disableEnforcement(swarm: KubeSwarm, nodeId: string): Promise<void> {
  const stored = swarm.view.nodes.get(nodeId)?.description ?? assert.fail(`no node ${nodeId}`);
  const description = {
    ...stored,
    MissingCapabilities: { "network-policy": { reason: "No iptables" } },
  };
  await new StatusReportBatcher(swarm.context).submit({ nodeId, description, statuses: [] });
}

describe("a NetworkPolicy", () => {
  it("reaches the nodes as it is stored, without any annotation [slow]", async () => {
    await using swarm = await KubeSwarm.start();
    await using term = new Scope();
    const publisher = new NetworkPolicyPublisher(swarm.context, term);
    let since = "";
    const poll = async (): Promise<readonly string[]> => {
      const polling = publisher.changes({ since, waitMs: 2_000 });
      await swarm.run(3_000);
      const { version, entries, removed } = await polling;
      since = version;
      return [...entries.map(({ kind }) => kind), ...removed.map(() => "removed")].sort();
    };
    swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 2 }));
    assert.deepEqual(await poll(), []);
    swarm.apply("NetworkPolicy", "deny", DENY_WEB);
    const members = Array(3).fill("member");
    assert.deepEqual(await poll(), [...members, ...Array(3).fill("namespace"), "policy"]);
    assert.deepEqual(listPolicyProblems(swarm), []);
    swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 3 }));
    assert.deepEqual(await poll(), ["member"]);
    assert.deepEqual(await poll(), []);
    swarm.delete("NetworkPolicy", "deny");
    assert.deepEqual(await poll(), Array(8).fill("removed"));
  });

  it("admits nothing through the invalid parts that were stored without validation", async () => {
    await using swarm = await KubeSwarm.start();
    const podSelector = { matchExpressions: [{ key: "app", operator: "in", values: ["web"] }] };
    const invalidPorts = [{ protocol: "tcp" }, { port: 70_000 }, { port: 90, endPort: 80 }];
    const ingress = [{ ports: invalidPorts }, { ports: [...invalidPorts, { port: 80 }] }];
    swarm.apply("NetworkPolicy", "selector", { spec: { podSelector } });
    swarm.apply("NetworkPolicy", "ports", { spec: { podSelector: {}, ingress } });
    swarm.apply("Deployment", "web", buildWorkload("web:1", {}));
    await swarm.run(2_000);
    const [ports, selector] = listResources(swarm.view.resources, "NetworkPolicy").map(
      toResourceEntry,
    );
    assert(ports?.kind === "policy" && selector?.kind === "policy");
    assert.deepEqual(ports.ingress, [{ ports: [{ protocol: "tcp", first: 80, last: 80 }] }]);
    assert.equal(matchesLabelRequirements(selector.selector, { app: "web" }), false);
  });

  it("stays in force for a stopping pod whose addresses a restore has released", async () => {
    await using swarm = await KubeSwarm.start();
    await using term = new Scope();
    const publisher = new NetworkPolicyPublisher(swarm.context, term);
    swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 2 }));
    await swarm.run(3_000);
    const tasks = [...swarm.view.tasks.entries()].map(([, row]) => row);
    const task = tasks[0] ?? assert.fail("no pod");
    swarm.write([{ table: "tasks", seen: task.modifyIndex, put: { ...task, networks: [] } }]);
    const isolated = tasks.map(({ id }) => id);
    const polling = publisher.changes({ since: "", waitMs: 0, isolated });
    await swarm.run(100);
    assert.deepEqual((await polling).gone, [task.id]);
  });

  for (const isForced of [false, true])
    it(`outlasts the containers of a deleted namespace${isForced ? ", even if their pod is gone" : ""}`, async () => {
      await using swarm = await KubeSwarm.start({ behaviour: { stopMs: 3_000 } });
      swarm.namespace = "shop";
      swarm.apply("Namespace", "shop", {});
      swarm.apply("Pod", "web", { spec: buildTemplate("web:1").spec }, { labels: { app: "web" } });
      swarm.apply("ConfigMap", "owner", {});
      const uid = swarm.get("ConfigMap", "owner")?.metadata.uid;
      const ownerReferences = [{ apiVersion: "v1", kind: "ConfigMap", name: "owner", uid }];
      swarm.apply("NetworkPolicy", "deny", DENY_WEB, { ownerReferences });
      await swarm.run(1_000);
      swarm.delete("Namespace", "shop");
      await swarm.run(300);
      if (isForced) swarm.apply("Pod", "web", {}, { deletionGracePeriodSeconds: 0 });
      swarm.restartControllers();
      await swarm.run(1_000);
      assert.deepEqual(swarm.names("Pod"), isForced ? [] : ["web"]);
      const tasks = [...swarm.view.tasks.entries()].map(([, task]) => task);
      assert.deepEqual(
        tasks.map((task) => swarm.view.isSelectedByPolicy(task)),
        [true],
      );
      await swarm.run(6_000);
      assert.equal(swarm.get("Namespace", "shop"), undefined);
    });

  it("keeps its pods off the nodes that cannot enforce it, until it is deleted", async () => {
    await using swarm = await KubeSwarm.start();
    const listNodes = (): readonly string[] =>
      swarm
        .list("Pod")
        .map(({ spec }) => spec.nodeName ?? "none")
        .sort();
    await disableEnforcement(swarm, "n1");
    swarm.apply("NetworkPolicy", "deny", DENY_WEB);
    swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 2 }));
    await swarm.run(2_000);
    assert.deepEqual(listNodes(), ["n2", "n2"]);
    await disableEnforcement(swarm, "n2");
    assert.deepEqual(listPolicyProblems(swarm), ["n2"]);
    swarm.apply("Deployment", "web", buildWorkload("web:1", { replicas: 3 }));
    await swarm.run(2_000);
    assert.deepEqual(listNodes(), ["n2", "n2", "none"]);
    swarm.delete("NetworkPolicy", "deny");
    await swarm.run(7_000);
    assert.deepEqual(listNodes(), ["n1", "n2", "n2"]);
  });
});
