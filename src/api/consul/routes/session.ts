import { quoteJson } from "../../../lib/util/json.ts";
import {
  decodeSessionBody,
  type SessionBody,
  type SessionRequest,
  sessionDecoder,
  writeSession,
  writeSessions,
} from "../../../model/index.ts";
import { createJsonBodyRule, decodeBody } from "../body.ts";
import { IDEMPOTENCY_PARAMETERS, parseKeyedWriteOptions } from "../idempotency.ts";
import {
  parseReadOptions,
  parseWriteOptions,
  READ_PARAMETERS,
  readFromBackend,
  readListFromBackend,
  rejectNamespaceParam,
  WRITE_PARAMETERS,
  withReadErrorHeaders,
} from "../reads.ts";
import { respondWithList } from "../responses/list-response.ts";
import {
  buildQueryMetaHeaders,
  jsonResponse,
  TRUE_RESPONSE,
  textResponse,
} from "../responses/route-response.ts";
import { pathParam, queryParam, type Route } from "../route.ts";
import { requirePathParam } from "./catalog.ts";

const SESSION = pathParam("session", "The session's ID");
const LEASE = queryParam(
  "lease",
  "presence",
  "Expire one LockDelay after the last renewal, and then free the locks at once",
);
const NODE_CHECK = "serfHealth";
/** The JSON to decode if the request has an empty body. */
const EMPTY = Buffer.from("{}");
const DEFAULT_LOCK_DELAY_NS = 15_000_000_000;

export const sessionRoutes: readonly Route[] = [
  {
    method: "PUT",
    path: "/v1/session/create",
    description: "Create a session",
    parameters: [LEASE, ...WRITE_PARAMETERS, ...IDEMPOTENCY_PARAMETERS],
    body: createJsonBodyRule("The session's settings", sessionDecoder),
    responses: {
      200: "The session's ID",
      400: "The request body is invalid",
      500: "`TTL` or `Behavior` is invalid, the node is unknown, or a check is missing or critical",
    },
    async handle(call, context) {
      rejectNamespaceParam(call);
      const body = call.body.length === 0 ? EMPTY : call.body;
      const request = decodeBody(body, decodeSessionBody, "Request decode failed: ");
      const session = buildSessionRequest(request, context.config.nodeName);
      const id = await context.backend.call("Session.Create", {
        session: call.query.has("lease") ? { ...session, isLease: true } : session,
        options: parseKeyedWriteOptions(call, context),
      });
      call.audit?.add([
        { action: "write", type: "session", name: session.name, id, node: session.node },
      ]);
      return jsonResponse(`{"ID":${quoteJson(id)}}`);
    },
  },
  {
    method: "PUT",
    path: "/v1/session/destroy/*session",
    description: "Destroy a session",
    parameters: [SESSION, ...WRITE_PARAMETERS, ...IDEMPOTENCY_PARAMETERS],
    responses: { 200: "`true`, even if the session did not exist" },
    async handle(call, context) {
      rejectNamespaceParam(call);
      await context.backend.call("Session.Destroy", {
        id: requirePathParam(call, "session"),
        options: parseKeyedWriteOptions(call, context),
      });
      return TRUE_RESPONSE;
    },
  },
  {
    method: "PUT",
    path: "/v1/session/renew/*session",
    description: "Renew a session's TTL",
    parameters: [SESSION, ...WRITE_PARAMETERS],
    responses: {
      200: "A list containing the session",
      404: "The session has ended, and no longer holds its locks",
    },
    async handle(call, context) {
      parseReadOptions(call, context); // Invalid read options are rejected on writes too.
      rejectNamespaceParam(call);
      const id = requirePathParam(call, "session");
      const session = await context.backend.call("Session.Renew", {
        id,
        options: parseWriteOptions(call, context),
      });
      return session === undefined
        ? textResponse(404, `Session id '${id}' not found`)
        : jsonResponse(`[${writeSession(session)}]`);
    },
  },
  {
    method: "GET",
    path: "/v1/session/info/*session",
    description: "Read a session",
    parameters: [SESSION, ...READ_PARAMETERS],
    responses: { 200: "A list containing the session, or an empty list" },
    handle(call, context) {
      const options = parseReadOptions(call, context);
      rejectNamespaceParam(call);
      const id = requirePathParam(call, "session");
      return withReadErrorHeaders(async () => {
        const { value, meta } = await readFromBackend(call, context, "Session.Get", {
          id,
          options,
        });
        const body = writeSessions(value === undefined ? [] : [value]);
        return jsonResponse(body, buildQueryMetaHeaders(meta));
      });
    },
  },
  {
    method: "GET",
    path: "/v1/session/node/*node",
    description: "List the sessions of a node",
    parameters: [pathParam("node", "The node's name"), ...READ_PARAMETERS],
    responses: { 200: "A list of sessions" },
    handle(call, context) {
      const options = parseReadOptions(call, context);
      rejectNamespaceParam(call);
      const node = requirePathParam(call, "node name");
      return withReadErrorHeaders(async () => {
        const read = await readListFromBackend(call, context, "Session.Node", {
          node,
          options,
        });
        const headers = buildQueryMetaHeaders(read.meta);
        return respondWithList(context, read, { writeRow: writeSession }, headers);
      });
    },
  },
  {
    method: "GET",
    path: "/v1/session/list",
    description: "List all sessions",
    parameters: READ_PARAMETERS,
    responses: { 200: "A list of sessions" },
    handle(call, context) {
      const options = parseReadOptions(call, context);
      rejectNamespaceParam(call);
      return withReadErrorHeaders(async () => {
        const read = await readListFromBackend(call, context, "Session.List", { options });
        const headers = buildQueryMetaHeaders(read.meta);
        return respondWithList(context, read, { writeRow: writeSession }, headers);
      });
    },
  },
];

/**
 * Builds a session request. Omitted fields get Consul's defaults, but empty or `null` fields do
 * not. An empty `Checks` or `NodeChecks` list removes the default node check. Other entries of the
 * legacy `Checks` field are added to `nodeChecks`.
 */
function buildSessionRequest(request: SessionBody, thisNode: string): SessionRequest {
  const nodeChecks = request.checks?.length === 0 ? [] : (request.nodeChecks ?? [NODE_CHECK]);
  const checks =
    nodeChecks.length === 0 ? [] : (request.checks ?? []).filter((check) => check !== NODE_CHECK);
  return {
    id: "",
    name: request.name ?? "",
    node: request.node ?? thisNode,
    lockDelayNs: request.lockDelayNs ?? DEFAULT_LOCK_DELAY_NS,
    // Always set `behavior`, because the oldest supported servers reject an empty value.
    behavior: request.behavior || "release",
    ttl: request.ttl ?? "",
    nodeChecks,
    serviceChecks: request.serviceChecks,
    ...(checks.length === 0 ? {} : { checks }),
  };
}
