import { type ClusterProblem, explain, toProblemText } from "../../../model/index.ts";
import {
  formatVolumeReference,
  getVolumeDisplayName,
  isAbsentFromNode,
  isTransferActive,
  isVolumeHeld,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { listVolumeServices } from "../control/volumes/references.ts";
import { isTaskTerminal } from "../plan/index.ts";

/**
 * Lists the volumes of stopped services whose nodes lack their data. A service with a task has a
 * problem of its own instead. Yields after each volume.
 */
export function* listMissingVolumes(
  view: WorkloadStateView,
  now: number,
): Generator<void, readonly ClusterProblem[]> {
  const problems: ClusterProblem[] = [];
  for (const [, row] of view.volumes.entries()) {
    yield;
    const node = view.nodes.get(row.binding?.nodeId ?? "");
    if (node === undefined || row.data !== "required" || !isAbsentFromNode(row, node)) continue;
    if (row.removing === true || isTransferActive(row) || isVolumeHeld(row, now)) continue;
    const services = listVolumeServices(view, row);
    const isStopped = services.every(({ id }) => view.tasksOfService(id).every(isTaskTerminal));
    if (services.length === 0 || !isStopped) continue;
    const volume = formatVolumeReference(row);
    const name = getVolumeDisplayName(row);
    const hostname = row.binding?.hostname ?? "";
    problems.push({
      Code: "volume-missing",
      Severity: "critical",
      Service: "",
      Node: hostname,
      ...toProblemText(explain("volume-data-missing", { volume: name, node: hostname })),
      Remedies: [
        explain("fix-restore-if-backed-up", { command: `kvorum volume restore ${volume}` }),
        explain("fix-empty-volume", { command: `kvorum volume adopt --empty ${volume}` }),
      ],
      Count: 1,
      Volume: volume,
    });
  }
  return problems;
}
