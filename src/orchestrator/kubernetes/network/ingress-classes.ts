import { getResource, listResources } from "../../../model/index.ts";
import {
  type Ingress,
  type IngressClass,
  ROOT_CA_CONFIG_MAP,
} from "../../../model/kubernetes/index.ts";
import type { Labels } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { recordWarning } from "../events.ts";
import { withAnnotation } from "../objects.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import { validateDnsSubdomain } from "../registry/validation/names.ts";
import { INDEXES } from "../topics.ts";
import {
  BUILT_IN_CLASSES,
  CLASS_ANNOTATION,
  describeUnknownClass,
  HANDED_OVER_ANNOTATION,
  INGRESS_CONTROLLER,
  INHERITED_CLASS_LABEL,
} from "./known-classes.ts";

const DEFAULT_CLASS_ANNOTATION = "ingressclass.kubernetes.io/is-default-class";
/** Marks the routes whose class was checked. Earlier releases served every class. */
const CLASS_LABEL = "kvorum.io/ingress-class";

/**
 * Returns the labels of an Ingress's route, or `undefined` if Kvorum does not serve its class. An
 * unknown class gets an event. A class that an earlier release has served gets an IngressClass.
 */
export function admitIngressClass(pass: ReconcileContext, ingress: Ingress): Labels | undefined {
  const name =
    ingress.spec.ingressClassName ||
    ingress.metadata.annotations?.[CLASS_ANNOTATION] ||
    findDefaultClass(pass, ingress)?.metadata.name;
  const labels = { [CLASS_LABEL]: name ?? "" };
  if (name === undefined) return labels;
  const found = pass.get("IngressClass", name);
  if (found !== undefined && found.spec?.controller !== INGRESS_CONTROLLER) {
    const isInherited = inheritIngress(pass, ingress, found);
    return isInherited
      ? { ...labels, [INHERITED_CLASS_LABEL]: found.metadata.uid ?? "" }
      : undefined;
  }
  if (found === undefined ? BUILT_IN_CLASSES.includes(name) : pass.isStored(found)) return labels;
  const [route] = pass.listOwned("routes");
  if (route !== undefined && !(CLASS_LABEL in route.spec.Labels)) {
    if (found === undefined && validateDnsSubdomain(name) === undefined)
      pass.put({
        ...pass.buildHeader("IngressClass", name),
        spec: { controller: INGRESS_CONTROLLER },
      });
    // The route stays unmarked until the class is stored, because that write can still fail.
    return {};
  }
  if (found !== undefined) return labels;
  recordWarning(pass, ingress, "UnknownClass", describeUnknownClass(name).Text);
  return undefined;
}

/**
 * Reports whether Kvorum keeps serving an Ingress of another controller, because a release that
 * ignored classes has served it. Marks the Ingress if it has moved to that controller since.
 */
function inheritIngress(pass: ReconcileContext, ingress: Ingress, owner: IngressClass): boolean {
  if (ingress.metadata.annotations?.[HANDED_OVER_ANNOTATION] === "true") return false;
  const labels = pass.listOwned("routes")[0]?.spec.Labels;
  if (labels && (!(CLASS_LABEL in labels) || labels[INHERITED_CLASS_LABEL] === owner.metadata.uid))
    return true;
  // Versions 0.2 and 0.3 deleted such a route. Its traces are a status write and the objects' age.
  const row = pass.view.resources.get(pass.getId("Ingress", ingress.metadata.name));
  if (row?.modifyIndex === row?.createIndex) return false;
  if (![ingress, owner].every((object) => predatesDefaultRoles(pass.view, object))) return false;
  if (labels === undefined && !hasAddresses(ingress)) return true;
  // Without the mark, the route would return when the controller stops and clears the status.
  pass.put(withAnnotation(ingress, HANDED_OVER_ANNOTATION, "true"));
  return false;
}

export function hasAddresses({ status }: Ingress): boolean {
  return (status?.loadBalancer?.ingress ?? []).length > 0;
}

/** Compares an object's age with that of two objects that version 0.3 added to every cluster. */
function predatesDefaultRoles(
  { resources }: WorkloadStateView,
  { kind, metadata }: Ingress | IngressClass,
): boolean {
  const row = getResource(resources, kind, metadata.namespace, metadata.name);
  const markers = [
    getResource(resources, "ClusterRole", undefined, "cluster-admin"),
    getResource(resources, "ConfigMap", "kube-public", ROOT_CA_CONFIG_MAP),
  ];
  return (
    row !== undefined && markers.every((marker) => row.createIndex < (marker?.createIndex ?? 0))
  );
}

/** Stores another controller's default class in a new Ingress, which it might otherwise ignore. */
export function withForeignDefaultClass(ingress: Ingress, view: WorkloadStateView): Ingress {
  if (ingress.metadata.annotations?.[CLASS_ANNOTATION] !== undefined) return ingress;
  const found = listResources(view.resources, "IngressClass").find(
    ({ object }) => object.metadata.annotations?.[DEFAULT_CLASS_ANNOTATION] === "true",
  )?.object;
  if (found === undefined || found.spec?.controller === INGRESS_CONTROLLER) return ingress;
  return { ...ingress, spec: { ingressClassName: found.metadata.name, ...ingress.spec } };
}

/** Returns the default class that Kubernetes would have assigned when the Ingress was created. */
function findDefaultClass(pass: ReconcileContext, ingress: Ingress): IngressClass | undefined {
  const getCreateIndex = (kind: "Ingress" | "IngressClass", name: string): number =>
    pass.view.resources.get(pass.getId(kind, name))?.createIndex ?? Number.POSITIVE_INFINITY;
  const ingressIndex = getCreateIndex("Ingress", ingress.metadata.name);
  return [...pass.listSpecs(INDEXES.kind("IngressClass", ""))].find(
    ({ metadata }) =>
      metadata.annotations?.[DEFAULT_CLASS_ANNOTATION] === "true" &&
      getCreateIndex("IngressClass", metadata.name) <= ingressIndex,
  );
}
