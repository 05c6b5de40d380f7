import { getOwnEntry } from "../../../../../lib/util/objects.ts";
import {
  type Container,
  type EnvVar,
  type FieldSelector,
  type Probe,
  type ProbeHandler,
  parseQuantity,
  type ResourceFieldSelector,
  type ResourceRequirements,
} from "../../../../../model/kubernetes/index.ts";
import type { FieldErrorCollector } from "./checker.ts";
import { validatePort } from "./common.ts";
import {
  validateConfigMapKey,
  validateDnsLabel,
  validateDnsSubdomain,
  validateEnvVarName,
  validateHttpHeaderName,
  validateIpAddress,
  validatePortName,
  validateRelativePath,
} from "./names.ts";
import { validateContainerSecurity } from "./security.ts";

const META_FIELD_PATHS = ["metadata.name", "metadata.namespace", "metadata.uid"];
const ENV_FIELD_PATHS = [
  ...META_FIELD_PATHS,
  "spec.nodeName",
  "spec.serviceAccountName",
  "status.hostIP",
  "status.hostIPs",
  "status.podIP",
  "status.podIPs",
];
export const DOWNWARD_API_VOLUME_FIELD_PATHS = [
  ...META_FIELD_PATHS,
  "metadata.annotations",
  "metadata.labels",
];
const RESOURCE_FIELDS = ["limits", "requests"].flatMap((list) =>
  ["cpu", "ephemeral-storage", "memory"].map((name) => `${list}.${name}`),
);
const PROBES = ["livenessProbe", "readinessProbe", "startupProbe"] as const;

export function validateContainer(
  container: Container,
  volumeNames: ReadonlySet<unknown>,
  check: FieldErrorCollector,
): void {
  check.at("name").requiredText(container.name, validateDnsLabel);
  check
    .at("image")
    .requiredText(container.image, (image) =>
      image.trim() === image ? undefined : "must not have leading or trailing whitespace",
    );
  validatePorts(container, check);
  check.each("env", container.env, validateVariable);
  check.each("envFrom", container.envFrom, (source, item) => {
    item.exactlyOne(source, ["configMapRef", "secretRef"], "source");
    item.at("prefix").matches(source.prefix, validateEnvVarName);
    for (const field of ["configMapRef", "secretRef"] as const)
      if (source[field])
        item.at(`${field}.name`).requiredText(source[field].name, validateDnsSubdomain);
  });
  validateResources(container.resources, check.at("resources"));
  validateMounts(container, volumeNames, check);
  for (const name of PROBES) validateProbe(container[name], name, check.at(name));
  for (const name of ["postStart", "preStop"] as const)
    validateHandler(container.lifecycle?.[name], check.at(`lifecycle.${name}`));
  validateContainerSecurity(container.securityContext, check.at("securityContext"));
}

/** Checks a reference to a field of the pod or to a resource of one of its containers. */
export function validateDownwardApiRef(
  source: { readonly fieldRef?: FieldSelector; readonly resourceFieldRef?: ResourceFieldSelector },
  fieldPaths: readonly string[],
  check: FieldErrorCollector,
): void {
  const fieldPath = source.fieldRef?.fieldPath;
  if (!/^metadata\.(labels|annotations)\['.+'\]$/.test(fieldPath ?? ""))
    check.at("fieldRef.fieldPath").oneOf(fieldPath, fieldPaths);
  check.at("resourceFieldRef.resource").oneOf(source.resourceFieldRef?.resource, RESOURCE_FIELDS);
}

function validatePorts({ ports }: Container, check: FieldErrorCollector): void {
  const names = new Set();
  check.each("ports", ports, (port, item) => {
    item.at("name").matches(port.name, validatePortName);
    item.at("name").unique(port.name, names);
    if (port.containerPort === 0) item.at("containerPort").required();
    else validatePort(port.containerPort, item.at("containerPort"));
    validatePort(port.hostPort, item.at("hostPort"));
    item.at("hostIP").matches(port.hostIP, validateIpAddress);
  });
}

function validateVariable({ name, value, valueFrom }: EnvVar, check: FieldErrorCollector): void {
  check.at("name").requiredText(name, validateEnvVarName);
  if (valueFrom === undefined) return;
  const source = check.at("valueFrom");
  if (value !== undefined) source.invalid("", "may not be specified when `value` is not empty");
  const references = ["configMapKeyRef", "secretKeyRef"] as const;
  source.exactlyOne(valueFrom, ["fieldRef", "resourceFieldRef", ...references], "source");
  validateDownwardApiRef(valueFrom, ENV_FIELD_PATHS, source);
  for (const field of references) {
    const reference = valueFrom[field];
    if (reference === undefined) continue;
    source.at(`${field}.name`).requiredText(reference.name, validateDnsSubdomain);
    source.at(`${field}.key`).requiredText(reference.key, validateConfigMapKey);
  }
}

function validateResources(
  resources: ResourceRequirements | undefined,
  check: FieldErrorCollector,
): void {
  for (const list of ["limits", "requests"] as const) {
    for (const [name, quantity] of Object.entries(resources?.[list] ?? {})) {
      const item = check.at(list).item(name);
      if (!/^(cpu|memory|ephemeral-storage|hugepages-.+|.+\/.+)$/.test(name))
        item.invalid(name, "must be a standard resource type or fully qualified");
      if (quantity.startsWith("-")) item.invalid(quantity, "must be greater than or equal to 0");
    }
  }
  for (const [name, request] of Object.entries(resources?.requests ?? {})) {
    const limit = getOwnEntry(resources?.limits, name);
    if (limit !== undefined && (parseQuantity(request) ?? 0) > (parseQuantity(limit) ?? 0))
      check
        .at("requests")
        .invalid(request, `must be less than or equal to ${name} limit of ${limit}`);
  }
}

function validateMounts(
  { volumeMounts }: Container,
  volumeNames: ReadonlySet<unknown>,
  check: FieldErrorCollector,
): void {
  const paths = new Set<string>();
  check.each("volumeMounts", volumeMounts, (mount, item) => {
    if (!volumeNames.has(mount.name)) item.at("name").notFound(mount.name);
    if (paths.has(mount.mountPath)) item.at("mountPath").invalid(mount.mountPath, "must be unique");
    paths.add(mount.mountPath);
    item.at("subPath").matches(mount.subPath, validateRelativePath);
    item.at("subPathExpr").matches(mount.subPathExpr, validateRelativePath);
    if (mount.subPath !== undefined && mount.subPathExpr !== undefined)
      item
        .at("subPathExpr")
        .invalid(mount.subPathExpr, "subPathExpr and subPath are mutually exclusive");
  });
}

function validateProbe(probe: Probe | undefined, name: string, check: FieldErrorCollector): void {
  if (probe === undefined) return;
  validateHandler(probe, check);
  for (const [field, value] of Object.entries(probe))
    if (typeof value === "number") check.at(field).atLeast(value, 0);
  if (name !== "readinessProbe" && probe.successThreshold !== 1)
    check.at("successThreshold").invalid(probe.successThreshold, "must be 1");
}

function validateHandler(handler: ProbeHandler | undefined, check: FieldErrorCollector): void {
  if (handler === undefined) return;
  check.exactlyOne(handler, ["exec", "httpGet", "tcpSocket", "grpc", "sleep"], "handler type");
  if (handler.exec !== undefined && handler.exec.command === undefined)
    check.at("exec.command").required();
  for (const name of ["httpGet", "tcpSocket", "grpc"] as const)
    validatePort(handler[name]?.port, check.at(`${name}.port`));
  check.each("httpGet.httpHeaders", handler.httpGet?.httpHeaders, ({ name }, item) =>
    item.at("name").matches(name, validateHttpHeaderName),
  );
  check.at("sleep.seconds").atLeast(handler.sleep?.seconds, 0);
}
