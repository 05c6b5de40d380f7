// The engine creates the missing volumes of a new container, and has no option to prevent that.
import { type DockerClient, withFilters } from "../../../lib/docker-client/index.ts";
import { asJsonObjects, type JsonObject } from "../../../lib/util/json.ts";
import {
  formatVolumeReference,
  getVolumeDisplayName,
  getVolumeLocalName,
  isEngineManagedVolume,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import { getObjectField } from "./container-state.ts";
import { wrapDockerErrors } from "./errors.ts";
import { type ContainerCreateRequest, createContainer, removeContainer } from "./operations.ts";
import { createMissingDataError } from "./volume-grants.ts";

/** Names the container for which the engine has created a volume. An existing one gets no label. */
const LABEL_CREATED_FOR = "io.kvorum.volume.created-for";

/**
 * Like `createContainer`, but if a volume with data was deleted after it was checked, removes the
 * container and the empty volume that the engine has put in its place, and rejects with `TaskError`.
 */
export async function createContainerOnData(
  engine: DockerClient,
  volumes: readonly VolumeRow[] | undefined,
  options: ContainerCreateRequest,
): Promise<boolean> {
  const { name, body } = options;
  const findRequired = (localName: unknown): VolumeRow | undefined =>
    volumes?.find(
      (row) =>
        row.data === "required" &&
        isEngineManagedVolume(row) &&
        getVolumeLocalName(row) === localName,
    );
  const hostConfig = getObjectField(body, "HostConfig");
  const mounts = asJsonObjects(hostConfig["Mounts"]);
  if (!mounts.some(({ Source }) => findRequired(Source))) return createContainer(engine, options);
  const Mounts = mounts.map((one) => (findRequired(one["Source"]) ? addLabel(one, name) : one));
  const labelled = { ...options, body: { ...body, HostConfig: { ...hostConfig, Mounts } } };
  const rejectReplacedVolumes = async (): Promise<void> => {
    const replaced = (await listCreatedFor(engine, name)).flatMap((one) => findRequired(one) ?? []);
    const [first] = replaced;
    if (first === undefined) return;
    await removeContainer(engine, name, { keepsVolumes: true });
    for (const row of replaced) {
      const path = `/volumes/${encodeURIComponent(getVolumeLocalName(row))}`;
      await wrapDockerErrors(() => engine.request({ method: "DELETE", path }), {
        ignoredStatuses: [404],
      });
    }
    throw createMissingDataError(getVolumeDisplayName(first), formatVolumeReference(first));
  };
  try {
    return await createContainer(engine, labelled);
  } finally {
    // A failed creation can leave its volumes behind too.
    await rejectReplacedVolumes();
  }
}

function addLabel(mount: JsonObject, container: string): JsonObject {
  const options = getObjectField(mount, "VolumeOptions");
  const Labels = { ...getObjectField(options, "Labels"), [LABEL_CREATED_FOR]: container };
  return { ...mount, VolumeOptions: { ...options, Labels } };
}

async function listCreatedFor(engine: DockerClient, container: string): Promise<readonly string[]> {
  const path = withFilters("/volumes", { label: [`${LABEL_CREATED_FOR}=${container}`] });
  const listed = await wrapDockerErrors(() => engine.object({ method: "GET", path }), {
    ignoredStatuses: [403, 404, 501],
  });
  // These volumes get deleted, so do not rely on a socket proxy to pass the filter on.
  return asJsonObjects(listed?.["Volumes"])
    .filter((volume) => getObjectField(volume, "Labels")[LABEL_CREATED_FOR] === container)
    .map(({ Name }) => String(Name));
}
