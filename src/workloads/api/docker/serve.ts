import type { IncomingMessage, ServerResponse } from "node:http";
import { authorizeRecovery } from "../../../api/callers/index.ts";
import type { DockerClient } from "../../../lib/docker-client/index.ts";
import { type AuditRecord, formatAddress, onClientGone } from "../../../lib/platform/index.ts";
import { markActivity } from "../../../lib/util/activity.ts";
import { isOlderApiVersion } from "../../../lib/util/api-version.ts";
import { parseJson, parseSingleJsonValue } from "../../../lib/util/encoding/json-parse.ts";
import {
  asJsonObject,
  isJsonArray,
  isJsonObject,
  type JsonValue,
  writeJson,
} from "../../../lib/util/json.ts";
import { streamResponseBody } from "../../../model/index.ts";
import type { EngineRequest, EngineResponse } from "../../../model/workload/index.ts";
import { waitForIndex } from "./blocking-query.ts";
import { parseJsonBodyInSlices, readRequestBody } from "./body.ts";
import {
  getNotManagerReason,
  handleClusterRequest,
  isClusterPath,
  MEMBERSHIP_ROUTES,
} from "./cluster.ts";
import { isContainerCreateRequest, readBodyAndInjectDnsServers } from "./create-container.ts";
import { toEngineErrorResponse } from "./errors.ts";
import { serveEvents } from "./events/serve.ts";
import {
  authorizeEngineCaller,
  authorizeEventSources,
  authorizeHostAccess,
  closeWhenDenied,
  getEngineCaller,
  restrictEngineAccessByToken,
  restrictEventSourcesByToken,
  withRequestToken,
} from "./host-access.ts";
import { type EngineApiContext, SYSTEM_ROUTES } from "./info.ts";
import type { LocalSwarmStatus } from "./interfaces.ts";
import { ENGINE_PROBE_TIMEOUT_MS } from "./limits.ts";
import { isLogsRequest } from "./logs/path.ts";
import { serveLogs } from "./logs/serve.ts";
import { handleNetworkRequest, isNetworkRequest } from "./networks.ts";
import type { ApiServerInfo, LocalDockerEngine } from "./node-engine.ts";
import { proxyToEngine } from "./proxy.ts";
import {
  buildEngineApiHeaders,
  createEngineApiError,
  createEngineApiResponse,
  sendEngineList,
  sendEngineResponse,
} from "./response.ts";
import { isContainerStartRequest, startContainer } from "./start-container.ts";
import { findAuditedName } from "./swarm/index.ts";
import { type EngineRequestTarget, parseEngineRequestTarget } from "./target.ts";
import { FALLBACK_SERVER_INFO, respondWithoutEngine } from "./without-engine.ts";

const TASK_LABEL = "com.docker.swarm.task.id";

/** Returns whether the agent handles a request itself instead of proxying it to the engine. */
export function isHandledByAgent(method: string, path: string): boolean {
  return (
    isClusterPath(path) ||
    path === "/events" ||
    SYSTEM_ROUTES[`${asGet(method)} ${path}`] !== undefined ||
    isNetworkRequest(asGet(method), path)
  );
}

/**
 * Handles one Engine API request, through the cluster leader or the local engine. Never rejects.
 */
export async function serveEngineRequest(
  api: EngineApiContext,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const context = withRequestToken(api, request);
  const target = parseEngineRequestTarget(request.url ?? "/");
  const method = request.method ?? "GET";
  const info = (await context.engine?.getServerInfo()) ?? FALLBACK_SERVER_INFO;
  const sendOptions = { serverInfo: info, version: target.version };
  const audited: AgentRequest["audited"] = {};
  try {
    await authorizeEngineCaller(context, request);
    markActivity("route", target.path);
    if (target.path === "/_ping")
      response.setHeader("Swarm", formatSwarmStatus(context.port.state()));
    if (isHandledByAgent(method, target.path)) {
      const versionError = checkApiVersion(target, info);
      const result =
        versionError ??
        (await handleInAgent(context, { ...target, serverInfo: info, request, response, audited }));
      markActivity("route", target.path);
      const list = result && streamResponseBody(result);
      const { clock } = context.platform;
      if (list !== undefined) await sendEngineList(response, list, { serverInfo: info, clock });
      else if (result !== undefined)
        sendEngineResponse(
          response,
          result,
          versionError === undefined
            ? sendOptions
            : { ...sendOptions, serverInfo: { ...info, experimental: undefined } },
        );
    } else if (context.engine !== undefined) {
      const result = await handleEngineRequest(context, context.engine, {
        ...target,
        method,
        request,
        response,
      });
      if (result !== undefined) sendEngineResponse(response, result, sendOptions);
    } else if (target.path === "/_ping") sendPing(response);
    else sendEngineResponse(response, respondWithoutEngine(method, target.path), sendOptions);
  } catch (error) {
    context.logger.debug("Request failed", { method, path: target.path, error });
    if (response.headersSent) response.destroy();
    // Ping must succeed without the engine, so that cluster commands still work.
    else if (target.path === "/_ping" && toEngineErrorResponse(error).status !== 403)
      sendPing(response);
    else sendEngineResponse(response, toEngineErrorResponse(error), sendOptions);
  }
  if (asGet(method) !== "GET" || response.statusCode === 403)
    await audit(context, request, {
      ...audited,
      method,
      path: target.path,
      status: response.statusCode,
    });
}

async function audit(
  { platform, port }: EngineApiContext,
  { headers, socket }: IncomingMessage,
  what: Pick<AuditRecord, "method" | "path" | "object" | "status">,
): Promise<void> {
  if (platform.audit === undefined) return;
  const from =
    socket.remoteAddress === undefined
      ? ""
      : formatAddress(socket.remoteAddress, socket.remotePort);
  const caller = (await port.identify?.()) ?? { accessorId: "" };
  platform.audit({
    ...what,
    ...caller,
    from,
    userAgent: headers["user-agent"] ?? "",
    host: headers.host ?? "",
  });
}

/** Handles a request for the local engine. Returns `undefined` if it was proxied. */
async function handleEngineRequest(
  context: EngineApiContext,
  { client, address }: LocalDockerEngine,
  {
    method,
    request,
    response,
    ...target
  }: EngineRequestTarget & {
    readonly method: string;
    readonly request: IncomingMessage;
    readonly response: ServerResponse;
  },
): Promise<EngineResponse | undefined> {
  // Limit the wait for the engine. Clients ping before every command, so a hung engine would
  // otherwise block cluster commands too.
  if (target.path === "/_ping") await client.ping(ENGINE_PROBE_TIMEOUT_MS);
  else {
    const checkAccess = () => authorizeHostAccess(context, method, target.path);
    await checkAccess();
    closeWhenDenied(context, { request, stream: response }, checkAccess);
  }
  if (hasTaskContainerFilter(method, target.path, target.query))
    return listContainersWithTaskFilter(client, target.query);
  if (isContainerStartRequest(method, target.path)) return startContainer(context, client, target);
  await proxyToEngine(
    address,
    request,
    response,
    isContainerCreateRequest(method, target.path)
      ? await readBodyAndInjectDnsServers(client, request)
      : undefined,
  );
  return undefined;
}

interface AgentRequest extends EngineRequestTarget {
  readonly serverInfo: ApiServerInfo;
  /** Receives the name of the affected object. */
  readonly audited: { object?: string | undefined };
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

/** Handles a request in the agent. Returns `undefined` if the response has already been sent. */
async function handleInAgent(
  context: EngineApiContext,
  { request, response, audited, serverInfo: info, ...target }: AgentRequest,
): Promise<EngineResponse | undefined> {
  const { path, query } = target;
  const method = asGet(request.method ?? "GET");
  const version = target.version ?? info.version;
  if (path === "/events") {
    const visible = await restrictEventSourcesByToken(context);
    const checkAccess = () => authorizeEventSources(context, visible);
    closeWhenDenied(context, { request, stream: response }, checkAccess);
    await serveEvents(visible, response, { query, serverInfo: info });
    return undefined;
  }
  if (isNetworkRequest(method, path))
    return handleNetworkRequest(await restrictEngineAccessByToken(context, method, path), {
      method,
      path,
      query,
      version,
      request,
      response,
    });
  if (isLogsRequest(method, path))
    return serveLogs(context, response, { path, query, version, serverInfo: info });
  const systemRoute = SYSTEM_ROUTES[`${method} ${path}`];
  if (systemRoute !== undefined)
    return systemRoute(
      path === "/info" ? await restrictEngineAccessByToken(context, method, path) : context,
      { version, query },
    );
  if (MEMBERSHIP_ROUTES.includes(`${method} ${path}`))
    await context.port
      .checkSwarm?.("membership")
      .catch((error: unknown) => authorizeRecovery(context.port.callers?.(), request, error));
  if (method === "GET" && getNotManagerReason(context.port.state()) === undefined)
    await waitForIndex(context.port, response, { path, query });
  const body = await readRequestBody(request);
  const onGone = (cancel: () => void): void => onClientGone(response, cancel);
  const forward = async (): Promise<EngineResponse> => {
    const forwarded: EngineRequest = {
      method,
      path,
      query,
      version,
      body: await parseJsonBodyInSlices(request, body),
      ...(method === "GET" && { acceptsBytes: true }),
      node: context.port.state().nodeId,
      registryAuth: String(request.headers["x-registry-auth"] ?? ""),
    };
    const send = async (each: EngineRequest) =>
      handleClusterRequest(context.port, each, method === "GET" ? onGone : undefined);
    if (context.platform.audit !== undefined)
      audited.object = await findAuditedName(forwarded, send);
    return send(forwarded);
  };
  if (method === "GET") return forward();
  const [, kind = ""] = path.split("/");
  const caller = getEngineCaller(request);
  return context.writes.run({ caller, kind, bytes: body.length, onCancel: onGone }, forward);
}

/** Returns an error response if the client's API version is unsupported, otherwise `undefined`. */
function checkApiVersion(
  { version }: EngineRequestTarget,
  { version: newest, minVersion }: ApiServerInfo,
): EngineResponse | undefined {
  if (version === undefined) return undefined;
  if (isOlderApiVersion(newest, version))
    return createEngineApiError(
      400,
      `client version ${version} is too new. Maximum supported API version is ${newest}`,
    );
  if (!isOlderApiVersion(version, minVersion)) return undefined;
  return createEngineApiError(
    400,
    `client version ${version} is too old. Minimum supported API version is ${minVersion}, please upgrade your client to a newer version`,
  );
}

/**
 * Returns the value of the `Swarm` header for `/_ping`. The Docker CLI uses this header to decide
 * which commands to list.
 */
function formatSwarmStatus({ state, manager }: LocalSwarmStatus): string {
  return state === "active" ? `active/${manager ? "manager" : "worker"}` : state;
}

/** Responds to `/_ping`, which clients use to negotiate the API version. */
function sendPing(response: ServerResponse): void {
  const headers = {
    ...buildEngineApiHeaders(FALLBACK_SERVER_INFO),
    "Cache-Control": "no-cache, no-store, must-revalidate",
    Pragma: "no-cache",
  };
  response.writeHead(200, {
    ...headers,
    "Content-Type": "text/plain; charset=utf-8",
    "Content-Length": 2,
  });
  response.end("OK");
}

/** Maps `HEAD` to `GET`, since both use the same handler. */
function asGet(method: string): string {
  return method === "HEAD" ? "GET" : method;
}

/**
 * Returns whether the request is `GET /containers/json` with an `is-task` filter. The agent must
 * apply that filter itself, because Docker Engine does not recognize Kvorum's containers as tasks.
 */
function hasTaskContainerFilter(method: string, path: string, query: string): boolean {
  return method === "GET" && path === "/containers/json" && query.includes("is-task");
}

/** Lists containers filtered by `is-task`. Engine errors are passed through. */
async function listContainersWithTaskFilter(
  engine: DockerClient,
  query: string,
): Promise<EngineResponse> {
  const params = new URLSearchParams(query);
  const filters = parseSingleJsonValue(params.get("filters") ?? "{}");
  const { "is-task": isTask, ...others } = asJsonObject(filters);
  params.set("filters", writeJson(others));
  const { status, body } = await engine.call({ method: "GET", path: `/containers/json?${params}` });
  const found = parseJson(body.toString("utf8"));
  if (status !== 200 || !isJsonArray(found)) return createEngineApiResponse(status, found);
  const wanted = new Set(
    (isJsonArray(isTask) ? isTask : Object.keys(asJsonObject(isTask))).map((text) =>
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
