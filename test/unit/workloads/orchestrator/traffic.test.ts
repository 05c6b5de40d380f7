import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { RoutingTableUpdate } from "../../../../src/model/workload/index.ts";
import { RoutingTable } from "../../../../src/workloads/agent/network/proxy/table.ts";
import {
  MAX_RETAINED_ROUTING_CHANGES,
  ROUTING_WATCHER_IDLE_TIMEOUT_MS,
} from "../../../../src/workloads/orchestrator/limits.ts";
import { RoutingChangeLog } from "../../../../src/workloads/orchestrator/routing/routing-change-log.ts";
import { RoutingTablePublisher } from "../../../../src/workloads/orchestrator/routing/routing-publisher.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const EndpointSpec = {
  Ports: [{ Protocol: "tcp", TargetPort: 80, PublishedPort: 8080, PublishMode: "ingress" }],
} as const;

async function createPublishedSwarm(): Promise<FakeSwarm> {
  const swarm = new FakeSwarm();
  swarm.addCluster();
  swarm.addNode("n1");
  swarm.addNode("n2");
  swarm.addService("web", { EndpointSpec, Mode: { Replicated: { Replicas: 2 } } });
  swarm.addService("quiet");
  await swarm.run(2_000);
  return swarm;
}

const slots = ({ services }: RoutingTableUpdate): readonly string[] =>
  services.flatMap(({ name, tasks }) => tasks.map((task) => `${name}@${task.nodeId}`)).sort();

describe("RoutingTablePublisher", () => {
  it("sends the full table followed by deltas, and resends the full table if a node's version is from another leader", async () => {
    await using swarm = await createPublishedSwarm();
    const directory = new RoutingTablePublisher(swarm.context);
    const first = await directory.changes({ nodeId: "n1", seen: "", busy: [], waitMs: 1_000 });
    assert.deepEqual([first.whole, slots(first)], [true, ["web@n1", "web@n2"]]);

    const received: RoutingTableUpdate[] = [];
    const waiting = directory.changes({ nodeId: "n1", seen: first.seen, busy: [], waitMs: 60_000 });
    void waiting.then((changes) => received.push(changes));
    swarm.setService("quiet", { Mode: { Replicated: { Replicas: 3 } } });
    await swarm.run(2_000);
    assert.deepEqual(received, [], "nothing that concerns traffic has changed");
    swarm.setService("web", { Mode: { Replicated: { Replicas: 1 } } });
    await swarm.run(100);
    const next = await waiting;
    assert.deepEqual([next.whole, next.changed?.map(({ gone }) => gone.length)], [false, [1]]);

    swarm.removeService("web");
    await swarm.run(1_000);
    assert.deepEqual(
      (await directory.changes({ nodeId: "n1", seen: next.seen, busy: [], waitMs: 0 })).removed,
      ["web"],
    );
    assert.equal(
      (await directory.changes({ nodeId: "n1", seen: "other/7", busy: [], waitMs: 0 })).whole,
      true,
    );
  });

  it("lists the unhealthy tasks of a Compose service only while it has no healthy one", async () => {
    let healthySlot = 0;
    await using swarm = new FakeSwarm({ behaviour: { ready: ({ slot }) => slot === healthySlot } });
    swarm.addCluster();
    swarm.addNode("n1");
    const spec = { EndpointSpec, Mode: { Replicated: { Replicas: 2 } } };
    swarm.addService("web", {
      ...spec,
      Owner: { FrontEnd: "compose", Kind: "project", Name: "p" },
    });
    await swarm.run(1_000);
    const directory = new RoutingTablePublisher(swarm.context);
    const table = new RoutingTable();
    let seen = "";
    for (const [slot, expected] of [
      [0, "1,2"],
      [2, "2"],
      [1, "1"],
      [0, "1,2"],
    ] as const) {
      healthySlot = slot;
      await swarm.run(200);
      const request = { nodeId: "n1", seen, busy: [], waitMs: 0 };
      const changes = await directory.changes(request);
      table.apply(table.expandChanges(changes));
      seen = changes.seen;
      const listed = table.get("web")?.tasks.map(({ name }) => name.split(".")[1]);
      assert.equal(listed?.sort().join(), expected);
    }
  });

  it("sends the node addresses on request, and again only when they change", async () => {
    await using swarm = await createPublishedSwarm();
    const request = { nodeId: "n1", busy: [], waitMs: 60_000 };
    const directory = new RoutingTablePublisher(swarm.context);
    assert.equal((await directory.changes({ ...request, seen: "" })).nodes, undefined);
    const { seen, nodes } = await directory.changes({ ...request, seen: "", nodesDigest: "" });
    const addresses = (): readonly string[] =>
      [...new Set([...swarm.view.nodes.entries()].map(([, { status }]) => status.address))].sort();
    assert.deepEqual(nodes?.addresses, addresses());

    const nextLeader = new RoutingTablePublisher(swarm.context);
    assert.deepEqual(
      (await nextLeader.changes({ ...request, seen, nodesDigest: nodes?.digest })).nodes,
      { digest: nodes?.digest },
    );

    const waiting = directory.changes({ ...request, seen, nodesDigest: nodes?.digest });
    swarm.addNode("n3", { status: { state: "ready", message: "", address: "192.0.2.3" } });
    await swarm.run(100);
    assert.equal((await waiting).nodes?.addresses?.length, (nodes?.addresses?.length ?? 0) + 1);
  });

  it("sends per-task deltas that add up to the whole table", async () => {
    await using swarm = await createPublishedSwarm();
    const directory = new RoutingTablePublisher(swarm.context);
    const poll = (seen: string): Promise<RoutingTableUpdate> =>
      directory.changes({ nodeId: "n1", seen, busy: [], waitMs: 0 });
    const table = new RoutingTable();
    const inOrder = (services: RoutingTableUpdate["services"]): unknown =>
      services
        .map((service) => ({
          ...service,
          tasks: service.tasks.toSorted((a, b) => (a.id < b.id ? -1 : 1)),
        }))
        .toSorted((a, b) => (a.id < b.id ? -1 : 1));
    let seen = "";
    const steps: readonly (() => void)[] = [
      () => undefined,
      () => swarm.setService("web", { Mode: { Replicated: { Replicas: 7 } } }),
      () =>
        swarm.addService("mail", {
          EndpointSpec: { Ports: [{ TargetPort: 25, PublishedPort: 2525 }] },
        }),
      () => swarm.setNode("n2", { Availability: "drain" }),
      () =>
        swarm.setService("web", {
          Labels: { "kvorum.publish.local": "true" },
          Mode: { Replicated: { Replicas: 4 } },
        }),
      () => swarm.removeService("mail"),
    ];
    for (const step of steps) {
      step();
      await swarm.run(3_000);
      const changes = await poll(seen);
      table.apply(table.expandChanges(changes));
      seen = changes.seen;
      assert.deepEqual(inOrder(table.services), inOrder((await poll("")).services));
    }

    swarm.setService("web", { Mode: { Replicated: { Replicas: 5 } } });
    await swarm.run(3_000);
    const partly = await poll(seen);
    assert.deepEqual(
      [partly.services, partly.changed?.map(({ tasks, gone }) => [tasks.length, gone.length])],
      [[], [[1, 0]]],
    );
  });

  it("finishes draining a task once no node routes to it and its in-flight requests have completed", async () => {
    await using swarm = await createPublishedSwarm();
    const directory = new RoutingTablePublisher(swarm.context);
    const [task] = swarm.tasks("web");
    assert(task !== undefined);
    const { seen } = await directory.changes({ nodeId: "n1", seen: "", busy: [], waitMs: 0 });
    const received = directory.changes({ nodeId: "n1", seen, busy: [], waitMs: 60_000 });

    let out: boolean | undefined;
    const retired = directory
      .retire({ taskId: task.id, waitMs: 5_000 })
      .then((isOut) => (out = isOut));
    const without = await received;
    assert.deepEqual(
      without.services.flatMap(({ tasks }) => tasks.map(({ id }) => id)).includes(task.id),
      false,
    );
    void directory
      .changes({ nodeId: "n1", seen: without.seen, busy: [task.id], waitMs: 60_000 })
      .catch(() => undefined);
    await swarm.run(500);
    assert.equal(out, undefined, "the task still has requests in flight");
    void directory
      .changes({ nodeId: "n1", seen: without.seen, busy: [], waitMs: 60_000 })
      .catch(() => undefined);
    await retired;
    assert.equal(out, true);
    directory.close();
  });

  it("waits for a node that takes seconds to apply an earlier change", async () => {
    await using swarm = await createPublishedSwarm();
    const directory = new RoutingTablePublisher(swarm.context);
    const request = { taskId: swarm.tasks("web")[0]?.id ?? "", waitMs: 5_000 };
    const poll = (seen: string): Promise<RoutingTableUpdate> =>
      directory.changes({ nodeId: "n1", seen, busy: [], waitMs: 0 });
    const earlier = await poll("");
    await swarm.run(3_000);

    const unacknowledged = directory.retire(request);
    await swarm.run(3_000);
    assert.equal(await unacknowledged, false);

    const removal = await poll(earlier.seen);
    await poll(removal.seen);
    assert.equal(await directory.retire(request), true);
    directory.close();
  });

  it("waits for a ready node to apply the store's state, even if it has not polled yet", async () => {
    await using swarm = await createPublishedSwarm();
    const directory = new RoutingTablePublisher(swarm.context);
    const acknowledge = async (nodeId: string): Promise<void> => {
      const request = { nodeId, busy: [], waitMs: 0 };
      const { seen } = await directory.changes({ ...request, seen: "" });
      await directory.changes({ ...request, seen });
      await swarm.run(100);
    };
    let isDone = false;
    void directory.waitForNodes(60_000).then(() => (isDone = true));
    await acknowledge("n1");
    assert.equal(isDone, false);
    await acknowledge("n2");
    assert.equal(isDone, true);
  });

  it("stops waiting for a node that has stopped polling", async () => {
    await using swarm = await createPublishedSwarm();
    const directory = new RoutingTablePublisher(swarm.context);
    await directory.changes({ nodeId: "n1", seen: "", busy: [], waitMs: 0 });
    await swarm.run(ROUTING_WATCHER_IDLE_TIMEOUT_MS - 1_000);
    const retired = directory.retire({ taskId: swarm.tasks("web")[0]?.id ?? "", waitMs: 5_000 });
    await swarm.run(3_000);
    assert.equal(await retired, true);
    directory.close();
  });
});

describe("RoutingChangeLog", () => {
  it("returns the changes since a version, or undefined if it is too old", () => {
    const history = new RoutingChangeLog();
    assert.equal(history.commit(), false);
    history.add("web", "t1");
    history.add("mail", undefined);
    assert.equal(history.commit(), true);
    const { version } = history;
    history.add("web", "t2");
    history.commit();
    assert.deepEqual([...(history.since(version) ?? [])], [["web", new Set(["t2"])]]);
    assert.deepEqual(
      history.since(1),
      new Map<string, unknown>([
        ["mail", "all"],
        ["web", new Set(["t2", "t1"])],
      ]),
    );

    for (let count = 0; count <= MAX_RETAINED_ROUTING_CHANGES; count++)
      history.add("web", `t${count}`);
    history.commit();
    assert.equal(history.since(version), undefined);
    assert.deepEqual([...(history.since(history.version) ?? ["unknown"])], []);
  });
});
