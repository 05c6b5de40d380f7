// Checks the annotation with which a pod template declares its mount points.
import type { AnyKubeObject } from "../../../../model/kubernetes/index.ts";
import { createBadRequestError } from "../../../../model/kubernetes/schema/index.ts";
import { parseOptionLabel, SERVICE_OPTION_LABELS } from "../../../../model/workload/index.ts";
import { getAnnotations, POD_PATHS } from "./key-approval.ts";

const ANNOTATION = SERVICE_OPTION_LABELS.requiredMounts;

/** Throws `StatusError` if a write gives the annotation an invalid value. */
export function checkRequiredMounts(
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
): void {
  const path = POD_PATHS.get(object.kind);
  if (path === undefined) return;
  const value = getAnnotations(object, path)[ANNOTATION];
  if (value === undefined || value === getAnnotations(before, path)[ANNOTATION]) return;
  const parsed = parseOptionLabel(ANNOTATION, value);
  if (parsed !== undefined && "error" in parsed)
    throw createBadRequestError(
      `invalid value "${value}" of annotation ${ANNOTATION}: ${parsed.error}`,
    );
}

/** Warns if the annotation is on a workload or a claim instead of a pod template. */
export function listRequiredMountWarnings(object: AnyKubeObject): readonly string[] {
  const path = POD_PATHS.get(object.kind);
  if (!(ANNOTATION in getAnnotations(object, ""))) return [];
  if (path !== undefined && ANNOTATION in getAnnotations(object, path)) return [];
  return [`Annotation ${ANNOTATION} has no effect here; move it to the pod template`];
}
