import {
  isAbsentFromNode,
  isTransferActive,
  type NodeRow,
  type PendingCopy,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { listVolumeTasks } from "../control/volumes/references.ts";
import { isRunning } from "../plan/index.ts";

/** Time that the leader needs to learn that a node, its engine or one of its volumes is gone. */
const SOURCE_LOSS_DETECTION_MS = 60_000;

export type CopyFate = "pending" | "committed" | "abandoned";

/**
 * Decides whether a move's target node must keep its copy of the volume (`committed`), delete it
 * (`abandoned`), or keep it and poll again (`pending`).
 */
export function decideCopyFate(
  view: WorkloadStateView,
  copy: PendingCopy,
  nodeId: string,
  now: number,
): CopyFate {
  const row = view.volumes.get(copy.volumeId);
  if (row === undefined) return copy.isComplete === true ? "committed" : "abandoned";
  if (row.binding?.nodeId === nodeId) return "committed";
  if (isTransferActive(row) && row.transfer?.id === copy.transferId) return "pending";
  const isStaleCopy =
    (row.generation ?? 0) > copy.generation &&
    row.staleCopies?.some((stale) => stale.nodeId === nodeId) === true;
  if (isStaleCopy) return "committed";
  if (copy.isComplete !== true || row.removing === true) return "abandoned";
  // Without its source, a complete copy may be all that is left of the data.
  const source = view.nodes.get(row.binding?.nodeId ?? "");
  if (source === undefined || isAbsentFromNode(row, source)) return "committed";
  return hasSourceSurvived(view, row, source, now) ? "abandoned" : "pending";
}

/**
 * Reports whether a volume has outlasted the fault that ended its move. A running task proves that.
 * Otherwise, the node's inventory may predate the fault, so the node gets time to report a loss.
 */
function hasSourceSurvived(
  view: WorkloadStateView,
  row: VolumeRow,
  source: NodeRow,
  now: number,
): boolean {
  if (source.status.state !== "ready" || source.description?.EngineOutage !== undefined)
    return false;
  if (listVolumeTasks(view, row).some(isRunning)) return true;
  const changedAt = Math.max(row.updatedAt, source.updatedAt);
  return !isTransferActive(row) && now - changedAt > SOURCE_LOSS_DETECTION_MS;
}
