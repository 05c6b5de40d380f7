// Connects restored volumes to the task runner, even if the node no longer has backup settings.

import type { TaskRow, VolumeRow } from "../../../model/workload/index.ts";
import type { RecoveryGate, RecoveryGateOptions } from "../../agent/backup/index.ts";
import { runInContainerCopy, type TaskRunnerOptions } from "../../agent/tasks/index.ts";

interface RecoveryHooks extends Pick<TaskRunnerOptions, "beforeStart"> {
  /** Takes the volumes of the node's latest assignments. */
  setVolumes(volumes: readonly VolumeRow[]): void;
}

interface RecoveryHookOptions extends Omit<RecoveryGateOptions, "listRecovering" | "volumes"> {
  /** Called once a container may start. */
  readonly onStart: (task: TaskRow) => void;
}

export function createRecoveryHooks(
  options: RecoveryHookOptions,
  transfers: { readonly launcher: RecoveryGateOptions["volumes"] } | undefined,
): RecoveryHooks {
  let recovering: readonly VolumeRow[] = [];
  let gate: RecoveryGate | undefined;
  return {
    setVolumes(volumes) {
      recovering = volumes.filter(
        ({ backup, binding }) => backup?.recovery && binding?.nodeId === options.nodeId,
      );
    },
    async beforeStart({ task, run }, original, signal) {
      const hasMounts = task.volumes ?? task.spec.ContainerSpec?.Mounts;
      if (transfers === undefined || recovering.length === 0 || !hasMounts)
        return options.onStart(task);
      const backup = await import("../../agent/backup/index.ts");
      gate ??= new backup.RecoveryGate({
        ...options,
        volumes: transfers.launcher,
        listRecovering: () => recovering,
      });
      const runHook = (volumeId: string, command: string): Promise<string | undefined> =>
        runInContainerCopy(original, { name: `kvorum-restore-${volumeId}`, command }, signal);
      await gate.admit({ taskId: task.id, container: run?.name, runHook }, signal);
      options.onStart(task);
    },
  };
}
