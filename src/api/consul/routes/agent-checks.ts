import { BadRequestError } from "../../../lib/util/errors.ts";
import { writeJson } from "../../../lib/util/json.ts";
import {
  checkDefinitionDecoder,
  checkUpdateDecoder,
  decodeCheckDefinition,
  decodeCheckUpdate,
  unwrapConfigDefinition,
  writeAgentChecks,
} from "../../../model/index.ts";
import { createJsonBodyRule, decodeBody } from "../body.ts";
import { rejectNamespaceParam } from "../reads.ts";
import { emptyResponse, jsonResponse, textResponse } from "../responses/route-response.ts";
import { pathParam, queryParam, type Route } from "../route.ts";
import {
  applyRequestToken,
  createLocalRegistryRoutes,
  parseMaintenanceRequest,
} from "./agent-local.ts";
import { DECODE_ERROR_PREFIX } from "./catalog.ts";

const ID = pathParam("id", "The check's ID");
const localRoutes = createLocalRegistryRoutes({
  kind: "check",
  removeParameters: [ID],
  summarySuffix: "",
  listParameters: [
    queryParam(
      "remembered",
      "presence",
      "Also list the maintenance modes of absent instances (Kvorum extension)",
    ),
  ],
  list: (context, filter, { query }) =>
    writeAgentChecks(
      context.agent.local.checks(filter, { includesRemembered: query.has("remembered") }),
      (checkId) => context.agent.local.getCheckTiming(checkId),
    ),
  remove: (context, call) => context.agent.local.deregisterCheck(call.name),
});
const STATUSES = ["passing", "warning", "critical"] as const;

export const agentCheckRoutes: readonly Route[] = [
  localRoutes.listRoute,
  {
    method: "GET",
    path: "/v1/agent/check/transitions/*id",
    description: "List a check's recent status changes, oldest first (Kvorum extension)",
    parameters: [ID],
    responses: {
      200: "The changes",
      404: "The check does not exist",
    },
    handle(call, context) {
      const transitions = context.agent.local.transitions(call.name);
      if (transitions === undefined) return textResponse(404, `unknown check ID: ${call.name}`);
      return jsonResponse(
        writeJson(
          transitions.map(({ at, from, to, output }) => ({
            At: at,
            From: from,
            To: to,
            Output: output,
          })),
        ),
      );
    },
  },
  {
    method: "PUT",
    path: "/v1/agent/check/register",
    description: "Register a node or service check with this agent",
    parameters: [],
    body: createJsonBodyRule("The check", checkDefinitionDecoder),
    responses: {
      200: "The check is registered. The catalog has it too, unless the servers are silent or refuse it",
      400: "A field is invalid",
      500: "`ServiceID` is unknown, or script checks are not enabled",
    },
    async handle(call, context) {
      rejectNamespaceParam(call);
      const input = decodeBody(
        call.body,
        (body) => decodeCheckDefinition(unwrapConfigDefinition(body, "check")),
        DECODE_ERROR_PREFIX,
      );
      const { name, id } = input;
      const node = context.config.nodeName;
      call.audit?.add([{ action: "write", type: "check", name, id: id || name, node }]);
      await context.agent.local.registerCheck(applyRequestToken(input, call));
      await context.agent.local.waitForCatalog();
      return emptyResponse(200);
    },
  },
  localRoutes.deregisterRoute,
  createTtlRoute("/v1/agent/check/pass/*id", "passing"),
  createTtlRoute("/v1/agent/check/warn/*id", "warning"),
  createTtlRoute("/v1/agent/check/fail/*id", "critical"),
  {
    method: "PUT",
    path: "/v1/agent/check/update/*id",
    description: "Set the status and output of a TTL check",
    parameters: [
      ID,
      queryParam(
        "owner",
        "text",
        "Keep this process as an owner of the check's instance for another TTL",
      ),
    ],
    body: createJsonBodyRule("The result", checkUpdateDecoder),
    responses: {
      200: "The check was updated",
      400: "The status is invalid",
      409: "The check was updated, but `owner` must register its service again",
      500: "The check does not exist or is not a TTL check",
    },
    async handle(call, context) {
      rejectNamespaceParam(call);
      // A stray byte in a program's output must not make its check expire.
      const input = decodeBody(call.body, decodeCheckUpdate, DECODE_ERROR_PREFIX, { lossy: true });
      const status = STATUSES.find((known) => known === input.status);
      if (status === undefined)
        throw new BadRequestError(`Invalid check status: '${input.status}'`);
      const owner = call.query.get("owner");
      await context.agent.local.report(call.name, status, input.output, owner, call.token);
      return emptyResponse(200);
    },
  },
  {
    method: "PUT",
    path: "/v1/agent/maintenance",
    description: "Enable or disable maintenance mode for the node",
    parameters: [
      queryParam(
        "enable",
        "boolean",
        "true to enable maintenance mode, false to disable it",
        "required",
      ),
      queryParam("reason", "text", "A human-readable reason"),
    ],
    responses: { 200: "Maintenance mode was updated", 400: "A parameter is invalid" },
    async handle(call, context) {
      await context.agent.local.nodeMaintenance(parseMaintenanceRequest(call));
      await context.agent.local.waitForCatalog();
      return emptyResponse(200);
    },
  },
];

function createTtlRoute(path: Route["path"], status: (typeof STATUSES)[number]): Route {
  return {
    method: "PUT",
    path,
    description: `Mark a TTL check as ${status}`,
    parameters: [ID, queryParam("note", "text", "The check's new output. Defaults to empty")],
    responses: {
      200: "The check was updated",
      500: "The check does not exist or is not a TTL check",
    },
    async handle(call, context) {
      rejectNamespaceParam(call);
      await context.agent.local.report(call.name, status, call.query.get("note"), "", call.token);
      return emptyResponse(200);
    },
  };
}
