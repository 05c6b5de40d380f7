import type { IncomingMessage } from "node:http";
import { findHostAccess } from "../../model/kubernetes/index.ts";
import { forbidden, StatusError } from "../../model/kubernetes/schema/index.ts";
import type { ResourceClient } from "./client.ts";
import type { KubernetesApiOptions, PodStreamRequest, PodStreams } from "./interfaces.ts";
import { POD_STREAMS } from "./resources.ts";
import { methodNotAllowed, type ResourceRoute } from "./route.ts";

export function getPodStreams({ podStreams }: KubernetesApiOptions): PodStreams {
  if (podStreams !== undefined) return podStreams;
  throw new StatusError(501, "NotImplemented", "this server does not serve the streams of pods");
}

/**
 * Authorizes a request for a pod's stream. Reading logs requires read access. All other streams
 * require write access, and also host access if the pod can access the host.
 */
export async function authorizePodStream(
  client: ResourceClient,
  { target, subresource }: ResourceRoute,
  { message, query }: { readonly message: IncomingMessage; readonly query: URLSearchParams },
): Promise<PodStreamRequest> {
  const name = POD_STREAMS.find((each) => each === subresource);
  if (name === undefined) throw methodNotAllowed();
  const pod = await client.get(target);
  if (pod.kind !== "Pod") throw methodNotAllowed();
  const access = findHostAccess(pod.spec) === undefined ? "write" : "host";
  if (name !== "log" && !(await client.isAllowed(target, access)))
    throw forbidden(target, `${name} requires ${access} access`);
  return { name, pod, query, message, token: client.token };
}
