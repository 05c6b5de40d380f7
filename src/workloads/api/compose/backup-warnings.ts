import {
  BACKUP_LABELS,
  BACKUP_MOUNTS_LABEL,
  type ContainerSpec,
  getBindMountLabels,
  listBackupWarnings,
  type VolumeSpec,
} from "../../../model/workload/index.ts";

/** Checks the backup labels of a service's bind mounts, and whether its volumes' hooks can run. */
export function listContainerBackupWarnings(
  { Labels = {}, Mounts = [], Privileged, Init }: ContainerSpec,
  volumes: readonly VolumeSpec[],
): readonly string[] {
  const binds = Mounts.filter(({ Type }) => Type === "bind");
  const targets = binds.filter(({ ReadOnly }) => !ReadOnly).map(({ Target }) => Target);
  const warnings = targets.flatMap((target) =>
    listBackupWarnings("volume", getBindMountLabels(Labels, target)),
  );
  for (const target of Labels[BACKUP_MOUNTS_LABEL]?.split(",") ?? [])
    if (!targets.includes(target.trim()))
      warnings.push(`${BACKUP_MOUNTS_LABEL}: ${target} is not the target of a writable bind mount`);
  if (BACKUP_LABELS.schedule in Labels && targets.length === 0)
    warnings.push(`a service's ${BACKUP_LABELS.schedule} label covers only writable bind mounts`);
  for (const volume of Privileged || binds.length > 0 ? volumes : [])
    for (const label of [BACKUP_LABELS.hook, BACKUP_LABELS.restore])
      if (volume.Labels[label] && volume.Labels[label] !== Labels[label])
        warnings.push(
          `${volume.Name}: the service has host privileges, such as a bind mount, so it runs the hook only if it has the same ${label} label`,
        );
  // PostgreSQL takes the death of any child for a crash, and PID 1 inherits those of a hook.
  const hooks = [{ Labels }, ...volumes].map((one) => one.Labels[BACKUP_LABELS.hook]);
  if (Init === undefined && hooks.some((hook) => hook?.includes("pg_basebackup")))
    warnings.push("a failed pg_basebackup crashes a PostgreSQL that runs as PID 1; set init: true");
  return [...new Set(warnings)];
}
