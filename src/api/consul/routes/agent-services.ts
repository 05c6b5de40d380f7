import { KvorumError } from "../../../lib/util/errors.ts";
import {
  decodeServiceDefinition,
  serviceDefinitionDecoder,
  unwrapConfigDefinition,
  WAIT_JITTER_DIVISOR,
  writeAgentService,
  writeAgentServices,
} from "../../../model/index.ts";
import { createJsonBodyRule, decodeBody } from "../body.ts";
import { parseWaitOptions, rejectNamespaceParam } from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import {
  emptyResponse,
  jsonResponse,
  type RouteResponse,
  textResponse,
} from "../responses/route-response.ts";
import { pathParam, queryParam, type Route, type RouteContext } from "../route.ts";
import {
  applyRequestToken,
  createLocalRegistryRoutes,
  parseMaintenanceRequest,
} from "./agent-local.ts";
import { DECODE_ERROR_PREFIX } from "./catalog.ts";

const ID = pathParam("id", "The instance's ID");

const localRoutes = createLocalRegistryRoutes({
  kind: "service",
  removeParameters: [
    ID,
    queryParam(
      "owner",
      "text",
      "Remove only this owner. The instance stays if it has another owner",
    ),
  ],
  summarySuffix: ", with its checks",
  list: (context, filter) => writeAgentServices(context.agent.local.services(filter)),
  remove: (context, call) =>
    context.agent.local.deregisterService(call.name, call.query.get("owner")),
});

export const agentServiceRoutes: readonly Route[] = [
  localRoutes.listRoute,
  {
    method: "GET",
    path: "/v1/agent/service/*id",
    description: "Read an instance of this agent",
    parameters: [
      ID,
      queryParam(
        "hash",
        "text",
        "Block until the instance's content hash differs from this value or `wait` elapses",
      ),
      queryParam("wait", "duration", "Maximum time to block with `hash`. Defaults to 5m"),
    ],
    responses: { 200: "The instance, with its hash", 404: "The instance does not exist" },
    async handle(call, context) {
      rejectNamespaceParam(call);
      const { maxWaitMs } = parseWaitOptions(call, context);
      const hash = call.query.get("hash");
      if (hash !== "" && context.agent.local.service(call.name)?.hash === hash)
        await waitForServiceChange(call, context, maxWaitMs);
      const found = context.agent.local.service(call.name);
      if (found === undefined) return textResponse(404, `unknown service ID: ${call.name}`);
      return jsonResponse(writeAgentService(found.service, found.hash), [
        "X-Consul-Contenthash",
        found.hash,
      ]);
    },
  },
  {
    method: "PUT",
    path: "/v1/agent/service/register",
    description: "Register an instance and its checks with this agent",
    parameters: [
      queryParam(
        "replace-existing-checks",
        "boolean",
        "Deregister the instance's existing checks that are not in the request body. By default, they stay",
      ),
      queryParam(
        "owner",
        "text",
        "A unique name of the calling process, of up to 128 characters, which becomes an owner of the instance. Needs a TTL check",
      ),
    ],
    body: createJsonBodyRule("The instance", serviceDefinitionDecoder),
    responses: {
      200: "The instance is registered. The catalog has it too, unless the servers are silent or refuse it",
      400: "A field is invalid",
      500: "Script checks are not enabled, or the sidecar is invalid",
    },
    async handle(call, context) {
      rejectNamespaceParam(call);
      const definition = decodeBody(
        call.body,
        (body) => decodeServiceDefinition(unwrapConfigDefinition(body, "service")),
        DECODE_ERROR_PREFIX,
      );
      const { name, id } = definition;
      const node = context.config.nodeName;
      call.audit?.add([{ action: "write", type: "service", name, id: id || name, node }]);
      const replace = call.query.get("replace-existing-checks");
      const replaceExistingChecks =
        call.query.has("replace-existing-checks") && (replace === "" || replace === "true");
      await context.agent.local.registerService(applyRequestToken(definition, call), {
        replaceExistingChecks,
        owner: call.query.get("owner"),
      });
      await context.agent.local.waitForCatalog();
      return emptyResponse(200);
    },
  },
  localRoutes.deregisterRoute,
  {
    method: "PUT",
    path: "/v1/agent/service/maintenance/*id",
    description: "Enable or disable maintenance mode for an instance",
    parameters: [
      ID,
      queryParam(
        "enable",
        "boolean",
        "true to enable maintenance mode, false to disable it",
        "required",
      ),
      queryParam("reason", "text", "A human-readable reason"),
    ],
    responses: {
      200: "Maintenance mode was updated",
      400: "A parameter is invalid",
      404: "The instance does not exist",
    },
    async handle(call, context): Promise<RouteResponse> {
      if (call.rest === "") throw new KvorumError("bad-request", "Missing service ID");
      rejectNamespaceParam(call);
      await context.agent.local.serviceMaintenance(call.name, parseMaintenanceRequest(call));
      await context.agent.local.waitForCatalog();
      return emptyResponse(200);
    },
  },
];

/**
 * Waits until the service changes or is removed, the timeout elapses, or the client disconnects.
 */
function waitForServiceChange(
  call: HttpApiRequest,
  { agent, platform }: RouteContext,
  maxWaitMs: number,
): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      watching[Symbol.dispose]();
      timer[Symbol.dispose]();
      resolve();
    };
    const watching = agent.local.onService(call.name, done);
    const timer = platform.clock.after(
      maxWaitMs + platform.random.int(Math.max(1, Math.trunc(maxWaitMs / WAIT_JITTER_DIVISOR))),
      done,
    );
    call.onGone(done);
  });
}
