// A ResourceQuota or LimitRange belongs to the operators, unless a tenant has imposed it on itself.
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { listResources } from "../../../model/index.ts";
import { type AnyKubeObject, isPolicyEnforced } from "../../../model/kubernetes/index.ts";
import { getNestedField } from "../../../model/kubernetes/schema/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { withAnnotation, withoutAnnotation } from "../objects.ts";

const LIMIT_KINDS: readonly AnyKubeObject["kind"][] = ["LimitRange", "ResourceQuota"];
const SELF_IMPOSED = "kvorum.io/self-imposed";
/** The fields through which a write could loosen a limit, or cause its deletion. */
const GUARDED_FIELDS = ["spec", "status", "metadata.ownerReferences", "metadata.finalizers"];

export function isOperatorLimit(object: AnyKubeObject): boolean {
  return LIMIT_KINDS.includes(object.kind) && isPolicyEnforced(object) && !isSelfImposed(object);
}

/** Reports whether an object is a namespace that contains an operator's limit. */
export function hasOperatorLimit(view: WorkloadStateView, object: AnyKubeObject): boolean {
  if (object.kind !== "Namespace") return false;
  const { name } = object.metadata;
  const rows = LIMIT_KINDS.flatMap((kind) => listResources(view.resources, kind, name));
  return rows.some((row) => isOperatorLimit(row.object));
}

export function changesOperatorLimit(object: AnyKubeObject, before: AnyKubeObject): boolean {
  return isOperatorLimit(before) && GUARDED_FIELDS.some((path) => differs(path, object, before));
}

/** Marks a tenant's own limit. An operator takes it over by changing its spec or its mark. */
export function withLimitOwner(
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
  { isOperator }: { readonly isOperator: boolean },
): AnyKubeObject {
  if (!LIMIT_KINDS.includes(object.kind)) return object;
  const belongsToTenant = isOperator
    ? isSelfImposed(object) && !differs("spec", object, before)
    : before === undefined || !isOperatorLimit(before);
  if (belongsToTenant) return withAnnotation(object, SELF_IMPOSED, "true");
  // The tenant could otherwise delete an owner that it has set, and the limit with it.
  const { ownerReferences: _owners, ...metadata } = object.metadata;
  return withoutAnnotation(isSelfImposed(before) ? { ...object, metadata } : object, SELF_IMPOSED);
}

function isSelfImposed(object: AnyKubeObject | undefined): boolean {
  return object?.metadata.annotations?.[SELF_IMPOSED] === "true";
}

function differs(path: string, object: AnyKubeObject, before: AnyKubeObject | undefined): boolean {
  return !deepEqual(getNestedField(object, path), getNestedField(before, path));
}
