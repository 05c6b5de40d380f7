import { getNestedField } from "../../../../../lib/util/objects.ts";
import type {
  AnyKubeObject,
  Kind,
  KubeObjectOfKind,
} from "../../../../../model/kubernetes/index.ts";
import { type FieldError, getSchemaForKind } from "../../../../../model/kubernetes/schema/index.ts";
import { validateAutoscaler } from "./autoscaling.ts";
import { FieldErrorCollector, omitStoredErrors } from "./checker.ts";
import { validateMetadata, validateSchema } from "./common.ts";
import {
  validateClaim,
  validateConfigMap,
  validatePersistentVolume,
  validateSecret,
} from "./data.ts";
import {
  validateAdmissionPolicy,
  validateDefinition,
  validatePolicyBinding,
  validateWebhookConfiguration,
} from "./extensions.ts";
import { validateNamespace } from "./namespace.ts";
import { validateIngress, validateNetworkPolicy, validateService } from "./networking.ts";
import { validatePod } from "./pod.ts";
import { validateBinding, validateRole } from "./rbac.ts";
import {
  validateCronJob,
  validateDaemonSet,
  validateDeployment,
  validateDisruptionBudget,
  validateJob,
  validateReplicaSet,
  validateReplicationController,
  validateStatefulSet,
} from "./workloads.ts";

/**
 * Validates an object whose defaults have been applied. Required fields that have no default may
 * still be missing.
 */
type Validator<T> = (object: T, before: T | undefined, check: FieldErrorCollector) => void;

const withImmutable =
  (...paths: readonly string[]): Validator<AnyKubeObject> =>
  (object, before, check) => {
    if (before === undefined) return;
    for (const path of paths)
      check.at(path).immutable(getNestedField(object, path), getNestedField(before, path));
  };

const VALIDATORS: { readonly [K in Kind]?: Validator<KubeObjectOfKind<K>> } = {
  ClusterRole: validateRole,
  ClusterRoleBinding: validateBinding,
  ConfigMap: validateConfigMap,
  ControllerRevision: withImmutable("data"),
  CronJob: validateCronJob,
  CustomResourceDefinition: validateDefinition,
  DaemonSet: validateDaemonSet,
  Deployment: validateDeployment,
  EndpointSlice: withImmutable("addressType"),
  HorizontalPodAutoscaler: validateAutoscaler,
  Ingress: validateIngress,
  IngressClass: withImmutable("spec.controller"),
  Job: validateJob,
  Lease: ({ spec }, _before, check) =>
    check.at("spec.leaseDurationSeconds").atLeast(spec?.leaseDurationSeconds, 1),
  MutatingWebhookConfiguration: validateWebhookConfiguration,
  Namespace: validateNamespace,
  NetworkPolicy: validateNetworkPolicy,
  PersistentVolume: validatePersistentVolume,
  PersistentVolumeClaim: validateClaim,
  Pod: validatePod,
  PodDisruptionBudget: validateDisruptionBudget,
  PriorityClass: withImmutable("value"),
  ReplicaSet: validateReplicaSet,
  ReplicationController: validateReplicationController,
  Role: validateRole,
  RoleBinding: validateBinding,
  Secret: validateSecret,
  Service: validateService,
  StatefulSet: validateStatefulSet,
  StorageClass: withImmutable("provisioner", "parameters", "reclaimPolicy", "volumeBindingMode"),
  ValidatingAdmissionPolicy: validateAdmissionPolicy,
  ValidatingAdmissionPolicyBinding: validatePolicyBinding,
  ValidatingWebhookConfiguration: validateWebhookConfiguration,
};

/** Returns the errors of a normalized object. `before` is the stored version for an update. */
export function validateObject(
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
): readonly FieldError[] {
  const errors = listErrors(object, before);
  return before && errors.length > 0 ? omitStoredErrors(errors, listErrors(before)) : errors;
}

function listErrors(object: AnyKubeObject, before?: AnyKubeObject): readonly FieldError[] {
  const specific = new FieldErrorCollector();
  validateMetadata(object, before, specific.at("metadata"));
  const validate = VALIDATORS[object.kind] as Validator<AnyKubeObject> | undefined;
  validate?.(object, before, specific);
  const generic = new FieldErrorCollector();
  validateSchema(object, getSchemaForKind(object.apiVersion, object.kind), generic);
  const reported = new Set(specific.errors.map(({ field }) => field));
  return [...specific.errors, ...generic.errors.filter(({ field }) => !reported.has(field))];
}
