import { formatDurationMs } from "../../../lib/util/duration.ts";
import { type JsonObject, writeJson } from "../../../lib/util/json.ts";
import type { CatalogUsage, OperatorHealth } from "../../../model/index.ts";
import {
  callBackend,
  parseReadOptions,
  READ_PARAMETERS,
  readFromBackend,
  WRITE_PARAMETERS,
} from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import {
  buildQueryMetaHeaders,
  jsonResponse,
  type RouteResponse,
} from "../responses/route-response.ts";
import { queryParam, type Route, type RouteContext } from "../route.ts";

/** The operator routes that Consul added after 1.8.7. */
export const operatorStateRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/operator/autopilot/state",
    description: "Show the leader, the voters and the health of each server",
    parameters: READ_PARAMETERS,
    responses: { 200: "The state, even if the cluster is unhealthy" },
    async handle(call, context) {
      const options = parseReadOptions(call, context);
      const health = await context.backend.call("Operator.AutopilotHealth", { options });
      return jsonResponse(writeJson(toAutopilotState(health)));
    },
  },
  {
    method: "GET",
    path: "/v1/operator/usage",
    description: "Count the nodes, services and service instances",
    parameters: [queryParam("global", "presence", "Include all datacenters"), ...READ_PARAMETERS],
    responses: { 200: "The counts by datacenter" },
    handle: readUsage,
  },
  {
    method: "POST",
    path: "/v1/operator/raft/transfer-leader",
    description: "Transfer leadership to another server",
    parameters: [
      queryParam("id", "text", "The target server's ID. Defaults to the most up-to-date server"),
      ...WRITE_PARAMETERS,
    ],
    responses: { 200: "Success", 500: "No server can take over leadership" },
    async handle(call, context) {
      await callBackend(call, context, "Operator.RaftTransferLeader", { id: call.query.get("id") });
      return jsonResponse('{"Success":true}');
    },
  },
];

async function readUsage(call: HttpApiRequest, context: RouteContext): Promise<RouteResponse> {
  const options = parseReadOptions(call, context);
  const local = context.config.datacenter;
  const target = options.datacenter || local;
  const { value, meta } = await readFromBackend(call, context, "Operator.Usage", { options });
  const usage = new Map([[target, toUsage(value)]]);
  const datacenters = call.query.has("global")
    ? await context.backend.call("Catalog.Datacenters", {})
    : [];
  for (const name of datacenters.filter((each) => each !== target)) {
    const other = await readFromBackend(call, context, "Operator.Usage", {
      options: { ...options, datacenter: name === local ? "" : name, minIndex: 0 },
    });
    usage.set(name, toUsage(other.value));
  }
  return jsonResponse(writeJson({ Usage: Object.fromEntries(usage) }), buildQueryMetaHeaders(meta));
}

function toUsage(usage: CatalogUsage): JsonObject {
  return {
    Nodes: usage.nodes,
    Services: usage.services,
    ServiceInstances: usage.instances,
    ConnectServiceInstances: usage.meshInstances,
    BillableServiceInstances: usage.plainInstances,
  };
}

function toAutopilotState({ healthy, failureTolerance, servers }: OperatorHealth): JsonObject {
  return {
    Healthy: healthy,
    FailureTolerance: failureTolerance,
    Leader: servers.find(({ leader }) => leader)?.id ?? "",
    Voters: servers.filter(({ voter }) => voter).map(({ id }) => id),
    Servers: Object.fromEntries(servers.map((server) => [server.id, toServerState(server)])),
  };
}

function toServerState(server: OperatorHealth["servers"][number]): JsonObject {
  const role = server.voter ? "voter" : "non-voter";
  return {
    ID: server.id,
    Name: server.name,
    Address: server.address,
    NodeStatus: server.serfStatus,
    Version: server.version,
    LastContact: formatDurationMs(server.lastContactMs),
    LastTerm: server.lastTerm,
    LastIndex: server.lastIndex,
    Healthy: server.healthy,
    StableSince: server.stableSince,
    Status: server.leader ? "leader" : role,
    NodeType: "voter",
  };
}
