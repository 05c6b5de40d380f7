import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { runAllSteps } from "../../../../src/lib/util/steps.ts";
import type { WorkloadChange, WorkloadTable } from "../../../../src/model/workload/index.ts";
import { READ_ROUTES } from "../../../../src/workloads/api/docker/swarm/routes.ts";
import { MAX_ENTRY_CHANGES } from "../../../../src/workloads/orchestrator/limits.ts";
import { Planner } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";
import { buildTaskSpec, MeteredSwarm } from "./support/metered-swarm.ts";

const [FEW, MANY] = [10, 250];
/** A time slice has 50 reads. A scan of one row per application exceeds this limit. */
const MAX_READS_PER_TURN = 200;

type Change = (metered: MeteredSwarm) => unknown;

function relabel(table: "secrets" | "configs" | "volumes" | "endpoints" | "routes"): Change {
  return ({ swarm }) => {
    const row = swarm.view[table].get("app1");
    const put = { id: "app1", spec: { ...row?.spec, Labels: { edited: "yes" } } };
    swarm.write([{ table, seen: undefined, put } as WorkloadChange]);
  };
}

/** Changes that affect one application. */
const LOCAL_CHANGES: Readonly<Record<string, Change>> = {
  "services: scaling up": ({ swarm }) =>
    swarm.setService("app1", { Mode: { Replicated: { Replicas: 2 } } }),
  "services: a new image": ({ swarm }) => swarm.setImage("app2", "web:2"),
  "services: a new image while pending": ({ swarm }) => swarm.setImage("app2-pending", "web:2"),
  "services: a removal": ({ swarm }) => swarm.removeService("app3"),
  "services: a creation with a port": async (metered) => {
    const EndpointSpec = { Ports: [{ TargetPort: 80, PublishedPort: 81, PublishMode: "host" }] };
    const spec = { Name: "new", TaskTemplate: { ContainerSpec: { Image: "web" } }, EndpointSpec };
    assert.equal((await metered.request("POST /services/create", spec)).status, 201);
  },
  "tasks: a failure": ({ swarm }) => {
    for (const task of swarm.tasks("app4")) {
      const put = { ...task, status: { ...task.status, state: "failed" as const } };
      swarm.write([{ table: "tasks", seen: undefined, put }]);
    }
  },
  "secrets: an edit": relabel("secrets"),
  "configs: an edit": relabel("configs"),
  "volumes: an edit": relabel("volumes"),
  "endpoints: a new one": ({ swarm }) => {
    const spec = { Name: "new", Labels: {}, Namespace: "shop", Ports: [] };
    const put = { id: "new", spec: { ...spec, Selector: buildTaskSpec("app5").Labels ?? {} } };
    swarm.write([{ table: "endpoints", seen: 0, put }]);
  },
  "clusters: an edit": ({ swarm }) => {
    const { cluster } = swarm.view;
    assert(cluster !== undefined);
    swarm.write([{ table: "clusters", seen: undefined, put: cluster }]);
  },
};

/** Changes that can affect every pending task or every route. */
const GLOBAL_CHANGES: Readonly<Record<string, Change>> = {
  "routes: an edit": relabel("routes"),
  "certificates: a new challenge": ({ swarm }) => {
    const order = { url: "", challenge: { token: "t", keyAuthorization: "t.k" } };
    const attempt = { isAttempting: true, failures: 1, retryAt: 0, attempts: [] };
    const put = { id: "a.test", directory: "", isRefused: false, problem: "", order, ...attempt };
    swarm.write([{ table: "certificates", seen: undefined, put }]);
  },
  "networks: a new one": (metered) =>
    metered.request("POST /networks/create", { Name: "net", Driver: "overlay" }),
  "nodes: a label": ({ swarm }) => swarm.setNode("n1", { Labels: { zone: "a" } }),
};

/** The Kubernetes controllers, which read `resources`, have tests of their own. */
const TABLES: Readonly<Record<Exclude<WorkloadTable, "resources">, true>> = {
  clusters: true,
  nodes: true,
  services: true,
  tasks: true,
  networks: true,
  secrets: true,
  configs: true,
  volumes: true,
  endpoints: true,
  routes: true,
  certificates: true,
};

const QUERIES: Readonly<Record<string, readonly string[]>> = {
  "GET /services": ["", "status=true"],
  "GET /networks/*": ["verbose=true"],
  "GET /swarm/why": ["name=app1", "name=app1-pending", "name=n1", "port=10001"],
};

describe("the orchestrator with many applications [slow]", () => {
  let few: MeteredSwarm;
  let many: MeteredSwarm;
  before(async () => {
    [few, many] = [await MeteredSwarm.create(FEW), await MeteredSwarm.create(MANY)];
    await few.measure(() => few.elect());
  });
  after(async () => {
    await few[Symbol.asyncDispose]();
    await many[Symbol.asyncDispose]();
  });
  const assertYields = async (name: string, work: () => unknown): Promise<void> => {
    await many.measure(work);
    assert(many.longestRun <= MAX_READS_PER_TURN, `${name} read ${many.longestRun} rows at once`);
  };

  it("yields while a new leader loads the state", async () => {
    await assertYields("the first pass", () => many.elect());
    assert(many.reads > 4 * MANY);
    assert.equal(many.swarm.running(`app${MANY - 1}`).length, 1);
  });

  it("is tested with a change to every table", () => {
    const names = Object.keys({ ...LOCAL_CHANGES, ...GLOBAL_CHANGES });
    const tables = new Set(names.map((name) => name.split(":")[0]));
    assert.deepEqual(tables, new Set(Object.keys(TABLES)));
  });

  for (const [name, change] of Object.entries(LOCAL_CHANGES))
    it(`reads no more rows than with few applications after a change to ${name}`, async () => {
      const expected = await few.measure(() => change(few));
      const actual = await many.measure(() => change(many));
      assert(actual <= 1.5 * expected + 5, `${actual} rows instead of ${expected}`);
    });

  for (const [name, change] of Object.entries(GLOBAL_CHANGES))
    it(`yields after a change to ${name}`, () => assertYields(name, () => change(many)));

  for (const route of Object.keys(READ_ROUTES))
    it(`yields while it serves ${route}`, async () => {
      const ids = { tasks: many.swarm.tasks("app1")[0]?.id, nodes: "n1", networks: "net" };
      const line = route.replace(/(\w+)\/\*/, (_, table: keyof typeof ids) =>
        [table, ids[table] ?? "app1"].join("/"),
      );
      for (const query of QUERIES[route] ?? [""])
        await assertYields(`${line}?${query}`, async () => {
          const response = many.request(`${line}?${query}`);
          // Only one node polls, so this route responds at its timeout.
          if (route === "GET /swarm/routing") await many.swarm.run(15_000);
          const { status, body } = await response;
          assert.equal(status, 200, JSON.stringify(body));
        });
    });

  it("checks the bound volumes after a node's drain, but not after its relabeling", () => {
    const { swarm } = few;
    const binding = { nodeId: "n1", agentId: "", hostname: "n1", index: 1 };
    const put = { ...swarm.view.volumes.get("app1"), binding };
    swarm.write([{ table: "volumes", seen: undefined, put } as WorkloadChange]);
    const planner = new Planner({} as ConstructorParameters<typeof Planner>[0]);
    const countChecks = () => {
      runAllSteps(planner.applyView(swarm.view));
      return [...planner.volumes(0)].length;
    };
    countChecks();
    swarm.setNode("n1", { Labels: { zone: "b" } });
    assert.equal(countChecks(), 0);
    swarm.setNode("n1", { Availability: "drain" });
    assert.notEqual(countChecks(), 0);
  });

  it("yields while it summarizes the workloads", () =>
    assertYields("the summary", () => many.leader.summarize()));
});

describe("a large plan [slow]", () => {
  it("is written in entries of limited size", async () => {
    const sizes: number[] = [];
    await using swarm = new FakeSwarm({
      tamper: (changes) => {
        sizes.push(changes.length);
        return changes;
      },
    });
    swarm.addService("web", { Mode: { Replicated: { Replicas: 900 } } });
    const ContainerSpec = { Image: "web", Env: [`A=${"a".repeat(50_000)}`] };
    await swarm.run(200);
    swarm.addNode("n1").alive = false;
    await swarm.run(100);
    assert(swarm.tasks("web").every(({ nodeId }) => nodeId === "n1"));
    assert.equal(Math.max(...sizes), MAX_ENTRY_CHANGES);

    sizes.length = 0;
    const Mode = { Replicated: { Replicas: 20 } };
    swarm.addService("large", { Mode, TaskTemplate: { ForceUpdate: 0, ContainerSpec } });
    await swarm.run(100);
    assert.deepEqual(sizes, [6, 6, 6, 2]);
  });
});

describe("the planner above the store quota [slow]", () => {
  for (const identity of [{}, { Identity: "parallel" }] as const)
    it(`replaces failed tasks, retries rarely and then catches up with ${JSON.stringify(identity)}`, async () => {
      let isFull = false;
      let refusals = 0;
      const doomed = new Set<string>();
      await using swarm = new FakeSwarm({
        behaviour: { ends: ({ id }) => (doomed.has(id) ? "failed" : undefined) },
        tamper: (changes) => {
          const grows = (change: WorkloadChange): boolean =>
            change.table === "tasks" && "put" in change && change.put.slot > 2;
          if (!isFull || !changes.some(grows)) return changes;
          refusals += 1;
          throw new KvorumError("quota", "Store quota exceeded");
        },
      });
      swarm.addNode("n1");
      swarm.addService("web", { Mode: { Replicated: { Replicas: 2 } }, ...identity });
      await swarm.run(1_000);
      isFull = true;
      swarm.setService("web", { Mode: { Replicated: { Replicas: 5 } } });
      for (const { id } of swarm.tasks("web")) doomed.add(id);
      await swarm.run(12_000);
      assert.deepEqual(swarm.running("web"), ["1@n1", "2@n1"]);
      assert.equal(swarm.tasks("web").length, 4);
      assert.equal(refusals, 3);
      isFull = false;
      await swarm.run(5_000);
      assert.equal(swarm.running("web").length, 5);
    });

  it("shares the room that becomes free among the refused services", async () => {
    let room = 0;
    await using swarm = new FakeSwarm();
    swarm.limitPlans(({ table, seen }) => table !== "tasks" || seen !== 0 || room-- > 0);
    swarm.addNode("n1");
    const names = ["a", "b", "c"];
    for (const name of names) swarm.addService(name, { Mode: { Replicated: { Replicas: 50 } } });
    await swarm.run(1_000);
    room = 21;
    await swarm.run(6_000);
    for (const name of names) assert.equal(swarm.tasks(name).length, 7);
  });

  it("starts a service that fits at once, while the quota refuses several large ones", async () => {
    await using swarm = new FakeSwarm({
      tamper: (changes) => {
        const isRefused = (change: WorkloadChange): boolean =>
          change.table === "tasks" && "put" in change && change.put.slot > 1;
        if (changes.some(isRefused)) throw new KvorumError("quota", "Store quota exceeded");
        return changes;
      },
    });
    swarm.addNode("n1");
    for (const name of ["a", "b", "c", "d"])
      swarm.addService(name, { Mode: { Replicated: { Replicas: 600 } } });
    await swarm.run(1_000);
    swarm.addService("web", { Mode: { Replicated: { Replicas: 1 } } });
    await swarm.run(1_000);
    assert.deepEqual(swarm.running("web"), ["1@n1"]);
  });
});
