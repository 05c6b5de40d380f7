import { BadRequestError } from "../../../lib/util/errors.ts";
import type { ServiceInstanceSortKey } from "../../../model/index.ts";
import {
  buildConsistencyHeaders,
  parseLimitParam,
  parseNodeMetaParams,
  parseReadOptions,
  READ_PARAMETERS,
  readListFromBackend,
  rejectNamespaceParam,
  withReadErrorHeaders,
} from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import { respondWithList, selectListRows } from "../responses/list-response.ts";
import { queryParam, type Route } from "../route.ts";
import { translateInstanceAddresses, translateRowsIfRemote } from "../translate-addresses.ts";
import { META } from "./catalog.ts";
import { INSTANCES_FORMAT, parsePassingParam } from "./health.ts";

/**
 * Kvorum extension that lists all service instances in one request. Consul needs one request per
 * service.
 */
export const instanceRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/health/services",
    description: "List the instances of all services with their checks",
    parameters: [
      queryParam(
        "filter",
        "text",
        "A filter expression, with the same selectors as health/service",
      ),
      queryParam("tag", "text", "Only instances that have all of these tags", "repeatable"),
      META,
      queryParam("passing", "boolean", "Only instances whose checks are all passing"),
      queryParam(
        "sort",
        "text",
        "service (default), node or status (worst first). Prefix with - to reverse the order",
      ),
      queryParam("limit", "integer", "Maximum number of instances to return. Defaults to all"),
      queryParam("after", "text", "The X-Kvorum-Next value from the previous page"),
      ...READ_PARAMETERS,
    ],
    responses: {
      200: "A list of instances, each with its node, service and checks",
      400: "A parameter is invalid",
      500: "The filter is invalid",
    },
    handle(call, context) {
      rejectNamespaceParam(call);
      const options = parseReadOptions(call, context);
      const { order, descending } = parseSortOrder(call);
      const request = {
        tags: call.query.all("tag"),
        nodeMeta: parseNodeMetaParams(call),
        onlyPassing: parsePassingParam(call),
        order,
        descending,
        limit: parseLimitParam(call),
        after: call.query.get("after"),
        options,
      };
      return withReadErrorHeaders(async () => {
        const read = await readListFromBackend(call, context, "Health.Instances", request);
        const { value, meta } = read;
        const next = value.next === "" ? [] : ["X-Kvorum-Next", value.next];
        const headers = [
          ...buildConsistencyHeaders(meta, options.consistency),
          "X-Kvorum-Total",
          String(value.total),
          ...next,
        ];
        const format = translateRowsIfRemote(
          context,
          options.datacenter,
          INSTANCES_FORMAT,
          translateInstanceAddresses,
        );
        const instances = selectListRows(read, (page) => page.instances);
        return respondWithList(context, instances, format, headers);
      });
    },
  },
];

function parseSortOrder(call: HttpApiRequest): {
  readonly order: ServiceInstanceSortKey;
  readonly descending: boolean;
} {
  const text = call.query.get("sort");
  const descending = text.startsWith("-");
  const order = descending ? text.slice(1) : text || "service";
  if (order !== "service" && order !== "node" && order !== "status")
    throw new BadRequestError(`Invalid "sort": service, node or status, not "${text}"`);
  return { order, descending };
}
