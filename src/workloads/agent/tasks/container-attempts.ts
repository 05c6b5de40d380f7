import { KvorumError } from "../../../lib/util/errors.ts";
import {
  type ContainerSpec,
  getContainerName,
  getTaskView,
  listContainers,
  needsContainerSupervisor,
  type TaskLogOptions,
  type TaskRow,
  type TaskStatus,
} from "../../../model/workload/index.ts";
import type { ContainerAttemptId } from "./interfaces.ts";

/**
 * Returns the spec of the named container, or of the main container if no name is specified. Throws
 * an error with code `not-found` if the container does not exist.
 */
export function findContainerSpec({ spec }: TaskRow, name: string | undefined): ContainerSpec {
  if (!name) return getTaskView(spec).main;
  const containers = listContainers(spec);
  const found = containers.find((container) => getContainerName(container) === name);
  if (found !== undefined) return found;
  const names = containers.map(getContainerName).join(", ");
  throw new KvorumError("not-found", `The task has no container ${name}; it has ${names}`);
}

/**
 * Returns the ID of a container's latest run, or of its previous run if `previous` is set. Returns
 * `undefined` if the task is not supervised. Throws an error with code `not-found` if the container
 * or the previous run does not exist.
 */
export function selectContainerAttempt(
  task: TaskRow,
  { containers }: TaskStatus,
  { container, previous = false }: Pick<TaskLogOptions, "container" | "previous">,
): ContainerAttemptId | undefined {
  const name = getContainerName(findContainerSpec(task, container));
  const { state, restarts = 0, lastExit } = containers?.find((one) => one.name === name) ?? {};
  // While a container is waiting to restart, the run that just ended counts as both the latest run
  // and the previous run.
  const isAwaitingRestart = state === "waiting" && lastExit !== undefined;
  const number = previous && !isAwaitingRestart ? restarts - 1 : restarts;
  if (number < 0) throw new KvorumError("not-found", `Container ${name} has no previous run`);
  return needsContainerSupervisor(task.spec) ? { name, number } : undefined;
}
