import type {
  AnyKubeObject,
  IntOrString,
  Kind,
  LabelSelector,
  SelectorRequirement,
  StringMap,
  TemplateMeta,
} from "../../../../../model/kubernetes/index.ts";
import {
  toArrayOrEmpty,
  toObjectOrEmpty,
  type ValueType,
} from "../../../../../model/kubernetes/schema/index.ts";
import { MAX_ANNOTATION_BYTES } from "../limits.ts";
import type { FieldErrorCollector, StringValidator } from "./checker.ts";
import {
  validateDnsLabel,
  validateDnsSubdomain,
  validateLabelValue,
  validatePathSegment,
  validatePercentage,
  validatePortName,
  validateQualifiedName,
  validateServiceName,
} from "./names.ts";

const NAME_RULES: Partial<Record<Kind, StringValidator>> = {
  ClusterRole: validatePathSegment,
  ClusterRoleBinding: validatePathSegment,
  Event: validatePathSegment,
  Namespace: validateDnsLabel,
  PodDisruptionBudget: validatePathSegment,
  Role: validatePathSegment,
  RoleBinding: validatePathSegment,
  Service: validateServiceName,
  StatefulSet: validateDnsLabel,
};
/** Fields that the schemas list as required, but that Kubernetes allows to be empty. */
const MAY_BE_EMPTY: ReadonlySet<string> = new Set([
  "audience",
  "endpoints",
  "serviceName",
  "value",
]);

/** Checks the required fields and enumerations of the schema, except in the status. */
export function validateSchema(value: unknown, type: ValueType, check: FieldErrorCollector): void {
  if (type.kind === "string" && type.values !== undefined) check.oneOf(value, type.values);
  if (type.kind === "list")
    for (const [at, item] of toArrayOrEmpty(value).entries())
      validateSchema(item, type.item, check.item(at));
  if (type.kind !== "struct") return;
  for (const [name, field] of type.fields) {
    const child = toObjectOrEmpty(value)[name];
    if (name === "status") continue;
    if (child !== undefined && child !== "") validateSchema(child, field.type, check.at(name));
    else if (field.required && !MAY_BE_EMPTY.has(name)) check.at(name).required();
  }
}

export function validateMetadata(
  { kind, metadata }: AnyKubeObject,
  before: AnyKubeObject | undefined,
  check: FieldErrorCollector,
): void {
  if (!metadata.name) check.at("name").required("name or generateName is required");
  // Validate the name only on creation. A controller may have created the object with a name that
  // users are not allowed to choose.
  else if (before === undefined)
    check.at("name").matches(metadata.name, NAME_RULES[kind] ?? validateDnsSubdomain);
  validateTemplateMeta(metadata, check);
  check.each("finalizers", metadata.finalizers, (name, item) =>
    item.matches(name, validateQualifiedName),
  );
  const owners = metadata.ownerReferences ?? [];
  if (owners.filter(({ controller }) => controller).length > 1)
    check
      .at("ownerReferences")
      .invalid(owners, "Only one reference can have Controller set to true");
  const isNew = (name: string): boolean => before?.metadata.finalizers?.includes(name) !== true;
  if (before?.metadata.deletionTimestamp !== undefined && metadata.finalizers?.some(isNew))
    check
      .at("finalizers")
      .forbidden("no new finalizers can be added if the object is being deleted");
}

export function validateTemplateMeta(
  metadata: TemplateMeta | undefined,
  check: FieldErrorCollector,
): void {
  validateLabels(metadata?.labels, check.at("labels"));
  const annotations = Object.entries(metadata?.annotations ?? {});
  for (const [key] of annotations)
    check.at("annotations").matches(key, (text) => validateQualifiedName(text.toLowerCase()));
  if (Buffer.byteLength(annotations.flat().join("")) > MAX_ANNOTATION_BYTES)
    check.at("annotations").tooLong(MAX_ANNOTATION_BYTES);
}

export function validateLabels(labels: StringMap | undefined, check: FieldErrorCollector): void {
  for (const [key, value] of Object.entries(labels ?? {})) {
    check.matches(key, validateQualifiedName);
    check.matches(value, validateLabelValue);
  }
}

export function validateSelector(
  selector: LabelSelector | undefined,
  check: FieldErrorCollector,
): void {
  validateLabels(selector?.matchLabels, check.at("matchLabels"));
  check.each("matchExpressions", selector?.matchExpressions, (requirement, item) => {
    item.at("operator").oneOf(requirement.operator, ["In", "NotIn", "Exists", "DoesNotExist"]);
    validateRequirement(requirement, item);
  });
}

export function validateRequirement(
  { key, operator, values }: SelectorRequirement,
  check: FieldErrorCollector,
): void {
  check.at("key").requiredText(key, validateQualifiedName);
  const takesValues = operator !== "Exists" && operator !== "DoesNotExist";
  if (takesValues && values === undefined)
    check.at("values").required(`must be specified when \`operator\` is '${operator}'`);
  if (!takesValues && values !== undefined)
    check.at("values").forbidden(`may not be specified when \`operator\` is '${operator}'`);
}

export function validatePort(port: IntOrString | undefined, check: FieldErrorCollector): void {
  if (typeof port === "string") check.matches(port, validatePortName);
  else check.between(port, 1, 65_535);
}

export function validateCountOrPercentage(
  value: IntOrString | undefined,
  check: FieldErrorCollector,
): void {
  if (typeof value === "string") check.matches(value, validatePercentage);
  else check.atLeast(value, 0);
}
