import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Table } from "../../../src/agent/network/proxy/table.ts";
import type { TrafficChanges } from "../../../src/model/index.ts";
import { maxTrafficHistory } from "../../../src/orchestrator/limits.ts";
import { TrafficDirectory } from "../../../src/orchestrator/traffic-directory.ts";
import { TrafficHistory } from "../../../src/orchestrator/traffic-history.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const EndpointSpec = { Ports: [{ Protocol: "tcp", TargetPort: 80, PublishedPort: 8080, PublishMode: "ingress" }] } as const;

async function published(): Promise<FakeSwarm> {
  const swarm = new FakeSwarm();
  swarm.addCluster();
  swarm.addNode("n1");
  swarm.addNode("n2");
  swarm.addService("web", { EndpointSpec, Mode: { Replicated: { Replicas: 2 } } });
  swarm.addService("quiet");
  await swarm.run(2_000);
  return swarm;
}

const slots = ({ services }: TrafficChanges): readonly string[] => services.flatMap(({ name, tasks }) => tasks.map((task) => `${name}@${task.nodeId}`)).sort();

describe("TrafficDirectory", () => {
  it("tells a node where tasks are, then only what has changed, and everything to one that knows another leader", async () => {
    await using swarm = await published();
    const directory = new TrafficDirectory(swarm.context);
    const first = await directory.changes({ nodeId: "n1", seen: "", busy: [], waitMs: 1_000 });
    assert.deepEqual([first.whole, slots(first)], [true, ["web@n1", "web@n2"]]);

    const told: TrafficChanges[] = [];
    const waiting = directory.changes({ nodeId: "n1", seen: first.seen, busy: [], waitMs: 60_000 });
    void waiting.then((changes) => told.push(changes));
    swarm.setService("quiet", { Mode: { Replicated: { Replicas: 3 } } });
    await swarm.run(2_000);
    assert.deepEqual(told, [], "nothing that concerns traffic has changed");
    swarm.setService("web", { Mode: { Replicated: { Replicas: 1 } } });
    await swarm.run(100);
    const next = await waiting;
    assert.deepEqual([next.whole, slots(next).length], [false, 1]);

    swarm.removeService("web");
    await swarm.run(1_000);
    assert.deepEqual((await directory.changes({ nodeId: "n1", seen: next.seen, busy: [], waitMs: 0 })).removed, ["web"]);
    assert.equal((await directory.changes({ nodeId: "n1", seen: "other/7", busy: [], waitMs: 0 })).whole, true);
  });

  it("sends the node addresses on request, and again only when they change", async () => {
    await using swarm = await published();
    const request = { nodeId: "n1", busy: [], waitMs: 60_000 };
    const directory = new TrafficDirectory(swarm.context);
    assert.equal((await directory.changes({ ...request, seen: "" })).nodes, undefined);
    const { seen, nodes } = await directory.changes({ ...request, seen: "", nodesDigest: "" });
    const addresses = (): readonly string[] => [...new Set([...swarm.view.nodes.entries()].map(([, { status }]) => status.address))].sort();
    assert.deepEqual(nodes?.addresses, addresses());

    const nextLeader = new TrafficDirectory(swarm.context);
    assert.deepEqual((await nextLeader.changes({ ...request, seen, nodesDigest: nodes?.digest })).nodes, { digest: nodes?.digest });

    const waiting = directory.changes({ ...request, seen, nodesDigest: nodes?.digest });
    swarm.addNode("n3", { status: { state: "ready", message: "", address: "192.0.2.3" } });
    await swarm.run(100);
    assert.equal((await waiting).nodes?.addresses?.length, (nodes?.addresses?.length ?? 0) + 1);
  });

  it("tells an agent that understands it which tasks have changed, and an earlier one all tasks of their services", async () => {
    await using swarm = await published();
    const directory = new TrafficDirectory(swarm.context);
    const ask = (seen: string, partial?: boolean): Promise<TrafficChanges> => directory.changes({ nodeId: "n1", seen, busy: [], partial, waitMs: 0 });
    const table = new Table();
    const inOrder = (services: TrafficChanges["services"]): unknown =>
      services.map((service) => ({ ...service, tasks: service.tasks.toSorted((a, b) => (a.id < b.id ? -1 : 1)) })).toSorted((a, b) => (a.id < b.id ? -1 : 1));
    let seen = "";
    const steps: readonly (() => void)[] = [
      () => undefined,
      () => swarm.setService("web", { Mode: { Replicated: { Replicas: 7 } } }),
      () => swarm.addService("mail", { EndpointSpec: { Ports: [{ TargetPort: 25, PublishedPort: 2525 }] } }),
      () => swarm.setNode("n2", { Availability: "drain" }),
      () => swarm.setService("web", { Labels: { "kvorum.publish.local": "true" }, Mode: { Replicated: { Replicas: 4 } } }),
      () => swarm.removeService("mail"),
    ];
    for (const step of steps) {
      step();
      await swarm.run(3_000);
      const changes = await ask(seen, true);
      table.take(table.completed(changes));
      seen = changes.seen;
      assert.deepEqual(inOrder(table.services), inOrder((await ask("")).services));
    }

    swarm.setService("web", { Mode: { Replicated: { Replicas: 5 } } });
    await swarm.run(3_000);
    const [partly, fully] = [await ask(seen, true), await ask(seen)];
    assert.deepEqual([partly.services, partly.changed?.map(({ tasks, gone }) => [tasks.length, gone.length])], [[], [[1, 0]]]);
    assert.deepEqual([fully.services.map(({ tasks }) => tasks.length), fully.changed], [[5], undefined]);
  });

  it("lets a task stop when all nodes have taken it out and nobody waits for its answer", async () => {
    await using swarm = await published();
    const directory = new TrafficDirectory(swarm.context);
    const [task] = swarm.tasks("web");
    assert(task !== undefined);
    const { seen } = await directory.changes({ nodeId: "n1", seen: "", busy: [], waitMs: 0 });
    const told = directory.changes({ nodeId: "n1", seen, busy: [], waitMs: 60_000 });

    let out: boolean | undefined;
    const retired = directory.retire({ taskId: task.id, waitMs: 5_000 }).then((isOut) => (out = isOut));
    const without = await told;
    assert.deepEqual(without.services.flatMap(({ tasks }) => tasks.map(({ id }) => id)).includes(task.id), false);
    void directory.changes({ nodeId: "n1", seen: without.seen, busy: [task.id], waitMs: 60_000 }).catch(() => undefined);
    await swarm.run(500);
    assert.equal(out, undefined, "it still answers");
    void directory.changes({ nodeId: "n1", seen: without.seen, busy: [], waitMs: 60_000 }).catch(() => undefined);
    await retired;
    assert.equal(out, true);

    const [, other] = swarm.tasks("web");
    const late = directory.retire({ taskId: other?.id ?? "", waitMs: 3_000 });
    await swarm.run(6_000);
    assert.equal(await late, true, "a node that does not ask again is not waited for");
    directory.close();
  });
});

describe("TrafficHistory", () => {
  it("gives what has changed since a version, and nothing for one that is too long ago", () => {
    const history = new TrafficHistory();
    assert.equal(history.close(), false);
    history.add("web", "t1");
    history.add("mail", undefined);
    assert.equal(history.close(), true);
    const { version } = history;
    history.add("web", "t2");
    history.close();
    assert.deepEqual([...(history.since(version) ?? [])], [["web", new Set(["t2"])]]);
    assert.deepEqual(
      history.since(1),
      new Map<string, unknown>([
        ["mail", "all"],
        ["web", new Set(["t2", "t1"])],
      ]),
    );

    for (let count = 0; count <= maxTrafficHistory; count++) history.add("web", `t${count}`);
    history.close();
    assert.equal(history.since(version), undefined);
    assert.deepEqual([...(history.since(history.version) ?? ["unknown"])], []);
  });
});
