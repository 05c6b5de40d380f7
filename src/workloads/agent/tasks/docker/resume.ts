// A task that resumes another one starts from an image of that task's container, so that files
// outside volumes survive a crash, `compose stop` and `compose restart`.

import type { DockerClient, DockerRequest } from "../../../../lib/docker-client/index.ts";
import type { Logger } from "../../../../lib/platform/index.ts";
import { parseJson } from "../../../../lib/util/encoding/json-parse.ts";
import { asJsonObjects, asStrings, isJsonArray } from "../../../../lib/util/json.ts";
import { getContainerName, getTaskView } from "../../../../model/workload/index.ts";
import type { TaskAssignment } from "../interfaces.ts";
import { LABEL_CONTAINER, LABEL_NODE_ID, LABEL_SANDBOX, LABEL_TASK_ID } from "../labels.ts";
import { getObjectField } from "./container-state.ts";
import { wrapDockerErrors } from "./errors.ts";
import { removeContainer } from "./operations.ts";
import type { ContainerWatcher } from "./watch.ts";

const REPOSITORY = "kvorum-resumed";
/**
 * Each resumption adds a layer with another copy of the files that have changed. From this number
 * on, the layers are merged. An engine mounts at most about 125.
 */
const MAX_LAYERS = 32;
/** A commit copies everything that the container has written, and a merge its image too. */
const COPY_TIMEOUT_MS = 600_000;

interface ResumeOptions {
  readonly engine: DockerClient;
  readonly watch: Pick<ContainerWatcher, "all">;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

export function getResumedImageName(taskId: string): string {
  return `${REPOSITORY}:${taskId}`;
}

/**
 * Commits the container of the resumed task and returns the name of the image. Returns `undefined`
 * if the container must start from its own image.
 */
export async function commitResumedContainer(
  { task, run }: TaskAssignment,
  { engine, watch, logger, signal }: ResumeOptions,
): Promise<string | undefined> {
  if (task.resumes === undefined) return undefined;
  if (run !== undefined && run.name !== getContainerName(getTaskView(task.spec).main))
    return undefined;
  const image = getResumedImageName(task.id);
  const existing = await engine.call({ method: "GET", path: `/images/${image}/json`, signal });
  if (existing.status === 200) return image;
  const containers = await watch.all(`${LABEL_TASK_ID}=${task.resumes}`);
  const container = containers.find((one) => {
    const labels = getObjectField(one, "Labels");
    return labels[LABEL_SANDBOX] === undefined && labels[LABEL_CONTAINER] === run?.name;
  });
  if (container === undefined) {
    logger.warn("Cannot keep the files of a container that was removed", { task: task.id });
    return undefined;
  }
  await wrapDockerErrors(() => saveContainer(engine, String(container["Id"]), task.id, signal), {
    prefix: "keeping the files of the stopped container failed: ",
  });
  return image;
}

async function saveContainer(
  engine: DockerClient,
  containerId: string,
  tag: string,
  signal: AbortSignal,
): Promise<void> {
  const post = (path: string, query: Record<string, string>, body?: DockerRequest["body"]) => {
    const target = `${path}?${new URLSearchParams(query)}`;
    return engine.request({
      method: "POST",
      path: target,
      body,
      timeoutMs: COPY_TIMEOUT_MS,
      signal,
    });
  };
  const container = await engine.inspect(`/containers/${containerId}/json`, signal);
  const base = await engine.inspect(`/images/${String(container["Image"])}/json`, signal);
  const layers = getObjectField(base, "RootFS")["Layers"];
  if (!isJsonArray(layers) || layers.length < MAX_LAYERS)
    return void (await post("/commit", { container: containerId, repo: REPOSITORY, tag }));
  // An import has one layer, but no settings. Those are added by a commit, which needs a container.
  const name = `${REPOSITORY}-${tag}`;
  const platform = `${String(base["Os"])}/${String(base["Architecture"])}`;
  const path = `/containers/${containerId}/export`;
  const files = await engine.stream({ method: "GET", path, signal });
  try {
    await post("/images/create", { fromSrc: "-", repo: name, platform }, files);
    await removeContainer(engine, name);
    await post("/containers/create", { name }, { Image: name, Cmd: ["true"] });
    const settings = getObjectField(container, "Config");
    await post("/commit", { container: name, repo: REPOSITORY, tag }, settings);
  } finally {
    files.destroy();
    await removeContainer(engine, name);
    await engine.call({ method: "DELETE", path: `/images/${name}` });
  }
}

/** Lists this node's tasks that have an image. Returns none if the engine refuses to list images. */
export async function listResumedTaskIds(
  engine: DockerClient,
  nodeId: string,
): Promise<readonly string[]> {
  // An image inherits the labels of the committed container.
  const label = `${LABEL_NODE_ID}=${nodeId}`;
  const filters = JSON.stringify({ reference: [REPOSITORY], label: [label] });
  const path = `/images/json?${new URLSearchParams({ filters })}`;
  const { status, body } =
    (await wrapDockerErrors(() => engine.call({ method: "GET", path }))) ?? {};
  const images = status === 200 ? parseJson(String(body)) : [];
  const prefix = getResumedImageName("");
  return asJsonObjects(images)
    .flatMap(({ RepoTags }) => asStrings(RepoTags))
    .filter((tag) => tag.startsWith(prefix))
    .map((tag) => tag.slice(prefix.length));
}

/**
 * Removes a task's image, unless a container still uses it. Its layers remain while a later image
 * builds on them.
 */
export async function removeResumedImage(engine: DockerClient, taskId: string): Promise<void> {
  await engine.call({ method: "DELETE", path: `/images/${getResumedImageName(taskId)}` });
}
