import type { IncomingMessage } from "node:http";
import { KvorumError } from "../../lib/util/errors.ts";
import { authorizeCaller, type Privilege } from "../callers/index.ts";
import { EventLog } from "./events/log.ts";
import type { EngineApiContext } from "./own.ts";
import { targetOf } from "./target.ts";

/** As on the HTTP API. Docker's command line sends it when `HttpHeaders` in its `config.json` has it. */
export const TOKEN_HEADER = "x-consul-token";

/** Files and terminals of containers, which `GET` opens too. What is mounted into one may be anything of the machine. */
const OPENS_CONTAINERS = /\/containers\/.+\/(archive|export|attach\/ws)$/;

/** The privileges of the routes that do not simply need `engine`. */
const PRIVILEGES: ReadonlyMap<string, readonly Privilege[]> = new Map([
  ["GET /_ping", ["client"]],
  ["HEAD /_ping", ["client"]],
  ["GET /version", ["client"]],
  ["POST /swarm/unlock", ["client"]],
  ["POST /swarm/init", ["engine", "enroll"]],
  ["POST /swarm/join", ["engine", "enroll"]],
]);

/** The context in which a request is answered: the cluster is asked with the request's token, where it has one. */
export function contextOf(context: EngineApiContext, { headers }: IncomingMessage): EngineApiContext {
  const token = headers[TOKEN_HEADER];
  const { port } = context;
  return typeof token !== "string" || token === "" || port.withToken === undefined ? context : { ...context, port: port.withToken(token) };
}

/** Rejects with `permission-denied` unless the client may send this request to the listener. */
export async function checkCaller({ port }: EngineApiContext, request: IncomingMessage): Promise<void> {
  if (port.callers === undefined) return;
  const route = `${request.method} ${targetOf(request.url ?? "/").path}`;
  const token = String(request.headers[TOKEN_HEADER] ?? "");
  for (const privilege of PRIVILEGES.get(route) ?? ["engine"]) await authorizeCaller(port.callers(), { request, token, privilege });
}

/** Refuses what the token may not ask of this node's engine: rule `host`, `read` to look and `write` for all else. Rejects with `permission-denied`. */
export async function checkHost({ port }: Pick<EngineApiContext, "port">, method: string, path: string): Promise<void> {
  await port.checkHost?.(onlyLooks(method, path) ? "read" : "write");
}

/** The context of a request that concerns cluster and engine alike: who may not see the engine's half gets the cluster's, as if this node had no engine. */
export async function withVisibleEngine(context: EngineApiContext, method: string, path: string): Promise<EngineApiContext> {
  if (context.engine === undefined) return context;
  try {
    await checkHost(context, method, path);
    return context;
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== "permission-denied") throw error;
    return { ...context, engine: undefined, hidden: error };
  }
}

/** The context of `GET /events`: it has only the sources that the token may see. Rejects with `permission-denied` when that leaves none. */
export async function withVisibleEvents(context: EngineApiContext): Promise<EngineApiContext> {
  const visible = await withVisibleEngine(context, "GET", "/events");
  try {
    await context.port.checkSwarm?.("events");
    return visible;
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== "permission-denied" || visible.engine === undefined) throw error;
    return { ...visible, events: new EventLog(context.platform.clock) };
  }
}

/** Docker's daemon compares the path as it is decoded. */
function onlyLooks(method: string, path: string): boolean {
  if (method !== "GET" && method !== "HEAD") return false;
  try {
    return !OPENS_CONTAINERS.test(decodeURIComponent(path));
  } catch {
    return false; // the engine refuses it anyway
  }
}
