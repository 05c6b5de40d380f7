import {
  type AnyKubeObject,
  explainInactivePolicy,
  findPodSpec,
  findSupportedMetric,
  type HorizontalPodAutoscaler,
  isPolicyEnforced,
  isScalableKind,
  type Kind,
  readServiceAccess,
  type Service,
} from "../../model/kubernetes/index.ts";
import { getNestedField, toArrayOrEmpty } from "../../model/kubernetes/schema/index.ts";
import { listBackupWarnings, readIngressAnnotations } from "../../model/workload/index.ts";

const CLIENT_ADDRESS_WARNING =
  "spec.externalTrafficPolicy: pods see their node's address as the client; use hostPort to keep the client's";
const OPEN_NODE_PORT_WARNING =
  "spec.ports[].nodePort: a load balancer's restrictions do not apply to its node ports; to close them, set spec.allocateLoadBalancerNodePorts to false and remove each nodePort";
const USE_ACLS = "access is controlled by ACL tokens";
/**
 * Kinds that Kvorum stores but does not act on, each with a description of the resulting behavior.
 */
const INERT_KINDS: Partial<Record<Kind, string>> = {
  ClusterRole: USE_ACLS,
  ClusterRoleBinding: USE_ACLS,
  Endpoints: "services route only to the pods that they select",
  EndpointSlice: "services route only to the pods that they select",
  LimitRange: "limits are neither set nor checked",
  PriorityClass: "pods are not preempted",
  ResourceQuota: "the quota is not enforced",
  Role: USE_ACLS,
  RoleBinding: USE_ACLS,
};

/** Fields that Kvorum stores but does not act on. `[]` stands for every item of a list. */
const INERT_FIELDS: Partial<Record<Kind, readonly string[]>> = {
  Job: ["backoffLimitPerIndex", "managedBy", "podFailurePolicy", "successPolicy"],
  Node: ["taints"],
  StatefulSet: ["ordinals"],
  PersistentVolumeClaim: ["dataSource", "dataSourceRef"],
  Service: ["externalIPs", "loadBalancerClass", "loadBalancerIP", "trafficDistribution"],
};
const INERT_CONTAINER_FIELDS = [
  "lifecycle.stopSignal",
  "resizePolicy",
  "restartPolicyRules",
  "volumeDevices",
  ...["livenessProbe", "readinessProbe", "startupProbe"].flatMap((probe) =>
    ["httpGet.host", "tcpSocket.host", "terminationGracePeriodSeconds"].map(
      (field) => `${probe}.${field}`,
    ),
  ),
];
const INERT_POD_FIELDS = [
  "activeDeadlineSeconds",
  "hostnameOverride",
  "overhead",
  "priorityClassName",
  "readinessGates",
  "resourceClaims",
  "resources",
  "schedulingGates",
  "setHostnameAsFQDN",
  "affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution",
  ...["clusterTrustBundle", "podCertificate", "serviceAccountToken"].map(
    (source) => `volumes[].projected.sources[].${source}`,
  ),
  ...INERT_CONTAINER_FIELDS.flatMap((field) => [
    `containers[].${field}`,
    `initContainers[].${field}`,
  ]),
];

/** Returns a warning for each part of an object that Kvorum stores but does not act on. */
export function listWarnings(object: AnyKubeObject): readonly string[] {
  const consequence = INERT_KINDS[object.kind];
  if (consequence !== undefined)
    return [`Kvorum stores this ${object.kind}, but it has no effect: ${consequence}`];
  if (object.kind === "NetworkPolicy")
    return isPolicyEnforced(object) ? [] : [explainInactivePolicy(object)];
  if (object.kind === "HorizontalPodAutoscaler") return listAutoscalerWarnings(object);
  if (object.kind === "Ingress") return listIngressWarnings(object);
  const podPath = findPodSpec(object)?.path;
  const paths = [
    ...(INERT_FIELDS[object.kind] ?? []).map((field) => `spec.${field}`),
    ...(podPath === undefined ? [] : INERT_POD_FIELDS.map((field) => `${podPath}.${field}`)),
  ];
  const inert = paths.filter((path) => isSet(object, path.split("[].")));
  const warnings = [...inert, ...listInertValues(object)].map(describeInertField);
  if (object.kind === "PersistentVolumeClaim")
    return [...warnings, ...listBackupWarnings("claim", object.metadata.annotations)];
  if (object.kind === "StatefulSet")
    for (const { metadata } of object.spec.volumeClaimTemplates ?? [])
      warnings.push(...listBackupWarnings("claim", metadata?.annotations));
  if (object.kind === "Service") warnings.push(...listAccessWarnings(object));
  const isLocal = getNestedField(object, "spec.externalTrafficPolicy") === "Local";
  return isLocal ? [...warnings, CLIENT_ADDRESS_WARNING] : warnings;
}

function listAccessWarnings(service: Service): readonly string[] {
  const { allow, closed } = readServiceAccess(service);
  const {
    type,
    ports = [],
    allocateLoadBalancerNodePorts,
    loadBalancerSourceRanges,
  } = service.spec;
  if (allow === undefined && closed === undefined)
    return loadBalancerSourceRanges?.length
      ? [describeInertField("spec.loadBalancerSourceRanges")]
      : [];
  const hasOpenNodePort =
    type === "LoadBalancer" &&
    ports.some(({ port, nodePort }) =>
      nodePort === undefined ? allocateLoadBalancerNodePorts !== false : nodePort !== port,
    );
  return [
    ...(closed === undefined ? [] : [`${closed}; the Service's ports stay closed`]),
    ...(hasOpenNodePort ? [OPEN_NODE_PORT_WARNING] : []),
  ];
}

function listAutoscalerWarnings({ spec }: HorizontalPodAutoscaler): readonly string[] {
  const { kind } = spec.scaleTargetRef;
  if (!isScalableKind(kind))
    return [`spec.scaleTargetRef: Kvorum cannot scale a ${kind}, so this autoscaler has no effect`];
  return (spec.metrics ?? []).flatMap((metric, at) =>
    findSupportedMetric(metric) === undefined
      ? `spec.metrics[${at}]: Kvorum measures only CPU and memory; with this metric, the autoscaler never scales down`
      : [],
  );
}

/** Returns the paths of the fields that are set to a value that Kvorum does not act on. */
function listInertValues(object: AnyKubeObject): readonly string[] {
  if (getNestedField(object, "spec.internalTrafficPolicy") === "Local")
    return ["spec.internalTrafficPolicy"];
  if (object.kind === "PersistentVolume") {
    const inert = object.spec.nfs === undefined ? "spec.mountOptions" : "spec.nodeAffinity";
    return isSet(object, [inert]) ? [inert] : [];
  }
  const pod = findPodSpec(object);
  if (pod === undefined) return [];
  const { hostNetwork, dnsPolicy, volumes = [] } = pod.spec;
  const wantsClusterDns = hostNetwork && dnsPolicy === "ClusterFirstWithHostNet";
  const limitsDisk = volumes.some(
    ({ emptyDir }) => emptyDir?.sizeLimit !== undefined && emptyDir.medium !== "Memory",
  );
  return [
    ...(wantsClusterDns ? [`${pod.path}.dnsPolicy`] : []),
    ...(limitsDisk ? [`${pod.path}.volumes[].emptyDir.sizeLimit`] : []),
  ];
}

function listIngressWarnings({ metadata }: AnyKubeObject): readonly string[] {
  const { unenforced, inert } = readIngressAnnotations(metadata.annotations);
  return [
    ...unenforced.map(
      ({ key, reason }) =>
        `metadata.annotations[${key}]: ${reason}, so Kvorum's proxy keeps this Ingress closed`,
    ),
    ...inert.map((key) => describeInertField(`metadata.annotations[${key}]`)),
  ];
}

function describeInertField(path: string): string {
  return `${path}: Kvorum stores this field, but it has no effect`;
}

function isSet(value: unknown, [path = "", ...rest]: readonly string[]): boolean {
  const child = getNestedField(value, path);
  if (rest.length > 0) return toArrayOrEmpty(child).some((item) => isSet(item, rest));
  return child !== undefined && child !== false;
}
