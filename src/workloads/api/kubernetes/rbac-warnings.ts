import type { KubernetesAuthority } from "../../../server/index.ts";
import {
  type Binding,
  formatAccountName,
} from "../../../server/workloads/service-accounts/index.ts";

/** Returns a warning for each account that gets less from a ClusterRoleBinding than it seems to. */
export function listRbacWarnings(
  authority: KubernetesAuthority,
  { subjects = [] }: Partial<Binding> = {},
): readonly string[] {
  return subjects.flatMap(({ kind, namespace = "", name = "" }, at) => {
    const [tenant] = authority.listTenants({ username: formatAccountName(namespace, name) });
    return kind !== "ServiceAccount" || tenant === undefined
      ? []
      : `subjects[${at}] gets no more access than ${tenant.description}, which can write to the namespace ${namespace}; use a namespace without tenants`;
  });
}
