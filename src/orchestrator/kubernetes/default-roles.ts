// The roles and bindings that charts expect in every cluster.
import type { PolicyRule } from "../../server/service-accounts/index.ts";

interface DefaultRole {
  readonly rules?: readonly PolicyRule[];
  /** The role that collects this role's rules. */
  readonly partOf?: string;
  /** The group that a binding of the same name gives the role to. */
  readonly group?: string;
}

const READ = "get list watch";
const WRITE = "create delete deletecollection patch update";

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
export const DEFAULT_ROLES: Readonly<Record<string, DefaultRole>> = {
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
