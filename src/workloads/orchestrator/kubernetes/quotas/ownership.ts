// A ResourceQuota or LimitRange belongs to the operators, unless a tenant has imposed it on itself.

import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getNestedField } from "../../../../lib/util/objects.ts";
import { listResources } from "../../../../model/index.ts";
import type { AnyKubeObject } from "../../../../model/kubernetes/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { withAnnotation, withOwners, withoutAnnotation } from "../objects.ts";
import { isPodFinished } from "../pod-status.ts";

const LIMIT_KINDS: readonly AnyKubeObject["kind"][] = ["LimitRange", "ResourceQuota"];
const SELF_IMPOSED = "kvorum.io/self-imposed";
/** The fields through which a write could loosen a limit, or cause its deletion. */
const GUARDED_FIELDS = ["spec", "status", "metadata.ownerReferences", "metadata.finalizers"];

export function isOperatorLimit(object: AnyKubeObject): boolean {
  return LIMIT_KINDS.includes(object.kind) && !isSelfImposed(object);
}

export function hasOperatorLimit(view: WorkloadStateView, namespace: string | undefined): boolean {
  const rows = LIMIT_KINDS.flatMap((kind) => listResources(view.resources, kind, namespace));
  return rows.some((row) => isOperatorLimit(row.object));
}

export function changesOperatorLimit(
  view: WorkloadStateView,
  object: AnyKubeObject,
  before: AnyKubeObject,
): boolean {
  // A pod whose status is set to a final phase frees its room, but can keep running.
  if (object.kind === "Pod" && before.kind === "Pod" && !isPodFinished(before))
    return isPodFinished(object) && hasOperatorLimit(view, object.metadata.namespace);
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
  return withoutAnnotation(isSelfImposed(before) ? withOwners(object, []) : object, SELF_IMPOSED);
}

function isSelfImposed(object: AnyKubeObject | undefined): boolean {
  return object?.metadata.annotations?.[SELF_IMPOSED] === "true";
}

function differs(path: string, object: AnyKubeObject, before: AnyKubeObject | undefined): boolean {
  return !deepEqual(getNestedField(object, path), getNestedField(before, path));
}
