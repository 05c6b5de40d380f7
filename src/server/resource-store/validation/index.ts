import type { AnyObject, Kind, ObjectOf } from "../../../model/kubernetes/index.ts";
import { type FieldError, getKindType, getPath } from "../../../model/kubernetes/schema/index.ts";
import { validateAutoscaler } from "./autoscaling.ts";
import { FieldChecker } from "./checker.ts";
import { validateMetadata, validateSchema } from "./common.ts";
import { validateClaim, validateConfigMap, validateSecret } from "./data.ts";
import { validateIngress, validateService } from "./networking.ts";
import { validatePod } from "./pod.ts";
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
type Validator<T> = (object: T, before: T | undefined, check: FieldChecker) => void;

const withImmutable =
  (...paths: readonly string[]): Validator<AnyObject> =>
  (object, before, check) => {
    if (before === undefined) return;
    for (const path of paths)
      check.at(path).immutable(getPath(object, path), getPath(before, path));
  };

const VALIDATORS: { readonly [K in Kind]?: Validator<ObjectOf<K>> } = {
  ClusterRoleBinding: withImmutable("roleRef"),
  ConfigMap: validateConfigMap,
  ControllerRevision: withImmutable("data"),
  CronJob: validateCronJob,
  DaemonSet: validateDaemonSet,
  Deployment: validateDeployment,
  EndpointSlice: withImmutable("addressType"),
  HorizontalPodAutoscaler: validateAutoscaler,
  Ingress: validateIngress,
  IngressClass: withImmutable("spec.controller"),
  Job: validateJob,
  PersistentVolume: withImmutable("spec.hostPath", "spec.local", "spec.volumeMode"),
  PersistentVolumeClaim: validateClaim,
  Pod: validatePod,
  PodDisruptionBudget: validateDisruptionBudget,
  PriorityClass: withImmutable("value"),
  ReplicaSet: validateReplicaSet,
  ReplicationController: validateReplicationController,
  RoleBinding: withImmutable("roleRef"),
  Secret: validateSecret,
  Service: validateService,
  StatefulSet: validateStatefulSet,
  StorageClass: withImmutable("provisioner", "parameters", "reclaimPolicy", "volumeBindingMode"),
};

/** Returns the errors of a normalized object. `before` is the stored version for an update. */
export function validateObject(
  object: AnyObject,
  before: AnyObject | undefined,
): readonly FieldError[] {
  const specific = new FieldChecker();
  validateMetadata(object, before, specific.at("metadata"));
  const validate = VALIDATORS[object.kind] as Validator<AnyObject> | undefined;
  validate?.(object, before, specific);
  const generic = new FieldChecker();
  validateSchema(object, getKindType(object.apiVersion, object.kind), generic);
  const reported = new Set(specific.errors.map(({ field }) => field));
  return [...specific.errors, ...generic.errors.filter(({ field }) => !reported.has(field))];
}
