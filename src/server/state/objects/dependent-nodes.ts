import {
  getSecretOrConfigKey,
  type SecretRow,
  type ServiceRow,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { ObjectRows, ObjectTableName } from "./table.ts";
import { listRowsByIndexGroup, type ObjectTableStore } from "./trees.ts";
import { isTaskAssigned, listVolumeNodeIds } from "./workloads.ts";

/**
 * Returns the IDs of the nodes whose assignments include this row. A volume affects the nodes that
 * have its data, and a service that searches for directories affects all. A secret or config affects the nodes whose tasks refer to it by name.
 */
export function listDependentNodeIds(
  { rows, groups }: ObjectTableStore,
  table: ObjectTableName,
  row: ObjectRows[ObjectTableName] | undefined,
): readonly string[] {
  if (row === undefined) return [];
  if (table === "volumes") return listVolumeNodeIds(row as VolumeRow);
  if (table === "services" && (row as ServiceRow).searchedPaths)
    return rows.nodes.valuesUnder("").map(({ id }) => id);
  if (table !== "secrets" && table !== "configs") return [];
  const Kind = table === "secrets" ? "secret" : "config";
  const key = getSecretOrConfigKey({ Kind, Name: (row as SecretRow).spec.Name });
  return listRowsByIndexGroup({ rows: rows.tasks, groups }, "tasks", "data", key)
    .filter(isTaskAssigned)
    .map(({ nodeId }) => nodeId);
}
