import type { MaybeAsync } from "../../../lib/util/async/maybe-async.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import { memoizeRecurring } from "../../../lib/util/memoize.ts";
import {
  type Check,
  type InstanceWithChecks,
  type ReadOptions,
  type ReadResponse,
  writeCheck,
  writeCheckList,
  writeInstancesWithChecks,
  writeInstanceWithChecks,
} from "../../../model/index.ts";
import { readThroughCache } from "../cached.ts";
import { parseBool } from "../numbers.ts";
import {
  buildConsistencyHeaders,
  parseNodeMetaParams,
  parseReadOptions,
  READ_PARAMETERS,
  readListFromBackend,
  rejectNamespaceParam,
  withReadErrorHeaders,
} from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import { type ListFormat, respondWithList } from "../responses/list-response.ts";
import type { RouteResponse } from "../responses/route-response.ts";
import {
  pathParam,
  queryParam,
  type Route,
  type RouteContext,
  type RouteParameter,
} from "../route.ts";
import {
  FILTER,
  getNearParam,
  META,
  NEAR,
  parseInstancesRequest,
  requirePathParam,
  respondWithInstances,
  SERVICE_INSTANCE_PARAMETERS,
} from "./catalog.ts";

const CHECKS_FORMAT: ListFormat<Check> = {
  writeRow: writeCheck,
  writeWhole: writeCheckList,
  sharesPages: true,
};
export const INSTANCES_FORMAT: ListFormat<InstanceWithChecks> = {
  writeRow: writeInstanceWithChecks,
  writeWhole: writeInstancesWithChecks,
  sharesPages: true,
};
const PASSING_INSTANCES_FORMAT: ListFormat<InstanceWithChecks> = {
  writeRow: (instance) => (allPass(instance) ? writeInstanceWithChecks(instance) : ""),
  writeWhole: (instances) => writeInstancesWithChecks(filterPassing(instances)),
  sharesPages: true,
};

export const healthRoutes: readonly Route[] = [
  createChecksRoute({
    path: "/v1/health/node/*node",
    description: "List the checks of a node",
    parameters: [pathParam("node", "The node's name"), FILTER, ...READ_PARAMETERS],
    missing: "node name",
    read: (node, options, call, context) =>
      readListFromBackend(call, context, "Health.Node", { node, options }),
  }),
  createChecksRoute({
    path: "/v1/health/checks/*service",
    description: "List the checks of a service",
    parameters: [
      pathParam("service", "The service's name"),
      META,
      NEAR,
      FILTER,
      ...READ_PARAMETERS,
    ],
    missing: "service name",
    read: (service, options, call, context) =>
      readListFromBackend(call, context, "Health.Checks", {
        service,
        nodeMeta: parseNodeMetaParams(call),
        near: getNearParam(call, context),
        options,
      }),
  }),
  createChecksRoute({
    path: "/v1/health/state/*state",
    description: "List the checks in a given state",
    parameters: [
      pathParam("state", "passing, warning, critical or any"),
      queryParam(
        "remembered",
        "presence",
        "Also list the maintenance of absent nodes and instances (Kvorum extension)",
      ),
      META,
      NEAR,
      FILTER,
      ...READ_PARAMETERS,
    ],
    missing: "check state",
    read: (state, options, call, context) =>
      readListFromBackend(call, context, "Health.State", {
        state,
        ...(call.query.has("remembered") && { includesAbsent: true }),
        nodeMeta: parseNodeMetaParams(call),
        near: getNearParam(call, context),
        options,
      }),
  }),
  createInstancesRoute(
    "/v1/health/service/*service",
    "List the instances of a service with their checks",
    false,
  ),
  createInstancesRoute(
    "/v1/health/connect/*service",
    "List a service's mesh-capable instances with their checks",
    true,
  ),
];

interface ChecksRoute {
  readonly path: Route["path"];
  readonly description: string;
  readonly parameters: readonly RouteParameter[];
  readonly missing: string;
  readonly read: (
    name: string,
    options: ReadOptions,
    call: HttpApiRequest,
    context: RouteContext,
  ) => MaybeAsync<ReadResponse<readonly Check[]>>;
}

function createChecksRoute({ path, description, parameters, missing, read }: ChecksRoute): Route {
  return {
    method: "GET",
    path,
    description,
    parameters,
    responses: { 200: "A list of checks", 400: "A parameter is invalid" },
    handle(call, context): Promise<RouteResponse> {
      rejectNamespaceParam(call);
      const options = parseReadOptions(call, context);
      const name = requirePathParam(call, missing);
      return withReadErrorHeaders(async () => {
        const checks = await read(name, options, call, context);
        const headers = buildConsistencyHeaders(checks.meta, options.consistency);
        return respondWithList(context, checks, CHECKS_FORMAT, headers);
      });
    },
  };
}

function createInstancesRoute(path: Route["path"], description: string, connect: boolean): Route {
  return {
    method: "GET",
    path,
    description,
    parameters: [
      queryParam(
        "passing",
        "boolean",
        "Only instances whose checks are all passing. Defaults to false, and `?passing` alone means true",
      ),
      ...SERVICE_INSTANCE_PARAMETERS,
    ],
    responses: {
      200: "A list of instances, each with its node, service and checks",
      400: "A parameter is invalid",
    },
    handle(call, context): Promise<RouteResponse> {
      rejectNamespaceParam(call);
      const request = parseInstancesRequest(call, context, connect);
      const format = parsePassingParam(call) ? PASSING_INSTANCES_FORMAT : INSTANCES_FORMAT;
      return respondWithInstances(context, request.options, format, () =>
        readThroughCache(call, context, "Health.ServiceNodes", request),
      );
    },
  };
}

/** Parses the `passing` parameter, which is true if present without a value. */
export function parsePassingParam(call: HttpApiRequest): boolean {
  if (!call.query.has("passing")) return false;
  const text = call.query.get("passing");
  const value = text === "" ? true : parseBool(text);
  if (typeof value === "string") throw new BadRequestError("Invalid value for ?passing");
  return value;
}

/** Caches filtered lists, so that blocking queries woken by the same change share one result. */
const filterPassing = memoizeRecurring(
  (instances: readonly InstanceWithChecks[]): readonly InstanceWithChecks[] =>
    instances.filter(allPass),
);

function allPass(instance: InstanceWithChecks): boolean {
  return instance.checks.every((check) => check.status === "passing");
}
