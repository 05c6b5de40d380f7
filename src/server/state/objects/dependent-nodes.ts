import {
  getSecretOrConfigKey,
  type SecretRow,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { ObjectRows, ObjectTableName } from "./table.ts";
import { listRowsByIndexGroup, type ObjectTableStore } from "./trees.ts";
import { isTaskAssigned } from "./workloads.ts";

/**
 * Returns the IDs of the nodes whose assignments include this row. A volume affects the node to
 * which it is bound. A secret or config affects the nodes whose tasks refer to it by name.
 */
export function listDependentNodeIds(
  { rows, groups }: ObjectTableStore,
  table: ObjectTableName,
  row: ObjectRows[ObjectTableName] | undefined,
): readonly string[] {
  if (row === undefined) return [];
  if (table === "volumes") {
    const { binding } = row as VolumeRow;
    return binding?.nodeId ? [binding.nodeId] : [];
  }
  if (table !== "secrets" && table !== "configs") return [];
  const Kind = table === "secrets" ? "secret" : "config";
  const key = getSecretOrConfigKey({ Kind, Name: (row as SecretRow).spec.Name });
  return listRowsByIndexGroup({ rows: rows.tasks, groups }, "tasks", "data", key)
    .filter(isTaskAssigned)
    .map(({ nodeId }) => nodeId);
}
