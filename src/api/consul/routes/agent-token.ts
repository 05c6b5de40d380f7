import { KvorumError } from "../../../lib/util/errors.ts";
import { decodeAgentToken } from "../../../model/index.ts";
import { requirePermission } from "../agent-acl.ts";
import { createJsonBodyRule, decodeBody } from "../body.ts";
import { emptyResponse, textResponse } from "../responses/route-response.ts";
import { pathParam, type Route } from "../route.ts";
import { createAclRoute } from "./acl/shared.ts";

const NOT_PERSISTED =
  "This token will not survive a restart of the agent. Also put it in the setting acl.tokens, or turn on acl.enable_token_persistence";

export const agentTokenRoutes: readonly Route[] = [
  createAclRoute({
    method: "PUT",
    path: "/v1/agent/token/*name",
    description: "Set one of the agent's own tokens",
    parameters: [
      pathParam(
        "name",
        "default, agent, agent_recovery, replication, dns, external_checks or config_file_service_registration",
      ),
    ],
    body: createJsonBodyRule("Token"),
    responses: {
      200: "The token was updated",
      400: "The request body is invalid",
      404: "The token name is unknown",
    },
    async handle(call, context) {
      const mayWrite = context.authorizer.allows("agent", context.config.nodeName, "write");
      requirePermission(context.authorizer, mayWrite);
      if (call.body.length === 0)
        throw new KvorumError("bad-request", "Request decode failed: EOF");
      const token = decodeBody(call.body, decodeAgentToken, "Request decode failed: ");
      try {
        const { isPersisted } = await context.access.setToken(call.name, token);
        const response = emptyResponse(200);
        return isPersisted
          ? response
          : { ...response, headers: [...response.headers, "X-Kvorum-Warning", NOT_PERSISTED] };
      } catch (error) {
        if (error instanceof KvorumError && error.code === "not-found")
          return textResponse(404, error.message);
        throw error;
      }
    },
  }),
];
