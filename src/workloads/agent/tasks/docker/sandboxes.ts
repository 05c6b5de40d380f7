import { DockerApiError, type DockerClient } from "../../../../lib/docker-client/index.ts";
import type { JsonObject } from "../../../../lib/util/json.ts";
import { LABEL_NODE_ID, LABEL_SANDBOX } from "../labels.ts";
import { getSandboxId, isPooledSandbox } from "./container-state.ts";
import { removeContainer } from "./operations.ts";
import type { ContainerWatcher } from "./watch.ts";

const IMAGE = { repo: "kvorum-sandbox", tag: "1" } as const;

/** Returns the container settings that all sandboxes share. */
export function buildBaseSandboxConfig(nodeId: string): JsonObject {
  return {
    Image: `${IMAGE.repo}:${IMAGE.tag}`,
    Cmd: ["/pause"],
    User: "65534:65534",
    StopSignal: "SIGKILL",
    Labels: { [LABEL_NODE_ID]: nodeId, [LABEL_SANDBOX]: "" },
    HostConfig: { CapDrop: ["ALL"], Init: false, LogConfig: { Type: "none" } },
  };
}

/** Imports the image of sandboxes if the engine lacks it. */
export async function ensureSandboxImage(engine: DockerClient): Promise<void> {
  const path = `/images/${IMAGE.repo}:${IMAGE.tag}/json`;
  if ((await engine.call({ method: "GET", path })).status !== 404) return;
  const architecture = String((await engine.inspect("/info"))["Architecture"]);
  const body = await (await import("./pause-image.ts")).buildPauseImage(architecture);
  if (body === undefined)
    throw new DockerApiError(501, `there is no sandbox image for ${architecture}`);
  await engine.request({
    method: "POST",
    path: `/images/create?${new URLSearchParams({ fromSrc: "-", ...IMAGE })}`,
    body,
  });
}

/** Removes the image of sandboxes, unless a container uses it. */
export async function removeSandboxImage(engine: DockerClient): Promise<void> {
  await engine.call({ method: "DELETE", path: `/images/${IMAGE.repo}:${IMAGE.tag}` });
}

/**
 * Removes the sandboxes that version 0.1 created in advance (`spare_sandboxes`), except those whose
 * network a task still uses. Returns whether any remain.
 */
export async function removePooledSandboxes(
  engine: DockerClient,
  watch: ContainerWatcher,
): Promise<boolean> {
  const containers = await watch.all();
  const live = containers.filter(({ State }) => State !== "exited" && State !== "dead");
  const joined = new Set(live.map(getSandboxId));
  const pooled = containers.filter(isPooledSandbox).map(({ Id }) => String(Id));
  for (const id of pooled) if (!joined.has(id)) await removeContainer(engine, id);
  return pooled.some((id) => joined.has(id));
}
