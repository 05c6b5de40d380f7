import {
  formatTime,
  type ManagedFieldsEntry,
  type ScalableObject,
} from "../../model/kubernetes/index.ts";
import { omitFields, toObjectOrEmpty } from "../../model/kubernetes/schema/index.ts";

/**
 * The field manager name under which the autoscaler writes `spec.replicas`. Kubernetes tools expect
 * this name.
 */
const FIELD_MANAGER = "kube-controller-manager";

/**
 * Sets the replica count as a write to the `scale` subresource does. The autoscaler becomes the
 * owner of the field, so a server-side apply that omits the field does not reset it.
 */
export function withReplicas<T extends ScalableObject>(
  object: T,
  replicas: number,
  now: number,
): T {
  const { apiVersion, metadata, spec } = object;
  const own = {
    manager: FIELD_MANAGER,
    operation: "Update",
    apiVersion,
    time: formatTime(now),
    fieldsType: "FieldsV1",
    fieldsV1: { "f:spec": { "f:replicas": {} } },
    subresource: "scale",
  };
  const managedFields = [...(metadata.managedFields ?? []).flatMap(releaseReplicas), own];
  return {
    ...object,
    metadata: { ...metadata, generation: (metadata.generation ?? 0) + 1, managedFields },
    spec: { ...spec, replicas },
  };
}

/**
 * Removes `spec.replicas` from a `managedFields` entry. Returns an empty list if the entry has no
 * other fields.
 */
function releaseReplicas(entry: ManagedFieldsEntry): readonly ManagedFieldsEntry[] {
  const fields = toObjectOrEmpty(entry.fieldsV1);
  const spec = omitFields(toObjectOrEmpty(fields["f:spec"]), "f:replicas");
  const fieldsV1 =
    Object.keys(spec).length > 0 ? { ...fields, "f:spec": spec } : omitFields(fields, "f:spec");
  return Object.keys(fieldsV1).length > 0 ? [{ ...entry, fieldsV1 }] : [];
}
