// Keeps a tenant from escaping the webhooks and network policies that select its namespace by label.
import { getNestedField, getOwnEntry } from "../../../../lib/util/objects.ts";
import { listResources } from "../../../../model/index.ts";
import {
  type AnyKubeObject,
  asAdmissionPolicy,
  asPolicyBinding,
  asWebhookConfiguration,
  type KubeObject,
  type LabelSelector,
  matchesSelector,
  type StringMap,
  toLabelRequirements,
} from "../../../../model/kubernetes/index.ts";
import { toArrayOrEmpty, toObjectOrEmpty } from "../../../../model/kubernetes/schema/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { withAnnotation, withoutAnnotation } from "../objects.ts";
import { CONFIGURATION_KINDS } from "../webhooks/matching.ts";

/** Lists the labels with which a tenant has opted in to webhooks, and which it may remove again. */
const OPT_IN_ANNOTATION = "kvorum.io/self-imposed-labels";

type OwnedSelector = { readonly owner: string; readonly namespaceSelector: LabelSelector };

/** Returns the labels that a namespace has if its creator sets none. */
function getDefaultLabels({ metadata }: KubeObject): StringMap {
  return { "kubernetes.io/metadata.name": metadata.name };
}

/** Returns a changed label of a namespace by which another namespace admits or blocks traffic. */
export function findPolicyLabel(
  view: WorkloadStateView,
  namespace: KubeObject,
  before: KubeObject | undefined,
): string | undefined {
  const { name, labels } = namespace.metadata;
  const previous = before?.metadata.labels ?? getDefaultLabels(namespace);
  const isChanged = (key: string) => getOwnEntry(labels, key) !== getOwnEntry(previous, key);
  if (!Object.keys({ ...labels, ...previous }).some(isChanged)) return undefined;
  return listPeerSelectors(view, name).flatMap(listSelectorKeys).find(isChanged);
}

/** Names a webhook or policy that a namespace's new labels escape, unless it was opted in to. */
export function findEscapedAdmission(
  view: WorkloadStateView,
  namespace: KubeObject,
  before: KubeObject | undefined,
): string | undefined {
  const previous = before?.metadata.labels ?? getDefaultLabels(namespace);
  const optIns = readOptIns(before);
  const imposed = Object.fromEntries(Object.entries(previous).filter(([key]) => !optIns.has(key)));
  return listAdmissionSelectors(view).find(
    ({ namespaceSelector }) =>
      matchesSelector(namespaceSelector, previous) &&
      matchesSelector(namespaceSelector, imposed) &&
      !matchesSelector(namespaceSelector, namespace.metadata.labels),
  )?.owner;
}

/** Describes a restriction that a namespace would escape if it were recreated without labels. */
export function findLabelRestriction(
  view: WorkloadStateView,
  namespace: KubeObject,
): string | undefined {
  const { metadata } = namespace;
  const labels = getDefaultLabels(namespace);
  const recreated = { ...namespace, metadata: { ...metadata, labels } };
  const escaped = findEscapedAdmission(view, recreated, namespace);
  if (escaped !== undefined) return `a label that the ${escaped} selects`;
  const isExcluded = listPeerSelectors(view, metadata.name).some(
    (selector) => matchesSelector(selector, labels) && !matchesSelector(selector, metadata.labels),
  );
  return isExcluded ? "a label that another namespace's NetworkPolicy excludes" : undefined;
}

/**
 * Records the labels that a tenant adds to its namespace while a webhook selects by them. An
 * operator takes a label over by changing its value, or by removing it from the annotation.
 */
export function withOptInMark(
  view: WorkloadStateView,
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
  { isOperator }: { readonly isOperator: boolean },
): AnyKubeObject {
  if (object.kind !== "Namespace") return object;
  const previous = before?.metadata.labels ?? getDefaultLabels(object);
  const marked = readOptIns(isOperator ? object : before);
  const selected = new Set(
    listAdmissionSelectors(view).flatMap(({ namespaceSelector }) =>
      listSelectorKeys(namespaceSelector),
    ),
  );
  const isOptIn = ([key, value]: readonly [string, string]): boolean => {
    const stored = getOwnEntry(previous, key);
    if (isOperator) return marked.has(key) && stored === value;
    return marked.has(key) || (stored === undefined && selected.has(key));
  };
  const optIns = Object.entries(object.metadata.labels ?? {}).filter(isOptIn);
  if (optIns.length === 0) return withoutAnnotation(object, OPT_IN_ANNOTATION);
  const keys = optIns.map(([key]) => key).sort();
  return withAnnotation(object, OPT_IN_ANNOTATION, keys.join());
}

function readOptIns(namespace: KubeObject | undefined): ReadonlySet<string> {
  return new Set(namespace?.metadata.annotations?.[OPT_IN_ANNOTATION]?.split(","));
}

function listSelectorKeys(selector: LabelSelector): readonly string[] {
  return toLabelRequirements(selector).map(({ Key }) => Key);
}

/** Returns the namespace selector of each webhook, admission policy and binding. */
function listAdmissionSelectors({ resources }: WorkloadStateView): readonly OwnedSelector[] {
  const rows = CONFIGURATION_KINDS.flatMap((kind) => listResources(resources, kind));
  return rows.flatMap<OwnedSelector>(({ object }) => {
    const match =
      asAdmissionPolicy(object)?.spec.matchConstraints ??
      asPolicyBinding(object)?.spec.matchResources;
    if (match !== undefined) return { ...match, owner: `${object.kind} "${object.metadata.name}"` };
    const webhooks = asWebhookConfiguration(object)?.webhooks ?? [];
    return webhooks.map((webhook) => ({ ...webhook, owner: `webhook "${webhook.name}"` }));
  });
}

/** Returns the namespace selectors in the network policies of all other namespaces. */
function listPeerSelectors(view: WorkloadStateView, namespace: string): readonly LabelSelector[] {
  const listField = (parent: unknown, path: string) => toArrayOrEmpty(getNestedField(parent, path));
  return listResources(view.resources, "NetworkPolicy")
    .filter(({ object }) => object.metadata.namespace !== namespace)
    .flatMap(({ object }) => [
      ...listField(object, "spec.ingress").flatMap((rule) => listField(rule, "from")),
      ...listField(object, "spec.egress").flatMap((rule) => listField(rule, "to")),
    ])
    .map((peer) => toObjectOrEmpty(getNestedField(peer, "namespaceSelector")));
}
