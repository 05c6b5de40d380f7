import { parseWriteOptions } from "../../../api/consul/reads.ts";
import type { HttpApiRequest } from "../../../api/consul/request.ts";
import { jsonResponse, type RouteResponse } from "../../../api/consul/responses/route-response.ts";
import { queryParam, type Route, type RouteContext } from "../../../api/consul/route.ts";
import { BadRequestError, KvorumError } from "../../../lib/util/errors.ts";
import { writeJson } from "../../../lib/util/json.ts";

export const kubernetesRoutes: readonly Route[] = [
  {
    method: "PUT",
    path: "/v1/kubernetes/credentials",
    description:
      "Turn on the Kubernetes API, and return this server's address, the CA and a bearer token",
    parameters: [
      queryParam("rotate", "presence", "Replace the administrator's bearer token"),
      queryParam("token", "text", "The ACL token for the request"),
    ],
    responses: {
      200: "An object with `Server`, `CertificateAuthority` and `Token`",
      400: "The agent is not a server, or its `ports.kubernetes` is -1",
      403: "The caller is not allowed to administer the cluster",
    },
    handle: issueCredentials,
  },
];

async function issueCredentials(
  call: HttpApiRequest,
  context: RouteContext,
): Promise<RouteResponse> {
  const listener = context.agent.swarm?.kubernetes;
  if (listener === undefined)
    throw new BadRequestError("Only servers serve the Kubernetes API: run this command on one");
  if (context.callers?.aclsDenyByDefault && call.token === "")
    throw new KvorumError("permission-denied", "Permission denied: an ACL token is required");
  const { token } = await context.backend.call("Kubernetes.Enable", {
    rotate: call.query.has("rotate"),
    options: { ...parseWriteOptions(call, context), datacenter: "" },
  });
  const { server, certificateAuthority } = await listener.open(token);
  return jsonResponse(
    writeJson({
      Server: server,
      CertificateAuthority: certificateAuthority,
      Token: token || call.token,
    }),
  );
}
