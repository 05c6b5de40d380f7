import { explain } from "../../model/index.ts";
import {
  type AnyKubeObject,
  describeInactivePolicy,
  EXTERNAL_CLASS_ANNOTATION,
  findSupportedMetric,
  type HorizontalPodAutoscaler,
  isPolicyEnforced,
  isScalableKind,
  RESOURCE_KINDS,
  readServiceAccess,
  type Service,
} from "../../model/kubernetes/index.ts";
import { listBackupWarnings, readIngressAnnotations } from "../../model/workload/index.ts";
import { APPLIED_KINDS, INERT_KINDS } from "./fields/declarations.ts";
import { NO_EFFECT } from "./fields/exceptions.ts";
import { listFieldWarnings } from "./fields/walk.ts";

const OPEN_NODE_PORT_WARNING =
  "spec.ports[].nodePort: a load balancer's restrictions do not apply to its node ports; to close them, set spec.allocateLoadBalancerNodePorts to false and remove each nodePort";

/** Returns a warning for each part of an object that Kvorum stores but does not act on. */
export function listWarnings(object: AnyKubeObject): readonly string[] {
  // The fields of a custom resource belong to its controller.
  if (!Object.hasOwn(RESOURCE_KINDS, object.kind) || APPLIED_KINDS.has(object.kind)) return [];
  const isExternal = object.metadata.annotations?.[EXTERNAL_CLASS_ANNOTATION] === "true";
  if (object.kind === "StorageClass" && isExternal) return [];
  const consequence = INERT_KINDS[object.kind];
  if (consequence !== undefined)
    return [`Kvorum stores this ${object.kind}, but it has no effect: ${consequence}`];
  return [...listFieldWarnings(object), ...listKindWarnings(object)];
}

/** Returns the warnings that depend on annotations, or on several fields together. */
function listKindWarnings(object: AnyKubeObject): readonly string[] {
  switch (object.kind) {
    case "HorizontalPodAutoscaler":
      return listAutoscalerWarnings(object);
    case "Ingress":
      return listIngressWarnings(object);
    case "NetworkPolicy":
      return isPolicyEnforced(object)
        ? []
        : [explain("policy-inactive", describeInactivePolicy(object)).Text];
    case "PersistentVolumeClaim":
      return listBackupWarnings("claim", object.metadata.annotations);
    case "Service":
      return listAccessWarnings(object);
    case "StatefulSet":
      return (object.spec.volumeClaimTemplates ?? []).flatMap(({ metadata }) =>
        listBackupWarnings("claim", metadata?.annotations),
      );
    default:
      return [];
  }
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

function listIngressWarnings({ metadata }: AnyKubeObject): readonly string[] {
  const { unenforced, skipped, inert } = readIngressAnnotations(metadata.annotations);
  return [
    ...unenforced.map(
      ({ key, reason }) =>
        `metadata.annotations[${key}]: ${reason}, so Kvorum's proxy keeps this Ingress closed`,
    ),
    ...[...skipped, ...inert].map((key) => describeInertField(`metadata.annotations[${key}]`)),
  ];
}

function describeInertField(path: string): string {
  return `${path}: ${NO_EFFECT}`;
}
