import { runPageSteps } from "../../../lib/platform/index.ts";
import { compareStrings, sortInSteps } from "../../../lib/util/sort-steps.ts";
import {
  type CatalogNodeDetails,
  ServiceSummaries,
  writeNodeDetails,
} from "../../../model/index.ts";
import {
  parseNodeMetaParams,
  parseReadOptions,
  READ_PARAMETERS,
  readListFromBackend,
  rejectNamespaceParam,
  withReadErrorHeaders,
} from "../reads.ts";
import { forEachPage, respondWithList, selectListRows } from "../responses/list-response.ts";
import { buildQueryMetaHeaders, emptyResponse } from "../responses/route-response.ts";
import { pathParam, queryParam, type Route } from "../route.ts";
import { FILTER, requirePathParam } from "./catalog.ts";

/** Routes that Consul's web UI uses. They are not part of its documented API. */
export const internalRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/internal/ui/nodes",
    description: "List the nodes with their services and checks",
    parameters: [
      queryParam("node-meta", "text", "Filter by node metadata, as name:value. Can be repeated"),
      FILTER,
      ...READ_PARAMETERS,
    ],
    responses: { 200: "A list of nodes with services and checks", 500: "The filter is invalid" },
    handle(call, context) {
      const options = parseReadOptions(call, context);
      rejectNamespaceParam(call);
      return withReadErrorHeaders(async () => {
        const read = await readListFromBackend(call, context, "Internal.Nodes", { options });
        const wanted = Object.entries(parseNodeMetaParams(call));
        const matches = ({ node }: CatalogNodeDetails): boolean =>
          wanted.every(([key, value]) => node.meta?.[key] === value);
        // A page that matches entirely keeps its identity, and with it its encodings.
        const nodes = selectListRows(read, (page) =>
          page.every(matches) ? page : page.filter(matches),
        );
        const format = { writeRow: writeNodeDetails, sharesPages: true };
        const headers = buildQueryMetaHeaders(read.meta);
        return respondWithList(context, nodes, format, headers);
      });
    },
  },
  {
    method: "GET",
    path: "/v1/internal/ui/node/*node",
    description: "Read a node with its services and checks",
    parameters: [pathParam("node", "The node's name"), ...READ_PARAMETERS],
    responses: { 200: "The node with services and checks", 404: "No such node" },
    handle(call, context) {
      const options = parseReadOptions(call, context);
      rejectNamespaceParam(call);
      const node = requirePathParam(call, "node name");
      return withReadErrorHeaders(async () => {
        const read = await readListFromBackend(call, context, "Internal.Node", {
          node,
          options,
        });
        if (read.value === undefined) return emptyResponse(404);
        const parts = selectListRows(read, (part) => (part === undefined ? [] : [part]));
        const format = { writeRow: writeNodeDetails, open: "", close: "" };
        return respondWithList(context, parts, format, buildQueryMetaHeaders(read.meta));
      });
    },
  },
  {
    method: "GET",
    path: "/v1/internal/ui/services",
    description: "Summarize each service: instances, check counts by status, and tags",
    parameters: [FILTER, ...READ_PARAMETERS],
    responses: { 200: "A list of services", 500: "The filter is invalid" },
    handle(call, context) {
      rejectNamespaceParam(call);
      const options = parseReadOptions(call, context);
      return withReadErrorHeaders(async () => {
        const read = await readListFromBackend(call, context, "Internal.Services", {
          options,
        });
        const summaries = new ServiceSummaries();
        await forEachPage(context, read, (instances) => summaries.add(instances));
        const sorting = sortInSteps(summaries.names, compareStrings);
        const names = await runPageSteps(context.platform.clock, sorting);
        const headers = buildQueryMetaHeaders(read.meta);
        return respondWithList(context, { value: names }, { writeRow: summaries.write }, headers);
      });
    },
  },
];
