// Finds the completed jobs, such as migrations, that must run again although their spec is the same.
import { lstat, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { findDeliveredFiles, type NamespaceContents } from "../../../../model/workload/index.ts";
import { isProjectMount, type TranslatedProject } from "../../../api/compose/index.ts";

/** Bounds the time that `up` spends on one mount. A larger mount counts as edited. */
const MAX_SCANNED_FILES = 20_000;

/**
 * Returns the keys of the awaited jobs whose last success predates one of their dependencies, or an
 * edit of the project files that they mount directly. An edit of copied files changes the spec.
 */
export async function listStaleJobs(
  { project, services }: TranslatedProject,
  current: NamespaceContents,
): Promise<string[]> {
  const rows = new Map(current.services.map((row) => [row.spec.Name, row]));
  const planned = new Set(services.map(({ spec }) => spec.Name));
  const stale: string[] = [];
  for (const { key, spec } of services) {
    const isAwaited = services.some(
      ({ service }) => service.depends_on?.[key]?.condition === "service_completed_successfully",
    );
    if (!isAwaited) continue;
    const [lastRun] = current.tasks
      .filter(({ serviceId }) => serviceId === rows.get(spec.Name)?.id)
      .sort((a, b) => b.createIndex - a.createIndex);
    if (lastRun?.status.state !== "complete") continue;
    const hasNewDependency = spec.DependsOn?.some(({ Service }) => {
      const row = rows.get(Service);
      return row === undefined ? planned.has(Service) : row.createIndex > lastRun.createIndex;
    });
    const main = spec.TaskTemplate.ContainerSpec ?? {};
    // Comparing with the end of the run ignores the files that the job wrote.
    const edits = (main.Mounts ?? [])
      .filter((mount) => isProjectMount(project, mount) && !findDeliveredFiles(main, mount))
      .map(({ Source = "" }) => isEditedSince(Source, lastRun.status.at));
    if ((await Promise.all(edits)).includes(true) || hasNewDependency) stale.push(key);
  }
  return stale;
}

/** Reports whether a file or tree has changed after a Unix time. Skips unreadable entries. */
async function isEditedSince(root: string, sinceMs: number): Promise<boolean> {
  const paths = [root];
  for (const path of paths) {
    try {
      const stats = await (path === root ? stat(path) : lstat(path));
      // Unlike the modification time, the change time is not preserved by rsync or tar.
      if (Math.floor(stats.ctimeMs) > sinceMs) return true;
      if (stats.isDirectory()) for (const name of await readdir(path)) paths.push(join(path, name));
    } catch (error) {
      crashOnBug(error);
    }
    if (paths.length > MAX_SCANNED_FILES) return true;
  }
  return false;
}
