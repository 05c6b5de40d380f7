import type {
  AnyObject,
  IntOrString,
  Kind,
  LabelSelector,
  SelectorRequirement,
  StringMap,
  TemplateMeta,
} from "../../../model/kubernetes/index.ts";
import { asFields, asList, type ValueType } from "../../../model/kubernetes/schema/index.ts";
import { MAX_ANNOTATION_BYTES } from "../limits.ts";
import type { FieldChecker, TextRule } from "./checker.ts";
import {
  dnsLabel,
  dnsSubdomain,
  labelValue,
  pathSegment,
  percentage,
  portName,
  qualifiedName,
  serviceName,
} from "./names.ts";

const NAME_RULES: Partial<Record<Kind, TextRule>> = {
  ClusterRole: pathSegment,
  ClusterRoleBinding: pathSegment,
  Event: pathSegment,
  Namespace: dnsLabel,
  PodDisruptionBudget: pathSegment,
  Role: pathSegment,
  RoleBinding: pathSegment,
  Service: serviceName,
  StatefulSet: dnsLabel,
};
/** Fields that the schemas list as required, but that Kubernetes allows to be empty. */
const MAY_BE_EMPTY: ReadonlySet<string> = new Set(["endpoints", "serviceName", "value"]);

/** Checks the required fields and enumerations of the schema, except in the status. */
export function validateSchema(value: unknown, type: ValueType, check: FieldChecker): void {
  if (type.kind === "string" && type.values !== undefined) check.oneOf(value, type.values);
  if (type.kind === "list")
    for (const [at, item] of asList(value).entries())
      validateSchema(item, type.item, check.item(at));
  if (type.kind !== "struct") return;
  for (const [name, field] of type.fields) {
    const child = asFields(value)[name];
    if (name === "status") continue;
    if (child !== undefined && child !== "") validateSchema(child, field.type, check.at(name));
    else if (field.required && !MAY_BE_EMPTY.has(name)) check.at(name).required();
  }
}

export function validateMetadata(
  { kind, metadata }: AnyObject,
  before: AnyObject | undefined,
  check: FieldChecker,
): void {
  if (!metadata.name) check.at("name").required("name or generateName is required");
  // Validate the name only on creation. A controller may have created the object with a name that
  // users are not allowed to choose.
  else if (before === undefined)
    check.at("name").matches(metadata.name, NAME_RULES[kind] ?? dnsSubdomain);
  validateTemplateMeta(metadata, check);
  check.each("finalizers", metadata.finalizers, (name, item) => item.matches(name, qualifiedName));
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
  check: FieldChecker,
): void {
  validateLabels(metadata?.labels, check.at("labels"));
  const annotations = Object.entries(metadata?.annotations ?? {});
  for (const [key] of annotations)
    check.at("annotations").matches(key, (text) => qualifiedName(text.toLowerCase()));
  if (Buffer.byteLength(annotations.flat().join("")) > MAX_ANNOTATION_BYTES)
    check.at("annotations").tooLong(MAX_ANNOTATION_BYTES);
}

export function validateLabels(labels: StringMap | undefined, check: FieldChecker): void {
  for (const [key, value] of Object.entries(labels ?? {})) {
    check.matches(key, qualifiedName);
    check.matches(value, labelValue);
  }
}

export function validateSelector(selector: LabelSelector | undefined, check: FieldChecker): void {
  validateLabels(selector?.matchLabels, check.at("matchLabels"));
  check.each("matchExpressions", selector?.matchExpressions, (requirement, item) => {
    item.at("operator").oneOf(requirement.operator, ["In", "NotIn", "Exists", "DoesNotExist"]);
    validateRequirement(requirement, item);
  });
}

export function validateRequirement(
  { key, operator, values }: SelectorRequirement,
  check: FieldChecker,
): void {
  check.at("key").requiredText(key, qualifiedName);
  const takesValues = operator !== "Exists" && operator !== "DoesNotExist";
  if (takesValues && values === undefined)
    check.at("values").required(`must be specified when \`operator\` is '${operator}'`);
  if (!takesValues && values !== undefined)
    check.at("values").forbidden(`may not be specified when \`operator\` is '${operator}'`);
}

export function validatePort(port: IntOrString | undefined, check: FieldChecker): void {
  if (typeof port === "string") check.matches(port, portName);
  else check.between(port, 1, 65_535);
}

export function validateCountOrPercentage(
  value: IntOrString | undefined,
  check: FieldChecker,
): void {
  if (typeof value === "string") check.matches(value, percentage);
  else check.atLeast(value, 0);
}
