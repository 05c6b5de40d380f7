import {
  type Binding,
  type ClusterRole,
  RBAC_GROUP,
} from "../../../../../server/workloads/service-accounts/index.ts";
import type { FieldErrorCollector } from "./checker.ts";
import { validateSelector } from "./common.ts";
import { validateDnsSubdomain, validatePathSegment } from "./names.ts";

/** Validates a Role or a ClusterRole. */
export function validateRole(
  { metadata, rules, aggregationRule }: Omit<ClusterRole, "kind">,
  _before: unknown,
  check: FieldErrorCollector,
): void {
  check.each("rules", rules, ({ apiGroups, resources, resourceNames, nonResourceURLs }, item) => {
    const urls = item.at("nonResourceURLs");
    if (nonResourceURLs === undefined) {
      if (apiGroups === undefined) item.at("apiGroups").required();
      if (resources === undefined) item.at("resources").required();
    } else if (metadata.namespace) urls.invalid(nonResourceURLs, "must be in a ClusterRole");
    else if (apiGroups ?? resources ?? resourceNames)
      urls.invalid(nonResourceURLs, "must be in a rule without resources");
  });
  const path = "aggregationRule.clusterRoleSelectors";
  if (aggregationRule && !aggregationRule.clusterRoleSelectors) check.at(path).required();
  check.each(path, aggregationRule?.clusterRoleSelectors, validateSelector);
}

/** Validates a RoleBinding or a ClusterRoleBinding. */
export function validateBinding(
  { kind, roleRef, subjects }: Binding,
  before: Binding | undefined,
  check: FieldErrorCollector,
): void {
  const isNamespaced = kind === "RoleBinding";
  const role = check.at("roleRef");
  if (before !== undefined) role.immutable(roleRef, before.roleRef);
  role.at("apiGroup").oneOf(roleRef?.apiGroup, [RBAC_GROUP]);
  role.at("kind").oneOf(roleRef?.kind, isNamespaced ? ["Role", "ClusterRole"] : ["ClusterRole"]);
  role.at("name").requiredText(roleRef?.name, validatePathSegment);
  check.each("subjects", subjects, (subject, item) => {
    const isAccount = subject.kind === "ServiceAccount";
    item.at("kind").oneOf(subject.kind, ["ServiceAccount", "User", "Group"]);
    item.at("apiGroup").oneOf(subject.apiGroup, [isAccount ? "" : RBAC_GROUP]);
    if (isAccount) item.at("name").requiredText(subject.name, validateDnsSubdomain);
    if (isAccount && !isNamespaced) item.at("namespace").requiredText(subject.namespace);
  });
}
