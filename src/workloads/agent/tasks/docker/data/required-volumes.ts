import {
  type DockerClient,
  isVolumeMissing,
  requireExistingVolume,
} from "../../../../../lib/docker-client/index.ts";
import { asJsonObjects, type JsonObject } from "../../../../../lib/util/json.ts";
import {
  formatVolumeReference,
  getVolumeDisplayName,
  getVolumeLocalName,
  isEngineManagedVolume,
  type VolumeRow,
} from "../../../../../model/workload/index.ts";
import { TaskError } from "../../errors.ts";
import { getObjectField } from "../container-state.ts";
import { type ContainerCreateRequest, createContainer } from "../operations.ts";
import { createMissingDataError } from "./volume-grants.ts";

/**
 * Like `createContainer`, but rejects with `TaskError` if a volume with data was deleted after it
 * was checked.
 */
export async function createContainerOnData(
  engine: DockerClient,
  volumes: readonly VolumeRow[] | undefined,
  options: ContainerCreateRequest,
): Promise<boolean> {
  const findRequired = ({ Source }: JsonObject): VolumeRow | undefined =>
    volumes?.find(
      (row) =>
        row.data === "required" && isEngineManagedVolume(row) && getVolumeLocalName(row) === Source,
    );
  const hostConfig = getObjectField(options.body, "HostConfig");
  const mounts = asJsonObjects(hostConfig["Mounts"]);
  const required = mounts.flatMap((mount) => findRequired(mount) ?? []);
  if (required.length === 0) return createContainer(engine, options);
  const Mounts = mounts.map((mount) =>
    findRequired(mount) ? requireExistingVolume(mount) : mount,
  );
  const body = { ...options.body, HostConfig: { ...hostConfig, Mounts } };
  try {
    return await createContainer(engine, { ...options, body });
  } catch (error) {
    if (!(error instanceof TaskError)) throw error;
    for (const row of required)
      if (await isVolumeMissing(engine, getVolumeLocalName(row)))
        throw createMissingDataError(getVolumeDisplayName(row), formatVolumeReference(row));
    throw error;
  }
}
