import { deepEqual } from "../../../lib/util/deep-equal.ts";
import {
  type AnyKubeObject,
  type BuiltInKind,
  EXTERNAL_CLASS_ANNOTATION,
  findSupportedMetric,
  getApiVersion,
  type HorizontalPodAutoscaler,
  isScalableKind,
  RESOURCE_KINDS,
  readServiceAccess,
  type Service,
} from "../../../model/kubernetes/index.ts";
import {
  getSchemaForKind,
  type StructType,
  toArrayOrEmpty,
  toObjectOrEmpty,
  type ValueType,
} from "../../../model/kubernetes/schema/index.ts";
import { listBackupWarnings, readIngressAnnotations } from "../../../model/workload/index.ts";
import {
  APPLIED_FIELDS,
  APPLIED_KINDS,
  HARMLESS_FIELDS,
  INERT_KINDS,
  MATCHING_VALUES,
  REFUSED_FIELDS,
  toFieldSet,
} from "./fields/declarations.ts";
import { FIELD_CHECKS, NO_EFFECT } from "./fields/exceptions.ts";

const OPEN_NODE_PORT_WARNING =
  "spec.ports[].nodePort: a load balancer's restrictions do not apply to its node ports; to close them, set spec.allocateLoadBalancerNodePorts to false and remove each nodePort";

const APPLIED = toFieldSet(APPLIED_FIELDS);
const HARMLESS = toFieldSet(HARMLESS_FIELDS);
const REFUSED = toFieldSet(REFUSED_FIELDS);
const HEADER_FIELDS = ["apiVersion", "kind", "metadata", "status"];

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

/** Returns what Kvorum does with a field. A field without a declaration is `inert`. */
export function classifyField(
  struct: StructType,
  name: string,
): "applied" | "harmless" | "refused" | "inert" {
  if (struct.fields.has("metadata")) {
    if (name === "spec") return "applied";
    if (HEADER_FIELDS.includes(name)) return "harmless";
  }
  const key = `${struct.name}.${name}`;
  if (APPLIED.has(key)) return "applied";
  if (HARMLESS.has(key)) return "harmless";
  return REFUSED.has(key) ? "refused" : "inert";
}

/** Returns a warning for each field of a built-in object that does not have its usual effect. */
export function listFieldWarnings(object: AnyKubeObject): readonly string[] {
  const warnings = new Set<string>();
  const { namespace } = object.metadata;
  const visit = (value: unknown, type: ValueType | undefined, path: string): void => {
    if (type?.kind === "list")
      for (const item of toArrayOrEmpty(value)) visit(item, type.item, `${path}[]`);
    if (type?.kind !== "struct") return;
    const parent = toObjectOrEmpty(value);
    for (const [name, child] of Object.entries(parent)) {
      const key = `${type.name}.${name}`;
      const support = classifyField(type, name);
      const childPath = path === "" ? name : `${path}.${name}`;
      const check = FIELD_CHECKS[key];
      const isIgnored = check === undefined && support === "inert" && asksForEffect(key, child);
      const warning = isIgnored ? NO_EFFECT : check?.(child, { parent, namespace });
      if (warning !== undefined) warnings.add(`${childPath}: ${warning}`);
      if (support === "applied") visit(child, type.fields.get(name)?.type, childPath);
    }
  };
  visit(object, getSchemaForKind(getApiVersion(object.kind as BuiltInKind), object.kind), "");
  return [...warnings].sort();
}

/** Reports whether the value of an inert field asks for something that Kvorum does not do. */
function asksForEffect(key: string, value: unknown): boolean {
  const inertValues = [false, {}, ...(MATCHING_VALUES[key] ?? [])];
  return !inertValues.some((inert) => deepEqual(inert, value));
}
