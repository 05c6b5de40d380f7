import type { Authorizer } from "../../../model/acl/index.ts";
import { getResourceInfo, RESOURCE_KINDS } from "../../../model/kubernetes/index.ts";
import type {
  AccessAttributes,
  PolicyRule,
  ResourceAttributes,
} from "../../service-accounts/index.ts";
import { PUBLIC_KINDS } from "../resources.ts";

const READ_VERBS = ["get", "list", "watch"];
const REVIEW_GROUPS = ["authentication.k8s.io", "authorization.k8s.io"];

/** Reports whether ACL rules allow a request that is described in the terms of RBAC. */
export function isAllowedByAcl(authorizer: Authorizer, attributes: AccessAttributes): boolean {
  if ("path" in attributes) {
    const isPublic = !attributes.path.startsWith("/metrics");
    return attributes.verb === "get" && (isPublic || authorizer.allowsGlobal("operator", "read"));
  }
  const { verb, group, resource } = attributes;
  const namespace = getScope(attributes);
  if (REVIEW_GROUPS.includes(group) && resource.startsWith("selfsubject")) return true;
  const isRead = READ_VERBS.includes(verb) && resource !== "secrets" && resource !== "*";
  // Even a GET request through the proxy reaches the program in a pod.
  const reachesPod = attributes.subresource === "proxy" && resource !== "nodes";
  const access = isRead && !reachesPod ? "read" : "write";
  if (authorizer.allowsGlobal("operator", access)) return true;
  if (namespace !== "") return authorizer.allows("kubernetes_namespace", namespace, access);
  const publicResources = PUBLIC_KINDS.map(getResourceInfo);
  return isRead && publicResources.some((one) => one.group === group && one.plural === resource);
}

/** Returns the namespace whose rule applies. kubectl names one even for cluster-scoped resources. */
function getScope({ group, resource, namespace, name }: ResourceAttributes): string {
  if (group === "" && resource === "namespaces") return name;
  const isClusterScoped = Object.values(RESOURCE_KINDS).some(
    (kind) => !kind.namespaced && kind.group === group && kind.plural === resource,
  );
  return isClusterScoped ? "" : namespace;
}

/**
 * Limits an RBAC rule to the verbs that ACL rules allow in a namespace, or returns `undefined` if
 * none remain. Rules for reviews and for URLs do not depend on the namespace, and are kept.
 */
export function limitRule(
  authorizer: Authorizer,
  rule: PolicyRule,
  namespace: string,
): PolicyRule | undefined {
  const { resources = [], verbs = [] } = rule;
  if (resources.every((resource) => resource.startsWith("selfsubject"))) return rule;
  const allowed = describeAclAsRules(authorizer, namespace)[0]?.verbs ?? [];
  if (allowed.includes("*")) return rule;
  const remaining = allowed.filter((verb) => verbs.includes(verb) || verbs.includes("*"));
  return remaining.length === 0 ? undefined : { ...rule, verbs: remaining };
}

/** Summarizes a token's access to a namespace as RBAC rules, which cannot exclude Secrets. */
export function describeAclAsRules(authorizer: Authorizer, namespace: string): PolicyRule[] {
  const allows = (access: "read" | "write"): boolean =>
    authorizer.allowsGlobal("operator", access) ||
    authorizer.allows("kubernetes_namespace", namespace, access);
  const verbs = allows("write") ? ["*"] : READ_VERBS;
  return allows("read") ? [{ verbs, apiGroups: ["*"], resources: ["*"] }] : [];
}
