import type { TreeView } from "../../../../lib/util/collections/cow-tree.ts";
import {
  getResource,
  listDefinitions,
  listResources,
  type ResourceRow,
} from "../../../../model/index.ts";
import {
  type AdmissionPolicy,
  asAdmissionPolicy,
  asPolicyBinding,
  asWebhookConfiguration,
  getApiVersion,
  getDefinedKind,
  getResourceInfo,
  isResourceKind,
  type Kind,
  type MatchResources,
  type PolicyBinding,
  splitApiVersion,
  type Webhook,
  type WebhookConfigurationKind,
  type WebhookRule,
} from "../../../../model/kubernetes/index.ts";

export const CONFIGURATION_KINDS = [
  "MutatingWebhookConfiguration",
  "ValidatingAdmissionPolicy",
  "ValidatingAdmissionPolicyBinding",
  "ValidatingWebhookConfiguration",
] as const;

/** The attributes of a request that the rules of webhooks and policies select by. */
export interface RuleSubject {
  readonly kind: Kind;
  readonly name?: string;
  readonly operation: "CREATE" | "UPDATE" | "DELETE" | "CONNECT";
  readonly subresource?: string | undefined;
  /** The version of the request, followed by the other versions to which it can be converted. */
  readonly apiVersions: readonly string[];
}

/** A webhook whose rules match, and the version in which it wants the object. */
export interface MatchedWebhook {
  readonly webhook: Webhook;
  readonly apiVersion: string;
}

/** Returns the webhooks whose rules match, in the order in which they are called. */
export function listMatchingWebhooks(
  resources: TreeView<ResourceRow>,
  type: WebhookConfigurationKind,
  subject: RuleSubject,
): readonly MatchedWebhook[] {
  // No webhook sees the configuration of admission, so that a broken one can always be removed.
  if (CONFIGURATION_KINDS.some((kind) => kind === subject.kind)) return [];
  return listResources(resources, type)
    .flatMap(({ object }) => asWebhookConfiguration(object)?.webhooks ?? [])
    .flatMap((webhook) => {
      const apiVersion = findMatchingVersion(webhook, subject);
      return apiVersion === undefined ? [] : { webhook, apiVersion };
    });
}

/** A bound policy whose rules match, and the version in which it wants the object. */
export interface MatchedPolicy {
  readonly policy: AdmissionPolicy;
  readonly binding: PolicyBinding;
  readonly apiVersion: string;
}

/** Returns each binding whose own rules and whose policy's rules match. */
export function listMatchingPolicies(
  resources: TreeView<ResourceRow>,
  subject: RuleSubject,
): readonly MatchedPolicy[] {
  if (subject.kind.startsWith("ValidatingAdmissionPolicy")) return [];
  const findVersion = (match: MatchResources | undefined): string | undefined => {
    const { matchPolicy = "Equivalent", resourceRules, excludeResourceRules = [] } = match ?? {};
    if (findMatchingVersion({ matchPolicy, rules: excludeResourceRules }, subject))
      return undefined;
    if (resourceRules === undefined) return subject.apiVersions[0];
    return findMatchingVersion({ matchPolicy, rules: resourceRules }, subject);
  };
  return listResources(resources, "ValidatingAdmissionPolicyBinding").flatMap(({ object }) => {
    const binding = asPolicyBinding(object);
    if (binding === undefined || !findVersion(binding.spec.matchResources)) return [];
    const policy = findBoundPolicy(resources, binding);
    const apiVersion = findVersion(policy?.spec.matchConstraints);
    return policy && apiVersion ? { policy, binding, apiVersion } : [];
  });
}

export function findBoundPolicy(
  resources: TreeView<ResourceRow>,
  { spec }: PolicyBinding,
): AdmissionPolicy | undefined {
  const row = getResource(resources, "ValidatingAdmissionPolicy", "", spec.policyName);
  return asAdmissionPolicy(row?.object);
}

/** Returns the kind under which a policy's parameters are stored, if that kind is served. */
export function findParameterKind(
  resources: TreeView<ResourceRow>,
  policy: AdmissionPolicy | undefined,
): Kind | undefined {
  const { apiVersion, kind = "" } = policy?.spec.paramKind ?? {};
  if (isResourceKind(kind) && getApiVersion(kind) === apiVersion) return kind;
  const definition = listDefinitions(resources).find(
    ({ spec: { group, names, versions } }) =>
      names.kind === kind && versions.some(({ name }) => `${group}/${name}` === apiVersion),
  );
  return definition && getDefinedKind(definition);
}

export function findMatchingVersion(
  { rules = [], matchPolicy }: Pick<Webhook, "rules" | "matchPolicy">,
  subject: RuleSubject,
): string | undefined {
  const candidates =
    matchPolicy === "Exact" ? subject.apiVersions.slice(0, 1) : subject.apiVersions;
  return candidates.find((each) => rules.some((rule) => matchesRule(rule, subject, each)));
}

function matchesRule(rule: WebhookRule, subject: RuleSubject, apiVersion: string): boolean {
  const { group, version } = splitApiVersion(apiVersion);
  const { plural, namespaced } = getResourceInfo(subject.kind);
  const allows = (list: readonly string[] | undefined, value: string): boolean =>
    list?.some((each) => each === "*" || each === value) === true;
  const matchesResource = (text: string): boolean => {
    const [resource = "", subresource = ""] = text.split("/");
    return allows([resource], plural) && allows([subresource], subject.subresource ?? "");
  };
  return (
    allows(rule.operations, subject.operation) &&
    allows(rule.apiGroups, group) &&
    allows(rule.apiVersions, version) &&
    allows([rule.scope], namespaced ? "Namespaced" : "Cluster") &&
    rule.resourceNames?.includes(subject.name ?? "") !== false &&
    rule.resources?.some(matchesResource) === true
  );
}
