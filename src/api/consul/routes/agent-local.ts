import { quoteGoString } from "../../../lib/util/encoding/go-quote.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import type { MaintenanceRequest } from "../../../model/index.ts";
import { parseBool } from "../numbers.ts";
import { rejectNamespaceParam } from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import { emptyResponse, jsonResponse, type RouteResponse } from "../responses/route-response.ts";
import { queryParam, type Route, type RouteContext } from "../route.ts";

/** Describes a kind of local registration: services or checks. */
interface LocalResource {
  readonly kind: "service" | "check";
  /** Returns the entries that match the filter, as JSON. */
  list(context: RouteContext, filter: string, call: HttpApiRequest): string;
  readonly listParameters?: Route["parameters"];
  remove(context: RouteContext, call: HttpApiRequest): Promise<void>;
  readonly removeParameters: Route["parameters"];
  /**
   * Text appended to the route summary. It lists the related objects that are also deregistered.
   */
  readonly summarySuffix: string;
}

/** Creates the list and deregister routes for local services or checks. */
export function createLocalRegistryRoutes({
  kind,
  list,
  listParameters = [],
  remove,
  removeParameters,
  summarySuffix,
}: LocalResource): {
  readonly listRoute: Route;
  readonly deregisterRoute: Route;
} {
  const listRoute: Route = {
    method: "GET",
    path: `/v1/agent/${kind}s`,
    description: `List the ${kind}s of this agent`,
    parameters: [
      queryParam("filter", "text", `A filter expression that ${kind}s must match`),
      ...listParameters,
    ],
    responses: {
      200: `${kind === "service" ? "Services" : "Checks"} by ID`,
      500: "The filter is invalid",
    },
    handle(call, context): RouteResponse {
      rejectNamespaceParam(call);
      return jsonResponse(list(context, call.query.get("filter"), call));
    },
  };
  const deregisterRoute: Route = {
    method: "PUT",
    path: `/v1/agent/${kind}/deregister/*id`,
    description: `Deregister a ${kind}${summarySuffix}`,
    parameters: removeParameters,
    responses: { 200: "The entry was removed, or did not exist" },
    async handle(call, context): Promise<RouteResponse> {
      rejectNamespaceParam(call);
      await remove(context, call);
      await context.agent.local.waitForCatalog();
      return emptyResponse(200);
    },
  };
  return { listRoute, deregisterRoute };
}

/** Uses the request's token unless the definition specifies its own. */
export function applyRequestToken<T extends { readonly token: string }>(
  definition: T,
  call: HttpApiRequest,
): T {
  return definition.token === "" ? { ...definition, token: call.token } : definition;
}

/** Parses a maintenance request. Throws `BadRequestError` with Consul's messages. */
export function parseMaintenanceRequest(call: HttpApiRequest): MaintenanceRequest {
  if (!call.query.has("enable")) throw new BadRequestError("Missing value for enable");
  const raw = call.query.get("enable");
  const enable = parseBool(raw);
  if (typeof enable === "string")
    throw new BadRequestError(`Invalid value for enable: ${quoteGoString(raw)}`);
  return { enable, reason: call.query.get("reason"), token: call.token };
}
