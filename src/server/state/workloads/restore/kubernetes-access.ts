// Kubernetes' roles, bindings and service accounts grant access, so they stay with the ACLs.
import { buildResourceId, type ResourceRow } from "../../../../model/index.ts";
import { putRow, type Restore } from "../../restore/context.ts";
import type { Steps } from "../../steps.ts";
import type { StateTables } from "../../tables/tables.ts";
import { WATCH_TOPICS } from "../../topics.ts";

const ACCESS_KINDS = [
  "ServiceAccount",
  "Role",
  "RoleBinding",
  "ClusterRole",
  "ClusterRoleBinding",
  "Secret",
] as const;
/** Deleting such a Secret revokes its token. All other Secrets are data, and return. */
const TOKEN_SECRET_TYPE = "kubernetes.io/service-account-token";

/** Replaces the backup's objects with the current ones, in the namespaces that the backup has. */
export function* keepKubernetesAccess(restore: Restore): Steps {
  const { current, restored, index } = restore;
  const { resources } = restored.objects.rows;
  for (const kind of ACCESS_KINDS) {
    for (const { id } of listAccessRows(restored, kind)) {
      restored.objects.remove("resources", id);
      yield 1;
    }
    for (const row of listAccessRows(current, kind)) {
      const { namespace = "" } = row.object.metadata;
      if (namespace === "" || resources.get(buildResourceId("Namespace", "", namespace)))
        putRow(restore, "resources", row);
      yield 1;
    }
    restored.indexes.rows.set(WATCH_TOPICS.resources(kind), index);
  }
}

function listAccessRows({ objects }: StateTables, kind: string): readonly ResourceRow[] {
  return objects.rows.resources
    .valuesUnder(`${kind}/`)
    .filter(
      ({ object }) => kind !== "Secret" || ("type" in object && object.type === TOKEN_SECRET_TYPE),
    );
}
