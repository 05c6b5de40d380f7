import type { IncomingMessage, ServerResponse } from "node:http";
import { type AuditRecord, formatAddress } from "../../lib/platform/index.ts";
import { messageOf } from "../../lib/util/errors.ts";
import type { EngineResponse } from "../../model/index.ts";
import { apiHeaders, refusal, send } from "./answer.ts";
import { isBefore } from "./api-version.ts";
import { bytesOf, jsonIn } from "./body.ts";
import { askCluster, isOfCluster, MEMBERSHIP_ROUTES, whyNotManager } from "./cluster.ts";
import { isCreate, withResolvers } from "./create-container.ts";
import { serveEvents } from "./events/serve.ts";
import { faultAnswer } from "./faults.ts";
import { checkCaller, checkHost, contextOf, withVisibleEngine, withVisibleEvents } from "./host-access.ts";
import { FACTS_TIMEOUT_MS } from "./limits.ts";
import { isOfLogs, serveLogs } from "./logs/serve.ts";
import { answerNetworks, isOfNetworks } from "./networks.ts";
import type { ApiFacts, NodeEngine } from "./node-engine.ts";
import { type EngineApiContext, OWN } from "./own.ts";
import { pass } from "./pass.ts";
import { isStart, startContainer } from "./start-container.ts";
import { type Target, targetOf } from "./target.ts";
import { asksForTasks, listByTask } from "./task-containers.ts";
import { waitForIndex } from "./waited.ts";
import { OWN_FACTS, withoutEngine } from "./without-engine.ts";

/** Whether the API answers a request itself, with or without an engine. */
export function isAnsweredHere(method: string, path: string): boolean {
  return isOfCluster(path) || path === "/events" || OWN[`${asGet(method)} ${path}`] !== undefined || isOfNetworks(asGet(method), path);
}

/** Answers one request, by the leader of the cluster or by the engine of this node. Never rejects. */
export async function serve(api: EngineApiContext, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const context = contextOf(api, request);
  const target = targetOf(request.url ?? "/");
  const method = request.method ?? "GET";
  const facts = (await context.engine?.facts()) ?? OWN_FACTS;
  const manner = { facts, version: target.version };
  try {
    await checkCaller(context, request);
    if (isAnsweredHere(method, target.path)) {
      const refused = wrongVersion(target, facts);
      const answer = refused ?? (await answered(context, { ...target, facts, request, response }));
      if (answer !== undefined) send(response, answer, refused === undefined ? manner : { ...manner, facts: { ...facts, experimental: undefined } });
    } else if (context.engine !== undefined) {
      const answer = await askEngine(context, context.engine, { ...target, method, request, response });
      if (answer !== undefined) send(response, answer, manner);
    } else if (target.path === "/_ping") sendPing(response);
    else send(response, withoutEngine(method, target.path), manner);
  } catch (error) {
    context.logger.debug("Cannot answer", { method, path: target.path, error: messageOf(error) });
    if (response.headersSent) response.destroy();
    // the cluster can be asked while the engine is away
    else if (target.path === "/_ping" && faultAnswer(error).status !== 403) sendPing(response);
    else send(response, faultAnswer(error), manner);
  }
  if (asGet(method) !== "GET" || response.statusCode === 403) await audit(context, request, { method, path: target.path, status: response.statusCode });
}

async function audit(
  { platform, port }: EngineApiContext,
  { headers, socket }: IncomingMessage,
  what: Pick<AuditRecord, "method" | "path" | "status">,
): Promise<void> {
  if (platform.audit === undefined) return;
  const from = socket.remoteAddress === undefined ? "" : formatAddress(socket.remoteAddress, socket.remotePort);
  const accessorId = (await port.accessorId?.()) ?? "";
  platform.audit({ ...what, accessorId, from, userAgent: headers["user-agent"] ?? "", host: headers.host ?? "" });
}

/** Answers what is about this node alone. `undefined`: the engine has answered itself. */
async function askEngine(
  context: EngineApiContext,
  { client, address }: NodeEngine,
  { method, request, response, ...target }: Target & { readonly method: string; readonly request: IncomingMessage; readonly response: ServerResponse },
): Promise<EngineResponse | undefined> {
  // Clients ping before every command, so a hung engine would block the cluster's commands too.
  if (target.path === "/_ping") await client.ping(FACTS_TIMEOUT_MS);
  else await checkHost(context, method, target.path);
  if (asksForTasks(method, target.path, target.query)) return listByTask(client, target.query);
  if (isStart(method, target.path)) return startContainer(context, client, target);
  await pass(address, request, response, isCreate(method, target.path) ? await withResolvers(client, request) : undefined);
  return undefined;
}

interface Asked extends Target {
  readonly facts: ApiFacts;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

/** `undefined`: the answer has been sent already. */
async function answered(context: EngineApiContext, { request, response, facts, ...target }: Asked): Promise<EngineResponse | undefined> {
  const { path, query } = target;
  const method = asGet(request.method ?? "GET");
  const version = target.version ?? facts.version;
  if (path === "/events") {
    await serveEvents(await withVisibleEvents(context), response, { query, facts });
    return undefined;
  }
  if (isOfNetworks(method, path)) return answerNetworks(await withVisibleEngine(context, method, path), { method, path, query, version, request, response });
  if (isOfLogs(method, path)) return serveLogs(context, response, { path, query, version, facts });
  const own = OWN[`${method} ${path}`];
  if (own !== undefined) return own(path === "/info" ? await withVisibleEngine(context, method, path) : context, { version, query });
  if (MEMBERSHIP_ROUTES.includes(`${method} ${path}`)) await context.port.checkSwarm?.("membership");
  if (method === "GET" && whyNotManager(context.port.state()) === undefined) await waitForIndex(context.port, response, { path, query });
  return askCluster(context.port, {
    method,
    path,
    query,
    version,
    body: jsonIn(await bytesOf(request)),
    ...(method === "GET" && { acceptsBytes: true }),
    node: context.port.state().nodeId,
    registryAuth: String(request.headers["x-registry-auth"] ?? ""),
  });
}

/** The refusal of a version that is not spoken; `undefined`: this one is. */
function wrongVersion({ version }: Target, { version: newest, minVersion }: ApiFacts): EngineResponse | undefined {
  if (version === undefined) return undefined;
  if (isBefore(newest, version)) return refusal(400, `client version ${version} is too new. Maximum supported API version is ${newest}`);
  if (!isBefore(version, minVersion)) return undefined;
  return refusal(400, `client version ${version} is too old. Minimum supported API version is ${minVersion}, please upgrade your client to a newer version`);
}

/** A client asks this first, to learn which version it may speak. */
function sendPing(response: ServerResponse): void {
  const headers = { ...apiHeaders(OWN_FACTS), "Cache-Control": "no-cache, no-store, must-revalidate", Pragma: "no-cache" };
  response.writeHead(200, { ...headers, "Content-Type": "text/plain; charset=utf-8", "Content-Length": 2 });
  response.end("OK");
}

/** Of `HEAD` the answer is that of `GET`, without its body. */
function asGet(method: string): string {
  return method === "HEAD" ? "GET" : method;
}
