import type { WorkloadRows } from "../../../model/workload/index.ts";
import type { ObjectTableName } from "../objects/table.ts";

/** Returns the Kubernetes namespace that a row belongs to, if any. */
export function findRowNamespace(table: ObjectTableName, row: object): string | undefined {
  // A Compose project can have the same name as a namespace, so the name alone does not decide.
  switch (table) {
    case "resources": {
      const { kind, metadata } = (row as WorkloadRows["resources"]).object;
      return kind === "Namespace" ? metadata.name : metadata.namespace;
    }
    case "tasks": {
      const { spec } = row as WorkloadRows["tasks"];
      return spec.Instance === undefined ? undefined : spec.Namespace;
    }
    default: {
      const { spec } = row as Partial<WorkloadRows["services"]>;
      return spec?.Owner?.FrontEnd === "kubernetes" ? spec.Namespace : undefined;
    }
  }
}
