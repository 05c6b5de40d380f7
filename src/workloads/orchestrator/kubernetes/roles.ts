import { matchesSelector } from "../../../model/kubernetes/index.ts";
import {
  type ClusterRole,
  type PolicyRule,
  RBAC_GROUP,
} from "../../../server/workloads/service-accounts/index.ts";
import { withMetadata } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import type { Steps } from "./steps.ts";
import { INDEXES } from "./topics.ts";

/** Marks the objects that the controller keeps up to date. Users opt out by removing it. */
const AUTOUPDATE_ANNOTATION = "rbac.authorization.kubernetes.io/autoupdate";
const BOOTSTRAP_LABELS = { "kubernetes.io/bootstrapping": "rbac-defaults" };

interface DefaultRole {
  readonly rules?: readonly PolicyRule[];
  /** The role that collects this role's rules. */
  readonly partOf?: string;
  /** The group that a binding of the same name gives the role to. */
  readonly group?: string;
}

const READ = "get list watch";
const WRITE = "create delete deletecollection patch update";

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

// The roles and bindings that charts expect in every cluster.

/** Each list is separated by spaces. */
function allow(verbs: string, group: string, resources: string): PolicyRule {
  return { apiGroups: [group], resources: resources.split(" "), verbs: verbs.split(" ") };
}

function allowPaths(paths: string): PolicyRule {
  return { nonResourceURLs: paths.split(" "), verbs: ["get"] };
}

function withStatuses(resources: string): string {
  return resources.replace(/(?<=^| )[a-z]+(?= |$)/g, "$& $&/status");
}

/** The resources that `edit` may write and `view` may read with their statuses, by API group. */
const APPLICATION_RESOURCES = Object.entries({
  "": "persistentvolumeclaims pods replicationcontrollers replicationcontrollers/scale services",
  apps: "daemonsets deployments deployments/scale replicasets replicasets/scale statefulsets statefulsets/scale",
  autoscaling: "horizontalpodautoscalers",
  batch: "cronjobs jobs",
  "networking.k8s.io": "ingresses networkpolicies",
  policy: "poddisruptionbudgets",
});
const HEALTH_PATHS = "/healthz /livez /readyz /version /version/";

/** The default ClusterRoles. A role without `rules` aggregates the roles that are labeled for it. */
const DEFAULT_ROLES: Readonly<Record<string, DefaultRole>> = {
  "cluster-admin": {
    rules: [allow("*", "*", "*"), { nonResourceURLs: ["*"], verbs: ["*"] }],
    group: "system:masters",
  },
  admin: {},
  edit: { partOf: "admin" },
  view: { partOf: "edit" },
  "system:aggregate-to-admin": {
    partOf: "admin",
    rules: [
      allow("create", "authorization.k8s.io", "localsubjectaccessreviews"),
      allow(`${READ} ${WRITE}`, "rbac.authorization.k8s.io", "rolebindings roles"),
    ],
  },
  "system:aggregate-to-edit": {
    partOf: "edit",
    rules: [
      ...APPLICATION_RESOURCES.map(([group, resources]) => allow(WRITE, group, resources)),
      allow(WRITE, "", "configmaps events serviceaccounts"),
      allow(WRITE, "events.k8s.io", "events"),
      allow(
        `${READ} ${WRITE}`,
        "",
        "pods/attach pods/exec pods/portforward pods/proxy secrets services/proxy",
      ),
      allow(`${READ} ${WRITE}`, "coordination.k8s.io", "leases"),
      allow("create", "", "pods/eviction serviceaccounts/token"),
      allow("impersonate", "", "serviceaccounts"),
    ],
  },
  "system:aggregate-to-view": {
    partOf: "view",
    rules: [
      ...APPLICATION_RESOURCES.map(([group, names]) => allow(READ, group, withStatuses(names))),
      allow(READ, "", "configmaps endpoints events limitranges pods/log serviceaccounts"),
      allow(READ, "", withStatuses("namespaces resourcequotas")),
      allow(READ, "apps", "controllerrevisions"),
      allow(READ, "discovery.k8s.io", "endpointslices"),
      allow(READ, "events.k8s.io", "events"),
      allow(READ, "metrics.k8s.io", "nodes pods"),
    ],
  },
  "system:auth-delegator": {
    rules: [
      allow("create", "authentication.k8s.io", "tokenreviews"),
      allow("create", "authorization.k8s.io", "subjectaccessreviews"),
    ],
  },
  "system:basic-user": {
    rules: [
      allow("create", "authentication.k8s.io", "selfsubjectreviews"),
      allow("create", "authorization.k8s.io", "selfsubjectaccessreviews selfsubjectrulesreviews"),
    ],
    group: "system:authenticated",
  },
  "system:discovery": {
    rules: [allowPaths(`/api /api/* /apis /apis/* /openapi /openapi/* ${HEALTH_PATHS}`)],
    group: "system:authenticated",
  },
  "system:kubelet-api-admin": {
    rules: [
      allow(READ, "", "nodes"),
      allow("*", "", "nodes/log nodes/metrics nodes/proxy nodes/stats"),
    ],
  },
  "system:monitoring": {
    rules: [allowPaths(`/metrics ${HEALTH_PATHS}`), allow("get", "", "nodes/metrics")],
    group: "system:monitoring",
  },
  "system:public-info-viewer": { rules: [allowPaths(HEALTH_PATHS)], group: "system:authenticated" },
  "system:service-account-issuer-discovery": {
    rules: [allowPaths("/.well-known/openid-configuration /openid/v1/jwks")],
    group: "system:serviceaccounts",
  },
};
