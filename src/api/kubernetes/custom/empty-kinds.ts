import type { CustomResourceDefinition } from "../../../model/kubernetes/index.ts";
import { type CustomResource, describeVersion } from "./resources.ts";

/**
 * Kinds of Kubernetes that never have objects here, but that controllers watch. cert-manager's CA
 * injector does not start without APIService, and kube-state-metrics lists the others.
 */
export const EMPTY_RESOURCES: readonly CustomResource[] = [
  defineKind("apiregistration.k8s.io", "APIService"),
  defineKind("certificates.k8s.io", "CertificateSigningRequest", ["csr"]),
  defineKind("storage.k8s.io", "VolumeAttachment"),
];

function defineKind(group: string, kind: string, shortNames?: readonly string[]): CustomResource {
  const singular = kind.toLowerCase();
  const names = { kind, singular, plural: `${singular}s`, ...(shortNames && { shortNames }) };
  const openAPIV3Schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  const version = { name: "v1", served: true, storage: true, schema: { openAPIV3Schema } };
  const definition: CustomResourceDefinition = {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${names.plural}.${group}`, uid: "", creationTimestamp: "" },
    spec: { group, names, scope: "Cluster", versions: [version], conversion: { strategy: "None" } },
  };
  return { ...describeVersion({ definition, names, version }), isReadOnly: true };
}
