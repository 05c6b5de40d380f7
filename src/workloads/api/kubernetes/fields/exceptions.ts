import { isExtendedResource } from "../../../../model/kubernetes/index.ts";
import {
  toArrayOrEmpty,
  toObjectOrEmpty,
  type UnstructuredObject,
} from "../../../../model/kubernetes/schema/index.ts";

export const NO_EFFECT = "Kvorum stores this field, but it has no effect";

interface FieldContext {
  /** The struct that has the field. */
  readonly parent: UnstructuredObject;
  readonly namespace: string | undefined;
}

/** Returns the warning about a field's value, or `undefined` if the value needs none. */
type FieldCheck = (value: unknown, context: FieldContext) => string | undefined;

function inertIf(test: (value: unknown, context: FieldContext) => boolean): FieldCheck {
  return (value, context) => (test(value, context) ? NO_EFFECT : undefined);
}

const checkResources =
  (isLimit: boolean): FieldCheck =>
  (value) => {
    const problems = Object.keys(toObjectOrEmpty(value)).flatMap((name) => {
      if (isExtendedResource(name))
        return `the pod runs only on a node whose engine has the generic resource ${name}`;
      const isInert = name.startsWith("hugepages-") || (name === "ephemeral-storage" && isLimit);
      return isInert ? `${name} has no effect` : [];
    });
    return problems.join("; ") || undefined;
  };

const checkWeights: FieldCheck = (terms) =>
  new Set(toArrayOrEmpty(terms).map((term) => toObjectOrEmpty(term)["weight"])).size > 1
    ? "Kvorum gives all of these terms the same weight"
    : undefined;

/** Fields whose warning depends on their value, by `Struct.field`. */
export const FIELD_CHECKS: Readonly<Record<string, FieldCheck>> = {
  "EmptyDirVolumeSource.medium": inertIf((medium) => medium !== "Memory"),
  "EmptyDirVolumeSource.sizeLimit": inertIf((_, { parent }) => parent["medium"] !== "Memory"),
  "HostPathVolumeSource.type": (type) =>
    type === "FileOrCreate" ? "Kvorum does not create the file, so it must exist" : undefined,
  "PersistentVolumeSpec.mountOptions": inertIf((_, { parent }) => parent["nfs"] === undefined),
  "PersistentVolumeSpec.nodeAffinity": inertIf((_, { parent }) => parent["nfs"] !== undefined),
  "PersistentVolumeSpec.persistentVolumeReclaimPolicy": inertIf((policy) => policy === "Recycle"),
  "PodAffinity.preferredDuringSchedulingIgnoredDuringExecution": checkWeights,
  "PodAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution": checkWeights,
  "PodAffinityTerm.namespaces": inertIf((names, { namespace }) =>
    toArrayOrEmpty(names).some((name) => name !== namespace),
  ),
  // Unlike other empty structs, an empty selector has a meaning: all namespaces.
  "PodAffinityTerm.namespaceSelector": () => NO_EFFECT,
  "ResourceRequirements.limits": checkResources(true),
  "ResourceRequirements.requests": checkResources(false),
  "ServiceSpec.externalTrafficPolicy": (policy) =>
    policy === "Local"
      ? "pods see their node's address as the client, unless the Service has the annotation kvorum.publish.local=true"
      : undefined,
  "ServiceSpec.ipFamilyPolicy": inertIf((policy) => policy === "RequireDualStack"),
  // The check of the whole list reports weights that differ.
  "WeightedPodAffinityTerm.weight": () => undefined,
};
