// Reads the state of a namespace, and replaces the values that differ between any two runs.
import { getNestedField } from "../../../../src/lib/util/objects.ts";
import { getApiVersion, type Pod, RESOURCE_KINDS } from "../../../../src/model/kubernetes/index.ts";
import type { KubeClient } from "./client.ts";

export type ObservedKind = keyof typeof RESOURCE_KINDS;
/** Scalar values by their path, such as `Pod.0.status.phase`. */
export type Observation = Readonly<Record<string, unknown>>;

/** Fields whose values are arbitrary, with their placeholders. */
const PLACEHOLDERS = {
  "metadata.uid": "<uid>",
  "metadata.labels.pod-template-hash": "<hash>",
  "metadata.labels.controller-revision-hash": "<revision>",
  "status.currentRevision": "<revision>",
  "status.updateRevision": "<revision>",
  "spec.nodeName": "<node>",
  "spec.clusterIP": "<cluster-ip>",
  "status.podIP": "<pod-ip>",
  "status.hostIP": "<host-ip>",
};
const OMITTED = new Set(["managedFields", "resourceVersion"]);
const MASKED = new Set(["containerID", "imageID", "nodePort", "healthCheckNodePort"]);
const MAX_TEXT_LENGTH = 200;

export function getCollectionPath(kind: ObservedKind, namespace: string): string {
  const root = RESOURCE_KINDS[kind].group === "" ? "api" : "apis";
  return `/${root}/${getApiVersion(kind)}/namespaces/${namespace}/${RESOURCE_KINDS[kind].plural}`;
}

/** Returns the objects of some kinds, each pod with the log of its first container. */
export async function observeNamespace(
  client: KubeClient,
  namespace: string,
  kinds: readonly ObservedKind[],
): Promise<Observation> {
  const lists = await Promise.all(
    kinds.map(async (kind): Promise<object[]> => {
      const path = getCollectionPath(kind, namespace);
      const { items } = JSON.parse((await client.send({ method: "GET", path })).text);
      if (kind !== "Pod")
        return items.map(({ kind: _kind, apiVersion: _version, ...rest }: Pod) => rest);
      return Promise.all(
        items.map(async (pod: Pod) => ({
          ...summarizePod(pod),
          log: await readLog(client, path, pod),
        })),
      );
    }),
  );
  const mask = createMask(lists.flat(), namespace);
  const sorted = lists.map((items) =>
    items.toSorted((a, b) => getSortKey(a).localeCompare(getSortKey(b))),
  );
  return flatten(Object.fromEntries(kinds.map((kind, at) => [kind, sorted[at]])), mask);
}

/** Returns a response's status code, and its object or else the reason for the refusal. */
export function observeResponse(
  { code, text }: { code: number; text: string },
  namespace: string,
  hasObject: boolean,
): Observation {
  const body = JSON.parse(text);
  const details = code >= 400 ? { reason: body.reason } : hasObject ? { object: body } : {};
  return flatten({ response: { code, ...details } }, createMask([body], namespace));
}

/** Leaves out the containers and volumes, which the response to the creation has shown. */
function summarizePod({
  metadata,
  spec: { containers: _a, initContainers: _b, volumes: _c, ...spec },
  status,
}: Pod): object {
  return { metadata, spec, status };
}

/** Reads a log of `key=value` lines. A later line replaces an earlier one with the same key. */
async function readLog(
  client: KubeClient,
  collection: string,
  { metadata, spec }: Pod,
): Promise<object> {
  const path = `${collection}/${metadata.name}/log?container=${spec.containers[0]?.name}`;
  const { code, text } = await client.send({ method: "GET", path });
  if (code !== 200) return {};
  return Object.fromEntries(
    text
      .split("\n")
      .map((line) => line.split(/=(.*)/s, 2))
      .filter(([, value]) => value !== undefined),
  );
}

/** Orders objects by properties that do not depend on generated names. */
function getSortKey(object: object): string {
  const paths = ["metadata.labels", "metadata.annotations"].map((path) =>
    Object(getNestedField(object, path)),
  );
  const [labels, annotations] = paths;
  return JSON.stringify([
    labels["apps.kubernetes.io/pod-index"] ?? labels["batch.kubernetes.io/job-completion-index"],
    annotations["deployment.kubernetes.io/revision"],
    labels["version"],
    getNestedField(object, "status.phase"),
  ]);
}

function createMask(objects: readonly object[], namespace: string): (text: string) => string {
  const pairs = objects.flatMap((object) => {
    const { name, generateName, labels = {} } = Object(getNestedField(object, "metadata"));
    const isGenerated = generateName && labels["apps.kubernetes.io/pod-index"] === undefined;
    return [
      ...Object.entries(PLACEHOLDERS).map(([path, mask]) => [getNestedField(object, path), mask]),
      ...(isGenerated ? [[name, "<name>"]] : []),
    ];
  });
  const masks = new Map(
    [...pairs, [namespace, "<namespace>"]].filter(([value]) => value && value !== "None") as [
      string,
      string,
    ][],
  );
  const values = [...masks.keys()].sort((a, b) => b.length - a.length);
  const pattern = new RegExp(`\\b(${values.join("|").replaceAll(".", "\\.")})\\b`, "g");
  return (text) => {
    const masked = text
      .replace(pattern, (value) => masks.get(value) ?? value)
      .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, "<time>");
    return masked.length > MAX_TEXT_LENGTH ? `<${masked.length} characters>` : masked;
  };
}

function flatten(root: object, mask: (text: string) => string): Observation {
  const flat: Record<string, unknown> = {};
  const visit = (value: unknown, path: string, key: string): void => {
    if (OMITTED.has(key) || value === null) return;
    if (typeof value !== "object")
      flat[mask(path)] =
        MASKED.has(key) && value ? "<set>" : typeof value === "string" ? mask(value) : value;
    else
      for (const [name, child] of Object.entries(value))
        visit(child, `${path}.${key === "conditions" ? child.type : name}`, name);
  };
  for (const [name, value] of Object.entries(root)) visit(value, name, name);
  return flat;
}
