import { deepEqual } from "../../../../../lib/util/deep-equal.ts";
import { getNestedField } from "../../../../../lib/util/objects.ts";
import type {
  DownwardApiProjection,
  KeyProjection,
  Pod,
  PodSpec,
  PodTemplateSpec,
  Volume,
} from "../../../../../model/kubernetes/index.ts";
import {
  omitFields,
  type UnstructuredObject,
} from "../../../../../model/kubernetes/schema/index.ts";
import type { FieldErrorCollector } from "./checker.ts";
import {
  validateLabels,
  validateRequirement,
  validateSelector,
  validateTemplateMeta,
} from "./common.ts";
import {
  DOWNWARD_API_VOLUME_FIELD_PATHS,
  validateContainer,
  validateDownwardApiRef,
} from "./container.ts";
import { validateNfs } from "./data.ts";
import {
  validateAbsolutePath,
  validateDnsLabel,
  validateDnsSubdomain,
  validateIpAddress,
  validateQualifiedName,
  validateRelativePath,
} from "./names.ts";
import { validatePodSecurity, validateSecurityAnnotations } from "./security.ts";

const VOLUME_SOURCES = [
  "configMap",
  "downwardAPI",
  "emptyDir",
  "hostPath",
  "nfs",
  "persistentVolumeClaim",
  "projected",
  "secret",
];
const MUTABLE_POD_FIELDS = [
  "activeDeadlineSeconds",
  "tolerations",
  "terminationGracePeriodSeconds",
  "schedulingGates",
];
const REQUIRED_TERMS = "requiredDuringSchedulingIgnoredDuringExecution";
const PREFERRED_TERMS = "preferredDuringSchedulingIgnoredDuringExecution";

export function validatePod(pod: Pod, before: Pod | undefined, check: FieldErrorCollector): void {
  validateSecurityAnnotations(pod.metadata, check.at("metadata"));
  // Skip validation if the spec is unchanged, so that users can relabel a controller-created pod
  // even if its spec would fail validation.
  if (before !== undefined && deepEqual(pod.spec, before.spec)) return;
  validatePodSpec(pod.spec, check.at("spec"));
  const gates = new Set((before ?? pod).spec.schedulingGates?.map(({ name }) => name));
  if (pod.spec.schedulingGates?.some(({ name }) => !gates.has(name)))
    check.at("spec.schedulingGates").forbidden("only deletion is allowed");
  if (before !== undefined && !deepEqual(getImmutablePart(pod.spec), getImmutablePart(before.spec)))
    check
      .at("spec")
      .forbidden(
        "pod updates may not change fields other than `spec.containers[*].image`, " +
          `\`spec.initContainers[*].image\`, \`spec.${MUTABLE_POD_FIELDS.join("`, `spec.")}\``,
      );
}

/**
 * Validates a pod template. `claimNames` lists the volumes that a StatefulSet adds from its
 * `volumeClaimTemplates`.
 */
export function validatePodTemplate(
  { metadata, spec }: PodTemplateSpec,
  restartPolicies: readonly string[],
  check: FieldErrorCollector,
  claimNames: readonly string[] = [],
): void {
  validateTemplateMeta(metadata, check.at("metadata"));
  validateSecurityAnnotations(metadata, check.at("metadata"));
  validatePodSpec(spec, check.at("spec"), claimNames);
  check.at("spec.restartPolicy").oneOf(spec.restartPolicy, restartPolicies);
}

function getImmutablePart(spec: PodSpec): object {
  return {
    ...omitFields(spec, ...MUTABLE_POD_FIELDS),
    containers: spec.containers?.map((container) => omitFields(container, "image")),
    initContainers: spec.initContainers?.map((container) => omitFields(container, "image")),
  };
}

function validatePodSpec(
  spec: PodSpec,
  check: FieldErrorCollector,
  claimNames: readonly string[] = [],
): void {
  const volumeNames = new Set();
  check.each("volumes", spec.volumes, (volume, item) => {
    item.at("name").unique(volume.name, volumeNames);
    validateVolume(volume, item);
  });
  for (const name of claimNames) volumeNames.add(name);
  const containerNames = new Set();
  for (const list of ["containers", "initContainers"] as const) {
    check.each(list, spec[list], (container, item) => {
      item.at("name").unique(container.name, containerNames);
      if (list === "initContainers")
        item.at("restartPolicy").oneOf(container.restartPolicy, ["Always"]);
      validateContainer(container, volumeNames, item);
    });
  }
  if (getNestedField(spec, "ephemeralContainers") !== undefined)
    check.at("ephemeralContainers").forbidden("Kvorum does not support ephemeral containers");
  check.at("terminationGracePeriodSeconds").atLeast(spec.terminationGracePeriodSeconds, 0);
  check.at("activeDeadlineSeconds").atLeast(spec.activeDeadlineSeconds, 1);
  check.at("serviceAccountName").matches(spec.serviceAccountName, validateDnsSubdomain);
  validateNetworking(spec, check);
  validateScheduling(spec, check);
  validatePodSecurity(spec, check);
}

function validateNetworking(spec: PodSpec, check: FieldErrorCollector): void {
  check.at("hostname").matches(spec.hostname, validateDnsLabel);
  check.at("subdomain").matches(spec.subdomain, validateDnsLabel);
  check.each("hostAliases", spec.hostAliases, ({ ip, hostnames }, alias) => {
    alias.at("ip").matches(ip, validateIpAddress);
    alias.each("hostnames", hostnames, (name, item) => item.matches(name, validateDnsSubdomain));
  });
  const nameservers = spec.dnsConfig?.nameservers;
  check.each("dnsConfig.nameservers", nameservers, (ip, item) =>
    item.matches(ip, validateIpAddress),
  );
  if (spec.dnsPolicy === "None" && nameservers === undefined)
    check
      .at("dnsConfig.nameservers")
      .required("must provide a nameserver when `dnsPolicy` is None");
}

function validateScheduling(spec: PodSpec, check: FieldErrorCollector): void {
  validateLabels(spec.nodeSelector, check.at("nodeSelector"));
  check.each("tolerations", spec.tolerations, validateToleration);
  const nodeTerms = spec.affinity?.nodeAffinity?.[REQUIRED_TERMS]?.nodeSelectorTerms;
  check.each(`affinity.nodeAffinity.${REQUIRED_TERMS}.nodeSelectorTerms`, nodeTerms, (term, item) =>
    item.each("matchExpressions", term.matchExpressions, validateRequirement),
  );
  for (const name of ["podAffinity", "podAntiAffinity"] as const) {
    const affinity = spec.affinity?.[name];
    check.each(`affinity.${name}.${REQUIRED_TERMS}`, affinity?.[REQUIRED_TERMS], (term, item) =>
      validateSelector(term.labelSelector, item.at("labelSelector")),
    );
    check.each(`affinity.${name}.${PREFERRED_TERMS}`, affinity?.[PREFERRED_TERMS], (term, item) => {
      item.at("weight").between(term.weight, 1, 100);
      validateSelector(
        term.podAffinityTerm.labelSelector,
        item.at("podAffinityTerm.labelSelector"),
      );
    });
  }
  check.each("topologySpreadConstraints", spec.topologySpreadConstraints, (constraint, item) => {
    item.at("maxSkew").atLeast(constraint.maxSkew, 1);
    validateSelector(constraint.labelSelector, item.at("labelSelector"));
  });
}

function validateToleration(toleration: UnstructuredObject, check: FieldErrorCollector): void {
  const { key, operator = "", value, effect = "", tolerationSeconds } = toleration;
  if (typeof key === "string") check.at("key").matches(key, validateQualifiedName);
  else if (operator !== "Exists")
    check.at("operator").invalid(operator, "operator must be Exists when `key` is empty");
  if (operator === "Exists" && value !== undefined)
    check.at("operator").invalid(value, "value must be empty when `operator` is 'Exists'");
  if (tolerationSeconds !== undefined && effect !== "NoExecute")
    check
      .at("effect")
      .invalid(effect, "effect must be 'NoExecute' when `tolerationSeconds` is set");
}

function validateVolume(volume: Volume, check: FieldErrorCollector): void {
  check.at("name").requiredText(volume.name, validateDnsLabel);
  const sources = Object.keys(omitFields(volume, "name"));
  check.exactlyOne(volume, sources, "volume type");
  for (const source of sources.filter((name) => !VOLUME_SOURCES.includes(name)))
    check
      .at(source)
      .forbidden(`Kvorum supports only the volume types ${VOLUME_SOURCES.join(", ")}`);
  check.at("hostPath.path").matches(volume.hostPath?.path, validateAbsolutePath);
  validateNfs(volume.nfs, check.at("nfs"));
  const { configMap, secret, downwardAPI, projected } = volume;
  for (const name of ["configMap", "secret", "downwardAPI", "projected"] as const)
    check.at(`${name}.defaultMode`).between(volume[name]?.defaultMode, 0, 0o777);
  validateKeyProjection(configMap, check.at("configMap"));
  if (secret !== undefined) check.at("secret.secretName").requiredText(secret.secretName);
  check.each("secret.items", secret?.items, validateFile);
  validateDownwardProjection(downwardAPI, check.at("downwardAPI"));
  check.each("projected.sources", projected?.sources, (source, item) => {
    validateKeyProjection(source.configMap, item.at("configMap"));
    validateKeyProjection(source.secret, item.at("secret"));
    validateDownwardProjection(source.downwardAPI, item.at("downwardAPI"));
  });
}

function validateKeyProjection(
  source: KeyProjection | undefined,
  check: FieldErrorCollector,
): void {
  if (source !== undefined) check.at("name").requiredText(source.name);
  check.each("items", source?.items, validateFile);
}

function validateDownwardProjection(
  source: DownwardApiProjection | undefined,
  check: FieldErrorCollector,
): void {
  check.each("items", source?.items, (file, item) => {
    validateFile(file, item);
    item.exactlyOne(file, ["fieldRef", "resourceFieldRef"], "source");
    validateDownwardApiRef(file, DOWNWARD_API_VOLUME_FIELD_PATHS, item);
  });
}

function validateFile(
  { path, mode }: { readonly path: string; readonly mode?: number },
  check: FieldErrorCollector,
): void {
  check.at("path").requiredText(path, validateRelativePath);
  if (path.startsWith("..")) check.at("path").invalid(path, "must not start with '..'");
  check.at("mode").between(mode, 0, 0o777);
}
