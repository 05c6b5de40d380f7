import { matchesSelector } from "../../model/kubernetes/index.ts";
import {
  type ClusterRole,
  type PolicyRule,
  RBAC_GROUP,
} from "../../server/service-accounts/index.ts";
import { DEFAULT_ROLES } from "./default-roles.ts";
import { withMetadata } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import type { Steps } from "./steps.ts";
import { INDEXES } from "./topics.ts";

/** Marks the objects that the controller keeps up to date. Users opt out by removing it. */
const AUTOUPDATE_ANNOTATION = "rbac.authorization.kubernetes.io/autoupdate";
const BOOTSTRAP_LABELS = { "kubernetes.io/bootstrapping": "rbac-defaults" };

/** Creates the default ClusterRoles and their bindings, and undoes changes to them. */
export function ensureDefaultRoles(pass: ReconcileContext): void {
  const defaults = { labels: BOOTSTRAP_LABELS, annotations: { [AUTOUPDATE_ANNOTATION]: "true" } };
  const getLabel = (role: string) => ({ [`${RBAC_GROUP}/aggregate-to-${role}`]: "true" });
  for (const [name, { rules, partOf, group }] of Object.entries(DEFAULT_ROLES)) {
    const role = pass.getOrCreate("ClusterRole", name, defaults);
    // An operator may have created a role of this name for another purpose. It gets no binding.
    if (role.metadata.annotations?.[AUTOUPDATE_ANNOTATION] !== "true") continue;
    const labels = { ...role.metadata.labels, ...(partOf && getLabel(partOf)) };
    const aggregationRule = { clusterRoleSelectors: [{ matchLabels: getLabel(name) }] };
    pass.put({ ...withMetadata(role, { labels }), ...(rules ? { rules } : { aggregationRule }) });
    if (group === undefined || pass.get("ClusterRoleBinding", name) !== undefined) continue;
    const binding = {
      ...pass.buildHeader("ClusterRoleBinding", name, defaults),
      roleRef: { apiGroup: RBAC_GROUP, kind: "ClusterRole", name },
      subjects: [{ apiGroup: RBAC_GROUP, kind: "Group", name: group }],
    };
    pass.put(binding);
  }
}

/**
 * Gives an aggregated ClusterRole the rules of the roles that it selects. It follows nested
 * aggregations to their ends, so that a cycle cannot keep a removed rule alive.
 */
export function* reconcileClusterRole(pass: ReconcileContext): Steps {
  const own: ClusterRole | undefined = pass.get("ClusterRole", pass.name);
  if (own?.aggregationRule === undefined) return;
  const all: readonly ClusterRole[] = [...pass.list(INDEXES.kind("ClusterRole", ""))];
  const reached = new Set([own]);
  const rules = new Map<string, PolicyRule>();
  for (const { aggregationRule, rules: plain = [] } of reached) {
    if (aggregationRule === undefined)
      for (const rule of plain) rules.set(JSON.stringify(rule), rule);
    for (const selector of aggregationRule?.clusterRoleSelectors ?? []) {
      for (const role of all)
        if (matchesSelector(selector, role.metadata.labels)) reached.add(role);
      yield;
    }
  }
  const { rules: _replaced, ...fields } = own;
  pass.put({ ...fields, ...(rules.size > 0 && { rules: [...rules.values()] }) });
}
