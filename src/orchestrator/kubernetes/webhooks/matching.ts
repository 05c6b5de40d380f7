import type { TreeView } from "../../../lib/util/collections/cow-tree.ts";
import { listResources, type ResourceRow } from "../../../model/index.ts";
import {
  asWebhookConfiguration,
  getResourceInfo,
  type Kind,
  splitApiVersion,
  type Webhook,
  type WebhookConfigurationKind,
  type WebhookRule,
} from "../../../model/kubernetes/index.ts";

export const CONFIGURATION_KINDS = [
  "MutatingWebhookConfiguration",
  "ValidatingWebhookConfiguration",
] as const;

/** What the rules of a webhook select by. */
export interface RuleSubject {
  readonly kind: Kind;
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
  // No webhook sees webhook configurations, so that a broken one can always be removed.
  if (subject.kind.endsWith("WebhookConfiguration")) return [];
  return listResources(resources, type)
    .flatMap(({ object }) => asWebhookConfiguration(object)?.webhooks ?? [])
    .flatMap((webhook) => {
      const apiVersion = findMatchingVersion(webhook, subject);
      return apiVersion === undefined ? [] : { webhook, apiVersion };
    });
}

export function findMatchingVersion(
  { rules = [], matchPolicy }: Webhook,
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
    rule.resources?.some(matchesResource) === true
  );
}
