import {
  type AdmissionPolicy,
  type AdmissionSelectors,
  asDefinition,
  asWebhookConfiguration,
  type CustomResourceDefinition,
  type DefinitionVersion,
  getServedNames,
  type KubeObject,
  type MatchResources,
  type PolicyBinding,
  RESOURCE_KINDS,
  type Webhook,
  type WebhookClientConfig,
  type WebhookRule,
} from "../../../../../model/kubernetes/index.ts";
import type { FieldErrorCollector, StringValidator } from "./checker.ts";
import { validateSelector } from "./common.ts";
import { validateDnsSubdomain, validateQualifiedName, validateServiceName } from "./names.ts";

/** The groups that Kvorum serves itself. */
const BUILT_IN_GROUPS: ReadonlySet<string> = new Set([
  ...Object.values(RESOURCE_KINDS).map(({ group }) => group),
  ...["authentication", "authorization", "events", "metrics"].map((name) => `${name}.k8s.io`),
]);
const REVIEW_VERSIONS = ["v1", "v1beta1"];
const MAX_WEBHOOK_TIMEOUT_SECONDS = 30;
const MAX_MATCH_CONDITIONS = 64;

const validateKindName: StringValidator = (text) => validateServiceName(text.toLowerCase());
const validateFieldPath: StringValidator = (text) =>
  text.startsWith(".") ? undefined : "must be a simple json path starting with .";

/** Validates a definition, except for its schemas. */
export function validateDefinition(
  object: KubeObject,
  stored: KubeObject | undefined,
  check: FieldErrorCollector,
): void {
  const [definition, before] = [object, stored].map(asDefinition);
  if (definition === undefined) return;
  const { versions = [], conversion, preserveUnknownFields } = definition.spec;
  const spec = check.at("spec");
  validateNames(definition, check);
  if (before !== undefined) spec.at("scope").immutable(definition.spec.scope, before.spec.scope);
  if (before !== undefined && getServedNames(before) !== undefined)
    spec.at("names.kind").immutable(definition.spec.names.kind, before.spec.names.kind);
  if (preserveUnknownFields)
    spec
      .at("preserveUnknownFields")
      .invalid(true, "set x-kubernetes-preserve-unknown-fields in the schema instead");
  const names = new Set<unknown>();
  spec.each("versions", versions, (version, item) => {
    item.at("name").unique(version.name, names);
    validateVersion(version, item);
  });
  if (versions.filter(({ storage }) => storage).length !== 1)
    spec
      .at("versions")
      .invalid([...names], "must have exactly one version marked as storage version");
  check.each("status.storedVersions", definition.status?.storedVersions, (name, item) => {
    if (!names.has(name)) item.invalid(name, "must appear in spec.versions");
  });
  const webhook = spec.at("conversion.webhook");
  if (conversion.strategy === "Webhook") {
    validateClientConfig(conversion.webhook?.clientConfig ?? {}, webhook.at("clientConfig"));
    const accepted = conversion.webhook?.conversionReviewVersions;
    validateReviewVersions(accepted, webhook.at("conversionReviewVersions"));
  } else if (conversion.webhook !== undefined)
    webhook.forbidden("should not be set when strategy is not set to Webhook");
}

function validateNames(
  { metadata, spec }: CustomResourceDefinition,
  check: FieldErrorCollector,
): void {
  const { group, names } = spec;
  if (metadata.name !== `${names.plural}.${group}`)
    check.at("metadata.name").invalid(metadata.name, 'must be spec.names.plural+"."+spec.group');
  check.at("spec.group").requiredText(group, (text) => {
    if (BUILT_IN_GROUPS.has(text)) return "must not be a built-in group";
    return text.includes(".")
      ? validateDnsSubdomain(text)
      : "should be a domain with at least one dot";
  });
  const field = check.at("spec.names");
  field.at("plural").requiredText(names.plural, validateServiceName);
  field.at("singular").matches(names.singular, validateServiceName);
  field.at("kind").requiredText(names.kind, validateKindName);
  field.at("listKind").matches(names.listKind, validateKindName);
  for (const list of ["shortNames", "categories"] as const)
    field.each(list, names[list], (name, item) => item.matches(name, validateServiceName));
}

function validateVersion(version: DefinitionVersion, check: FieldErrorCollector): void {
  check.at("name").requiredText(version.name, validateServiceName);
  if (version.schema?.openAPIV3Schema === undefined)
    check.at("schema.openAPIV3Schema").required("schemas are required");
  for (const list of ["additionalPrinterColumns", "selectableFields"] as const)
    check.each<{ readonly jsonPath: string }>(list, version[list], ({ jsonPath }, item) =>
      item.at("jsonPath").matches(jsonPath, validateFieldPath),
    );
  const { specReplicasPath, statusReplicasPath } = version.subresources?.scale ?? {};
  const below =
    (parent: string): StringValidator =>
    (text) =>
      text.startsWith(`${parent}.`) ? undefined : `should be a json path under ${parent}`;
  check.at("subresources.scale.specReplicasPath").matches(specReplicasPath, below(".spec"));
  check.at("subresources.scale.statusReplicasPath").matches(statusReplicasPath, below(".status"));
}

export function validateWebhookConfiguration(
  object: KubeObject,
  _before: unknown,
  check: FieldErrorCollector,
): void {
  const names = new Set<unknown>();
  check.each("webhooks", asWebhookConfiguration(object)?.webhooks, (webhook, item) => {
    item
      .at("name")
      .requiredText(webhook.name, (text) =>
        text.split(".").length < 3
          ? "should be a domain with at least three segments separated by dots"
          : validateDnsSubdomain(text),
      );
    item.at("name").unique(webhook.name, names);
    validateClientConfig(webhook.clientConfig, item.at("clientConfig"));
    validateReviewVersions(webhook.admissionReviewVersions, item.at("admissionReviewVersions"));
    item.at("timeoutSeconds").between(webhook.timeoutSeconds, 1, MAX_WEBHOOK_TIMEOUT_SECONDS);
    validateSelectors(webhook, item);
    item.each("rules", webhook.rules, validateRule);
    validateConditions(webhook.matchConditions, item);
  });
}

/** Validates a policy, except for the syntax of its expressions. */
export function validateAdmissionPolicy(
  object: KubeObject,
  _before: unknown,
  check: FieldErrorCollector,
): void {
  const { spec } = object as AdmissionPolicy;
  const field = check.at("spec");
  if (spec.matchConstraints?.resourceRules === undefined)
    field.at("matchConstraints.resourceRules").required();
  validateMatchResources(spec.matchConstraints, field.at("matchConstraints"));
  validateConditions(spec.matchConditions, field);
  if ((spec.validations ?? spec.auditAnnotations) === undefined) field.at("validations").required();
  for (const key of ["apiVersion", "kind"] as const)
    if (spec.paramKind) field.at(`paramKind.${key}`).requiredText(spec.paramKind[key]);
}

export function validatePolicyBinding(
  object: KubeObject,
  _before: unknown,
  check: FieldErrorCollector,
): void {
  const { policyName, paramRef, matchResources, validationActions } = (object as PolicyBinding)
    .spec;
  check.at("spec.policyName").requiredText(policyName, validateDnsSubdomain);
  validateMatchResources(matchResources, check.at("spec.matchResources"));
  const actions = check.at("spec.validationActions");
  if (validationActions === undefined) actions.required();
  else if (validationActions.includes("Deny") && validationActions.includes("Warn"))
    actions.invalid(validationActions, "must not contain both Deny and Warn");
  if (paramRef === undefined) return;
  const field = check.at("spec.paramRef");
  field.exactlyOne(paramRef, ["name", "selector"], "name or selector");
  field.at("parameterNotFoundAction").requiredText(paramRef.parameterNotFoundAction);
  validateSelector(paramRef.selector, field.at("selector"));
}

function validateMatchResources(
  match: MatchResources | undefined,
  check: FieldErrorCollector,
): void {
  if (match === undefined) return;
  validateSelectors(match, check);
  check.each("resourceRules", match.resourceRules, validateRule);
  check.each("excludeResourceRules", match.excludeResourceRules, validateRule);
}

function validateSelectors(selectors: AdmissionSelectors, check: FieldErrorCollector): void {
  validateSelector(selectors.namespaceSelector, check.at("namespaceSelector"));
  validateSelector(selectors.objectSelector, check.at("objectSelector"));
}

function validateRule(rule: WebhookRule, check: FieldErrorCollector): void {
  for (const list of ["operations", "apiGroups", "apiVersions", "resources"] as const)
    if (rule[list] === undefined) check.at(list).required();
  if (rule.operations?.includes("CONNECT"))
    check.at("operations").forbidden("Kvorum calls no webhook for CONNECT, and applies no policy");
}

function validateConditions(list: Webhook["matchConditions"], check: FieldErrorCollector): void {
  if (list !== undefined && list.length > MAX_MATCH_CONDITIONS)
    check.at("matchConditions").forbidden(`must have at most ${MAX_MATCH_CONDITIONS} items`);
  check.each("matchConditions", list, ({ name }, field) =>
    field.at("name").matches(name, validateQualifiedName),
  );
}

function validateClientConfig(
  { url, service }: WebhookClientConfig,
  check: FieldErrorCollector,
): void {
  if ((url === undefined) === (service === undefined))
    check.required("exactly one of url or service is required");
  check
    .at("url")
    .matches(url, (text) =>
      URL.canParse(text) && /^https:\/\/[^/@?#]+(\/[^?#]*)?$/.test(text)
        ? undefined
        : "must be an https URL without a user, query or fragment",
    );
  check.at("service.port").between(service?.port, 1, 65_535);
  check
    .at("service.path")
    .matches(service?.path, (text) =>
      /^\/[!-~]*$/.test(text) ? undefined : "must start with a '/' and have no spaces",
    );
}

function validateReviewVersions(
  versions: readonly string[] | undefined,
  check: FieldErrorCollector,
): void {
  if (!versions?.some((version) => REVIEW_VERSIONS.includes(version)))
    check.invalid(versions, `must include at least one of ${REVIEW_VERSIONS.join(", ")}`);
}
