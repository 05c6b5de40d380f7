import { BadRequestError } from "../../../../lib/util/errors.ts";
import { getMaintenanceCheckId } from "../../../../model/index.ts";
import { callBackend, WRITE_PARAMETERS } from "../../reads.ts";
import { FALSE_RESPONSE, TRUE_RESPONSE } from "../../responses/route-response.ts";
import { pathParam, queryParam, type Route } from "../../route.ts";
import { parseMaintenanceRequest } from "../agent-local.ts";
import { requirePathParam } from "../catalog.ts";

export const maintenanceRoutes: readonly Route[] = [
  {
    method: "PUT",
    path: "/v1/catalog/maintenance/*node",
    description:
      "Start or end the maintenance of any node, or of one of its instances (Kvorum only)",
    parameters: [
      pathParam("node", "The node's name"),
      queryParam("service-id", "text", "The instance's ID. Without it, the whole node"),
      queryParam("enable", "boolean", "Whether to start or to end the maintenance"),
      queryParam("reason", "text", "Shown in the notes of the maintenance check"),
      ...WRITE_PARAMETERS,
    ],
    responses: {
      200: "`true`, or `false` if it was already in that state. The first reason then stays",
      400: "A parameter is missing or invalid",
      404: "The cluster knows no such node or instance",
    },
    async handle(call, context) {
      const node = requirePathParam(call, "node name");
      const serviceId = call.query.get("service-id");
      // An empty value usually comes from a script's unset variable, so it must not mean the node.
      if (serviceId === "" && call.query.has("service-id"))
        throw new BadRequestError("The service-id is empty. Omit it to select the whole node");
      const { enable, reason } = parseMaintenanceRequest(call);
      const id = getMaintenanceCheckId(serviceId);
      call.audit?.add([{ action: enable ? "write" : "delete", type: "check", name: "", id, node }]);
      const request = { node, serviceId, enable, reason };
      const hasChanged = await callBackend(call, context, "Catalog.Maintain", request);
      return hasChanged ? TRUE_RESPONSE : FALSE_RESPONSE;
    },
  },
];
