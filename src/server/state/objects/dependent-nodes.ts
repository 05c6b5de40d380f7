import { getDataKey, type SecretRow, type VolumeRow } from "../../../model/index.ts";
import { isAssigned } from "./swarm.ts";
import type { ObjectRows, ObjectTableName } from "./table.ts";
import { listGroupRows, type ObjectTrees } from "./trees.ts";

/**
 * Returns the IDs of the nodes whose assignments include this row. A volume affects the node to
 * which it is bound. A secret or config affects the nodes whose tasks refer to it by name.
 */
export function listDependentNodeIds(
  { rows, groups }: ObjectTrees,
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
  const key = getDataKey({ Kind, Name: (row as SecretRow).spec.Name });
  return listGroupRows({ rows: rows.tasks, groups }, "tasks", "data", key)
    .filter(isAssigned)
    .map(({ nodeId }) => nodeId);
}
