import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { getOwnEntry } from "../../../lib/util/objects.ts";
import {
  canonicalizeQuantity,
  KUBERNETES_VERSION,
  type Node,
  type StringMap,
} from "../../../model/kubernetes/index.ts";
import {
  getNodeLabels,
  type NodeRow,
  type NodeSpec,
  normalizeArchitecture,
} from "../../../model/workload/index.ts";
import { MAX_REPLICAS_PER_NODE } from "../control/limits.ts";
import { omitStoreMetadata } from "../plan/index.ts";
import {
  hashValue,
  mergeConditions,
  toConditionStatus,
  withAnnotation,
  withMetadata,
} from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";

/**
 * The annotation that holds a digest of the node spec from which the Node object was built. If the
 * spec and the object later differ, the digest shows whether the spec or the object was edited.
 */
const SPEC_HASH_ANNOTATION = "kvorum.io/spec-hash";
const CONTROL_PLANE_LABEL = "node-role.kubernetes.io/control-plane";

/**
 * Maintains the Kubernetes Node object of a cluster node. Edits to the object's labels and
 * `unschedulable` field are copied back to the node spec.
 */
export function reconcileNode(pass: ReconcileContext): void {
  const row = pass.view.nodes.get(pass.index.getNodeId(pass.name) ?? "");
  const object = pass.get("Node", pass.name);
  if (row === undefined) {
    if (object !== undefined) pass.remove(object);
    return;
  }
  const hashes = getOwnEntry(object?.metadata.annotations, SPEC_HASH_ANNOTATION)?.split(",") ?? [];
  const spec = object && hashes.includes(hashSpec(row)) ? readNodeSpec(row, object) : row.spec;
  const wanted = hashSpec({ ...row, spec });
  if (!object || deepEqual(spec, row.spec)) pass.put(buildNode(pass, row, pass.name));
  // Record the new digest first. Otherwise the copy would look like an edit of the spec, and would
  // overwrite a client's next edit of the object.
  else if (!hashes.includes(wanted))
    pass.put(withAnnotation(object, SPEC_HASH_ANNOTATION, `${hashSpec(row)},${wanted}`));
  else
    pass.write({ table: "nodes", seen: row.modifyIndex, put: { ...omitStoreMetadata(row), spec } });
}

function hashSpec({ id, spec }: NodeRow): string {
  return hashValue([id, spec]);
}

function getBuiltInLabels(row: NodeRow): StringMap {
  const labels = getNodeLabels({ ...row, spec: { ...row.spec, Labels: {} } });
  return row.spec.Role === "manager" ? { ...labels, [CONTROL_PLANE_LABEL]: "" } : labels;
}

function readNodeSpec(row: NodeRow, { metadata, spec }: Node): NodeSpec {
  const builtIn = getBuiltInLabels(row);
  const labels = Object.entries(metadata.labels ?? {}).filter(
    ([key]) => !Object.hasOwn(builtIn, key),
  );
  const shadowed = Object.entries(row.spec.Labels).filter(([key]) => Object.hasOwn(builtIn, key));
  const cordoned = row.spec.Availability === "drain" ? "drain" : "pause";
  return {
    ...row.spec,
    Labels: Object.fromEntries([...labels, ...shadowed]),
    Availability: spec?.unschedulable === true ? cordoned : "active",
  };
}

function buildNode(pass: ReconcileContext, row: NodeRow, name: string): Node {
  const existing = pass.get("Node", name);
  const labels = { ...row.spec.Labels, ...getBuiltInLabels(row) };
  const header = withMetadata(pass.getOrCreate("Node", name), { labels });
  const { unschedulable: _previous, ...spec } = existing?.spec ?? {};
  const { Resources, Platform, Engine, KubeletPort } = row.description ?? {};
  const capacity = {
    cpu: canonicalizeQuantity(`${Math.round((Resources?.NanoCPUs ?? 0) / 1e6)}m`) ?? "0",
    memory: canonicalizeQuantity(`${Math.floor((Resources?.MemoryBytes ?? 0) / 1024)}Ki`) ?? "0",
    pods: canonicalizeQuantity(String(MAX_REPLICAS_PER_NODE)) ?? "0",
  };
  const isReady = row.status.state === "ready";
  const ready = {
    type: "Ready",
    status: toConditionStatus(isReady),
    reason: isReady ? "AgentReady" : "AgentNotReady",
    ...(row.status.message !== "" && { message: row.status.message }),
  };
  const shortage = row.description?.DiskPressure;
  const diskPressure = {
    type: "DiskPressure",
    status: toConditionStatus(shortage !== undefined),
    reason: shortage === undefined ? "AgentHasNoDiskPressure" : "AgentHasDiskPressure",
    ...(shortage !== undefined && { message: shortage }),
  };
  return {
    ...withAnnotation(header, SPEC_HASH_ANNOTATION, hashSpec(row)),
    spec: { ...spec, ...(row.spec.Availability !== "active" && { unschedulable: true }) },
    status: {
      capacity,
      allocatable: capacity,
      ...mergeConditions([diskPressure, ready], existing?.status, [], pass.now),
      addresses: [
        { type: "InternalIP", address: row.status.address },
        { type: "Hostname", address: name },
      ],
      ...(KubeletPort && { daemonEndpoints: { kubeletEndpoint: { Port: KubeletPort } } }),
      nodeInfo: {
        architecture: normalizeArchitecture(Platform?.Architecture ?? ""),
        operatingSystem: Platform?.OS ?? "",
        containerRuntimeVersion: Engine?.EngineVersion ? `docker://${Engine.EngineVersion}` : "",
        kubeletVersion: KUBERNETES_VERSION,
        machineID: row.id,
        // Generated clients require these fields, although nodes do not report them.
        bootID: "",
        kernelVersion: "",
        kubeProxyVersion: "",
        osImage: "",
        systemUUID: "",
      },
    },
  };
}
