// Checks and signs the access to keys that a pod template declares. See src/model/key-access.

import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getNestedField } from "../../../../lib/util/objects.ts";
import type { ObjectWritePrivileges } from "../../../../model/index.ts";
import type { AnyKubeObject } from "../../../../model/kubernetes/index.ts";
import {
  createBadRequestError,
  createForbiddenError,
  toObjectOrEmpty,
} from "../../../../model/kubernetes/schema/index.ts";
import {
  haveSameKeyDeclaration,
  KEY_ACCESS_LABELS,
  type Labels,
  parseKeyAccess,
  type WorkloadChange,
  warnAboutUnknownKeyLabels,
} from "../../../../model/workload/index.ts";
import {
  findApprovedKeyAccess,
  generateTaskKey,
  KEY_APPROVAL_ANNOTATION,
  signKeyApproval,
} from "../../../../server/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { omitStoreMetadata } from "../../plan/index.ts";
import type { RegistryContext } from "./context.ts";

/** The path of each kind's pod. `findPodSpec` needs an object that has been validated. */
const POD_PATHS: ReadonlyMap<string, string> = new Map([
  ["Pod", ""],
  ["CronJob", "spec.jobTemplate.spec.template."],
  ...["DaemonSet", "Deployment", "Job", "ReplicaSet", "ReplicationController", "StatefulSet"].map(
    (kind) => [kind, "spec.template."] as const,
  ),
]);

interface ObjectWrite {
  readonly object: AnyKubeObject;
  readonly before: AnyKubeObject | undefined;
  readonly privileges: ObjectWritePrivileges;
}

/**
 * Returns the object with its declaration signed, and the change that stores a new signing key.
 * Throws `StatusError` if the caller adds or edits a pod without having its access to keys.
 */
export function approveKeyAccess(
  context: Pick<RegistryContext, "platform">,
  view: WorkloadStateView,
  { object, before, privileges }: ObjectWrite,
): { readonly object: AnyKubeObject; readonly changes: readonly WorkloadChange[] } {
  const unchanged = { object, changes: [] };
  const path = POD_PATHS.get(object.kind);
  const { cluster } = view;
  if (path === undefined || cluster === undefined) return unchanged;
  const { namespace = "", name } = object.metadata;
  const forbid = (reason: string): Error =>
    createForbiddenError({ kind: object.kind, name }, reason);
  const [annotations, stored] = [getAnnotations(object, path), getAnnotations(before, path)];
  const isSame = haveSameKeyDeclaration(annotations, stored);
  const isSigned = [annotations, stored].some((one) => findApprovedKeyAccess(view, namespace, one));
  if (isSame && !isSigned) return unchanged;
  if (!isSame && before?.kind === "Pod") throw forbid("a pod's access to keys cannot change");
  const parsed = parseKeyAccess(annotations);
  if ("error" in parsed) throw createBadRequestError(`annotation ${parsed.error}`);
  if (parsed.value === undefined) return unchanged;

  const taskKey = cluster.taskKey ?? generateTaskKey(context.platform.random);
  const approval = signKeyApproval(taskKey, namespace, parsed.value);
  const signed = structuredClone(object);
  Object.assign(getAnnotations(signed, path), { [KEY_APPROVAL_ANNOTATION]: approval });
  // Controllers may label a running pod, but a template's metadata can make a webhook add code.
  const guarded = object.kind === "Pod" ? "spec" : path.slice(0, -1);
  const isEdited =
    stored[KEY_APPROVAL_ANNOTATION] !== approval ||
    !deepEqual(getNestedField(signed, guarded), getNestedField(before, guarded));
  if (isEdited) {
    if (privileges.findMissingKeyAccess === undefined)
      throw forbid("a service account cannot deploy a pod with access to keys");
    const missing = privileges.findMissingKeyAccess(parsed.value);
    if (missing !== undefined)
      throw forbid(`the pod has access to keys that the caller lacks (${missing})`);
  }
  if (cluster.taskKey !== undefined) return { object: signed, changes: [] };
  const put = { ...omitStoreMetadata(cluster), taskKey };
  return { object: signed, changes: [{ table: "clusters", seen: cluster.modifyIndex, put }] };
}

/** Warns of a declaration that is misspelled, or that is on a workload instead of its pods. */
export function listKeyAccessWarnings(object: AnyKubeObject): readonly string[] {
  const path = POD_PATHS.get(object.kind);
  if (path === undefined) return [];
  const names = Object.keys(getAnnotations(object, path)).filter(
    (name) => name !== KEY_APPROVAL_ANNOTATION,
  );
  const misplaced = KEY_ACCESS_LABELS.filter(
    (name) => name in getAnnotations(object, "") && !names.includes(name),
  );
  return [
    ...warnAboutUnknownKeyLabels(names, "annotation"),
    ...misplaced.map((name) => `Annotation ${name} has no effect; move it to ${path}metadata`),
  ];
}

function getAnnotations(object: AnyKubeObject | undefined, podPath: string): Labels {
  // The cast is safe because the schema has checked the type of every field.
  return toObjectOrEmpty(getNestedField(object, `${podPath}metadata.annotations`)) as Labels;
}
