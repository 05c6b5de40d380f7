import { KvorumError } from "../../../lib/util/errors.ts";
import { decodeOwnToken } from "../../../model/index.ts";
import { emptyAnswer, plainAnswer } from "../answer.ts";
import { decodeBody, jsonBody } from "../body.ts";
import { need } from "../guarded-agent.ts";
import { pathPart, type Route } from "../route.ts";
import { aclRoute } from "./acl/shared.ts";

/** Consul api-docs, agent: update ACL tokens. */
export const agentTokenRoutes: readonly Route[] = [
  aclRoute({
    method: "PUT",
    path: "/v1/agent/token/*name",
    about: "Set one of the agent's own tokens",
    parameters: [pathPart("name", "default, agent, agent_master or replication")],
    body: jsonBody("Token"),
    answers: { 200: "Nothing: it is in use", 400: "The body cannot be read", 404: "The agent has no such token" },
    async handle(call, context) {
      need(context.may, context.may.allows("agent", context.config.nodeName, "write"));
      if (call.body.length === 0) throw new KvorumError("bad-request", "Request decode failed: EOF");
      const token = decodeBody(call.body, decodeOwnToken, "Request decode failed: ");
      try {
        await context.access.setToken(call.name, token);
      } catch (error) {
        if (error instanceof KvorumError && error.code === "not-found") return plainAnswer(404, error.message);
        throw error;
      }
      return emptyAnswer(200);
    },
  }),
];
