import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  MAX_BYTES_PER_WRITE,
  MAX_CHANGES_PER_BATCH,
} from "../../../../../src/workloads/orchestrator/kubernetes/limits.ts";
import { type Cost, CostMeter } from "./cost-meter.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./support.ts";

/** The size of the smaller cluster. Set `APPS=200` to compare 200 applications with 2,000. */
const APPS = Number(process.env["APPS"] ?? 10);
const SCALE = 10;
/** The largest step reads the stored version of each change in a batch. */
const MAX_READS_PER_STEP = MAX_CHANGES_PER_BATCH + 50;

function applyDeployment(swarm: KubeSwarm, app: string, image = "web:1", replicas = 1): void {
  const template = { ...buildTemplate(image), metadata: { labels: { app, all: "yes" } } };
  swarm.apply("Deployment", app, {
    spec: { replicas, selector: { matchLabels: { all: "yes", app } }, template },
  });
}

function addApps(swarm: KubeSwarm, count: number): void {
  for (let at = 0; at < count; at++) {
    const app = `app${at}`;
    const selector = { all: "yes", app };
    const clusterIP = `10.96.${at >> 8}.${at & 255}`;
    swarm.apply("ConfigMap", app, { data: { key: "1" } });
    swarm.apply("Service", app, { spec: { selector, clusterIP, ports: [{ port: 80 }] } });
    swarm.apply("PodDisruptionBudget", app, { spec: { selector: { matchLabels: selector } } });
    applyDeployment(swarm, app);
  }
}

const findPod = (swarm: KubeSwarm, app: string): string =>
  swarm.names("Pod").find((name) => name.startsWith(`${app}-`)) ?? assert.fail(`${app} has no pod`);
const storage = { resources: { requests: { storage: "1Gi" } } };

/** Each kind of change, in the order in which the test applies them. */
const CHANGES: Record<string, (swarm: KubeSwarm) => void> = {
  "edit a ConfigMap": (swarm) => swarm.apply("ConfigMap", "app0", { data: { key: "2" } }),
  "create a Secret": (swarm) => swarm.apply("Secret", "app0", { data: { key: "YQ==" } }),
  "scale a Deployment": (swarm) => applyDeployment(swarm, "app0", "web:1", 2),
  "change an image": (swarm) => applyDeployment(swarm, "app1", "web:2"),
  "create a Deployment": (swarm) => applyDeployment(swarm, "new"),
  "create a StatefulSet": (swarm) => {
    const volumeClaimTemplates = [{ metadata: { name: "data" }, spec: storage }];
    swarm.apply("StatefulSet", "db", buildWorkload("db:1", { volumeClaimTemplates }));
  },
  "create a DaemonSet": (swarm) => swarm.apply("DaemonSet", "agent", buildWorkload("agent:1")),
  "create a Job": (swarm) =>
    swarm.apply("Job", "job", {
      spec: { template: buildTemplate("job:1", { restartPolicy: "Never" }) },
    }),
  "create a pod": (swarm) => swarm.apply("Pod", "solo", { spec: buildTemplate("web:1").spec }),
  "delete a pod": (swarm) => swarm.delete("Pod", findPod(swarm, "app2")),
  "relabel a pod": (swarm) => swarm.apply("Pod", findPod(swarm, "app3"), {}, { labels: {} }),
  "create a claim": (swarm) => swarm.apply("PersistentVolumeClaim", "extra", { spec: storage }),
  "delete a claim": (swarm) => swarm.delete("PersistentVolumeClaim", "extra"),
  "create a StorageClass": (swarm) => swarm.apply("StorageClass", "slow", { provisioner: "x" }),
  "orphan a Deployment's pods": (swarm) => swarm.delete("Deployment", "app4", ["orphan"]),
  "adopt them": (swarm) => applyDeployment(swarm, "app4"),
  "delete in the foreground": (swarm) => swarm.delete("Deployment", "app5", ["foregroundDeletion"]),
  "delete in the background": (swarm) => swarm.delete("Deployment", "app6"),
  "change a selector": (swarm) =>
    swarm.apply("Service", "app7", {
      spec: { ...swarm.get("Service", "app7")?.spec, selector: { app: "app8" } },
    }),
  "create a load balancer": (swarm) =>
    swarm.apply("Service", "public", {
      spec: { type: "LoadBalancer", selector: { app: "app0" }, ports: [{ port: 80 }] },
    }),
  "create an Ingress": (swarm) =>
    swarm.apply("Ingress", "web", {
      spec: { defaultBackend: { service: { name: "app0", port: { number: 80 } } } },
    }),
  "label a node": (swarm) => swarm.setNode("n1", { Labels: { disk: "ssd" } }),
  "cordon a node": (swarm) => swarm.setNode("n1", { Availability: "pause" }),
  "add a node": (swarm) => void swarm.addNode("n3"),
  "create a namespace": (swarm) => swarm.apply("Namespace", "team", {}),
};

async function settle(swarm: KubeSwarm): Promise<void> {
  for (let index = -1; index !== swarm.view.index; await swarm.run(300)) index = swarm.view.index;
}

async function measureChanges(apps: number): Promise<Map<string, Cost>> {
  await using swarm = await KubeSwarm.start();
  const meter = new CostMeter(swarm);
  addApps(swarm, apps);
  await settle(swarm);
  // Refresh the service links, which are outdated after Services were added.
  applyDeployment(swarm, "app9", "web:2");
  await settle(swarm);
  meter.read();
  const costs = new Map<string, Cost>();
  for (const [name, change] of Object.entries(CHANGES)) {
    change(swarm);
    await settle(swarm);
    costs.set(name, meter.read());
  }
  return costs;
}

/** Runs `work` at two sizes, and asserts that its cost is linear and comes in small pieces. */
async function checkLinear(
  work: (swarm: KubeSwarm, size: number, meter: CostMeter) => Promise<void>,
  maxReadsPerStep = MAX_READS_PER_STEP,
): Promise<void> {
  const measure = async (size: number): Promise<Cost> => {
    await using swarm = await KubeSwarm.start();
    const meter = new CostMeter(swarm);
    meter.read();
    await work(swarm, size, meter);
    await settle(swarm);
    return meter.read();
  };
  const [small, large] = [await measure(APPS), await measure(APPS * SCALE)];
  const costs = JSON.stringify({ small, large });
  assert(large.operations <= 1.5 * SCALE * small.operations, costs);
  assert(large.longestStep <= maxReadsPerStep, costs);
  assert(large.largestEntryBytes <= 4 * MAX_BYTES_PER_WRITE, costs);
}

describe("the cost of the Kubernetes controllers", { timeout: 300_000 }, () => {
  it("at most doubles for any one change when the namespace has ten times as many applications [slow]", async () => {
    const [small, large] = [await measureChanges(APPS), await measureChanges(APPS * SCALE)];
    for (const [name, { operations, writtenBytes }] of small) {
      const costs = `${name}: ${JSON.stringify([small.get(name), large.get(name)])}`;
      assert(writtenBytes > 0 || name === "create a StorageClass", costs);
      assert((large.get(name)?.operations ?? 0) <= 2 * operations, costs);
      assert((large.get(name)?.writtenBytes ?? 0) <= 2 * writtenBytes, costs);
    }
  });

  it("is linear for a new leader that then deletes a whole namespace [slow]", () =>
    checkLinear(async (swarm, size, meter) => {
      swarm.apply("Namespace", "team", {});
      swarm.namespace = "team";
      addApps(swarm, size);
      await settle(swarm);
      meter.read();
      swarm.restartControllers();
      await settle(swarm);
      swarm.delete("Namespace", "team");
      await settle(swarm);
      assert.equal(swarm.get("Namespace", "team"), undefined);
      assert.deepEqual([swarm.view.services.size, swarm.view.configs.size], [0, 0]);
    }));

  it("is linear in the replicas of a StatefulSet with claims, a Service and a budget [slow]", () =>
    checkLinear(
      async (swarm, replicas) => {
        const volumeClaimTemplates = ["a", "b", "c"].map((name) => ({
          metadata: { name },
          spec: storage,
        }));
        const spec = { replicas, volumeClaimTemplates, podManagementPolicy: "Parallel" };
        swarm.apply("Service", "db", { spec: { selector: { app: "web" }, ports: [{ port: 80 }] } });
        swarm.apply("PodDisruptionBudget", "db", { spec: { selector: {} } });
        swarm.apply("StatefulSet", "db", buildWorkload("db:1", spec));
        await settle(swarm);
        assert.equal(swarm.get("PodDisruptionBudget", "db")?.status?.currentHealthy, replicas);
        assert.equal(swarm.view.volumes.size, 3 * replicas);
      },
      // A workload looks up its tasks, and their nodes, in one step.
      APPS * SCALE + MAX_READS_PER_STEP,
    ));
});
