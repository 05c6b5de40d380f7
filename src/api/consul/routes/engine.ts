import { KvorumError } from "../../../lib/util/errors.ts";
import { type JsonValue, writeJson } from "../../../lib/util/json.ts";
import { ANONYMOUS_SECRET, type EngineRequest, type EngineResponse } from "../../../model/index.ts";
import { type Answer, bytesAnswer, emptyAnswer, jsonAnswer, metaHeaders } from "../answer.ts";
import { decodeBody, jsonBody } from "../body.ts";
import type { Call } from "../call.ts";
import { need } from "../guarded-agent.ts";
import { enginePathOf } from "../privileges.ts";
import { ask, readOptions, writeOptions } from "../reads.ts";
import { asked, NO_BODY, pathPart, type Route, type RouteContext } from "../route.ts";

const ABOUT: Readonly<Record<"GET" | "POST" | "DELETE", string>> = {
  GET: "Read services, tasks, nodes, secrets, configs and networks of the cluster, as Docker's Engine API has them",
  POST: "Create and update them; `swarm/init`, `swarm/join` and `swarm/leave` change this agent's place in a swarm",
  DELETE: "Remove them",
};

/** The cluster's part of Docker's Engine API (1.41), for programs that know the agent by its HTTP address. Statuses and texts are Docker's. */
export const engineRoutes: readonly Route[] = (["GET", "POST", "DELETE"] as const).map((method) => ({
  method,
  path: "/v1/engine/*path" as const,
  about: ABOUT[method],
  parameters: [
    pathPart("path", "As behind the version in Docker's own paths, such as services/create"),
    asked("token", "text", "Token to be judged by"),
    ...(method === "GET"
      ? [
          asked("index", "integer", "Of `services`, `tasks` and `nodes`: answer when one of them has changed since this index, or when `wait` is over"),
          asked("wait", "duration", "How long to hold the answer for `index`; 5m when left out, 10m at most"),
        ]
      : []),
  ],
  body: method === "POST" ? jsonBody("As Docker's Engine API has it") : NO_BODY,
  answers: { 200: "As Docker's Engine API has it; a refusal is an object with `message`", 403: "The caller may not administer the swarm" },
  handle,
}));

/** Lists that a reader can wait on, as on every other read. */
const WAITED: Readonly<Record<string, "Swarm.Services" | "Swarm.Tasks" | "Swarm.Nodes">> = {
  "/services": "Swarm.Services",
  "/tasks": "Swarm.Tasks",
  "/nodes": "Swarm.Nodes",
};

/** What changes the place of the agent itself. */
const PLACE = new Set(["/swarm/init", "/swarm/join", "/swarm/leave"]);

async function handle(call: Call, context: RouteContext): Promise<Answer> {
  const request: EngineRequest = {
    method: call.method,
    path: enginePathOf(call),
    query: /\?(.*)$/s.exec(call.source.url)?.[1] ?? "",
    version: "1.41",
    body: call.body.length === 0 ? undefined : decodeBody(call.body, (value: JsonValue) => value, "invalid JSON: "),
    node: context.agent.swarm?.nodeId ?? "",
    registryAuth: call.header("x-registry-auth"),
    acceptsBytes: true,
  };
  const { swarm } = context.agent;
  const token = swarm?.needsNoToken(request) === true ? call.token : await tokenFor(request, call, context);
  const gone = new AbortController();
  const logs = await swarm?.logs(request, { token, signal: gone.signal });
  if (logs !== undefined && "chunks" in logs) {
    call.onGone(() => gone.abort());
    return bytesAnswer("application/vnd.docker.raw-stream", logs);
  }
  if (logs !== undefined) return shown(logs);
  // These requests restart the agent inside its process, and the client needs their real outcome.
  if (PLACE.has(request.path) || request.path === "/swarm/unlock") call.source.surviveRestart?.();
  const own = swarm?.answer(request, token);
  if (own !== undefined) return shown(await own);
  const waited = call.method === "GET" ? WAITED[request.path] : undefined;
  // the list is read after its index, and may be newer: nobody misses a change
  const headers = waited === undefined ? [] : metaHeaders((await ask(call, context, waited, { indexOnly: true, options: readOptions(call, context) })).meta);
  const response = await context.backend.call("Swarm.Request", { request, options: writeOptions(call, context) });
  return shown((await swarm?.refine?.(request, response)) ?? response, headers);
}

/** The token to ask the cluster with. Throws `permission-denied`. */
async function tokenFor({ method, path }: EngineRequest, { token }: Call, { config, access }: RouteContext): Promise<string> {
  if (!config.accessControl) return token;
  try {
    const may = await access.authorizer(token);
    const isAllowed = may.allowsGlobal("operator", method === "GET" && path !== "/swarm/unlockkey" ? "read" : "write");
    // An agent that is in no cluster has nobody to ask: whoever manages it decides where it belongs.
    need(may, isAllowed || (PLACE.has(path) && may.allows("agent", config.nodeName, "write")));
    return token;
  } catch (error) {
    // Whether this agent is in a cluster, and as what, everybody may know: whoever makes it join one has no token there yet.
    if (method === "GET" && path === "/info" && error instanceof KvorumError && error.code === "permission-denied") return ANONYMOUS_SECRET;
    throw error;
  }
}

function shown({ status, body }: EngineResponse, headers: string[] = []): Answer {
  if (body instanceof Uint8Array) return jsonAnswer(body, headers, status);
  return body === undefined ? emptyAnswer(status) : jsonAnswer(writeJson(body as JsonValue), headers, status);
}
