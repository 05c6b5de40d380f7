// Connects restored volumes to the task runner, even if the node no longer has backup settings.

import type { VolumeRow } from "../../../model/workload/index.ts";
import type { RecoveryGate, RecoveryGateOptions } from "../../agent/backup/index.ts";
import { runInContainerCopy, type TaskRunnerOptions } from "../../agent/tasks/index.ts";

interface RecoveryHooks extends Pick<TaskRunnerOptions, "beforeStart"> {
  /** Takes the volumes of the node's latest assignments. */
  setVolumes(volumes: readonly VolumeRow[]): void;
}

export function createRecoveryHooks(
  options: Omit<RecoveryGateOptions, "listRecovering">,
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
      if (recovering.length === 0 || !(task.volumes || task.spec.ContainerSpec?.Mounts)) return;
      const backup = await import("../../agent/backup/index.ts");
      gate ??= new backup.RecoveryGate({ ...options, listRecovering: () => recovering });
      const runHook = (volumeId: string, command: string): Promise<string | undefined> =>
        runInContainerCopy(original, { name: `kvorum-restore-${volumeId}`, command }, signal);
      await gate.admit({ taskId: task.id, container: run?.name, runHook }, signal);
    },
  };
}
