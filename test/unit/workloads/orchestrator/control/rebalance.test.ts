import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { RebalancePlan, ServiceSpec } from "../../../../../src/model/workload/index.ts";
import { SERVICE_OPTION_LABELS } from "../../../../../src/model/workload/index.ts";
import { planRebalance } from "../../../../../src/workloads/orchestrator/index.ts";
import { ApiSwarm } from "./support.ts";

const SECOND = 1e9;

/** Creates a swarm with all tasks on two nodes, then adds two empty nodes. */
async function createUnbalancedSwarm(spec: Partial<ServiceSpec> = {}): Promise<ApiSwarm> {
  const swarm = new ApiSwarm();
  for (const name of ["n1", "n2"]) swarm.addNode(name);
  swarm.addService("web", { Mode: { Replicated: { Replicas: 8 } }, ...spec });
  await swarm.run(1_000);
  for (const name of ["n3", "n4"]) swarm.addNode(name);
  await swarm.run(1_000);
  return swarm;
}

function countPerNode(swarm: ApiSwarm, service = "web"): readonly number[] {
  const nodes = swarm.running(service).map((place) => place.split("@")[1]);
  return ["n1", "n2", "n3", "n4"].map((name) => nodes.filter((node) => node === name).length);
}

describe("rebalancing", () => {
  it("previews the moves, then applies them one at a time without downtime under start-first [slow]", async () => {
    await using swarm = await createUnbalancedSwarm({
      UpdateConfig: { Parallelism: 1, MaxFailureRatio: 0, Order: "start-first" },
    });
    const plan = (await swarm.requestOk("GET /swarm/rebalance")) as unknown as RebalancePlan;
    assert.deepEqual(plan.moves.flatMap(({ from, to }) => [from, to]).sort(), [
      "n1",
      "n1",
      "n2",
      "n2",
      "n3",
      "n3",
      "n4",
      "n4",
    ]);
    assert.deepEqual(countPerNode(swarm), [4, 4, 0, 0]);
    await swarm.requestOk("POST /swarm/rebalance");
    const seen = new Set<number>();
    await swarm.run(30_000, () => seen.add(swarm.running("web").length));
    assert.equal(Math.min(...seen), 8);
    assert.deepEqual(countPerNode(swarm), [2, 2, 2, 2]);
    assert.equal(swarm.service("web").rebalanceAt, undefined);
    assert.deepEqual(
      ((await swarm.requestOk("GET /swarm/rebalance")) as unknown as RebalancePlan).moves,
      [],
    );
  });

  it("rebalances automatically only the services that opt in", async () => {
    await using swarm = await createUnbalancedSwarm();
    swarm.addService("auto", {
      Labels: { [SERVICE_OPTION_LABELS.rebalance]: "auto" },
      Mode: { Replicated: { Replicas: 4 } },
    });
    await swarm.run(1_000);
    swarm.setNode("n3", { Availability: "drain" });
    await swarm.run(2_000);
    assert.equal(countPerNode(swarm, "auto")[2], 0);
    swarm.setNode("n3", { Availability: "active" });
    await swarm.run(20_000);
    assert.deepEqual(countPerNode(swarm, "auto"), [1, 1, 1, 1]);
    assert.deepEqual(countPerNode(swarm), [4, 4, 0, 0]);
  });

  it("does not move stateful tasks or single-replica services that use stop-first", async () => {
    const mount = { Type: "volume", Source: "data", Target: "/data" } as const;
    await using swarm = await createUnbalancedSwarm({
      TaskTemplate: { ForceUpdate: 0, ContainerSpec: { Image: "db:1", Mounts: [mount] } },
    });
    swarm.addService("one");
    await swarm.run(1_000);
    const { moves, fixed } = (await swarm.requestOk(
      "POST /swarm/rebalance",
    )) as unknown as RebalancePlan;
    assert.deepEqual(moves, []);
    assert.deepEqual(fixed, [
      { service: "one", because: "it has one task, and is not updated start-first" },
      { service: "web", because: "its tasks keep data on their nodes" },
    ]);
  });

  for (const isReplaced of [true, false])
    it(
      isReplaced
        ? "ignores the failures of a version that no longer runs"
        : "reports that a recent failure delays the moves",
      async () => {
        let failedId: string | undefined;
        await using swarm = new ApiSwarm({
          behaviour: { ends: ({ id }) => (id === failedId ? "failed" : undefined) },
        });
        swarm.addNode("n1");
        swarm.addService("web", {
          Mode: { Replicated: { Replicas: 2 } },
          UpdateConfig: {
            Parallelism: 0,
            MaxFailureRatio: 0,
            Order: "stop-first",
            Monitor: SECOND,
          },
        });
        await swarm.run(500);
        failedId = swarm.tasks("web")[0]?.id;
        await swarm.run(1_000);
        if (isReplaced) swarm.setImage("web", "web:2");
        await swarm.run(2_000);
        swarm.addNode("n2");
        await swarm.run(500);
        const { moves } = (await swarm.requestOk(
          "POST /swarm/rebalance",
        )) as unknown as RebalancePlan;
        await swarm.run(1_000);
        assert.deepEqual(countPerNode(swarm), isReplaced ? [1, 1, 0, 0] : [2, 0, 0, 0]);
        assert.match(moves[0]?.delay ?? "", isReplaced ? /^$/ : /^in 29\d s, because a task/);
      },
    );

  it("chooses the same replicas in whichever order it reads the tasks", async () => {
    await using swarm = await createUnbalancedSwarm();
    const { view, context } = swarm;
    const tasksOfService = (id: string) => view.tasksOfService(id).toReversed();
    const reversed = new Proxy(view, {
      get: (target, key) => (key === "tasksOfService" ? tasksOfService : Reflect.get(target, key)),
    });
    const plan = await planRebalance({ view, context }, []);
    assert.deepEqual(await planRebalance({ view: reversed, context }, []), plan);
  });

  it("respects placement preferences", async () => {
    await using swarm = new ApiSwarm();
    for (const [name, zone] of Object.entries({ n1: "a", n2: "b", n3: "b", n4: "b" })) {
      swarm.addNode(name);
      swarm.setNode(name, { Labels: { zone } });
    }
    const Preferences = [{ Spread: { SpreadDescriptor: "node.labels.zone" } }];
    swarm.addService("web", {
      TaskTemplate: { ForceUpdate: 0, Placement: { Preferences } },
      Mode: { Replicated: { Replicas: 6 } },
    });
    await swarm.run(1_000);
    await swarm.requestOk("POST /swarm/rebalance");
    await swarm.run(20_000);
    assert.deepEqual(countPerNode(swarm), [3, 1, 1, 1]);
  });
});

describe("POST /services/*/promote", () => {
  it("resumes an update paused after its canaries, and fails if no update is paused", async () => {
    await using swarm = new ApiSwarm();
    swarm.addNode("n1");
    const UpdateConfig = {
      Parallelism: 0,
      MaxFailureRatio: 0,
      Order: "start-first",
      Monitor: SECOND,
    } as const;
    swarm.addService("web", {
      Labels: { [SERVICE_OPTION_LABELS.canaries]: "1" },
      UpdateConfig,
      Mode: { Replicated: { Replicas: 3 } },
    });
    await swarm.run(1_000);
    assert.match(
      await swarm.requestError("POST /services/web/promote"),
      /^400 .*has no update that waits to be promoted$/,
    );
    swarm.setImage("web", "web:2");
    await swarm.run(5_000);
    assert.equal(swarm.images("web").filter((image) => image === "web:2").length, 1);
    assert.equal((await swarm.request("POST /services/web/promote")).status, 204);
    await swarm.run(5_000);
    assert.deepEqual(swarm.images("web"), ["web:2", "web:2", "web:2"]);
  });
});
