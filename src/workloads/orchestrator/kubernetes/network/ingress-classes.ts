import { listResources } from "../../../../model/index.ts";
import type { Ingress, IngressClass } from "../../../../model/kubernetes/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { recordWarning } from "../events.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import { INDEXES } from "../topics.ts";
import {
  BUILT_IN_CLASSES,
  CLASS_ANNOTATION,
  describeUnknownClass,
  INGRESS_CONTROLLER,
} from "./known-classes.ts";

const DEFAULT_CLASS_ANNOTATION = "ingressclass.kubernetes.io/is-default-class";

/** Reports whether Kvorum serves the class of an Ingress. An unknown class gets an event. */
export function admitIngressClass(pass: ReconcileContext, ingress: Ingress): boolean {
  const name =
    ingress.spec.ingressClassName ||
    ingress.metadata.annotations?.[CLASS_ANNOTATION] ||
    findDefaultClass(pass, ingress)?.metadata.name;
  if (name === undefined) return true;
  const found = pass.get("IngressClass", name);
  if (found !== undefined) return found.spec?.controller === INGRESS_CONTROLLER;
  if (BUILT_IN_CLASSES.includes(name)) return true;
  recordWarning(pass, ingress, "UnknownClass", describeUnknownClass(name).Text);
  return false;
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
