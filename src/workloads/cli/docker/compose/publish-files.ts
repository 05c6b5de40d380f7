// Hands the project's read-only files to the agent, from which other nodes copy them.

import type { Terminal } from "../../../../cli/command.ts";
import type { DockerCommandContext } from "../../../../cli/docker/command.ts";
import { describeErrorResponse } from "../../../../cli/docker/engine-api.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { getErrorMessage, KvorumError } from "../../../../lib/util/errors.ts";
import {
  type ContainerSpec,
  DELIVERED_FILES_PREFIX,
  findDeliveredFiles,
  type Mount,
  type ServiceRow,
  type ServiceSpec,
  type TaskRow,
  withDeliveredFiles,
} from "../../../../model/workload/index.ts";
import { type FileSet, packFileSet } from "../../../agent/archive/index.ts";
import {
  isProjectMount,
  type ResolvedImage,
  type TranslatedProject,
  type TranslatedService,
} from "../../../api/compose/index.ts";
import { isForced, type PublishOptions } from "./publish-images.ts";

interface FilePublishOptions extends PublishOptions {
  readonly nodeCount: number;
  readonly images: ReadonlyMap<string, ResolvedImage>;
}

/**
 * Marks the mounts of project files that nodes get as copies. A service whose files cannot be
 * copied gets the reason in `pinReason`. A single node keeps its bind mounts, which show each edit.
 */
export async function publishFiles(
  call: DockerCommandContext,
  workload: TranslatedProject,
  options: FilePublishOptions,
): Promise<TranslatedProject> {
  const services: TranslatedService[] = [];
  for (const translated of workload.services) {
    const { key, spec } = translated;
    const { ContainerSpec: main = {}, Placement } = spec.TaskTemplate;
    const mounts = (main.Mounts ?? []).filter((each) => isProjectMount(workload.project, each));
    const row = options.current.services.find((each) => each.spec.Name === spec.Name);
    const deployed = row?.spec.TaskTemplate.ContainerSpec ?? {};
    const hasCopies = listCopiedMounts(deployed).length > 0;
    const staysLocal =
      mounts.length === 0 ||
      (options.nodeCount <= 1 && !hasCopies) ||
      (Placement?.Constraints ?? []).length > 0 ||
      options.images.get(key)?.localId !== undefined;
    if (staysLocal) {
      services.push(translated);
      continue;
    }
    // A service that was deployed with these bind mounts must not restart only to get copies.
    const wasBound = mounts.every(({ Source, Target }) =>
      deployed.Mounts?.some(
        (old) => old.ReadOnly && old.Source === Source && old.Target === Target,
      ),
    );
    const packed = findWriter(workload, mounts) ?? (await packMounts(mounts));
    if (typeof packed === "string") services.push({ ...translated, pinReason: packed });
    else if (!hasCopies && wasBound && !isForced(key, options))
      services.push({
        ...translated,
        pinReason: `to copy the project's files, run up --force-recreate ${key}`,
      });
    else
      services.push({
        ...translated,
        spec: await storeFiles(call, spec, packed, options.isDryRun),
      });
  }
  return { ...workload, services };
}

/**
 * Returns a deployed service's spec with the current contents of its copied mounts, or `undefined`
 * if they are unchanged or not in `directory`. Rejects if they can no longer be copied.
 */
export async function republishFiles(
  call: DockerCommandContext,
  { spec }: ServiceRow,
  directory: string,
): Promise<ServiceSpec | undefined> {
  const main = spec.TaskTemplate.ContainerSpec ?? {};
  const mounts = listCopiedMounts(main).filter((mount) => isProjectMount({ directory }, mount));
  const packed = await packMounts(mounts);
  if (typeof packed === "string")
    throw new KvorumError("bad-request", `${spec.Name}: ${packed}; run kvorum compose up`);
  const edited = selectEdited(main, packed);
  return edited.size === 0 ? undefined : storeFiles(call, spec, edited, false);
}

/**
 * Warns that a command in a task, such as a reload, does not see edits to its copied files. Returns
 * whether there are any. Skips the files of `deployed`, a project whose edits have been deployed.
 */
export async function warnAboutEditedFiles(
  terminal: Terminal,
  { spec }: Pick<TaskRow, "spec">,
  deployed?: { readonly directory: string },
): Promise<boolean> {
  const main = spec.ContainerSpec ?? {};
  const packed = await packMounts(
    listCopiedMounts(main).filter((mount) => !(deployed && isProjectMount(deployed, mount))),
  );
  // The project's directory may be on another machine.
  if (typeof packed === "string") return false;
  const edited = selectEdited(main, packed);
  for (const { Source } of edited.keys())
    terminal.error(`Warning: the task has an earlier copy of ${Source}; run kvorum compose up -d`);
  return edited.size > 0;
}

function selectEdited(
  container: ContainerSpec,
  packed: ReadonlyMap<Mount, FileSet>,
): ReadonlyMap<Mount, FileSet> {
  const isEdited = ([mount, { digest }]: [Mount, FileSet]): boolean =>
    findDeliveredFiles(container, mount) !== DELIVERED_FILES_PREFIX + digest;
  return new Map([...packed].filter(isEdited));
}

function listCopiedMounts(container: ContainerSpec): readonly Mount[] {
  return (container.Mounts ?? []).filter((mount) => findDeliveredFiles(container, mount));
}

/** Names a service that writes to one of the mounts. A copy would never show what it writes. */
function findWriter({ project }: TranslatedProject, mounts: readonly Mount[]): string | undefined {
  const overlaps = (one: string, other: string): boolean =>
    `${one}/`.startsWith(`${other}/`) || `${other}/`.startsWith(`${one}/`);
  for (const { Source = "", ReadOnly } of mounts) {
    if (!ReadOnly)
      return `${Source} is mounted writable, so it counts as data; only read-only mounts are copied`;
    for (const [key, { volumes = [] }] of Object.entries(project.allServices))
      if (
        volumes.some(
          ({ type, source = "", read_only }) =>
            type === "bind" && !read_only && overlaps(source, Source),
        )
      )
        return `${key} can write to ${Source}`;
  }
  return undefined;
}

/** Returns the files of each mount, or the reason why one cannot be copied. */
async function packMounts(mounts: readonly Mount[]): Promise<Map<Mount, FileSet> | string> {
  const packed = new Map<Mount, FileSet>();
  for (const mount of mounts)
    try {
      packed.set(mount, await packFileSet(mount.Source ?? ""));
    } catch (error) {
      crashOnBug(error);
      return `cannot copy ${mount.Source}: ${getErrorMessage(error)}`;
    }
  return packed;
}

/** Uploads the files, and returns the spec that refers to them. */
async function storeFiles(
  { api }: DockerCommandContext,
  spec: ServiceSpec,
  packed: ReadonlyMap<Mount, FileSet>,
  isDryRun: boolean,
): Promise<ServiceSpec> {
  let task = spec.TaskTemplate;
  for (const [mount, { archive, digest }] of packed) {
    task = withDeliveredFiles(task, mount, digest);
    if (isDryRun) continue;
    const path = `/v1/workload/files/${digest}`;
    const response = await api.client.call("PUT", path, { body: archive });
    if (response.status !== 200)
      throw new KvorumError(
        "unavailable",
        `The agent refused ${mount.Source}: ${describeErrorResponse(response)}`,
      );
  }
  return { ...spec, TaskTemplate: task };
}
