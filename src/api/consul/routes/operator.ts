import { type JsonValue, writeJson } from "../../../lib/util/json.ts";
import {
  decodeAutopilotConfig,
  type EntryTrace,
  type RaftServerState,
  writeAutopilotConfig,
  writeOperatorHealth,
  writeRaftConfiguration,
} from "../../../model/index.ts";
import { createJsonBodyRule, decodeBody } from "../body.ts";
import { createBadRequestError } from "../errors.ts";
import { parseUint } from "../numbers.ts";
import {
  callBackend,
  parseDurationParamMs,
  parseReadOptions,
  parseWriteOptions,
  READ_PARAMETERS,
  WRITE_PARAMETERS,
} from "../reads.ts";
import { removePeer } from "../remove-peer.ts";
import type { HttpApiRequest } from "../request.ts";
import {
  emptyResponse,
  FALSE_RESPONSE,
  jsonResponse,
  TRUE_RESPONSE,
} from "../responses/route-response.ts";
import { queryParam, type Route } from "../route.ts";

/** Default time that the Raft trace endpoint waits for a write to occur. */
const DEFAULT_TRACE_TIMEOUT_MS = 2_000;

/**
 * Operator routes. Adding a server and transferring leadership are Kvorum extensions, for clusters
 * formed without gossip.
 */
export const operatorRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/operator/raft/configuration",
    description: "List the servers of the cluster",
    parameters: READ_PARAMETERS,
    responses: { 200: "Servers and the index of the configuration" },
    async handle(call, context) {
      const options = parseReadOptions(call, context);
      const configuration = await context.backend.call("Operator.RaftConfiguration", { options });
      return jsonResponse(writeRaftConfiguration(configuration));
    },
  },
  {
    method: "DELETE",
    path: "/v1/operator/raft/peer",
    description: "Remove a server from the cluster",
    parameters: [
      queryParam("id", "text", "The server's ID"),
      queryParam("address", "text", "The server's ip:port"),
      ...WRITE_PARAMETERS,
    ],
    responses: {
      200: "The server was removed",
      400: "Exactly one of id and address is required",
      500: "No such server",
    },
    async handle(call, context) {
      const byId = call.query.has("id");
      const byAddress = call.query.has("address");
      if (!byId && !byAddress)
        throw createBadRequestError(
          "Must specify either ?id with the server's ID or ?address with IP:port of peer to remove",
        );
      if (byId && byAddress)
        throw createBadRequestError("Must specify only one of ?id or ?address");
      await removePeer(context.backend, {
        id: call.query.get("id"),
        address: call.query.get("address"),
        byAddress,
        options: parseWriteOptions(call, context),
      });
      return emptyResponse(200);
    },
  },
  {
    method: "PUT",
    path: "/v1/operator/kvorum/server",
    description: "Add a server by address; it becomes a voter once it has caught up",
    parameters: [
      queryParam("address", "text", "The server's RPC address, as ip:port"),
      ...WRITE_PARAMETERS,
    ],
    responses: {
      200: "The server's ID",
      400: "The address is missing",
      500: "The server is unreachable or cannot be added",
    },
    async handle(call, context) {
      const address = call.query.get("address");
      if (address === "")
        throw createBadRequestError("Must specify ?address with IP:port of the server to add");
      const { id } = await callBackend(call, context, "Operator.RaftAddPeer", { address });
      return jsonResponse(`{"ID":${JSON.stringify(id)}}`);
    },
  },
  {
    method: "PUT",
    path: "/v1/operator/kvorum/verify",
    description: "Compare the servers' data, and have each check and repair its files",
    parameters: WRITE_PARAMETERS,
    responses: {
      200: "The result of each server",
      500: "There is no leader, or a server is too old",
    },
    async handle(call, context) {
      return jsonResponse(JSON.stringify(await callBackend(call, context, "Operator.Verify", {})));
    },
  },
  {
    method: "PUT",
    path: "/v1/operator/kvorum/transfer-leader",
    description: "Transfer leadership to another server",
    parameters: [
      queryParam("id", "text", "The target server's ID. Defaults to the most up-to-date server"),
      ...WRITE_PARAMETERS,
    ],
    responses: { 200: "true", 500: "No server can take over leadership" },
    async handle(call, context) {
      await callBackend(call, context, "Operator.RaftTransferLeader", { id: call.query.get("id") });
      return TRUE_RESPONSE;
    },
  },
  {
    method: "GET",
    path: "/v1/operator/kvorum/raft",
    description: "Query each server for its current Raft state",
    parameters: WRITE_PARAMETERS,
    responses: {
      200: "A list of ID, Node, Address, Voter. Servers that respond also have Role, Term, LastIndex, CommitIndex, AppliedIndex, LastContactMs",
    },
    async handle(call, context) {
      const servers = await callBackend(call, context, "Operator.RaftServers", {});
      return jsonResponse(writeJson(servers.map(toServerJson)));
    },
  },
  {
    method: "GET",
    path: "/v1/operator/kvorum/load",
    description:
      "List the tokens, agents, key prefixes and services with the most calls and watches",
    parameters: WRITE_PARAMETERS,
    responses: {
      200: "Tokens, Agents, Prefixes and Services, with Name, Reads and Writes per second, and Watches; the Unreported servers; Partial if ACLs hide rows",
    },
    async handle(call, context) {
      return jsonResponse(JSON.stringify(await callBackend(call, context, "Operator.Load", {})));
    },
  },
  {
    method: "GET",
    path: "/v1/operator/kvorum/trace",
    description: "Trace the next write through the leader's Raft log",
    parameters: [
      queryParam(
        "wait",
        "duration",
        "Maximum time to wait for a write. Defaults to 2s and is capped at 10s",
      ),
      ...WRITE_PARAMETERS,
    ],
    responses: {
      200: "Index, Term, Bytes, Batch, and the milliseconds until the entry was synced, replicated, committed and applied",
      204: "No write occurred before the timeout",
    },
    async handle(call, context) {
      const waitMs = call.query.has("wait")
        ? parseDurationParamMs(call.query.get("wait"), "Invalid wait time")
        : DEFAULT_TRACE_TIMEOUT_MS;
      const trace = await callBackend(call, context, "Operator.RaftTrace", { waitMs });
      return trace === undefined ? emptyResponse(204) : jsonResponse(writeJson(toTraceJson(trace)));
    },
  },
  {
    method: "GET",
    path: "/v1/operator/autopilot/configuration",
    description: "Read the autopilot configuration",
    parameters: READ_PARAMETERS,
    responses: { 200: "The autopilot configuration" },
    async handle(call, context) {
      const options = parseReadOptions(call, context);
      const config = await context.backend.call("Operator.AutopilotGetConfig", { options });
      return jsonResponse(writeAutopilotConfig(config));
    },
  },
  {
    method: "PUT",
    path: "/v1/operator/autopilot/configuration",
    description: "Replace the autopilot configuration; omitted fields are set to zero",
    parameters: [
      queryParam(
        "cas",
        "integer",
        "Write only if the configuration's ModifyIndex equals this value",
      ),
      ...WRITE_PARAMETERS,
    ],
    body: createJsonBodyRule(
      "CleanupDeadServers, LastContactThreshold, MaxTrailingLogs, MinQuorum, ServerStabilizationTime",
    ),
    responses: {
      200: "true if the configuration was written, otherwise false",
      400: "The request body or cas is invalid",
    },
    async handle(call, context) {
      const config = decodeBody(
        call.body,
        decodeAutopilotConfig,
        "Bad request: Error parsing autopilot config: ",
      );
      const done = await callBackend(call, context, "Operator.AutopilotSetConfig", {
        config,
        cas: parseCasIndex(call),
      });
      return done ? TRUE_RESPONSE : FALSE_RESPONSE;
    },
  },
  {
    method: "GET",
    path: "/v1/operator/autopilot/health",
    description: "Get the health of the servers",
    parameters: READ_PARAMETERS,
    responses: { 200: "All servers are healthy", 429: "At least one server is unhealthy" },
    async handle(call, context) {
      const health = await context.backend.call("Operator.AutopilotHealth", {
        options: parseReadOptions(call, context),
      });
      return jsonResponse(writeOperatorHealth(health), [], health.healthy ? 200 : 429);
    },
  },
];

function parseCasIndex(call: HttpApiRequest): number | undefined {
  if (!call.query.has("cas")) return undefined;
  const index = parseUint(call.query.get("cas"));
  if (typeof index === "string") throw createBadRequestError(`Error parsing cas value: ${index}`);
  return index > BigInt(Number.MAX_SAFE_INTEGER) ? Number.MAX_SAFE_INTEGER : Number(index);
}

function toServerJson({ id, name, address, voter, stats }: RaftServerState): JsonValue {
  return {
    ID: id,
    Node: name,
    Address: address,
    Voter: voter,
    Role: stats?.raft?.role,
    Term: stats?.raft?.term,
    CommitIndex: stats?.raft?.commitIndex,
    AppliedIndex: stats?.raft?.appliedIndex,
    LastIndex: stats?.lastIndex,
    LastContactMs: stats?.lastContactMs,
  };
}

function toTraceJson(trace: EntryTrace): JsonValue {
  const ms = (value: number): number => Math.round(value * 100) / 100;
  return {
    Leader: trace.leader,
    Index: trace.index,
    Term: trace.term,
    Bytes: trace.bytes,
    Batch: trace.batch,
    SyncedMs: trace.syncedMs === undefined ? undefined : ms(trace.syncedMs),
    Followers: trace.followers.map((each) => ({ ID: each.id, Ms: ms(each.ms) })),
    CommittedMs: ms(trace.committedMs),
    AppliedMs: ms(trace.appliedMs),
  };
}
