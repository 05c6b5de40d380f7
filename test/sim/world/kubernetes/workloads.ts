import { getResource } from "../../../../src/model/index.ts";
import type { KubeObjectOfKind, PodSpec } from "../../../../src/model/kubernetes/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import type { SimRandom } from "../../engine/random.ts";
import type { Connection } from "../workloads/connection.ts";
import {
  buildPadding,
  HELPER_IMAGE,
  MAX_REPLICAS,
  type Release,
  SETUP_IMAGE,
  type Workload,
} from "../workloads/workload.ts";
import { KubernetesClient } from "./client.ts";

export const SERVICE_KINDS = ["Deployment", "StatefulSet", "DaemonSet"] as const;
type WorkloadKind = (typeof SERVICE_KINDS)[number] | "Job" | "CronJob";

interface Variant {
  readonly kind: WorkloadKind;
  readonly spec?: object;
  readonly pod?: object;
  readonly maxReplicas?: number;
}

export const HTTP_PORT = { name: "http", containerPort: 8080 };
const HOSTNAME = "kubernetes.io/hostname";
const SETTINGS = { name: "a", optional: true };
const EXEC = { exec: { command: ["check"] } };

/** The fields of a pod, and of its main container, that use most of the task runner. */
const ELABORATE_POD = {
  initContainers: [{ name: "setup", image: SETUP_IMAGE }],
  volumes: [
    { name: "settings", configMap: SETTINGS },
    { name: "keys", secret: { secretName: "a", optional: true } },
    { name: "scratch", emptyDir: {} },
    {
      name: "info",
      downwardAPI: { items: [{ path: "labels", fieldRef: { fieldPath: "metadata.labels" } }] },
    },
  ],
};
const ELABORATE_CONTAINER = {
  envFrom: [{ configMapRef: SETTINGS }],
  volumeMounts: ELABORATE_POD.volumes.map(({ name }) => ({ name, mountPath: `/${name}` })),
  resources: { requests: { cpu: "10m", memory: "16Mi" } },
  startupProbe: { ...EXEC, periodSeconds: 2, failureThreshold: 6 },
  livenessProbe: { httpGet: { port: "http" } },
  lifecycle: { preStop: EXEC },
};

export function listWorkloads(random: SimRandom, namespace: string): readonly Workload[] {
  const roll = (maxSurge: number, maxUnavailable: number): object => ({
    strategy: { rollingUpdate: { maxSurge, maxUnavailable } },
    revisionHistoryLimit: 1,
    minReadySeconds: random.int(2),
  });
  const select = (app: string): object => ({
    labelSelector: { matchLabels: { app } },
    topologyKey: HOSTNAME,
  });
  const onSsd = { nodeSelector: { disk: "ssd" } };
  const podAntiAffinity = { requiredDuringSchedulingIgnoredDuringExecution: [select("apart")] };
  const spread = { ...select("rolling"), maxSkew: 1, whenUnsatisfiable: "ScheduleAnyway" };
  const concurrencyPolicy = random.pick(["Allow", "Forbid", "Replace"]);
  const variants: Readonly<Record<string, Variant>> = {
    surging: { kind: "Deployment", spec: roll(1, 0), pod: onSsd },
    rolling: { kind: "Deployment", spec: roll(1, 1), pod: { topologySpreadConstraints: [spread] } },
    apart: {
      kind: "Deployment",
      spec: roll(random.int(2), 1),
      pod: { affinity: { podAntiAffinity } },
      maxReplicas: 2,
    },
    recreated: { kind: "Deployment", spec: { strategy: { type: "Recreate" } } },
    ordered: { kind: "StatefulSet", spec: { serviceName: "a" } },
    parallel: { kind: "StatefulSet", spec: { serviceName: "a", podManagementPolicy: "Parallel" } },
    daemon: { kind: "DaemonSet", pod: random.pick([onSsd, {}]) },
    once: { kind: "Job" },
    cron: { kind: "CronJob", spec: { schedule: "* * * * *", concurrencyPolicy } },
  };
  return Object.entries(variants).map(([name, variant]) =>
    createWorkload({ namespace, name }, variant, random),
  );
}

function createWorkload(
  { namespace, name }: { readonly namespace: string; readonly name: string },
  variant: Variant,
  random: SimRandom,
): Workload {
  const { kind, maxReplicas = MAX_REPLICAS } = variant;
  const isJob = kind === "Job" || kind === "CronJob";
  const isScalable = !isJob && kind !== "DaemonSet";
  const isElaborate = !isJob && random.chance(0.3);
  const restartPolicy = isJob ? random.pick(["Never", "OnFailure"]) : "Always";
  // A nearly full store can refuse a large object, and admit the small ones that are written with it.
  const annotations = { notes: "x".repeat(random.pick([1, 10_000, 30_000])) };
  const find = ({ resources }: WorkloadStateView) =>
    getResource(resources, kind, namespace, name)?.object;
  const buildSpec = (release: Release): object => {
    const template = {
      metadata: { labels: { app: name, tier: isJob ? "batch" : "web" } },
      spec: { ...buildPod(release, isElaborate), restartPolicy, ...variant.pod },
    };
    const job = { template, completions: 2, parallelism: 2, backoffLimit: 1 };
    if (isJob)
      return kind === "Job" ? job : { jobTemplate: { metadata: { annotations }, spec: job } };
    const selector = { matchLabels: { app: name } };
    return { selector, template, ...(isScalable && { replicas: release.replicas }) };
  };
  const setPaused = (paused: boolean) => (connection: Connection) =>
    new KubernetesClient(connection, namespace).apply(kind, name, { spec: { paused } });
  return {
    name,
    isJob,
    maxReplicas: isScalable ? maxReplicas : undefined,
    operations: kind === "Deployment" ? { pause: setPaused(true), resume: setPaused(false) } : {},
    async deploy(connection, release) {
      const client = new KubernetesClient(connection, namespace);
      if (namespace !== "default") await client.apply("Namespace", namespace, {});
      await client.apply(kind, name, {
        spec: { ...buildSpec(release), ...variant.spec, paused: undefined },
      });
    },
    remove(connection) {
      const propagationPolicy = random.pick(["Background", "Foreground"] as const);
      return new KubernetesClient(connection, namespace).delete(kind, name, { propagationPolicy });
    },
    readRelease(view) {
      const object = find(view);
      return object && !object.metadata.deletionTimestamp ? readObjectRelease(object) : undefined;
    },
    owns: ({ spec }) => spec.Namespace === namespace && spec.Owner?.Name.split("-")[0] === name,
    isOverridden(view) {
      const objects = [find(view), getResource(view.resources, "Namespace", "", namespace)?.object];
      return objects.some((object) => object?.metadata.deletionTimestamp !== undefined);
    },
  };
}

function buildPod(release: Release, isElaborate: boolean): object {
  const main = {
    name: "main",
    image: release.image,
    env: [{ name: "PADDING", value: buildPadding(release) }],
    ports: [HTTP_PORT],
    readinessProbe: { ...EXEC, periodSeconds: 3 },
  };
  const pod = { containers: [main], terminationGracePeriodSeconds: 3 };
  if (!isElaborate) return pod;
  const sidecar = { name: "sidecar", image: HELPER_IMAGE };
  return { ...pod, ...ELABORATE_POD, containers: [{ ...main, ...ELABORATE_CONTAINER }, sidecar] };
}

export function readObjectRelease({ spec }: KubeObjectOfKind<WorkloadKind>): Release {
  const { template } = "jobTemplate" in spec ? spec.jobTemplate.spec : spec;
  return { image: getPodImage(template.spec), replicas: "replicas" in spec ? spec.replicas : 1 };
}

export function getPodImage({ containers }: PodSpec): string {
  return containers[0]?.image ?? "";
}
