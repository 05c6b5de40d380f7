import {
  getNestedField,
  toArrayOrEmpty,
  toObjectOrEmpty,
} from "../../model/kubernetes/schema/index.ts";
import type { KubernetesAuthority } from "../../server/index.ts";
import {
  type Binding,
  formatAccountName,
  type PolicyRule,
  RBAC_GROUP,
} from "../../server/service-accounts/index.ts";

/**
 * Returns a warning for each part of a written role or binding that grants less than it seems to.
 * Kubernetes refuses the malformed ones, but earlier releases of Kvorum accepted them.
 */
export function listRbacWarnings(
  authority: KubernetesAuthority,
  written: unknown,
): readonly string[] {
  const { apiVersion, kind, rules } = toObjectOrEmpty(written);
  if (apiVersion !== `${RBAC_GROUP}/v1`) return [];
  if (getNestedField(written, "roleRef") !== undefined)
    return listBindingWarnings(authority, written as Binding);
  return toArrayOrEmpty(rules).flatMap((rule, at) => {
    const { verbs, apiGroups, resources, nonResourceURLs } = rule as PolicyRule;
    const hasTargets = (apiGroups && resources) || (nonResourceURLs && kind === "ClusterRole");
    return verbs && hasTargets
      ? []
      : `rules[${at}] grants nothing: it needs verbs, and apiGroups with resources or, in a ClusterRole, nonResourceURLs`;
  });
}

function listBindingWarnings(
  authority: KubernetesAuthority,
  { kind: bindingKind, roleRef, subjects = [] }: Binding,
): readonly string[] {
  const isClusterWide = bindingKind === "ClusterRoleBinding";
  if (roleRef?.kind !== "ClusterRole" && (roleRef?.kind !== "Role" || isClusterWide))
    return [
      `roleRef.kind: a ${bindingKind} cannot refer to a ${roleRef?.kind}, so it grants nothing`,
    ];
  return subjects.flatMap(({ kind, namespace, name = "" }, at) => {
    if (kind === "User" || kind === "Group") return [];
    if (kind !== "ServiceAccount")
      return `subjects[${at}].kind: expected ServiceAccount, User or Group, so it gets nothing`;
    if (!isClusterWide) return [];
    if (namespace === undefined) return `subjects[${at}].namespace is missing, so it gets nothing`;
    const [tenant] = authority.listTenants({ username: formatAccountName(namespace, name) });
    return tenant === undefined
      ? []
      : `subjects[${at}] gets no more access than ${tenant.description}, which can write to the namespace ${namespace}; use a namespace without tenants`;
  });
}
