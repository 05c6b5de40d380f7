import { getNestedField, getOwnEntry } from "../../../lib/util/objects.ts";
import { collectPages } from "../../../lib/util/page-stream.ts";
import type { NodeUsage, ResourceUsage, SampleTiming, TaskUsage } from "../../../model/index.ts";
import {
  type AnyKubeObject,
  formatTime,
  TASK_ID_ANNOTATION,
} from "../../../model/kubernetes/index.ts";
import { StatusError, toArrayOrEmpty } from "../../../model/kubernetes/schema/index.ts";
import { sendList } from "./list-response.ts";
import { type ApiRequest, parseBoolQueryParam } from "./request.ts";
import { createMethodNotAllowedError, createPathNotFoundError, parseRoute } from "./route.ts";
import { parseObjectSelector } from "./selection.ts";

const GROUP = "metrics.k8s.io";
export const METRICS_API_VERSION = "metrics.k8s.io/v1beta1";
const PREFIX = `/apis/${METRICS_API_VERSION}/`;

/** The resources that discovery lists for `METRICS_API_VERSION`. */
export const METRICS_RESOURCES: readonly object[] = [
  { name: "nodes", kind: "NodeMetrics", namespaced: false },
  { name: "pods", kind: "PodMetrics", namespaced: true },
].map((resource) => ({ ...resource, singularName: "", verbs: ["get", "list"] }));

type MetricsRequest = Pick<ApiRequest, "http" | "query" | "client" | "clock">;

/**
 * Returns an object's metrics without their metadata, or `undefined` if it has no recent sample.
 */
type Measure = (object: AnyKubeObject) => object | undefined;

export function isMetricsPath(path: string): boolean {
  return path.startsWith(PREFIX);
}

/**
 * Serves the Metrics API, which `kubectl top` reads. Objects without a recent sample are omitted.
 */
export async function readMetrics(request: MetricsRequest): Promise<object | undefined> {
  const { http, query, client, clock } = request;
  // Metrics have the same paths and selectors as the objects that they describe.
  const { target, resource, subresource } = parseRoute(`/api/v1/${http.path.slice(PREFIX.length)}`);
  if (subresource !== undefined || !["Node", "Pod"].includes(target.kind))
    throw createPathNotFoundError();
  if (http.method !== "GET" || parseBoolQueryParam(query, "watch"))
    throw createMethodNotAllowedError();
  const selection = parseObjectSelector({ target, resource }, query);
  using pages = (await client.list(selection, clock)).pages;
  const now = clock.wall();
  const measure =
    target.kind === "Node"
      ? measureNodes(await client.listNodeUsage(), now)
      : measurePods(await client.listTaskUsage(selection.target.namespace), now);
  const toItem = (object: AnyKubeObject): object | undefined => {
    const { name, namespace, labels } = object.metadata;
    const metadata = { name, namespace, labels, creationTimestamp: formatTime(now) };
    const metrics = measure(object);
    return metrics && { metadata, ...metrics };
  };
  const envelope = { kind: `${target.kind}Metrics`, apiVersion: METRICS_API_VERSION };
  if (target.name === "") {
    const list = { ...envelope, kind: `${envelope.kind}List`, metadata: {} };
    return await sendList(request, pages, { envelope: list, field: "items", toItem });
  }
  const [object] = (await collectPages(pages)).flat();
  const item = object && toItem(object);
  if (item !== undefined) return { ...envelope, ...item };
  const kind = envelope.kind.toLowerCase();
  const name = [target.namespace, target.name].filter(Boolean).join("/");
  const details = { name, group: GROUP, kind };
  throw new StatusError(404, "NotFound", `${kind}.${GROUP} "${name}" not found`, details);
}

function measureNodes(nodes: readonly NodeUsage[], now: number): Measure {
  const samples = new Map(nodes.map(({ nodeId, usage }) => [nodeId, usage]));
  return (node) => {
    const sample = samples.get(String(getNestedField(node, "status.nodeInfo.machineID")));
    if (!sample || sample.cpuCores === null || sample.memoryBytes === null) return undefined;
    const { cpuCores, memoryBytes } = sample;
    return { ...formatTiming(sample, now), usage: formatUsage({ cpuCores, memoryBytes }) };
  };
}

function measurePods(tasks: readonly TaskUsage[], now: number): Measure {
  const samples = new Map(tasks.map(({ id, usage }) => [id, usage]));
  return (pod) => {
    const sample = samples.get(getOwnEntry(pod.metadata.annotations, TASK_ID_ANNOTATION) ?? "");
    if (!sample) return undefined;
    const [main] = toArrayOrEmpty(getNestedField(pod, "spec.containers"));
    const containers = sample.containers.map((container) => ({
      name: container.name || getNestedField(main, "name"),
      usage: formatUsage(container),
    }));
    return { ...formatTiming(sample, now), containers };
  };
}

function formatTiming({ ageMs, windowMs }: SampleTiming, now: number): object {
  return { timestamp: formatTime(now - ageMs), window: `${windowMs / 1_000}s` };
}

function formatUsage({ cpuCores, memoryBytes }: ResourceUsage): object {
  return { cpu: `${Math.round(cpuCores * 1e9)}n`, memory: `${Math.round(memoryBytes / 1_024)}Ki` };
}
