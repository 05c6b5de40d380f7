import type { TreeView } from "../../../lib/util/collections/cow-tree.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import type { ResourceRow } from "../../../model/index.ts";
import type { KubeObject } from "../../../model/kubernetes/index.ts";
import {
  type Binding,
  type ClusterRole,
  findGrantingBinding,
  findRoleRules,
  includesOrWildcard,
  listBoundRules,
  matchesName,
  matchesPath,
  matchesResource,
  type PolicyRule,
  RBAC_GROUP,
  RBAC_KINDS,
} from "./rbac.ts";
import type { UserInfo } from "./users.ts";

/** A rule stands for the product of its lists, so a small role can stand for billions. */
const MAX_COMPARISONS = 2_000_000;
const MAX_LISTED_PERMISSIONS = 20;
const ALL_RULES: readonly PolicyRule[] = [
  { verbs: ["*"], apiGroups: ["*"], resources: ["*"] },
  { verbs: ["*"], nonResourceURLs: ["*"] },
];

/**
 * Returns why a user may not write a role or binding, or `undefined`. A user can grant only the
 * permissions that it holds, unless it has the verb `escalate` or `bind` on the role.
 */
export function findEscalation(
  resources: TreeView<ResourceRow>,
  user: UserInfo,
  object: KubeObject,
  before: KubeObject | undefined,
): string | undefined {
  if (!RBAC_KINDS.some((kind) => kind === object.kind)) return undefined;
  if (before !== undefined && deepEqual(omitCleanupFields(object), omitCleanupFields(before)))
    return undefined;
  const { namespace = "" } = object.metadata;
  const bound = listBoundRules(resources, user, namespace);
  const isBinding = object.kind.endsWith("Binding");
  const role = isBinding ? (object as Binding).roleRef : { ...object.metadata, kind: object.kind };
  const resource = `${role?.kind?.toLowerCase()}s`;
  // As with the verb create, a rule with `resourceNames` does not cover a new role.
  const name = isBinding || before !== undefined ? (role?.name ?? "") : "";
  const exemption = { group: RBAC_GROUP, resource, subresource: "", namespace, name };
  if (findGrantingBinding(bound, { ...exemption, verb: isBinding ? "bind" : "escalate" }))
    return undefined;
  const granted = isBinding
    ? findRoleRules(resources, object as Binding)
    : listRules(object, before);
  if (granted === undefined) return `${resource}.${RBAC_GROUP} "${name}" not found`;
  const held = bound.flatMap(({ rules }) => rules);
  if (countPermissions(granted) * held.length > MAX_COMPARISONS)
    return "the role has too many permissions to check; split it, or grant the verbs escalate and bind";
  const missing: string[] = [];
  for (const permission of listMissingPermissions(held, granted))
    if (missing.push(permission) === MAX_LISTED_PERMISSIONS) break;
  if (missing.length === 0) return undefined;
  const groups = user.groups.map((group) => JSON.stringify(group)).join(" ");
  return `user "${user.username}" (groups=[${groups}]) is attempting to grant RBAC permissions not currently held:\n${missing.join("\n")}`;
}

/** Returns a role's rules. An aggregation rule can collect any rule, so it counts as all of them. */
function listRules(role: KubeObject, before: KubeObject | undefined): readonly PolicyRule[] {
  const isAggregated = [role, before].some((one) => one !== undefined && "aggregationRule" in one);
  return isAggregated ? ALL_RULES : ((role as ClusterRole).rules ?? []);
}

/** Omits the fields that a controller changes when it releases an object. They grant nothing. */
function omitCleanupFields(object: KubeObject): object {
  const cleared = { finalizers: [], ownerReferences: [], managedFields: [] };
  return { ...object, metadata: { ...object.metadata, ...cleared } };
}

function countPermissions(rules: readonly PolicyRule[]): number {
  return rules.reduce((sum, rule) => {
    const { verbs = [], apiGroups = [], resources = [], resourceNames = [] } = rule;
    const objects = apiGroups.length * resources.length * Math.max(1, resourceNames.length);
    return sum + Math.max(1, verbs.length) * (objects + (rule.nonResourceURLs?.length ?? 0));
  }, 0);
}

function* listMissingPermissions(
  held: readonly PolicyRule[],
  granted: readonly PolicyRule[],
): Generator<string> {
  for (const { verbs = [], apiGroups = [], resources = [], ...rule } of granted) {
    const describe = (covering: readonly PolicyRule[], subject: string): readonly string[] => {
      const missing = verbs.filter(
        (verb) => !covering.some((one) => includesOrWildcard(one.verbs, verb)),
      );
      const list = missing.map((verb) => JSON.stringify(verb)).join(" ");
      return missing.length === 0 ? [] : [`{${subject}, Verbs:[${list}]}`];
    };
    for (const path of rule.nonResourceURLs ?? []) {
      const covering = held.filter((one) => matchesPath(one, path));
      yield* describe(covering, `NonResourceURLs:["${path}"]`);
    }
    for (const group of apiGroups) {
      const ofGroup = held.filter((one) => includesOrWildcard(one.apiGroups, group));
      for (const resource of resources) {
        const ofResource = ofGroup.filter((one) => matchesResource(one, resource));
        for (const name of rule.resourceNames?.length ? rule.resourceNames : [undefined]) {
          const names = name === undefined ? "" : `, ResourceNames:["${name}"]`;
          const covering = ofResource.filter((one) => matchesName(one, name));
          yield* describe(covering, `APIGroups:["${group}"], Resources:["${resource}"]${names}`);
        }
      }
    }
  }
}
