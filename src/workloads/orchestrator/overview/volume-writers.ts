import { type ClusterProblem, explain, toProblemText } from "../../../model/index.ts";
import {
  expandVolumeName,
  type ServiceSpec,
  toVolumeNodeRef,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { isSharingUndeclared, listExclusiveData } from "../control/volumes/writers.ts";
import { shouldTaskRun } from "../plan/index.ts";

/** Finds the volumes that running tasks of two services write to by accident. */
export function* listWriterConflicts(
  view: WorkloadStateView,
): Generator<void, readonly ClusterProblem[]> {
  const writersByVolume = new Map<string, Set<ServiceSpec>>();
  const problems = new Map<string, ClusterProblem>();
  for (const [id, service] of view.services.entries()) {
    yield;
    const { spec } = service;
    for (const template of listExclusiveData(spec))
      for (const task of view.tasksOfService(id)) {
        yield;
        if (task.status.state !== "running" || !shouldTaskRun(task)) continue;
        const node = view.nodes.get(task.nodeId);
        const localName = expandVolumeName(template, service, task, node);
        const key = `${task.nodeId} ${localName}`;
        const writers = writersByVolume.get(key) ?? new Set<ServiceSpec>();
        writersByVolume.set(key, writers.add(spec));
        const other = [...writers].find((one) => isSharingUndeclared(spec, one, localName));
        if (other === undefined) continue;
        const { hostname } = toVolumeNodeRef(task.nodeId, node);
        const volume = `${localName}@${hostname}`;
        const text = [spec.Name, other.Name].sort().join(", ");
        problems.set(key, {
          Code: "volume-conflict",
          Severity: "warning",
          Service: "",
          Node: hostname,
          ...toProblemText(explain("volume-conflict", { volume, text })),
          Count: 1,
          Volume: volume,
        });
      }
  }
  return [...problems.values()];
}
