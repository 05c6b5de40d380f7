import {
  decodeCoordinateUpdate,
  type NodeCoordinate,
  writeCoordinates,
  writeDatacenterCoordinates,
  writeNodeCoordinate,
} from "../../../model/index.ts";
import { createJsonBodyRule, decodeBody } from "../body.ts";
import {
  getTargetDatacenter,
  parseReadOptions,
  READ_PARAMETERS,
  readFromBackend,
  readListFromBackend,
  WRITE_PARAMETERS,
  withReadErrorHeaders,
} from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import { respondWithList, selectListRows } from "../responses/list-response.ts";
import { buildQueryMetaHeaders, emptyResponse, jsonResponse } from "../responses/route-response.ts";
import { pathParam, queryParam, type Route } from "../route.ts";
import { DECODE_ERROR_PREFIX } from "./catalog.ts";

const SEGMENT = queryParam(
  "segment",
  "text",
  "Filter by network segment. An empty value selects the default segment",
);

/** Routes for network coordinates. */
export const coordinateRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/coordinate/datacenters",
    description: "List the servers of all datacenters with their coordinates in the WAN pool",
    parameters: [],
    responses: { 200: "The servers of each datacenter" },
    async handle(_call, context) {
      return jsonResponse(
        writeDatacenterCoordinates(await context.backend.call("Coordinate.Datacenters", {})),
      );
    },
  },
  {
    method: "GET",
    path: "/v1/coordinate/nodes",
    description: "List the coordinates of all nodes",
    parameters: [SEGMENT, ...READ_PARAMETERS],
    responses: { 200: "A list of coordinates" },
    handle(call, context) {
      const options = parseReadOptions(call, context);
      return withReadErrorHeaders(async () => {
        const read = await readListFromBackend(call, context, "Coordinate.ListNodes", {
          options,
        });
        return respondWithList(
          context,
          selectListRows(read, (page) => filterBySegment(call, page)),
          { writeRow: writeNodeCoordinate },
          buildQueryMetaHeaders(read.meta),
        );
      });
    },
  },
  {
    method: "GET",
    path: "/v1/coordinate/node/*node",
    description: "Read the coordinates of a node",
    parameters: [pathParam("node", "The node's name"), SEGMENT, ...READ_PARAMETERS],
    responses: {
      200: "The node's coordinates, one per segment",
      404: "The node has no known coordinates",
    },
    handle(call, context) {
      const options = parseReadOptions(call, context);
      return withReadErrorHeaders(async () => {
        const { value, meta } = await readFromBackend(call, context, "Coordinate.Node", {
          node: call.name,
          options,
        });
        // Return the node name exactly as the client spelled it.
        const found = filterBySegment(call, value).map((one) => ({ ...one, node: call.name }));
        return found.length === 0
          ? emptyResponse(404)
          : jsonResponse(writeCoordinates(found), buildQueryMetaHeaders(meta));
      });
    },
  },
  {
    method: "PUT",
    path: "/v1/coordinate/update",
    description: "Update a node's coordinate; the change becomes visible after a few seconds",
    parameters: WRITE_PARAMETERS,
    body: createJsonBodyRule("Node, Segment, Coord"),
    responses: {
      200: "The update was accepted",
      400: "The request body is invalid",
      500: "The coordinate is invalid",
    },
    async handle(call, context) {
      const { datacenter, token, update } = decodeBody(
        call.body,
        decodeCoordinateUpdate,
        DECODE_ERROR_PREFIX,
      );
      call.audit?.attributeTo(token || call.token);
      call.audit?.add([{ action: "write", type: "coordinate", name: update.node }]);
      await context.backend.call("Coordinate.Update", {
        update,
        options: {
          datacenter: getTargetDatacenter(call, context, datacenter),
          token: token || call.token,
        },
      });
      return emptyResponse(200);
    },
  },
];

function filterBySegment(
  call: HttpApiRequest,
  coordinates: readonly NodeCoordinate[],
): readonly NodeCoordinate[] {
  return call.query.has("segment")
    ? coordinates.filter(({ segment }) => segment === call.query.get("segment"))
    : coordinates;
}
