// The `proxy` subresource of pods and Services.
import { once } from "node:events";
import { type IncomingHttpHeaders, type IncomingMessage, request } from "node:http";
import type { Duplex } from "node:stream";
import { pipeline } from "node:stream/promises";
import { connect } from "node:tls";
import type { Context } from "koa";
import { createFrameSocket } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { iterateResources, type ResourceTarget } from "../../../model/index.ts";
import {
  findDeclaredPort,
  listServiceBackends,
  type PodPort,
} from "../../../model/kubernetes/index.ts";
import { createBadRequestError, StatusError } from "../../../model/kubernetes/schema/index.ts";
import { openTaskStream } from "../../../model/workload/index.ts";
import type { ResourceClient } from "./client.ts";
import type { KubernetesApiOptions } from "./interfaces.ts";
import { createPathNotFoundError, decodeSegment } from "./route.ts";
import { requirePodAccess } from "./streams/pod-streams.ts";
import { getTaskRefForPod } from "./streams/requests.ts";

const PROXY_PATH = /^\/api\/v1\/namespaces\/([\w-]+)\/(pods|services)\/([^/]+)\/proxy(\/.*)?$/;
/** `NAME`, `NAME:PORT` or `SCHEME:NAME:PORT`. The port may be empty. */
const DESTINATION = /^(?:(https?):(?=.*:))?([\w.-]+)(?::([\w-]*))?$/;
/** The caller's credentials, and the headers that describe a single connection. */
const PRIVATE_HEADER = /^(authorization|impersonate-.*|proxy-.*|connection|keep-alive|expect|te)$/;

export function isPodProxyPath(path: string): boolean {
  return PROXY_PATH.test(path);
}

/** Forwards a request to a pod through a stream to its task, and streams the response. */
export async function proxyToPod(
  http: Context,
  client: ResourceClient,
  options: KubernetesApiOptions,
): Promise<undefined> {
  const [, namespace = "", plural, destination = "", path = "/"] = PROXY_PATH.exec(http.path) ?? [];
  const [, scheme, name, portName = ""] = DESTINATION.exec(decodeSegment(destination)) ?? [];
  if (name === undefined) throw createBadRequestError("expected [SCHEME:]NAME[:PORT] in the path");
  const target = { kind: plural === "pods" ? "Pod" : "Service", namespace, name } as const;
  const { pod, port, kind = "connect" } = await chooseBackend(client, target, portName, options);
  await requirePodAccess(client, pod, "proxy");
  const streamRequest = { ...getTaskRefForPod(pod), action: { kind, port } } as const;
  let socket: Duplex | undefined;
  try {
    socket = createFrameSocket(await openTaskStream(options.backend, streamRequest, client.token));
    // Kubernetes does not verify the certificates of pods either.
    if (scheme === "https") socket = connect({ socket, rejectUnauthorized: false, ca: [] });
    if (!http.res.destroyed) await forward(http, socket, path + http.search);
  } catch (error) {
    crashOnBug(error);
    throw createUnavailableError(`error trying to reach service: ${getErrorMessage(error)}`);
  } finally {
    socket?.on("error", () => undefined).destroy();
  }
}

async function chooseBackend(
  client: ResourceClient,
  target: ResourceTarget,
  portName: string,
  { getLocalRows, random }: KubernetesApiOptions,
): Promise<PodPort & { readonly kind?: "dial" }> {
  const object = await client.get(target);
  if (object.kind === "Pod") {
    const port = findDeclaredPort(object, portName);
    if (port !== undefined) return { pod: object, port };
    // The proxy must not expose the undeclared ports of the pod's loopback interface.
    if (/^\d*$/.test(portName)) return { pod: object, port: Number(portName || 80), kind: "dial" };
    throw createBadRequestError(`pod "${target.name}" does not declare the port "${portName}"`);
  }
  if (object.kind !== "Service") throw createPathNotFoundError();
  const servicePort = object.spec.ports?.find(({ name = "", port }) =>
    [name, String(port)].includes(portName),
  );
  if (servicePort === undefined)
    throw createUnavailableError(`service "${target.name}" has no port "${portName}"`);
  const pods = iterateResources(getLocalRows(), "Pod", target.namespace);
  const backends = listServiceBackends(object, servicePort, pods);
  const chosen = backends[random.int(Math.max(1, backends.length))];
  if (chosen !== undefined) return chosen;
  throw createUnavailableError(`no endpoints available for service "${target.name}"`);
}

async function forward(http: Context, socket: Duplex, path: string): Promise<void> {
  const { method, req, res } = http;
  const headers = omitPrivateHeaders(req.headers);
  const outgoing = request({ method, path, headers, createConnection: () => socket });
  res.once("close", () => outgoing.destroy());
  req.pipe(outgoing.on("error", () => undefined));
  // Without a listener, Node would close the socket of an unrequested upgrade without an error.
  outgoing.once("upgrade", () => outgoing.emit("error", new Error("the pod switched protocols")));
  const response: IncomingMessage = (await once(outgoing, "response"))[0];
  res.writeHead(
    response.statusCode ?? 502,
    response.statusMessage,
    omitPrivateHeaders(response.headers),
  );
  http.respond = false;
  await pipeline(response, res);
}

function omitPrivateHeaders(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([key]) => !PRIVATE_HEADER.test(key)));
}

function createUnavailableError(message: string): StatusError {
  return new StatusError(503, "ServiceUnavailable", message);
}
