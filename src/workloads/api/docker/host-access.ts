import type { IncomingMessage } from "node:http";
import type { Writable } from "node:stream";
import {
  authorizeCaller,
  type PrivilegeLevel,
  watchStreamAccess,
} from "../../../api/callers/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { EventLog } from "./events/log.ts";
import type { EngineApiContext } from "./info.ts";
import { parseEngineRequestTarget } from "./target.ts";

/**
 * The header that carries the ACL token, as in the HTTP API. To make the Docker CLI send this
 * header, set it under `HttpHeaders` in `config.json`.
 */
export const TOKEN_HEADER = "x-consul-token";

/**
 * `GET` endpoints that expose a container's files or terminal. They need write access, because a
 * container can mount any host path.
 */
const CONTAINER_ACCESS_PATHS = /\/containers\/.+\/(archive|export|attach\/ws)$/;

/** Privileges required by specific routes. All other routes require the `engine` privilege. */
const PRIVILEGES: ReadonlyMap<string, PrivilegeLevel> = new Map([
  ["GET /_ping", "client"],
  ["HEAD /_ping", "client"],
  ["GET /version", "client"],
  ["POST /swarm/unlock", "client"],
]);

/** Returns a context that uses the request's token, if it has one, for cluster calls. */
export function withRequestToken(
  context: EngineApiContext,
  { headers }: IncomingMessage,
): EngineApiContext {
  const token = headers[TOKEN_HEADER];
  const { port } = context;
  return typeof token !== "string" || token === "" || port.withToken === undefined
    ? context
    : { ...context, port: port.withToken(token) };
}

/**
 * Rejects with code `permission-denied` unless the client may send this request to the listener.
 */
export async function authorizeEngineCaller(
  { port }: EngineApiContext,
  request: IncomingMessage,
): Promise<void> {
  if (port.callers === undefined) return;
  const route = `${request.method} ${parseEngineRequestTarget(request.url ?? "/").path}`;
  const token = String(request.headers[TOKEN_HEADER] ?? "");
  const privilege = PRIVILEGES.get(route) ?? "engine";
  await authorizeCaller(port.callers(), { request, token, privilege });
}

/**
 * Authorizes a request to the local engine: read-only requests need `host:read`, and all others
 * `host:write`. Rejects with code `permission-denied`.
 */
export async function authorizeHostAccess(
  { port }: Pick<EngineApiContext, "port">,
  method: string,
  path: string,
): Promise<void> {
  await port.checkHost?.(isReadOnly(method, path) ? "read" : "write");
}

/**
 * Returns the context for a request that reads both cluster and Docker Engine data. If the token
 * may not access the engine, the context has no engine, so only cluster data is visible.
 */
export async function restrictEngineAccessByToken(
  context: EngineApiContext,
  method: string,
  path: string,
): Promise<EngineApiContext> {
  if (context.engine === undefined) return context;
  try {
    await authorizeHostAccess(context, method, path);
    return context;
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== "permission-denied") throw error;
    return { ...context, engine: undefined, hidden: error };
  }
}

/**
 * Returns the context for `GET /events`, limited to the event sources that the token may read.
 * Rejects with code `permission-denied` if the token may not read any source.
 */
export async function restrictEventSourcesByToken(
  context: EngineApiContext,
): Promise<EngineApiContext> {
  const visible = await restrictEngineAccessByToken(context, "GET", "/events");
  try {
    await context.port.checkSwarm?.("events");
    return visible;
  } catch (error) {
    if (
      !(error instanceof KvorumError) ||
      error.code !== "permission-denied" ||
      visible.engine === undefined
    )
      throw error;
    return { ...visible, events: new EventLog(context.platform.clock) };
  }
}

/** Rejects with code `permission-denied` if the token has lost a source that `visible` includes. */
export async function authorizeEventSources(
  context: EngineApiContext,
  visible: EngineApiContext,
): Promise<void> {
  if (visible.engine !== undefined) await authorizeHostAccess(context, "GET", "/events");
  if (visible.events === context.events) await context.port.checkSwarm?.("events");
}

/**
 * Closes the connection of a request with a token once `checkAccess` denies it. The checks end when
 * `stream`, which is the response or the hijacked connection, closes.
 */
export function closeWhenDenied(
  { platform }: EngineApiContext,
  { request, stream }: { readonly request: IncomingMessage; readonly stream: Writable },
  checkAccess: () => Promise<void>,
): void {
  if (!request.headers[TOKEN_HEADER] || stream.destroyed) return;
  const watch = watchStreamAccess(platform.clock, checkAccess, () => stream.destroy());
  stream.once("close", () => watch[Symbol.dispose]());
}

/** Returns whether a request is read-only. Matches the decoded path, as the Docker daemon does. */
function isReadOnly(method: string, path: string): boolean {
  if (method !== "GET" && method !== "HEAD") return false;
  try {
    return !CONTAINER_ACCESS_PATHS.test(decodeURIComponent(path));
  } catch {
    return false; // The engine rejects an invalid path anyway.
  }
}

/** Identifies the client in a `FairQueue`. */
export function getEngineCaller({ headers, socket }: IncomingMessage): string {
  return String(headers[TOKEN_HEADER] || (socket.remoteAddress ?? ""));
}
