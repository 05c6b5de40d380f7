import type { Engine } from "../../lib/docker-client/index.ts";
import { isJsonArray, isJsonObject, type JsonValue, writeJson } from "../../lib/util/json.ts";
import { parseJson, parseWholeJson } from "../../lib/util/json-parse.ts";
import type { EngineResponse } from "../../model/index.ts";
import { answer } from "./answer.ts";

const TASK_LABEL = "com.docker.swarm.task.id";

/** Whether `GET /containers/json` asks for containers by `is-task`: the engine counts only its own swarm's, so the answer is chosen here. */
export function asksForTasks(method: string, path: string, query: string): boolean {
  return method === "GET" && path === "/containers/json" && query.includes("is-task");
}

/** The containers that are tasks, or those that are none. The engine's refusals pass. */
export async function listByTask(engine: Engine, query: string): Promise<EngineResponse> {
  const asked = new URLSearchParams(query);
  const filters = parseWholeJson(asked.get("filters") ?? "{}");
  const { "is-task": isTask, ...others } = isJsonObject(filters) ? filters : {};
  asked.set("filters", writeJson(others));
  const { status, body } = await engine.call({ method: "GET", path: `/containers/json?${asked}` });
  const found = parseJson(body.toString("utf8"));
  if (status !== 200 || !isJsonArray(found)) return answer(status, found);
  const wanted = new Set((isJsonArray(isTask) ? isTask : Object.keys(isJsonObject(isTask) ? isTask : {})).map((text) => /^(1|t|true)$/i.test(String(text))));
  return answer(
    200,
    found.filter((container) => wanted.size === 0 || wanted.has(isOfTask(container))),
  );
}

function isOfTask(container: JsonValue): boolean {
  const labels = isJsonObject(container) ? container["Labels"] : undefined;
  return isJsonObject(labels) && labels[TASK_LABEL] !== undefined;
}
