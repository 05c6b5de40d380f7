import { type TaskRow, taskName, type VolumeRow } from "../../../model/index.ts";
import type { RunId } from "../interfaces.ts";

/** Returns a container's name. It ends with the task ID, which `findTaskId` relies on. */
export function getDockerName({
  task,
  run,
}: {
  readonly task: TaskRow;
  readonly run?: RunId | undefined;
}): string {
  return run === undefined ? taskName(task) : insertName(task, `${run.name}.${run.number}`);
}

export function getSandboxName(task: TaskRow): string {
  return insertName(task, "sandbox");
}

export function getScratchVolumeName({ id }: TaskRow, volume: string): string {
  return `kvorum-${id}-${volume}`;
}

export function getPersistentVolumeName({ id, spec }: VolumeRow): string {
  return spec.LocalName || `kvorum-${id}`;
}

function insertName(task: TaskRow, name: string): string {
  return `${taskName(task).slice(0, -task.id.length)}${name}.${task.id}`;
}
