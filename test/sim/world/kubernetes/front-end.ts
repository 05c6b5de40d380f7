import type { BuiltInKind } from "../../../../src/model/kubernetes/index.ts";
import type { SimRandom } from "../../engine/random.ts";
import { type FrontEnd, HELPER_IMAGE, type Operation } from "../workloads/workload.ts";
import { KubernetesClient, type Manifest } from "./client.ts";
import { HTTP_PORT, listWorkloads } from "./workloads.ts";

export const NAMESPACES = ["default", "team"];
const NAMES = ["a", "b"];
/** The kinds of the users' other objects, and of those that a controller must create again. */
const DELETED_KINDS: readonly BuiltInKind[] = [
  "ConfigMap",
  "ControllerRevision",
  "EndpointSlice",
  "Endpoints",
  "Event",
  "Ingress",
  "PodDisruptionBudget",
  "ReplicaSet",
  "Secret",
  "Service",
  "ServiceAccount",
];

export function createKubernetesFrontEnd(random: SimRandom): FrontEnd {
  const namespace = random.pick(NAMESPACES);
  const apply =
    (kind: BuiltInKind, build: () => Manifest): Operation =>
    (connection) =>
      new KubernetesClient(connection, namespace).apply(kind, random.pick(NAMES), build());
  const remove =
    (kinds: readonly BuiltInKind[], options = {}): Operation =>
    async (connection) => {
      const client = new KubernetesClient(connection, namespace);
      const kind = random.pick(kinds);
      const objects = await client.list(kind);
      if (objects.length > 0)
        await client.delete(kind, random.pick(objects).metadata.name, options);
    };
  const limit = random.pick([{ minAvailable: 1 }, { maxUnavailable: "50%" }]);
  const buildData = (): Manifest => ({ data: { key: btoa(random.pick(NAMES)) } });
  const pickLabels = (): object => (random.chance(0.8) ? { tier: "web" } : { app: "surging" });
  return {
    workloads: listWorkloads(random, namespace),
    operations: {
      "apply a ConfigMap": apply("ConfigMap", buildData),
      "apply a Secret": apply("Secret", buildData),
      "apply a Service": apply("Service", () => {
        const type = random.pick(["ClusterIP", "NodePort", "LoadBalancer"]);
        const ports = [{ port: 81, targetPort: random.pick([8080, "http"]) }];
        return { spec: { type, selector: pickLabels(), ports } };
      }),
      "apply an Ingress": apply("Ingress", () => {
        const backend = { service: { name: random.pick(NAMES), port: { number: 81 } } };
        const paths = [{ path: random.pick(["/", "/api"]), pathType: "Prefix", backend }];
        return { spec: { rules: [{ host: "site.test", http: { paths } }] } };
      }),
      "apply a budget": apply("PodDisruptionBudget", () => ({
        spec: { selector: { matchLabels: pickLabels() }, ...limit },
      })),
      "create a pod": apply("Pod", () => ({
        metadata: { labels: { tier: "web" } },
        spec: { containers: [{ name: "main", image: HELPER_IMAGE, ports: [HTTP_PORT] }] },
      })),
      "delete a pod": remove(["Pod"]),
      "delete a pod by force": remove(["Pod"], { gracePeriodSeconds: 0 }),
      "evict a pod": remove(["Pod"], { evict: true }),
      "delete an object": remove(DELETED_KINDS),
      ...(random.chance(0.5) && {
        "delete the namespace": (connection) =>
          new KubernetesClient(connection).delete("Namespace", namespace),
      }),
    },
  };
}
