import type { IncomingMessage } from "node:http";
import { findHostAccessSetting, type Pod } from "../../model/kubernetes/index.ts";
import { createForbiddenError, StatusError } from "../../model/kubernetes/schema/index.ts";
import type { ResourceClient } from "./client.ts";
import type { KubernetesApiOptions, PodStreamRequest, PodStreamServer } from "./interfaces.ts";
import { POD_STREAM_SUBRESOURCES } from "./resources.ts";
import { createMethodNotAllowedError, type ResourceRoute } from "./route.ts";

export function getPodStreamServer({ podStreams }: KubernetesApiOptions): PodStreamServer {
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
  const name = POD_STREAM_SUBRESOURCES.find((each) => each === subresource);
  if (name === undefined) throw createMethodNotAllowedError();
  const pod = await client.get(target);
  if (pod.kind !== "Pod") throw createMethodNotAllowedError();
  if (name !== "log") await requirePodAccess(client, pod, name);
  return { name, pod, query, message, token: client.token };
}

/** Throws 403 unless the caller may send input to a pod. */
export async function requirePodAccess(
  client: ResourceClient,
  { metadata: { namespace = "", name }, spec }: Pod,
  subresource: string,
): Promise<void> {
  const target = { kind: "Pod", namespace, name } as const;
  const access = findHostAccessSetting(spec) === undefined ? "write" : "host";
  if (!(await client.isAllowed(target, access)))
    throw createForbiddenError(target, `${subresource} requires ${access} access`);
}
