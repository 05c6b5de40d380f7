import type { DockerClient } from "../../lib/docker-client/index.ts";
import { isJsonArray, isJsonObject, type JsonValue, writeJson } from "../../lib/util/json.ts";
import { parseJson, parseSingleJsonValue } from "../../lib/util/json-parse.ts";
import type { EngineResponse } from "../../model/workload/index.ts";
import { createEngineApiResponse } from "./response.ts";

const TASK_LABEL = "com.docker.swarm.task.id";

/**
 * Returns whether the request is `GET /containers/json` with an `is-task` filter. The agent must
 * apply that filter itself, because Docker Engine does not recognize Kvorum's containers as tasks.
 */
export function hasTaskContainerFilter(method: string, path: string, query: string): boolean {
  return method === "GET" && path === "/containers/json" && query.includes("is-task");
}

/** Lists containers filtered by `is-task`. Engine errors are passed through. */
export async function listContainersWithTaskFilter(
  engine: DockerClient,
  query: string,
): Promise<EngineResponse> {
  const params = new URLSearchParams(query);
  const filters = parseSingleJsonValue(params.get("filters") ?? "{}");
  const { "is-task": isTask, ...others } = isJsonObject(filters) ? filters : {};
  params.set("filters", writeJson(others));
  const { status, body } = await engine.call({ method: "GET", path: `/containers/json?${params}` });
  const found = parseJson(body.toString("utf8"));
  if (status !== 200 || !isJsonArray(found)) return createEngineApiResponse(status, found);
  const wanted = new Set(
    (isJsonArray(isTask) ? isTask : Object.keys(isJsonObject(isTask) ? isTask : {})).map((text) =>
      /^(1|t|true)$/i.test(String(text)),
    ),
  );
  return createEngineApiResponse(
    200,
    found.filter((container) => wanted.size === 0 || wanted.has(isTaskContainer(container))),
  );
}

function isTaskContainer(container: JsonValue): boolean {
  const labels = isJsonObject(container) ? container["Labels"] : undefined;
  return isJsonObject(labels) && labels[TASK_LABEL] !== undefined;
}
