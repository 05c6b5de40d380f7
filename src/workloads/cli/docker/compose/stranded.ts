import type { DockerCommandContext } from "../../../../cli/docker/command.ts";
import {
  type ClusterInventory,
  getDriverCapability,
  getTaskView,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { listNewestTasks } from "../../../api/compose/index.ts";
import { readClusterInventory } from "./workload-api.ts";

/** Returns the IDs of the services with an unreachable replica that only a start replaces. */
export async function findStrandedServices(
  api: DockerCommandContext["api"],
  tasks: readonly TaskRow[],
): Promise<ReadonlySet<string>> {
  const candidates = listNewestTasks(tasks).filter(hasLimitedRestarts);
  if (candidates.length === 0) return new Set();
  const nodes = new Map((await readClusterInventory(api)).nodes.map((node) => [node.id, node]));
  const stranded = candidates.filter(
    (task) => describeOutage(task, nodes.get(task.nodeId)) !== undefined,
  );
  return new Set(stranded.map(({ serviceId }) => serviceId));
}

/** Returns why a task's node cannot report its state, or `undefined` if it can. */
export function describeOutage(
  task: TaskRow,
  node: ClusterInventory["nodes"][number] | undefined,
): string | undefined {
  if (node === undefined) return task.nodeId === "" ? undefined : "the node was removed";
  if (node.isDown) return "the node is down";
  const isEngineLost = node.isEngineLost && getDriverCapability(task) === "containers";
  return isEngineLost ? "its Docker Engine is unavailable" : undefined;
}

/** Returns the warning about a task that a command does not wait for, because of an outage. */
export function formatOutageWarning(task: TaskRow, nodes: ClusterInventory["nodes"]): string {
  const isUp = nodes.some(({ id, isDown }) => id === task.nodeId && !isDown);
  const state = isUp ? "whose Docker Engine is unavailable" : "that is down";
  return `Warning: a task of ${task.serviceName} is on a node ${state}`;
}

function hasLimitedRestarts({ slot, jobIteration, desiredState, status, spec }: TaskRow): boolean {
  if (slot === 0 || jobIteration !== undefined) return false;
  if (desiredState !== "running" || status.state !== "running") return false;
  const { kind, replacement } = getTaskView(spec).restart;
  return kind !== "in-place" && (replacement.condition === "never" || replacement.maxAttempts > 0);
}
