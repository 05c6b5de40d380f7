import { formatDurationMs } from "../../../lib/util/duration.ts";
import { type JsonObject, writeJson } from "../../../lib/util/json.ts";
import type { OperatorHealth } from "../../../model/index.ts";
import { READ_PARAMETERS, readOptions, WRITE_PARAMETERS, writeOptions } from "../reads.ts";
import { NO_BODY, queryParam, type Route } from "../route.ts";
import { jsonResponse } from "../route-response.ts";

/** Routes that upgrade automation uses to restart servers one at a time. */
export const operatorStateRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/operator/autopilot/state",
    description: "Show the leader, the voters and the health of each server",
    parameters: READ_PARAMETERS,
    body: NO_BODY,
    responses: { 200: "The state, even if the cluster is unhealthy" },
    async handle(call, context) {
      const options = readOptions(call, context);
      const health = await context.backend.call("Operator.AutopilotHealth", { options });
      return jsonResponse(writeJson(toAutopilotState(health)));
    },
  },
  {
    method: "POST",
    path: "/v1/operator/raft/transfer-leader",
    description: "Transfer leadership to another server",
    parameters: [
      queryParam("id", "text", "The target server's ID. Defaults to the most up-to-date server"),
      ...WRITE_PARAMETERS,
    ],
    body: NO_BODY,
    responses: { 200: "Success", 500: "No server can take over leadership" },
    async handle(call, context) {
      const options = writeOptions(call, context);
      await context.backend.call("Operator.RaftTransferLeader", {
        id: call.query.get("id"),
        options,
      });
      return jsonResponse('{"Success":true}');
    },
  },
];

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
