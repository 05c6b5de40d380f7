// Pod Security admission for the writes of clients. `../admitted-templates.ts` checks the pods that
// controllers create.
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getResource, listResources } from "../../../../model/index.ts";
import {
  type AnyKubeObject,
  findPodSpec,
  type KubeObject,
  listContainers,
  type Pod,
  type PodSpec,
} from "../../../../model/kubernetes/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { withAnnotation, withoutAnnotation } from "../objects.ts";
import {
  formatPolicy,
  LABEL_PREFIX,
  readPolicy,
  SELF_IMPOSED_ANNOTATION,
} from "../pod-security/policy.ts";
import { describeViolations, formatOffenders } from "../pod-security/standards.ts";

/** Limits how long a change of level occupies the leader's event loop. */
const MAX_CHECKED_PODS = 300;

/** Marks a namespace whose `enforce` label belongs to a tenant, and unmarks any other namespace. */
export function withPodSecurityOwner(
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
  { isOperator }: { readonly isOperator: boolean },
): AnyKubeObject {
  if (object.kind !== "Namespace") return object;
  const hasPolicy = readPolicy(object, "enforce") !== undefined;
  const belongsToTenant = hasPolicy && isSelfImposed(object, before, isOperator);
  return belongsToTenant
    ? withAnnotation(object, SELF_IMPOSED_ANNOTATION, "true")
    : withoutAnnotation(object, SELF_IMPOSED_ANNOTATION);
}

/** Reports whether a policy is a tenant's own. An operator's change to it makes it the operator's. */
function isSelfImposed(
  namespace: KubeObject,
  before: KubeObject | undefined,
  isOperator: boolean,
): boolean {
  const isMarked = (object: KubeObject | undefined): boolean =>
    object?.metadata.annotations?.[SELF_IMPOSED_ANNOTATION] !== undefined;
  const previous = readPolicy(before, "enforce");
  if (!isOperator) return previous === undefined || isMarked(before);
  return isMarked(namespace) && deepEqual(previous, readPolicy(namespace, "enforce"));
}

/** Returns why the namespace refuses a Pod, or `undefined`. Other kinds are never refused. */
export function findPodSecurityDenial(
  view: WorkloadStateView,
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
): string | undefined {
  const spec = object.kind === "Pod" ? findSpecToCheck(object, before) : undefined;
  if (spec === undefined) return undefined;
  const violations = describeViolations(spec, readPolicy(findNamespace(view, object), "enforce"));
  return violations && `violates ${violations}`;
}

/** Returns the warnings for an accepted write of a pod, workload or namespace. */
export function listPodSecurityWarnings(
  view: WorkloadStateView,
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
): readonly string[] {
  if (object.kind === "Namespace")
    return [...listAuditWarnings(object), ...listExistingPodWarnings(view, object, before)];
  const spec = findSpecToCheck(object, before);
  const namespace = spec && findNamespace(view, object);
  if (spec === undefined || namespace === undefined) return [];
  const violations = (["enforce", "warn"] as const)
    .flatMap((mode) => describeViolations(spec, readPolicy(namespace, mode)) ?? [])
    .map((text) => `would violate ${text}`);
  return [...new Set(violations)];
}

/** Returns an object's pod spec, except for an update of a Pod that starts no new container. */
function findSpecToCheck(
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
): PodSpec | undefined {
  if (object.kind !== "Pod" || before?.kind !== "Pod") return findPodSpec(object)?.spec;
  const listImages = ({ spec }: Pod) => listContainers(spec).map(({ image }) => image);
  return deepEqual(listImages(object), listImages(before)) ? undefined : object.spec;
}

function findNamespace(view: WorkloadStateView, { metadata }: KubeObject): KubeObject | undefined {
  return getResource(view.resources, "Namespace", "", metadata.namespace ?? "")?.object;
}

function listAuditWarnings(namespace: KubeObject): readonly string[] {
  if (readPolicy(namespace, "audit") === undefined) return [];
  return [
    `metadata.labels[${LABEL_PREFIX}audit]: Kvorum does not audit pods, so this label has no effect`,
  ];
}

function listExistingPodWarnings(
  view: WorkloadStateView,
  namespace: KubeObject,
  before: KubeObject | undefined,
): readonly string[] {
  const policy = readPolicy(namespace, "enforce");
  if (policy === undefined || deepEqual(policy, readPolicy(before, "enforce"))) return [];
  const { name } = namespace.metadata;
  const pods = listResources(view.resources, "Pod", name);
  const offenders = pods
    .slice(0, MAX_CHECKED_PODS)
    .filter(({ object }) => describeViolations(object.spec, policy) !== undefined)
    .map(({ object }) => object.metadata.name);
  const warnings: string[] = [];
  if (offenders.length > 0)
    warnings.push(
      `existing pods in namespace "${name}" violate the new PodSecurity enforce level "${formatPolicy(policy)}": ${formatOffenders(offenders)}`,
    );
  if (pods.length > MAX_CHECKED_PODS)
    warnings.push(
      `the new PodSecurity enforce level was checked against only ${MAX_CHECKED_PODS} of ${pods.length} existing pods`,
    );
  return warnings;
}
