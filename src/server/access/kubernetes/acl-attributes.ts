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

/** Summarizes a token's access to a namespace as RBAC rules, which cannot exclude Secrets. */
export function describeAclAsRules(authorizer: Authorizer, namespace: string): PolicyRule[] {
  const allows = (access: "read" | "write"): boolean =>
    authorizer.allowsGlobal("operator", access) ||
    authorizer.allows("kubernetes_namespace", namespace, access);
  const verbs = allows("write") ? ["*"] : READ_VERBS;
  return allows("read") ? [{ verbs, apiGroups: ["*"], resources: ["*"] }] : [];
}
