// The proxy's own requests, with which a rollout compares its revisions. They are GETs of a route's
// host and path, and copy nothing from a visitor's request.

import { addAbortListener } from "node:events";
import { request as requestHttp1 } from "node:http";
import { type ClientHttp2Session, connect as connectHttp2 } from "node:http2";
import type { Socket } from "node:net";
import type { Clock } from "../../../../lib/platform/index.ts";
import { appendToGroup } from "../../../../lib/util/collections/maps.ts";
import type { BackendProtocol, IngressRoute } from "../../../../model/workload/index.ts";
import type { IngressOptions, ProxyBackend } from "../proxy/index.ts";
import type { ProbePlan, ProbeRequest } from "../signals/index.ts";
import { rewritePath } from "./paths.ts";
import { connectToTask } from "./task-socket.ts";

const MAX_PROBED_ROUTES = 4;
const PROBE_TIMEOUT_MS = 10_000;
/** Proxies with a longer interval begin at random times, so that they do not all ask at once. */
const MAX_UNSPREAD_INTERVAL_MS = 1_000;

interface ProbeContext extends Pick<IngressOptions, "clock" | "random"> {
  readonly intervalMs: number;
  listBackends(): readonly ProxyBackend[];
  hasCertificate(host: string): boolean;
}

interface Get {
  readonly host: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly protocol: BackendProtocol;
}

/** Plans the probes of routes that share an upstream. Each round asks a random task of a revision. */
export function planProbes(routes: readonly IngressRoute[], context: ProbeContext): ProbePlan {
  const { clock, random, intervalMs, listBackends } = context;
  const open = routes.filter(({ options }) => options?.Closed === undefined);
  const gets = new Map(open.map((route) => [getHost(route) + (route.path || "/"), route]));
  const probed = [...gets].slice(0, MAX_PROBED_ROUTES);
  const listRequests = (): readonly ProbeRequest[] => {
    const byRevision = new Map<number, ProxyBackend[]>();
    for (const backend of listBackends())
      if (backend.revision !== undefined) appendToGroup(byRevision, backend.revision, backend);
    return [...byRevision].flatMap(([revision, backends]) => {
      const task = backends[random.int(backends.length)];
      if (task === undefined) return [];
      const send = async (get: Get, signal: AbortSignal): Promise<number | undefined> => {
        let status = await requestStatus(clock, task, get, signal);
        if (status === 0 && task.fallback && !signal.aborted)
          status = await requestStatus(clock, task.fallback, get, signal);
        return listBackends().some(({ taskId }) => taskId === task.taskId) ? status : undefined;
      };
      return probed.map(([target, route]) => ({
        revision,
        target,
        send: (signal: AbortSignal) => send(buildGet(route, context), signal),
      }));
    });
  };
  const firstDelayMs = intervalMs > MAX_UNSPREAD_INTERVAL_MS ? random.int(intervalMs) : 0;
  return { firstDelayMs, intervalMs, listRequests };
}

/** Returns a host name that the route matches. */
function getHost({ host }: IngressRoute): string {
  return host.replace("*", "www") || "localhost";
}

function buildGet(route: IngressRoute, { hasCertificate }: ProbeContext): Get {
  const host = getHost(route);
  const { path, prefix } = rewritePath(route, escapePath(route.path || "/"));
  const headers = {
    "user-agent": "kvorum-rollout",
    accept: "*/*",
    "x-forwarded-host": host,
    "x-forwarded-proto": hasCertificate(host) ? "https" : "http",
    ...(prefix !== "" && { "x-forwarded-prefix": prefix }),
  };
  return { host, path: escapePath(path), headers, protocol: route.options?.Protocol ?? "http" };
}

function escapePath(path: string): string {
  return path.replace(/[^!-~]+/g, (text) =>
    Buffer.from(text).toString("hex").replace(/../g, "%$&"),
  );
}

/**
 * Returns the status of a task's response, or 0 if none arrives in time. The body is discarded in
 * the background, for as long as the time limit allows.
 */
function requestStatus(
  clock: Clock,
  task: ProxyBackend,
  get: Get,
  signal: AbortSignal,
): Promise<number> {
  return new Promise((resolve) => {
    let session: ClientHttp2Session | undefined;
    // Node can crash if a socket is destroyed before its HTTP/2 session.
    const close = (): void => {
      session?.destroy();
      socket.destroy();
    };
    const socket = connectToTask(clock, task, get.protocol, () => {
      const exchange = { createConnection: () => socket, onStatus: resolve, close };
      if (get.protocol === "h2" || get.protocol === "h2c") session = sendOverHttp2(get, exchange);
      else sendOverHttp1(get, exchange);
    });
    const timeout = clock.after(PROBE_TIMEOUT_MS, close);
    const onAbort = addAbortListener(signal, close);
    socket.once("close", () => {
      timeout[Symbol.dispose]();
      onAbort[Symbol.dispose]();
      resolve(0);
    });
  });
}

interface Exchange {
  readonly createConnection: () => Socket;
  readonly onStatus: (status: number) => void;
  /** Called after the response, or after an error. */
  readonly close: () => void;
}

function sendOverHttp1({ host, path, headers }: Get, exchange: Exchange): void {
  const { createConnection, onStatus, close } = exchange;
  // Like the proxy, this accepts the bare line feeds of CGI scripts. The connection is not reused.
  const options = {
    createConnection,
    path,
    headers: { ...headers, host },
    insecureHTTPParser: true,
  };
  requestHttp1(options, (response) => {
    onStatus(response.statusCode ?? 0);
    response.on("error", close).on("end", close).resume();
  })
    .on("error", close)
    .end();
}

function sendOverHttp2(
  get: Get,
  { createConnection, onStatus, close }: Exchange,
): ClientHttp2Session {
  const { host, path, headers, protocol } = get;
  const session = connectHttp2("http://task", { createConnection }).on("error", close);
  const scheme = protocol === "h2" ? "https" : "http";
  session
    .request({ ...headers, ":scheme": scheme, ":authority": host, ":path": path })
    .on("response", (response) => onStatus(response[":status"] ?? 0))
    .on("error", close)
    .on("close", () => session.destroy())
    .resume();
  return session;
}
