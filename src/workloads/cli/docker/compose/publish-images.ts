// Gives images that are in no registry the tag under which nodes copy them from each other.

import type { DockerCommandContext } from "../../../../cli/docker/command.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import {
  type ContainerSpec,
  formatDeliveredImage,
  isProcessImage,
  type NamespaceContents,
  parseDeliveredImage,
  type ServiceRow,
} from "../../../../model/workload/index.ts";
import {
  IMAGE_ID_LABEL,
  type ResolvedImage,
  STACK_IMAGE_LABEL,
  type TranslatedProject,
  type TranslatedService,
} from "../../../api/compose/index.ts";
import { LocalDockerClient, type LocalImage } from "./local-engine.ts";

export interface PublishOptions {
  readonly current: NamespaceContents;
  /** The services whose tasks are replaced anyway. An empty list stands for all. */
  readonly forced: readonly string[] | undefined;
  readonly isDryRun: boolean;
}

/** Replaces each resolved image that only the local engine can provide with a delivered image. */
export async function publishImages(
  call: DockerCommandContext,
  workload: TranslatedProject,
  resolved: ReadonlyMap<string, ResolvedImage>,
  options: PublishOptions,
): Promise<ReadonlyMap<string, ResolvedImage>> {
  using engine = new LocalDockerClient(call);
  const images = new Map(resolved);
  const digests = new Map<string, string>();
  for (const translated of workload.services) {
    const { key, spec } = translated;
    const image = resolved.get(key);
    const name = spec.TaskTemplate.ContainerSpec?.Image ?? "";
    const row = options.current.services.find((each) => each.spec.Name === spec.Name);
    const deployed = row?.spec.TaskTemplate.ContainerSpec;
    if (image === undefined || !mayPublish(translated, image, deployed, options)) continue;
    // A service with a registry's image can be deployed without a local engine.
    const local = await engine.findImage(name).catch((error: unknown) => {
      if (image.localId !== undefined) throw error;
      return void crashOnBug(error);
    });
    const current = image.isJustBuilt ? undefined : findDeployedImage(translated, row);
    if (local === undefined) {
      // A dry run builds nothing, so the digest is unknown.
      if (image.localId !== undefined) images.set(key, { reference: name });
      else if (current !== undefined) images.set(key, { reference: current.reference });
      continue;
    }
    const configDigest = digests.get(local.id) ?? (await findConfigDigest(engine, local));
    digests.set(local.id, configDigest);
    const reference = formatDeliveredImage(name, { project: workload.project.name, configDigest });
    const isOutdated =
      current !== undefined && current.reference !== reference && local.updatedAt < current.since;
    if (isOutdated) {
      const warning = `Warning: this machine's image ${name} predates the deployed image of ${key}`;
      // An image without a build section may have been loaded just now, which leaves no date.
      if (image.localId === undefined) call.terminal.error(`${warning}, and replaces it`);
      else {
        call.terminal.error(`${warning}, which remains; to rebuild it, add --build`);
        images.set(key, { reference: current.reference });
        continue;
      }
    }
    if (!options.isDryRun && !local.tags.includes(reference))
      await engine.tagImage(local.id, reference);
    images.set(key, { reference, platforms: await engine.listPlatforms(local) });
  }
  return images;
}

/**
 * Returns the delivered image that a service runs, and the Unix time in milliseconds of its first
 * deployment. Returns `undefined` if the Compose file now names another image.
 */
function findDeployedImage(
  { spec }: TranslatedService,
  row: ServiceRow | undefined,
): { readonly reference: string; readonly since: number } | undefined {
  const reference = row?.spec.TaskTemplate.ContainerSpec?.Image ?? "";
  if (row === undefined || parseDeliveredImage(reference) === undefined) return undefined;
  if (row.spec.Labels[STACK_IMAGE_LABEL] !== spec.Labels[STACK_IMAGE_LABEL]) return undefined;
  // Versions are ordered newest first, and each has the time at which its successor replaced it.
  const first = row.versions.findLastIndex(
    (version) => version.spec.TaskTemplate.ContainerSpec?.Image === reference,
  );
  return { reference, since: row.versions[first + 1]?.at ?? row.createdAt };
}

function mayPublish(
  { key, service }: TranslatedService,
  { reference, localId }: ResolvedImage,
  deployed: ContainerSpec | undefined,
  options: PublishOptions,
): boolean {
  if (reference.includes("@") || isProcessImage(reference)) return false;
  if (localId === undefined && service.pull_policy === "always") return false;
  if (parseDeliveredImage(deployed?.Image ?? "") !== undefined) return true;
  // Switching to a delivery tag replaces the tasks, so wait until they are replaced anyway.
  const isUnchanged =
    deployed?.Image === reference && deployed.Labels?.[IMAGE_ID_LABEL] === localId;
  return isForced(key, options) || !isUnchanged;
}

export function isForced(key: string, { forced }: PublishOptions): boolean {
  return forced?.length === 0 || forced?.includes(key) === true;
}

/** Takes the digest from an earlier delivery tag if possible, because computing it can be slow. */
async function findConfigDigest(engine: LocalDockerClient, image: LocalImage): Promise<string> {
  const [published] = image.tags.flatMap((tag) => parseDeliveredImage(tag) ?? []);
  return published?.configDigest ?? engine.readConfigDigest(image);
}
