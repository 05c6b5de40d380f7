import type { TreeView } from "../../../lib/util/collections/cow-tree.ts";
import { getResource, iterateResources, type ResourceRow } from "../../../model/index.ts";
import type { KubeObject, LabelSelector } from "../../../model/kubernetes/index.ts";
import { formatAccountName, type UserInfo } from "./users.ts";

export const RBAC_GROUP = "rbac.authorization.k8s.io";
export const RBAC_KINDS = ["ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"] as const;

export interface PolicyRule {
  readonly verbs?: readonly string[];
  readonly apiGroups?: readonly string[];
  readonly resources?: readonly string[];
  readonly resourceNames?: readonly string[];
  readonly nonResourceURLs?: readonly string[];
}

export interface ClusterRole extends KubeObject<"ClusterRole"> {
  readonly rules?: readonly PolicyRule[];
  readonly aggregationRule?: { readonly clusterRoleSelectors?: readonly LabelSelector[] };
}

export interface Binding extends KubeObject<"RoleBinding" | "ClusterRoleBinding"> {
  readonly roleRef?: { readonly apiGroup?: string; readonly kind?: string; readonly name?: string };
  readonly subjects?: readonly {
    readonly apiGroup?: string;
    readonly kind?: string;
    readonly name?: string;
    readonly namespace?: string;
  }[];
}

/** A request for a resource. Empty strings stand for the core group and for absent parts. */
export interface ResourceAttributes {
  readonly verb: string;
  readonly group: string;
  readonly resource: string;
  readonly subresource: string;
  readonly namespace: string;
  readonly name: string;
}

export type AccessAttributes =
  | ResourceAttributes
  | { readonly verb: string; readonly path: string };

/** The rules that one binding gives to a user. */
export interface BoundRules {
  readonly binding: Binding;
  readonly rules: readonly PolicyRule[];
}

/** Returns a user's rules in a namespace. For an empty namespace, only cluster-wide ones count. */
export function listBoundRules(
  resources: TreeView<ResourceRow>,
  user: UserInfo,
  namespace: string,
): readonly BoundRules[] {
  const rows: readonly ResourceRow<Binding>[] = [
    ...iterateResources(resources, "ClusterRoleBinding"),
    ...(namespace === "" ? [] : iterateResources(resources, "RoleBinding", namespace)),
  ];
  return rows.flatMap(({ object: binding }) =>
    appliesTo(binding, user) ? { binding, rules: findRoleRules(resources, binding) ?? [] } : [],
  );
}

/** Returns the rules of a binding's role, or `undefined` if the role does not exist. */
export function findRoleRules(
  resources: TreeView<ResourceRow>,
  { roleRef: { kind, name = "" } = {}, metadata }: Binding,
): readonly PolicyRule[] | undefined {
  if (kind !== "ClusterRole" && kind !== "Role") return undefined;
  const namespace = kind === "Role" ? metadata.namespace : "";
  const role: (KubeObject & Pick<ClusterRole, "rules">) | undefined = getResource(
    resources,
    kind,
    namespace,
    name,
  )?.object;
  return role && (role.rules ?? []);
}

/** Returns the first binding that allows a request. */
export function findGrantingBinding(
  bound: readonly BoundRules[],
  attributes: AccessAttributes,
): Binding | undefined {
  return bound.find(({ binding, rules }) => {
    if ("path" in attributes && binding.kind !== "ClusterRoleBinding") return false;
    return rules.some((rule) => allows(rule, attributes));
  })?.binding;
}

function allows(rule: PolicyRule, attributes: AccessAttributes): boolean {
  if (!includesOrWildcard(rule.verbs, attributes.verb)) return false;
  if ("path" in attributes) return matchesPath(rule, attributes.path);
  const { group, resource, subresource, name } = attributes;
  return (
    includesOrWildcard(rule.apiGroups, group) &&
    matchesResource(rule, subresource === "" ? resource : `${resource}/${subresource}`) &&
    matchesName(rule, name)
  );
}

export function includesOrWildcard(values: readonly string[] | undefined, value: string): boolean {
  return values !== undefined && (values.includes("*") || values.includes(value));
}

/** Reports whether a rule covers a resource such as `pods` or `pods/log`. */
export function matchesResource({ resources }: PolicyRule, resource: string): boolean {
  const slash = resource.indexOf("/");
  const isAnyParent = slash >= 0 && resources?.includes(`*${resource.slice(slash)}`) === true;
  return isAnyParent || includesOrWildcard(resources, resource);
}

/** Reports whether a rule covers a name. `undefined` stands for all names. */
export function matchesName({ resourceNames = [] }: PolicyRule, name: string | undefined): boolean {
  return resourceNames.length === 0 || (name !== undefined && resourceNames.includes(name));
}

export function matchesPath({ nonResourceURLs = [] }: PolicyRule, path: string): boolean {
  return nonResourceURLs.some((url) =>
    url.endsWith("*") ? path.startsWith(url.slice(0, -1)) : path === url,
  );
}

function appliesTo({ subjects = [], metadata }: Binding, { username, groups }: UserInfo): boolean {
  return subjects.some(({ kind, name = "", namespace = metadata.namespace ?? "" }) => {
    if (kind === "Group") return groups.includes(name);
    if (kind === "User") return name === username;
    return kind === "ServiceAccount" && formatAccountName(namespace, name) === username;
  });
}
