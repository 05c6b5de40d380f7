import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import type { Clock } from "../../../../src/lib/platform/index.ts";
import { runAllSteps } from "../../../../src/lib/util/steps.ts";
import { buildResourceId, type ClusterProblem } from "../../../../src/model/index.ts";
import type { WorkloadQuery, WorkloadQueryMethod } from "../../../../src/model/workload/index.ts";
import type { OrchestratorContext } from "../../../../src/server/index.ts";
import { WorkloadSummaryCache } from "../../../../src/workloads/orchestrator/overview/cache.ts";
import { ObjectProblems } from "../../../../src/workloads/orchestrator/overview/object-problems.ts";
import { summarizeWorkloads } from "../../../../src/workloads/orchestrator/overview/summary.ts";
import { handleQuery } from "../../../../src/workloads/orchestrator/queries/handlers.ts";
import { ServiceTaskCounter } from "../../../../src/workloads/orchestrator/queries/task-counts.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./kubernetes/support.ts";
import { meterView } from "./support/metered-swarm.ts";

/** Each table and kind has at least this many rows, so a step that scans one reaches the limit. */
const ROWS = 300;
const [REPLICAS, CLAIMS_PER_REPLICA] = [15, 20];
/** After this time, an unbound claim is a problem. */
const AGE_MS = 120_000;

const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

/** The type requires requests for every query. */
const REQUESTS: { readonly [M in WorkloadQueryMethod]: readonly WorkloadQuery<M>[] } = {
  "Application.List": [{}],
  "Application.Describe": ["namespace/default", "stack/shop"].map((target) => ({
    target,
    includesObjects: true,
  })),
  "Service.Describe": ["db", "web"].map((target) => ({ target, includesSpec: true })),
  "Service.CountReplicas": [{}],
  "Workload.Explain": ["default/db", "db.1", "web", "n1", "default/copy0"].map((target) => ({
    target,
    kind: undefined,
  })),
  "Workload.ExplainPort": [{ target: "", port: 8080, nodeId: "n1" }],
  "Project.List": [{}],
  "Volume.List": [{}],
  "Network.Describe": [{ target: "ingress", withSubnets: true, withServices: true }],
  "Backup.Status": [{ target: "" }, { target: "copy0" }],
  "Cluster.Inventory": [{}],
  "Workload.Summarize": (["routes", "secrets", "configs", "networks", "kinds"] as const).map(
    (type) => ({ type, name: "" }),
  ),
};

/** Returns a stopped swarm with a few applications, and a StatefulSet that no node accepts. */
async function createSwarm(): Promise<KubeSwarm> {
  await using swarm = await KubeSwarm.start();
  swarm.setNode("n2", { Availability: "drain" });
  const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } };
  const names = range(CLAIMS_PER_REPLICA).map((at) => `data${at}`);
  const volumeMounts = names.map((name) => ({ name, mountPath: `/${name}` }));
  const set = buildWorkload("db", {
    replicas: REPLICAS,
    podManagementPolicy: "Parallel",
    template: buildTemplate("db", {
      nodeSelector: { disk: "none" },
      containers: [{ name: "main", image: "db", volumeMounts }],
    }),
    volumeClaimTemplates: names.map((name) => ({ metadata: { name }, spec })),
  });
  swarm.apply("StatefulSet", "db", set);
  swarm.apply("Deployment", "web", buildWorkload("web"));
  swarm.apply("Service", "web", { spec: { selector: { app: "web" }, ports: [{ port: 80 }] } });
  const defaultBackend = { service: { name: "web", port: { number: 80 } } };
  swarm.apply("Ingress", "web", { spec: { defaultBackend } });
  swarm.apply("NetworkPolicy", "other", { spec: { podSelector: { matchLabels: { app: "x" } } } });
  for (const kind of ["ConfigMap", "Secret"] as const)
    swarm.apply(kind, "web", { data: { key: "YQ==" } });
  swarm.addService("shop", {
    Labels: { "com.docker.stack.namespace": "shop" },
    EndpointSpec: { Ports: [{ Protocol: "tcp", TargetPort: 80, PublishedPort: 8080 }] },
  });
  await swarm.run(2_000);
  return swarm;
}

/** Fills the tables directly with copies of one row of each table and kind. */
function copyRows(swarm: KubeSwarm): void {
  const { view } = swarm;
  const { objects } = swarm.store.tables;
  const kinds = new Map([...view.resources.entries()].map(([, row]) => [row.object.kind, row]));
  const service = swarm.service(view.idOf("services", "web") ?? "");
  const task = view.tasksOfService(service.id)[0] ?? assert.fail("no task");
  const binding = { nodeId: "n1", agentId: "", hostname: "n1", index: 1 };
  for (const id of range(ROWS).map((at) => `copy${at}`)) {
    const spec = { Name: id, Labels: { "kvorum.backup": "1h" } };
    const stamps = { id, createIndex: 1, modifyIndex: 1, createdAt: 0, updatedAt: 0 };
    objects.put("volumes", { ...stamps, spec, binding });
    objects.put("services", { ...service, id, spec: { ...service.spec, Name: `web-${id}` } });
    objects.put("tasks", { ...task, id, serviceId: id, nodeId: "" });
    for (const table of ["secrets", "configs", "endpoints", "routes"] as const) {
      const [[, row] = assert.fail(`no ${table}`)] = view[table].entries();
      objects.put(table, { ...row, id, spec: { ...row.spec, Name: id } } as never);
    }
    for (const [kind, row] of kinds) {
      const metadata = { ...row.object.metadata, name: id, uid: `${kind}-${id}` };
      const rowId = buildResourceId(kind, metadata.namespace, id);
      objects.put("resources", { ...row, id: rowId, object: { ...row.object, metadata } });
    }
  }
}

describe("with many objects and problems [slow]", () => {
  let context: OrchestratorContext;
  let objectProblems: ObjectProblems;
  const step = { reads: 0, problems: new Set<object>() };
  /** The stack trace of the first read that has reached the limit. */
  let excess: Error | undefined;

  function count(rows: number): void {
    step.reads += rows;
    if (Math.max(step.reads, step.problems.size) >= ROWS)
      excess ??= new Error(`one step read ${step.reads} rows and ${step.problems.size} problems`);
  }

  function observe(problem: ClusterProblem): ClusterProblem {
    return new Proxy(problem, {
      get(target, key) {
        step.problems.add(target);
        count(0);
        return Reflect.get(target, key);
      },
    });
  }

  async function assertYields<T>(work: () => Promise<T>): Promise<T> {
    context.platform.clock.now();
    excess = undefined;
    const result = await work();
    if (excess !== undefined) throw excess;
    return result;
  }

  before(async () => {
    const swarm = await createSwarm();
    copyRows(swarm);
    const clock: Clock = {
      // A time slicer reads the clock after each step.
      now() {
        step.reads = 0;
        if (step.problems.size > 0) step.problems.clear();
        return swarm.clock.now();
      },
      wall: () => (swarm.clock.wall() + AGE_MS) as ReturnType<Clock["wall"]>,
      soon: (run) => void setImmediate(run),
      after: (ms, run) => swarm.clock.after(ms, run),
    };
    const platform = { ...swarm.context.platform, clock };
    context = { ...swarm.context, platform, view: () => meterView(swarm.view, count) };
    const { all } = runAllSteps(summarizeWorkloads(swarm.view, clock.wall())).objectProblems;
    assert.ok(all.length >= ROWS && swarm.view.volumes.size >= 2 * ROWS);
    objectProblems = new ObjectProblems(all.map(observe));
  });

  it("the summary for the overview, the metrics and the notifier yields", async () => {
    await assertYields(() => new WorkloadSummaryCache(context).get());
  });

  for (const method of Object.keys(REQUESTS) as WorkloadQueryMethod[])
    for (const request of REQUESTS[method])
      it(`${method} yields for ${JSON.stringify(request)}`, async () => {
        const sources = {
          context,
          ports: { getPortError: () => "" },
          taskCounts: new ServiceTaskCounter(),
          readObjectProblems: async () => objectProblems,
        };
        const result = await assertYields(() => handleQuery(sources, method, request));
        assert.equal("error" in result && result.error.message, false);
      });
});
