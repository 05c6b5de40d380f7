// Creates the tokens and Kubernetes objects of the scenario.
import { mapConcurrently } from "../../../src/lib/util/async/concurrency-limiter.ts";
import { APPS, buildDeployment, buildPodSpec, CORE } from "../../../test/support/kubernetes-api.ts";
import { until } from "../../../test/support/until.ts";
import type { Caller } from "./caller.ts";

const CONCURRENCY = 32;
const POLICY_RULES = 1_000;
const CONVERGENCE_TIMEOUT_MS = 600_000;
const POLL_INTERVAL_MS = 1_000;
/** No node has this label, so pods stay pending and the machine runs nothing but the servers. */
const UNSCHEDULABLE_POD = buildPodSpec({}, { nodeSelector: { disk: "none" } });

/** The replicas and the claim templates of each StatefulSet. */
const STATEFUL_SETS = [
  [1_000, 1],
  [100, 30],
  [1_000, 100],
] as const;

const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

/** Creates tokens that share one large policy, and reads a key with each. */
export async function createTokens(api: Caller, count: number): Promise<void> {
  const rules = range(POLICY_RULES).map((at) => `key_prefix "team-${at}/" { policy = "read" }`);
  rules.push('key_prefix "group1/" { policy = "read" }');
  await api.require("PUT", "/v1/acl/policy", { Name: "teams", Rules: rules.join("\n") });
  await mapConcurrently(range(count), CONCURRENCY, async () => {
    const { text } = await api.require("PUT", "/v1/acl/token", { Policies: [{ Name: "teams" }] });
    const { SecretID } = JSON.parse(text) as { readonly SecretID: string };
    await api.require("GET", `/v1/kv/group1/key1?token=${SecretID}`);
  });
}

/** Creates a ConfigMap, a Service and a Deployment per application, and waits for the pods. */
export async function createApplications(kubernetes: Caller, count: number): Promise<void> {
  await until("the default namespace", () => kubernetes.require("GET", CORE));
  await mapConcurrently(range(count), CONCURRENCY, async (at) => {
    const name = `app${at}`;
    const metadata = { name };
    const data = { setting: "x".repeat(500) };
    const spec = { selector: { app: name }, ports: [{ port: 80 }] };
    await kubernetes.require("POST", `${CORE}/configmaps`, { metadata, data });
    await kubernetes.require("POST", `${CORE}/services`, { metadata, spec });
    const deployment = buildDeployment(name, UNSCHEDULABLE_POD);
    await kubernetes.require("POST", `${APPS}/deployments`, deployment);
  });
  for (const at of range(count))
    await waitForReplicas(kubernetes, `${APPS}/deployments/app${at}`, 1);
}

/** Changes an application's ConfigMap and replica count, and waits for its pods. */
export async function editApplication(kubernetes: Caller, at: number): Promise<void> {
  const data = { setting: String(performance.now()) };
  const deployment = `${APPS}/deployments/app${at}`;
  await kubernetes.require("PATCH", `${CORE}/configmaps/app${at}`, { data });
  await kubernetes.require("PATCH", deployment, { spec: { replicas: 2 } });
  await waitForReplicas(kubernetes, deployment, 2);
}

/** Creates StatefulSets that generate very many claims, with their replicas scaled by `scale`. */
export async function createStatefulSets(kubernetes: Caller, scale: number): Promise<void> {
  for (const [fullReplicas, templates] of STATEFUL_SETS) {
    const name = `set-${fullReplicas}-${templates}`;
    const replicas = Math.ceil(fullReplicas * scale);
    const volumeClaimTemplates = range(templates).map((at) => ({
      metadata: { name: `data${at}` },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } },
    }));
    const spec = { replicas, serviceName: name, podManagementPolicy: "Parallel" };
    await kubernetes.require("POST", `${APPS}/statefulsets`, {
      ...buildDeployment(name, UNSCHEDULABLE_POD, { ...spec, volumeClaimTemplates }),
      kind: "StatefulSet",
    });
    await waitForReplicas(kubernetes, `${APPS}/statefulsets/${name}`, replicas);
  }
}

async function waitForReplicas(kubernetes: Caller, path: string, replicas: number): Promise<void> {
  await until(
    `${path} has ${replicas} pods`,
    async () => {
      const { text } = await kubernetes.require("GET", path);
      const { status } = JSON.parse(text) as { readonly status?: { readonly replicas?: number } };
      return status?.replicas === replicas;
    },
    CONVERGENCE_TIMEOUT_MS,
    POLL_INTERVAL_MS,
  );
}
