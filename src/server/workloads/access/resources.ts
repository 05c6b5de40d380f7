import type { Authorizer } from "../../../model/acl/index.ts";
import type { ObjectWritePrivileges, ResourceRow, ResourceTarget } from "../../../model/index.ts";
import { getResourceInfo, type Kind } from "../../../model/kubernetes/index.ts";
import {
  type AuthorizationContext,
  type MethodAclChecks,
  requirePermission,
} from "../../access/authorization.ts";

/** Cluster-scoped kinds that every token may read, because manifests need to refer to them. */
export const PUBLIC_KINDS: readonly Kind[] = ["IngressClass", "PriorityClass", "StorageClass"];

/**
 * Reports whether a token has access to Kubernetes objects. The `operator` rule covers all of them,
 * and a `kubernetes_namespace` rule covers one namespace. Reading secrets requires write access.
 */
export function canAccessKubernetesResources(
  authorizer: Authorizer,
  { kind, namespace, name }: ResourceTarget,
  access: "read" | "write",
): boolean {
  const needed = kind === "Secret" ? "write" : access;
  if (authorizer.allowsGlobal("operator", needed)) return true;
  const scope = kind === "Namespace" ? name : namespace;
  // Allow reads across all namespaces, because the results are later filtered to the namespaces
  // that the token may read.
  const isScoped = kind === "Namespace" || getResourceInfo(kind).namespaced;
  if (isScoped && scope === "" && access === "read") return true;
  if (!isScoped) return access === "read" && PUBLIC_KINDS.includes(kind);
  return scope !== "" && authorizer.allows("kubernetes_namespace", scope, needed);
}

/**
 * Reports whether the token may run pods with host access. A namespace-scoped token needs an
 * explicit `host` rule, even if `enable_host_policy` is off.
 */
export function canRunHostAccessPods(authorizer: Authorizer): boolean {
  return (
    authorizer.allowsGlobal("host", "write") &&
    (authorizer.hasHostRule || authorizer.allowsGlobal("operator", "write"))
  );
}

export function getObjectWritePrivileges(authorizer: Authorizer): ObjectWritePrivileges {
  return {
    allowsHost: canRunHostAccessPods(authorizer),
    isOperator: authorizer.allowsGlobal("operator", "write"),
    canRegister: (service) => authorizer.allows("service", service, "write"),
  };
}

function isVisible(authorizer: Authorizer, row: ResourceRow | undefined): boolean {
  if (row === undefined) return true;
  const { namespace = "", name } = row.object.metadata;
  return canAccessKubernetesResources(
    authorizer,
    { kind: row.object.kind, namespace, name },
    "read",
  );
}

const requireAccess =
  (access: "read" | "write") =>
  ({ authorizer }: AuthorizationContext, { target }: { readonly target: ResourceTarget }): void =>
    requirePermission(canAccessKubernetesResources(authorizer, target, access));

type ResourceMethod =
  `Kubernetes.${"Enable" | "Announce" | "Allowed" | "List" | "Changes" | "Write" | "Delete" | "Convert" | "AdmitToken"}`;

/** The handler of a write also checks host access, once it has decoded the object. */
export const RESOURCE_ACL_CHECKS: { readonly [M in ResourceMethod]: MethodAclChecks<M> } = {
  "Kubernetes.Enable": {
    authorize: ({ authorizer, state }, { rotate }) => {
      const isEnabled = state.workloads.cluster().value?.kubernetes !== undefined;
      requirePermission((isEnabled && !rotate) || authorizer.allowsGlobal("operator", "write"));
    },
  },
  "Kubernetes.Announce": {}, // The handler checks the secret in the request.
  "Kubernetes.Allowed": {
    filter: ({ authorizer }, _allowed, { target, access }) =>
      access === "host"
        ? canAccessKubernetesResources(authorizer, target, "write") &&
          canRunHostAccessPods(authorizer)
        : canAccessKubernetesResources(authorizer, target, access),
  },
  "Kubernetes.List": {
    authorize: requireAccess("read"),
    filter: ({ authorizer }, { rows, index }) => ({
      rows: rows.filter((row) => isVisible(authorizer, row)),
      index,
    }),
  },
  "Kubernetes.Changes": {
    authorize: requireAccess("read"),
    filter: ({ authorizer }, { changes, index }) => ({
      changes: changes?.filter(({ before, after }) => isVisible(authorizer, after ?? before)),
      index,
    }),
  },
  "Kubernetes.AdmitToken": { authorize: requireAccess("write") },
  "Kubernetes.Convert": { authorize: requireAccess("read") },
  "Kubernetes.Write": { authorize: requireAccess("write") },
  "Kubernetes.Delete": { authorize: requireAccess("write") },
};
