import type { CustomResourceDefinition } from "../../../model/kubernetes/index.ts";

/**
 * Kinds of Kubernetes that never have objects here, but that controllers watch. cert-manager's CA
 * injector does not start without APIService, and kube-state-metrics lists the others.
 */
export const EMPTY_DEFINITIONS: readonly CustomResourceDefinition[] = [
  defineKind("apiregistration.k8s.io", "APIService"),
  defineKind("certificates.k8s.io", "CertificateSigningRequest", ["csr"]),
  defineKind("storage.k8s.io", "VolumeAttachment"),
];

function defineKind(
  group: string,
  kind: string,
  shortNames?: readonly string[],
): CustomResourceDefinition {
  const singular = kind.toLowerCase();
  const names = { kind, singular, plural: `${singular}s`, ...(shortNames && { shortNames }) };
  const openAPIV3Schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${names.plural}.${group}`, uid: "", creationTimestamp: "" },
    spec: {
      group,
      names,
      scope: "Cluster",
      versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema } }],
      conversion: { strategy: "None" },
    },
  };
}
