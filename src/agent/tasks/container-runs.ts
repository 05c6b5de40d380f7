import { KvorumError } from "../../lib/util/errors.ts";
import {
  type ContainerSpec,
  getContainerName,
  isSupervised,
  listContainers,
  type TaskLogOptions,
  type TaskRow,
  type TaskStatus,
} from "../../model/index.ts";
import type { RunId } from "./interfaces.ts";

/** Returns a container's spec by name, by default the main one's. Throws `not-found`. */
export function findContainerSpec({ spec }: TaskRow, name: string | undefined): ContainerSpec {
  if (!name) return spec.ContainerSpec ?? {};
  const containers = listContainers(spec);
  const found = containers.find((container) => getContainerName(container) === name);
  if (found !== undefined) return found;
  const names = containers.map(getContainerName).join(", ");
  throw new KvorumError("not-found", `The task has no container ${name}; it has ${names}`);
}

/**
 * Returns the latest or the previous run of a container, or `undefined` for a task that is a single
 * container. Throws `not-found` if there is no such container or previous run.
 */
export function selectRun(
  task: TaskRow,
  { containers }: TaskStatus,
  { container, previous = false }: Pick<TaskLogOptions, "container" | "previous">,
): RunId | undefined {
  const name = getContainerName(findContainerSpec(task, container));
  const { state, restarts = 0, lastExit } = containers?.find((one) => one.name === name) ?? {};
  // While a container waits for its restart, the run that has just ended is also the previous one.
  const isAwaitingRestart = state === "waiting" && lastExit !== undefined;
  const number = previous && !isAwaitingRestart ? restarts - 1 : restarts;
  if (number < 0) throw new KvorumError("not-found", `Container ${name} has no previous run`);
  return isSupervised(task.spec) ? { name, number } : undefined;
}
