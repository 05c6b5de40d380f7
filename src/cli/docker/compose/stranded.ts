import { listNewestTasks } from "../../../api/compose/index.ts";
import { getDriverCapability, getTaskView, type TaskRow } from "../../../model/workload/index.ts";
import type { DockerCommandContext } from "../command.ts";
import { readClusterInventory } from "./workload-api.ts";

/** Returns the IDs of the services with an unreachable replica that only a start replaces. */
export async function findStrandedServices(
  api: DockerCommandContext["api"],
  tasks: readonly TaskRow[],
): Promise<ReadonlySet<string>> {
  const candidates = listNewestTasks(tasks).filter(hasLimitedRestarts);
  if (candidates.length === 0) return new Set();
  const nodes = new Map((await readClusterInventory(api)).nodes.map((node) => [node.id, node]));
  const stranded = candidates.filter((task) => {
    const node = nodes.get(task.nodeId);
    return node?.isDown || (node?.isEngineLost && getDriverCapability(task) === "containers");
  });
  return new Set(stranded.map(({ serviceId }) => serviceId));
}

function hasLimitedRestarts({ slot, jobIteration, desiredState, status, spec }: TaskRow): boolean {
  if (slot === 0 || jobIteration !== undefined) return false;
  if (desiredState !== "running" || status.state !== "running") return false;
  const { kind, replacement } = getTaskView(spec).restart;
  return kind !== "in-place" && (replacement.condition === "never" || replacement.maxAttempts > 0);
}
