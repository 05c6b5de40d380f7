import type { CgroupManager, Logger, UserAccount } from "../../../../lib/platform/index.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import { getTaskView } from "../../../../model/workload/index.ts";
import { TaskError } from "../errors.ts";
import { type ExpandedSpec, getContainerSpec } from "../expand-spec.ts";
import type { TaskAssignment } from "../interfaces.ts";
import {
  listSecretAndConfigFiles,
  type SecretOrConfigFile,
  type TaskFileStore,
} from "../task-files.ts";
import { getProcessId } from "./record.ts";

/** Writes a process's secrets and configs to a directory that belongs to its user. */
export async function writeSecretsAndConfigs(
  work: TaskAssignment,
  expansion: ExpandedSpec,
  taskFiles: TaskFileStore,
  user: UserAccount | undefined,
): Promise<void> {
  if (listSecretAndConfigFiles(expansion.spec).length === 0) return;
  const id = getProcessId(work);
  await taskFiles.createDirectory(id, { uid: -1, gid: -1 });
  const unowned = await taskFiles.write(work, expansion, getPayloadPath, id);
  for (const { kind, name, uid, gid } of unowned) {
    // Accept the default UID and GID of 0 even though chown failed. A non-root agent runs the
    // process as its own user, which already owns the file.
    const { fixedOwner } = taskFiles;
    if (![0, fixedOwner?.uid].includes(uid) || ![0, fixedOwner?.gid].includes(gid)) {
      throw new TaskError(
        `only an agent that runs as root can give ${kind} ${name} to ${uid}:${gid}; remove its uid and gid`,
      );
    }
  }
  // Change the directory's owner last, so that the task's user cannot redirect the writes above.
  if (user !== undefined) await taskFiles.createDirectory(id, user);
}

/** Moves a process into its cgroup. Throws if it has resource limits that cannot be applied. */
export async function applyCgroupLimits(
  work: TaskAssignment,
  pid: number,
  { limitedGroups, logger }: { readonly limitedGroups: CgroupManager; readonly logger: Logger },
): Promise<void> {
  const { Limits = getTaskView(work.task.spec).limits, CpuShares } = getContainerSpec(work);
  const { NanoCPUs: cpus, MemoryBytes: memory, Pids: maxPids = 0 } = Limits;
  const id = getProcessId(work);
  const limits = {
    memoryBytes: memory || undefined,
    processors: cpus ? cpus / 1e9 : undefined,
    processes: maxPids > 0 ? maxPids : undefined,
  };
  const warn = (message: string, error: unknown): void =>
    logger.warn(message, { task: work.task.id, error });
  try {
    await limitedGroups.put(id, pid, limits);
  } catch (error) {
    if (cpus || memory || maxPids > 0)
      throw new TaskError(`cannot apply the task's resource limits: ${getErrorMessage(error)}`, {
        cause: error,
      });
    warn("Running a task in the agent's cgroup", error);
  }
  // The CPU weight is not a resource limit, so a failure to apply it is only logged.
  if (CpuShares)
    await limitedGroups
      .put(id, pid, { ...limits, cpuShares: CpuShares })
      .catch((error: unknown) => warn("Cannot apply the CPU weight of a task", error));
}

/**
 * Returns a payload's relative path. Secrets and configs have separate directories, which a target
 * cannot escape.
 */
function getPayloadPath({ kind, target }: SecretOrConfigFile): string {
  const parts = target.split("/").filter((part) => part !== "" && part !== "." && part !== "..");
  return `${kind}s/${parts.join("/")}`;
}
