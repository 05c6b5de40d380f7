import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { pipeline } from "node:stream/promises";
import type { Context } from "koa";
import { formatAddress } from "../../../lib/platform/index.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { KubeletEndpoint } from "../../../model/index.ts";
import { StatusError } from "../../../model/kubernetes/schema/index.ts";
import type { ResourceClient } from "./client.ts";
import { NODE_PROXY_TIMEOUT_MS } from "./limits.ts";
import { createMethodNotAllowedError } from "./route.ts";

/** The node's name may have a scheme and a port, which are those of the kubelet in any case. */
const PROXY_PATH = /^\/api\/v1\/nodes\/(?:https:)?([\w.-]+)(?::\d*)?\/proxy(\/[\w./-]*)?$/;

export function isNodeProxyPath(path: string): boolean {
  return PROXY_PATH.test(path);
}

/** Forwards a GET request to a node's kubelet port, and streams the response. */
export async function proxyToNode(http: Context, client: ResourceClient): Promise<undefined> {
  const [, name = "", path = "/"] = PROXY_PATH.exec(http.path) ?? [];
  const endpoint = await client.locateKubelet(name);
  if (http.method !== "GET") throw createMethodNotAllowedError();
  if (endpoint === undefined) {
    const causes = "it does not exist, its agent needs an upgrade, or ports.kubelet is unavailable";
    throw new StatusError(404, "NotFound", `node "${name}" has no kubelet port: ${causes}`);
  }
  const response = await requestKubelet(endpoint, path).catch((error: unknown) => {
    const address = formatAddress(endpoint.address, endpoint.port);
    const message = `cannot reach node "${name}" at ${address}: ${getErrorMessage(error)}`;
    throw new StatusError(503, "ServiceUnavailable", message);
  });
  http.respond = false;
  const type = response.headers["content-type"] ?? "text/plain";
  http.res.writeHead(response.statusCode ?? 502, { "Content-Type": type });
  // A failure destroys the connection, from which the client learns that the body is incomplete.
  await pipeline(response, http.res).catch(() => undefined);
}

function requestKubelet(endpoint: KubeletEndpoint, path: string): Promise<IncomingMessage> {
  const options = {
    host: endpoint.address,
    port: endpoint.port,
    path,
    headers: { authorization: `Bearer ${endpoint.ticket}` },
    // The port's certificate is self-signed, and the ticket is of no use anywhere else.
    rejectUnauthorized: false,
    ca: [],
    signal: AbortSignal.timeout(NODE_PROXY_TIMEOUT_MS),
  };
  return new Promise((resolve, reject) => get(options, resolve).on("error", reject));
}
