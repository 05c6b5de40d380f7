import { type JsonValue, writeJson } from "../../../lib/util/json.ts";
import {
  decodeAutopilotConfig,
  type EntryTrace,
  type RaftServerState,
  writeAutopilotConfig,
  writeOperatorHealth,
  writeRaftConfiguration,
} from "../../../model/index.ts";
import { emptyAnswer, FALSE, jsonAnswer, TRUE } from "../answer.ts";
import { decodeBody, jsonBody } from "../body.ts";
import type { Call } from "../call.ts";
import { badRequest } from "../errors.ts";
import { TRACE_WAIT_MS } from "../limits.ts";
import { parseUint } from "../numbers.ts";
import { durationMs, READ_PARAMETERS, readOptions, WRITE_PARAMETERS, writeOptions } from "../reads.ts";
import { asked, NO_BODY, type Route } from "../route.ts";

/** Consul api-docs, operator. Adding a server and handing leadership over are Kvorum's own, for clusters formed without gossip. */
export const operatorRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/operator/raft/configuration",
    about: "List the servers of the cluster",
    parameters: READ_PARAMETERS,
    body: NO_BODY,
    answers: { 200: "Servers and the index of the configuration" },
    async handle(call, context) {
      return jsonAnswer(writeRaftConfiguration(await context.backend.call("Operator.RaftConfiguration", { options: readOptions(call, context) })));
    },
  },
  {
    method: "DELETE",
    path: "/v1/operator/raft/peer",
    about: "Remove a server from the cluster",
    parameters: [asked("id", "text", "Its id"), asked("address", "text", "Its ip:port"), ...WRITE_PARAMETERS],
    body: NO_BODY,
    answers: { 200: "Nothing", 400: "Neither or both of id and address", 500: "No such server" },
    async handle(call, context) {
      const byId = call.query.has("id");
      const byAddress = call.query.has("address");
      if (!byId && !byAddress) throw badRequest("Must specify either ?id with the server's ID or ?address with IP:port of peer to remove");
      if (byId && byAddress) throw badRequest("Must specify only one of ?id or ?address");
      const options = writeOptions(call, context);
      await context.backend.call("Operator.RaftRemovePeer", { id: call.query.get("id"), address: call.query.get("address"), byAddress, options });
      return emptyAnswer(200);
    },
  },
  {
    method: "PUT",
    path: "/v1/operator/kvorum/server",
    about: "Add the server that listens at an address; it votes when it has caught up",
    parameters: [asked("address", "text", "Its ip:port for server RPC"), ...WRITE_PARAMETERS],
    body: NO_BODY,
    answers: { 200: "Its ID", 400: "No address", 500: "It cannot be asked, or may not be added" },
    async handle(call, context) {
      const address = call.query.get("address");
      if (address === "") throw badRequest("Must specify ?address with IP:port of the server to add");
      const { id } = await context.backend.call("Operator.RaftAddPeer", { address, options: writeOptions(call, context) });
      return jsonAnswer(`{"ID":${JSON.stringify(id)}}`);
    },
  },
  {
    method: "PUT",
    path: "/v1/operator/kvorum/transfer-leader",
    about: "Hand leadership to another server",
    parameters: [asked("id", "text", "Its id; whoever is furthest on when left out"), ...WRITE_PARAMETERS],
    body: NO_BODY,
    answers: { 200: "true", 500: "Nobody can take it" },
    async handle(call, context) {
      await context.backend.call("Operator.RaftTransferLeader", { id: call.query.get("id"), options: writeOptions(call, context) });
      return TRUE;
    },
  },
  {
    method: "GET",
    path: "/v1/operator/kvorum/raft",
    about: "Tell how far each server is: asked of each, now",
    parameters: WRITE_PARAMETERS,
    body: NO_BODY,
    answers: { 200: "A list of ID, Node, Address, Voter; of those that answer also Role, Term, LastIndex, CommitIndex, AppliedIndex, LastContactMs" },
    async handle(call, context) {
      const servers = await context.backend.call("Operator.RaftServers", { options: writeOptions(call, context) });
      return jsonAnswer(writeJson(servers.map(shownServer)));
    },
  },
  {
    method: "GET",
    path: "/v1/operator/kvorum/trace",
    about: "Follow the next write through the log of the leader",
    parameters: [asked("wait", "duration", "How long to wait for one; 2s when left out, 10s at most"), ...WRITE_PARAMETERS],
    body: NO_BODY,
    answers: {
      200: "Index, Term, Bytes, Batch, and after how many milliseconds it was synced, held by others, committed and applied",
      204: "Nothing was written",
    },
    async handle(call, context) {
      const waitMs = call.query.has("wait") ? durationMs(call.query.get("wait"), "Invalid wait time") : TRACE_WAIT_MS;
      const trace = await context.backend.call("Operator.RaftTrace", { waitMs, options: writeOptions(call, context) });
      return trace === undefined ? emptyAnswer(204) : jsonAnswer(writeJson(shownTrace(trace)));
    },
  },
  {
    method: "GET",
    path: "/v1/operator/autopilot/configuration",
    about: "Read autopilot's settings",
    parameters: READ_PARAMETERS,
    body: NO_BODY,
    answers: { 200: "The settings" },
    async handle(call, context) {
      return jsonAnswer(writeAutopilotConfig(await context.backend.call("Operator.AutopilotGetConfig", { options: readOptions(call, context) })));
    },
  },
  {
    method: "PUT",
    path: "/v1/operator/autopilot/configuration",
    about: "Write autopilot's settings; what is left out becomes zero",
    parameters: [asked("cas", "integer", "Only if their ModifyIndex is this"), ...WRITE_PARAMETERS],
    body: jsonBody("CleanupDeadServers, LastContactThreshold, MaxTrailingLogs, MinQuorum, ServerStabilizationTime"),
    answers: { 200: "Whether they were written", 400: "The body or cas cannot be read" },
    async handle(call, context) {
      const config = decodeBody(call.body, decodeAutopilotConfig, "Bad request: Error parsing autopilot config: ");
      const done = await context.backend.call("Operator.AutopilotSetConfig", { config, cas: casOf(call), options: writeOptions(call, context) });
      return done ? TRUE : FALSE;
    },
  },
  {
    method: "GET",
    path: "/v1/operator/autopilot/health",
    about: "How the servers do",
    parameters: READ_PARAMETERS,
    body: NO_BODY,
    answers: { 200: "All are well", 429: "Some are not" },
    async handle(call, context) {
      const health = await context.backend.call("Operator.AutopilotHealth", { options: readOptions(call, context) });
      return jsonAnswer(writeOperatorHealth(health), [], health.healthy ? 200 : 429);
    },
  },
];

function casOf(call: Call): number | undefined {
  if (!call.query.has("cas")) return undefined;
  const index = parseUint(call.query.get("cas"));
  if (typeof index === "string") throw badRequest(`Error parsing cas value: ${index}`);
  return index > BigInt(Number.MAX_SAFE_INTEGER) ? Number.MAX_SAFE_INTEGER : Number(index);
}

function shownServer({ id, name, address, voter, stats }: RaftServerState): JsonValue {
  const base = { ID: id, Node: name, Address: address, Voter: voter };
  if (stats === undefined) return base;
  const { raft, lastIndex, lastContactMs } = stats;
  const progress = raft === undefined ? {} : { Role: raft.role, Term: raft.term, CommitIndex: raft.commitIndex, AppliedIndex: raft.appliedIndex };
  return { ...base, ...progress, LastIndex: lastIndex, ...(lastContactMs === undefined ? {} : { LastContactMs: lastContactMs }) };
}

function shownTrace({ leader, index, term, bytes, batch, syncedMs, followers, committedMs, appliedMs }: EntryTrace): JsonValue {
  const ms = (value: number): number => Math.round(value * 100) / 100;
  return {
    Leader: leader,
    Index: index,
    Term: term,
    Bytes: bytes,
    Batch: batch,
    ...(syncedMs === undefined ? {} : { SyncedMs: ms(syncedMs) }),
    Followers: followers.map((each) => ({ ID: each.id, Ms: ms(each.ms) })),
    CommittedMs: ms(committedMs),
    AppliedMs: ms(appliedMs),
  };
}
